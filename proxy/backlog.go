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
// The backlog of a busier node is full most of the time. Its other requests wait in a [batch] of their processor.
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

	batches []batch    // one for each stripe
	stripe  func() int // returns the index in batches for the calling processor

	mu        sync.Mutex // guards the next two fields, and changes of scheduled
	queue     []*request
	due       *time.Timer // runs while queue or batches have requests; nil: nobody works on the backlog
	scheduled atomic.Bool // workOffBacklog will run within backlogDelay, and has not yet taken any request

	working sync.Mutex // held while requests of queue are reported, which keeps the order; guards taken
	taken   []*request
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
	if !b.scheduleLocked() {
		return false
	}
	req.inBacklog = true
	b.added.Add(1)
	b.queue = append(b.queue, req)
	return true
}

// schedule makes sure that workOffBacklog runs within backlogDelay. It returns false if nobody works on the backlog.
// On a busy node, it takes the lock only about once in that time.
func (b *backlog) schedule() bool {
	if b.scheduled.Load() {
		return true
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.scheduleLocked()
}

func (b *backlog) scheduleLocked() bool {
	if b.due == nil {
		return false
	}
	if !b.scheduled.Load() {
		b.due.Reset(backlogDelay)
		b.scheduled.Store(true)
	}
	return true
}

// setTimer opens the backlog, or closes it with nil.
func (b *backlog) setTimer(due *time.Timer) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.due = due
	b.scheduled.Store(false)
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

// workOffBacklog reports the requests of the backlog and of all batches. Those that need the firewall's engine are
// reported after that.
func (g *Gateway) workOffBacklog() {
	b := &g.backlog
	b.working.Lock()
	defer b.working.Unlock()
	b.mu.Lock()
	b.taken, b.queue = b.queue, b.taken[:0]
	b.scheduled.Store(false) // before the batches are emptied, so that a request that misses this run schedules the next
	b.mu.Unlock()
	g.reportBatches()

	// Each step is done for all requests, because the caches do not hold the code and the tables of all steps.
	complete := b.taken[:0]
	for _, req := range wait.InSlices(b.taken) {
		if g.takeVerdictSafely(req) {
			complete = append(complete, req)
		}
	}
	for _, step := range wait.InSlices(reportSteps[:]) {
		for _, req := range wait.InSlices(complete) {
			g.doStep(step, req)
		}
	}
	clear(b.taken)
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
	g.reportBatches()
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
