package proxy

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"sluice/internal/wait"
)

// A node with some hundred requests a second finds the processor's caches empty for each of them. Work that no client
// waits for is therefore done for many requests in a row, at a third of the cost: the inspection of detect mode, the
// access line, the request trace, the detector and the metrics.
//
// A busier node has warm caches. Its backlog is full most of the time, so requests report themselves and share no lock.
const (
	backlogDelay = 200 * time.Millisecond // how long a finished request waits at most
	backlogSize  = 256                    // requests, with those that wait for the firewall's engine

	// A request keeps its head while it waits, so this bounds the heads in the backlog to 2 MiB.
	backlogHeadBytes = 8 << 10

	// catchUpLimit bounds the wait for the engine in CatchUp, so that an attack cannot stall the admin API.
	catchUpLimit = 250 * time.Millisecond
)

// backlog has finished requests that are not reported yet.
type backlog struct {
	running         atomic.Bool
	added, reported atomic.Uint64

	mu    sync.Mutex // guards the next two fields
	queue []*request
	due   *time.Timer // runs while queue has requests; nil: nobody works on the backlog

	working sync.Mutex // held while a batch is reported, which keeps the order; guards batch
	batch   []*request
}

// isSmall reports whether a request holds so little memory that it may wait in the backlog.
func (req *request) isSmall() bool {
	return req.head.Layout.HeadBytes() <= backlogHeadBytes && req.response.Capture == nil
}

// hasRoom reports whether add would probably take a request.
func (b *backlog) hasRoom() bool {
	return b.running.Load() && b.added.Load() < b.reported.Load()+backlogSize
}

// add takes over a finished request, unless the backlog is full.
func (b *backlog) add(req *request) bool {
	if !b.hasRoom() {
		return false
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.due == nil {
		return false
	}
	if len(b.queue) == 0 {
		b.due.Reset(backlogDelay)
	}
	req.inBacklog = true
	b.added.Add(1)
	b.queue = append(b.queue, req)
	return true
}

// setTimer opens the backlog, or closes it with nil.
func (b *backlog) setTimer(due *time.Timer) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.due = due
	b.running.Store(due != nil)
}

// RunBacklog reports finished requests in batches until ctx ends. While it does not run, each request reports itself.
func (g *Gateway) RunBacklog(ctx context.Context) error {
	due := time.NewTimer(0)
	defer due.Stop()
	g.backlog.setTimer(due)
	for wait.For(ctx, due.C) == nil {
		g.workOffBacklog()
		g.deps.AccessLog.Flush() // the lines have waited long enough
	}
	g.backlog.setTimer(nil)
	g.workOffBacklog()
	return nil
}

// workOffBacklog reports the requests of the backlog. Those that need the firewall's engine are reported after that.
func (g *Gateway) workOffBacklog() {
	b := &g.backlog
	b.working.Lock()
	defer b.working.Unlock()
	b.mu.Lock()
	b.batch, b.queue = b.queue, b.batch[:0]
	b.mu.Unlock()

	// Each step is done for the whole batch, because the caches do not hold the code and the tables of all steps.
	complete := b.batch[:0]
	for _, req := range wait.InSlices(b.batch) {
		if g.takeVerdictSafely(req) {
			complete = append(complete, req)
		}
	}
	for _, step := range wait.InSlices(reportSteps[:]) {
		for _, req := range wait.InSlices(complete) {
			g.doStep(step, req)
		}
	}
	clear(b.batch)
}

// takeVerdictSafely is takeVerdict, but after a panic in the inspection, the request is reported without a verdict.
func (g *Gateway) takeVerdictSafely(req *request) (isComplete bool) {
	isComplete = true
	defer g.survivePanic(req.record.RequestID)
	return req.takeVerdict()
}

// CatchUp reports the requests that have ended so far. Whoever shows requests or metrics calls it first, so that a
// request is known as soon as its client has the response.
func (g *Gateway) CatchUp() {
	b := &g.backlog
	added := b.added.Load()
	if b.reported.Load() >= added {
		return
	}
	g.workOffBacklog()
	ctx, cancel := context.WithTimeout(context.Background(), catchUpLimit)
	defer cancel()
	for range wait.Poll(ctx, time.Millisecond) {
		if b.reported.Load() >= added {
			return
		}
	}
}

// AwaitReports waits until all requests are inspected and reported. The caller must have ended all requests.
func (g *Gateway) AwaitReports() {
	g.workOffBacklog()
	g.firewall.Wait()
}
