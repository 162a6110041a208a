package admin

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
	"sluice/telemetry/alert"
	"sluice/telemetry/series"
)

// Constants of the stream of live figures.
const (
	liveSpan  = time.Minute // that each event covers, and that a caller may have missed
	liveTop   = 20
	liveDelay = 2 * time.Second // after which every node has counted a complete second
	liveStall = 10 * time.Second
)

// liveEvent is the event that a page gets each second.
type liveEvent struct {
	LiveTraffic
	Steps  []historyStep `json:"steps"`
	Alerts int           `json:"alerts_firing"`
}

// liveFeed queries the cluster once a second, however many pages are open.
type liveFeed struct {
	mu     sync.Mutex // held during the query, for which the others wait
	second int64
	now    liveEvent // with all steps of liveSpan
}

// at returns the figures of a second, or newer ones.
func (f *liveFeed) at(ctx context.Context, second int64, deps *Deps) liveEvent {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.second >= second {
		return f.now
	}
	var asked sync.WaitGroup
	var h LiveHistory
	asked.Go(func() { h = deps.Live.History(ctx, series.Key{Kind: series.Total}, liveSpan, true) })
	f.now = liveEvent{LiveTraffic: liveOf(deps.Live.Window(ctx, liveSpan, 0, true), liveTop)}
	asked.Wait()
	f.now.Steps = stepsOf(h, series.StepFor(liveSpan))
	for _, a := range deps.Alerts.List() {
		if a.State == alert.Firing {
			f.now.Alerts++
		}
	}
	f.second = second
	return f.now
}

// since removes the seconds that a page already has, and those that are not complete.
func (e *liveEvent) since(last int64, now time.Time) int64 {
	complete := now.Add(-liveDelay).Unix()
	unwanted := func(s historyStep) bool { return s.Time.Unix() <= last || s.Time.Unix() > complete }
	e.Steps = slices.DeleteFunc(slices.Clone(e.Steps), unwanted)
	return max(last, complete)
}

func (s *Server) liveStream(c *call) error {
	// last is 0 when the id is not from this stream.
	last, _ := strconv.ParseInt(cmp.Or(c.r.Header.Get("Last-Event-ID"), c.query("after")), 10, 64)

	c.w.Header().Set("X-Accel-Buffering", "no") // otherwise nginx would buffer the stream
	ctx, cancel := c.stream("text/event-stream")
	defer cancel()
	out := http.NewResponseController(c.w)
	if _, err := fmt.Fprint(c.w, "retry: 1000\n\n"); err != nil {
		return nil // the caller has gone
	}
	tick := time.NewTicker(time.Second)
	defer tick.Stop()
	for {
		now := time.Now()
		e := s.live.at(s.streaming, now.Unix(), &s.deps)
		last = e.since(last, now)
		text := must.JSON(e)
		_ = out.SetWriteDeadline(now.Add(liveStall)) // a test's recorder has no deadline
		if _, err := fmt.Fprintf(c.w, "id: %d\nevent: traffic\ndata: %s\n\n", last, text); err != nil || out.Flush() != nil {
			return nil // the caller has gone
		}
		if wait.For(ctx, tick.C) != nil || !s.stillAuthorized(c, "the stream of live figures has ended") {
			return nil
		}
	}
}
