package admin

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"sync"
	"time"

	"sluice/conf"
	"sluice/internal/timetext"
	"sluice/internal/wait"
	"sluice/telemetry"
	"sluice/telemetry/segment"
)

// LogNames are the logs that can be searched. Payloads need the role that may also start captures.
var LogNames = []string{"access", "security", "payload"}

// Limits of a search.
const (
	defaultLines = 100
	maxLines     = 10_000
	maxSearch    = 50 * time.Second
)

// ParseLogQuery reads the parameters of a search. Times are dates, times, or how long ago: 1h, 7d.
func ParseLogQuery(v url.Values, now time.Time, geoIP GeoIP) (segment.Query, faultList) {
	q := segment.Query{
		RequestID: v.Get("request_id"), Tenant: v.Get("tenant"), Route: v.Get("route"), Status: v.Get("status"),
		Grep: v.Get("grep"), After: v.Get("after"),
	}
	var faults faultList
	for _, t := range []struct {
		name string
		at   *time.Time
	}{{"since", &q.Since}, {"until", &q.Until}} {
		text := v.Get(t.name)
		if text == "" {
			continue
		}
		if ago, err := conf.ParseDuration(text); err == nil {
			*t.at = now.Add(-ago.Std())
		} else if *t.at, err = timetext.Parse(text); err != nil {
			faults.parameter(t.name,
				"is neither a time, such as 2026-11-25T20:15:00Z, nor how long ago, such as 1h or 7d")
		}
	}
	if text := v.Get("slower_than"); text != "" {
		d, err := conf.ParseDuration(text)
		if err != nil || d <= 0 {
			faults.parameter("slower_than", "is not a duration, such as 500ms")
		}
		q.SlowerThan = d.Std()
	}
	q.Limit = faults.wholeNumber(v, "limit", defaultLines, 1, maxLines)
	filterLines(&q, v, geoIP, faults.parameter)
	if err := q.Check(); err != nil {
		faults.parameter(segment.Part(err), err.Error())
	}
	return q, faults
}

// InLog encodes a text in the way of the log.
func InLog(s string) string { return string(telemetry.AppendText(nil, s, 1<<10)) }

// logQuery reads the log's name and the conditions of a search.
func (c *call) logQuery(conditions url.Values) (name string, q segment.Query, err error) {
	name = c.path("log")
	if !slices.Contains(LogNames, name) {
		return "", q, notFound("log", name)
	}
	if name == "payload" && c.by.Role < RoleOperator {
		return "", q, forbidden(c.by, RoleOperator)
	}
	q, faults := ParseLogQuery(conditions, time.Now(), c.s.deps.Gateway.GeoIP)
	faults.scope(conditions)
	return name, q, faults.err()
}

// fileQuery is logQuery for the log of this node, whose file it also returns.
func (c *call) fileQuery() (name, path string, q segment.Query, err error) {
	name, q, err = c.logQuery(c.r.URL.Query())
	if err != nil {
		return name, "", q, err
	}
	path = c.s.deps.LogFile(name)
	if path == "" {
		return name, "", q, notInFile(name)
	}
	return name, path, q, nil
}

func notInFile(name string) error {
	return conflict(fmt.Sprintf("The %s log is not written to a file, and so cannot be searched here; "+
		"see logs.%[1]s.file.", name))
}

func (s *Server) searchLog(c *call) error {
	ctx, cancel := context.WithTimeout(c.r.Context(), maxSearch)
	defer cancel()
	if c.query("scope") == "cluster" {
		return s.searchLogs(ctx, c)
	}
	_, path, q, err := c.fileQuery()
	if err != nil {
		return err
	}
	response := struct {
		Items   []json.RawMessage `json:"items"`
		Next    string            `json:"next,omitempty"`
		Scanned segment.Result    `json:"scanned"`
	}{Items: []json.RawMessage{}}
	response.Scanned, err = segment.Search(ctx, path, q, InLog, func(line []byte) bool {
		if json.Valid(line) { // false for a line that is being written
			response.Items = append(response.Items, slices.Clone(line))
		}
		return true
	})
	if err != nil {
		return searchError(err)
	}
	response.Next, response.Scanned.Next = response.Scanned.Next, ""
	return c.ok(response)
}

// searchError turns the error of a search into one of the API.
func searchError(err error) error {
	switch {
	case errors.Is(err, segment.ErrGone):
		return pageGone("The file of this page was removed by age.")
	case errors.Is(err, context.DeadlineExceeded):
		return unavailable("The search took longer than " + maxSearch.String() + "; narrow it with since and until.")
	}
	return err
}

// searchLogs searches the logs of all nodes.
func (s *Server) searchLogs(ctx context.Context, c *call) error {
	conditions := c.r.URL.Query()
	after := conditions.Get("after")
	conditions.Del("after") // it has a position for the log of each node
	name, q, err := c.logQuery(conditions)
	if err != nil {
		return err
	}
	for name, at := range map[string]time.Time{"since": q.Since, "until": q.Until} {
		if !at.IsZero() { // a relative time must mean the same for all parts of the response
			conditions.Set(name, at.UTC().Format(time.RFC3339Nano))
		}
	}
	query := LogQuery{Log: name, Conditions: conditions}
	if q.Where != nil || len(q.Texts) > 0 {
		if query.Matches, err = q.Matcher(InLog); err != nil {
			return err
		}
	}
	page, err := SearchNodes(ctx, s.deps.LogNodes(), query, q.Limit, after)
	return c.result(page, searchError(err))
}

// heartbeat is how often a stream sends an empty line. loginEvery is how often the operator's login is checked
// again.
const (
	heartbeat  = 15 * time.Second
	loginEvery = time.Second
)

// followLog streams lines as they are written, as application/x-ndjson (one JSON object a line). The parameter
// limit is the number of past lines that come first; the default is none.
func (s *Server) followLog(c *call) error {
	name, path, q, err := c.fileQuery()
	if err != nil {
		return err
	}
	if c.query("limit") == "" {
		q.Limit = 0
	}
	ctx, cancel := c.stream("application/x-ndjson")
	var helpers sync.WaitGroup
	defer helpers.Wait()
	defer cancel()
	out := http.NewResponseController(c.w)
	var sending sync.Mutex // the lines come from one goroutine and the heartbeats from another
	send := func(b []byte) bool {
		sending.Lock()
		defer sending.Unlock()
		if _, err := c.w.Write(b); err != nil || out.Flush() != nil {
			cancel()
		}
		return ctx.Err() == nil
	}
	send(nil)
	helpers.Go(func() {
		for range wait.Ticks(ctx, heartbeat) {
			send([]byte{'\n'})
		}
	})
	helpers.Go(func() {
		for range wait.Ticks(ctx, loginEvery) {
			if !s.stillAuthorized(c, "the stream of a log has ended") {
				cancel()
			}
		}
	})
	err = s.follow(ctx, c, name, path, q, func(line []byte) bool { return send(append(slices.Clip(line), '\n')) })
	if err != nil {
		s.deps.Log.Warn("log cannot be followed", telemetry.KeyFile, path, telemetry.KeyError, err)
	}
	return nil
}
