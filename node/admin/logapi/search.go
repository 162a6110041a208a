package logapi

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"net/url"
	"slices"
	"sync"
	"time"

	"sluice/conf"
	"sluice/internal/timetext"
	"sluice/internal/wait"
	"sluice/node/admin/api"
	"sluice/telemetry"
	"sluice/telemetry/segment"
)

// Group has the dependencies of the handlers. They must be safe for concurrent use.
type Group struct {
	File           func(log string) string // the file of one of Names, or "" if it has none; it may wait briefly
	Nodes          func() []Node           // this node, and the others of its cluster
	GeoIP          GeoIP
	Captures       api.Temporary[Capture] // without those of the configuration
	ActiveCaptures func() []Capture       // including those of the configuration
	RouteNames     api.RouteNames
	Log            *slog.Logger
}

// AddRoutes implements [api.Group].
func (g *Group) AddRoutes(r api.Router) {
	r.Viewer("GET /api/v1/logs/{log}", g.searchLog)
	r.Viewer("GET /api/v1/logs/{log}/follow", g.followLog)
	r.Viewer("GET /api/v1/requests:count", g.countRequests)
	r.Viewer("GET /api/v1/captures", g.listCaptures)
	r.Operator("POST /api/v1/captures", g.startCapture)
	r.Operator("DELETE /api/v1/captures/{name}", g.stopCapture)
}

// Names are the logs that can be searched. The payload log needs the operator role, as starting a capture does.
var Names = []string{"access", "security", "payload"}

// Limits of a search.
const (
	defaultLines = 100
	maxLines     = 10_000
	MaxSearch    = 50 * time.Second
)

// ParseQuery reads the parameters of a search. Times are dates, times, or how long ago: 1h, 7d.
func ParseQuery(v url.Values, now time.Time, geoIP GeoIP) (segment.Query, api.Faults) {
	q := segment.Query{
		RequestID: v.Get("request_id"), Tenant: v.Get("tenant"), Route: v.Get("route"), Status: v.Get("status"),
		Grep: v.Get("grep"), After: v.Get("after"),
	}
	var faults api.Faults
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
		} else if *t.at, err = timetext.ParsePast(text, now.UTC()); err != nil {
			faults.Parameter(t.name,
				"is neither a time, such as 2026-11-25T20:15:00Z or yesterday, nor how long ago, such as 1h or 7d")
		}
	}
	if text := v.Get("slower_than"); text != "" {
		d, err := conf.ParseDuration(text)
		if err != nil || d <= 0 {
			faults.Parameter("slower_than", "is not a duration, such as 500ms")
		}
		q.SlowerThan = d.Std()
	}
	q.Limit = faults.WholeNumber(v, "limit", defaultLines, 1, maxLines)
	filterLines(&q, v, geoIP, faults.Parameter)
	if err := q.Check(); err != nil {
		faults.Parameter(segment.Part(err), err.Error())
	}
	return q, faults
}

// InLog escapes a string as the log does, so that it can be compared with raw log lines.
func InLog(s string) string { return string(telemetry.AppendText(nil, s, 1<<10)) }

// logQuery reads the log's name and the conditions of a search.
func (g *Group) logQuery(c *api.Call, conditions url.Values) (name string, q segment.Query, err error) {
	name = c.Path("log")
	if !slices.Contains(Names, name) {
		return "", q, api.NotFound("log", name)
	}
	if name == "payload" && c.By.Role < api.RoleOperator {
		return "", q, api.Forbidden(c.By, api.RoleOperator)
	}
	q, faults := ParseQuery(conditions, time.Now(), g.GeoIP)
	faults.Scope(conditions)
	return name, q, faults.Err()
}

// fileQuery is logQuery for the log of this node, whose file it also returns.
func (g *Group) fileQuery(c *api.Call) (name, path string, q segment.Query, err error) {
	name, q, err = g.logQuery(c, c.R.URL.Query())
	if err != nil {
		return name, "", q, err
	}
	path = g.File(name)
	if path == "" {
		return name, "", q, notInFile(name)
	}
	return name, path, q, nil
}

func notInFile(name string) error {
	return api.Conflict(fmt.Sprintf("The %s log is not written to a file, and so cannot be searched here; "+
		"see logs.%[1]s.file.", name))
}

func (g *Group) searchLog(c *api.Call) error {
	ctx, cancel := context.WithTimeout(c.R.Context(), MaxSearch)
	defer cancel()
	if c.Query("scope") == "cluster" {
		return g.searchLogs(ctx, c)
	}
	_, path, q, err := g.fileQuery(c)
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
	response.Next, response.Scanned.Next = response.Scanned.Next, ""
	return c.Result(response, SearchError(err))
}

// SearchError turns the error of a search into one of the API.
func SearchError(err error) error {
	switch {
	case errors.Is(err, segment.ErrGone):
		return api.PageGone("The file of this page was removed by age.")
	case errors.Is(err, context.DeadlineExceeded):
		return api.Unavailable("The search took longer than " + MaxSearch.String() +
			"; narrow it with since and until.")
	}
	return err
}

// searchLogs searches the logs of all nodes.
func (g *Group) searchLogs(ctx context.Context, c *api.Call) error {
	conditions := c.R.URL.Query()
	after := conditions.Get("after")
	conditions.Del("after") // this cursor holds one position per node, so it is not passed on as it is
	name, q, err := g.logQuery(c, conditions)
	if err != nil {
		return err
	}
	page, err := SearchNodes(ctx, g.Nodes(), newQuery(name, conditions, q), q.Limit, after)
	return c.Result(page, SearchError(err))
}

// heartbeat is how often a stream sends an empty line. loginEvery is how often the operator's login is checked
// again.
const (
	heartbeat  = 15 * time.Second
	loginEvery = time.Second
)

// followLog streams lines as they are written, as application/x-ndjson (one JSON object a line). The parameter
// limit is the number of past lines that come first; the default is none.
func (g *Group) followLog(c *api.Call) error {
	name, path, q, err := g.fileQuery(c)
	if err != nil {
		return err
	}
	if c.Query("limit") == "" {
		q.Limit = 0
	}
	ctx, cancel := c.Stream("application/x-ndjson")
	var helpers sync.WaitGroup
	defer helpers.Wait()
	defer cancel()
	out := http.NewResponseController(c.W)
	var sending sync.Mutex // the lines come from one goroutine and the heartbeats from another
	send := func(b []byte) bool {
		sending.Lock()
		defer sending.Unlock()
		if _, err := c.W.Write(b); err != nil || out.Flush() != nil {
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
			if !c.StillAuthorized("the stream of a log has ended") {
				cancel()
			}
		}
	})
	err = g.follow(ctx, c, name, path, q, func(line []byte) bool { return send(append(slices.Clip(line), '\n')) })
	if err != nil {
		g.Log.Warn("log cannot be followed", telemetry.KeyFile, path, telemetry.KeyError, err)
	}
	return nil
}
