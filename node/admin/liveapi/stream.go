package liveapi

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"sync"
	"time"

	"sluice/internal/must"
	"sluice/internal/wait"
	"sluice/node/admin/api"
	"sluice/telemetry/alert"
	"sluice/telemetry/series"
)

// Constants of the stream of live figures.
const (
	liveSpan  = time.Minute // the period that each event covers, and how far back a client can resume
	liveTop   = 20
	liveDelay = 2 * time.Second // after which every node has counted a complete second
	liveStall = 10 * time.Second
)

// Event is the server-sent event that the admin UI receives each second.
type Event struct {
	LiveTraffic
	Steps  []historyStep `json:"steps"`
	Alerts int           `json:"alerts_firing"`
}

// feed queries the cluster once a second, however many pages are open.
type feed struct {
	mu     sync.Mutex // held during the query, for which the others wait
	second int64
	now    Event // with all steps of liveSpan
}

// at returns the event for a Unix second. It queries the cluster unless the cached event is at least that recent.
func (f *feed) at(ctx context.Context, second int64, g *Group, s Scope) Event {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.second >= second {
		return f.now
	}
	var asked sync.WaitGroup
	var h History
	asked.Go(func() { h = g.Source.History(ctx, series.Key{Kind: series.Total}, liveSpan, s) })
	f.now = Event{LiveTraffic: liveOf(g.Source.Window(ctx, liveSpan, 0, s), liveTop)}
	asked.Wait()
	f.now.Steps = stepsOf(h, series.StepFor(liveSpan))
	for _, a := range g.Alerts() {
		if a.State == alert.Firing {
			f.now.Alerts++
		}
	}
	f.second = second
	return f.now
}

// since drops the steps up to the Unix second last, which the client already has, and the steps that are not complete
// yet. It returns the new value of last.
func (e *Event) since(last int64, now time.Time) int64 {
	complete := now.Add(-liveDelay).Unix()
	unwanted := func(s historyStep) bool { return s.Time.Unix() <= last || s.Time.Unix() > complete }
	e.Steps = slices.DeleteFunc(slices.Clone(e.Steps), unwanted)
	return max(last, complete)
}

func (g *Group) liveStream(c *api.Call) error {
	// last is 0 when the id is not from this stream.
	last, _ := strconv.ParseInt(cmp.Or(c.R.Header.Get("Last-Event-ID"), c.Query("after")), 10, 64)
	scope := Scope{Cluster: true, NoHealthChecks: api.NoHealthChecks(c.R.URL.Query())}
	f := &g.feed
	if scope.NoHealthChecks {
		f = &g.feedWithoutChecks
	}

	c.W.Header().Set("X-Accel-Buffering", "no") // otherwise nginx would buffer the stream
	ctx, cancel := c.Stream("text/event-stream")
	defer cancel()
	out := http.NewResponseController(c.W)
	if _, err := fmt.Fprint(c.W, "retry: 1000\n\n"); err != nil {
		return nil // the caller has gone
	}
	tick := time.Tick(time.Second)
	for {
		now := time.Now()
		e := f.at(c.StreamsContext(), now.Unix(), g, scope)
		last = e.since(last, now)
		text := must.JSON(e)
		_ = out.SetWriteDeadline(now.Add(liveStall)) // a test's recorder has no deadline
		if _, err := fmt.Fprintf(c.W, "id: %d\nevent: traffic\ndata: %s\n\n", last, text); err != nil || out.Flush() != nil {
			return nil // the caller has gone
		}
		if wait.For(ctx, tick) != nil || !c.StillAuthorized("the stream of live figures has ended") {
			return nil
		}
	}
}
