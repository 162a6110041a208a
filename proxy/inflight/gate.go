package inflight

import (
	"context"
	"math"
	"slices"
	"sync/atomic"
	"time"
)

// gate is a semaphore for each key, all of the same size. The requests of a key pass in their order, and no key
// affects another.
type gate struct {
	counts Counts
	size   atomic.Int64
}

// tryEnter takes a place of the key. It returns nil if none is free, or if other requests wait for one.
func (g *gate) tryEnter(who Caller) *Count { return g.counts.add(who, 1, g.size.Load()) }

// enter takes a place of the key, and waits for it until ctx ends or the timeout fires.
func (g *gate) enter(ctx context.Context, who Caller, timeout <-chan time.Time) (*Count, error) {
	c := g.counts.add(who, oneWaiting, math.MaxInt64)
	w := &waiter{caller: c, result: make(chan error, 1)}
	c.mu.Lock()
	c.queue = append(c.queue, w)
	c.mu.Unlock()
	g.fill(c)

	var err error
	select {
	case <-w.result:
		return c, nil
	case <-ctx.Done():
		err = context.Cause(ctx)
	case <-timeout:
		err = ErrOwnTooLong
	}
	if !c.withdraw(w) {
		g.leave(c)
	}
	return nil, err
}

// withdraw takes w out of the queue. It returns false if w has got a place meanwhile.
func (c *Count) withdraw(w *waiter) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	at := slices.Index(c.queue, w)
	if at < 0 {
		return false
	}
	c.dequeue(at)
	c.n.Add(-oneWaiting)
	return true
}

// dequeue removes a request from the queue, and frees an empty queue. c.mu is held.
func (c *Count) dequeue(at int) {
	c.queue = slices.Delete(c.queue, at, at+1)
	if len(c.queue) == 0 {
		c.queue = nil
	}
}

// leave frees a place.
func (g *gate) leave(c *Count) {
	if c.n.Add(-1) >= oneWaiting {
		g.fill(c)
	}
}

// fill gives the free places of a key to its waiting requests.
func (g *gate) fill(c *Count) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for len(c.queue) > 0 && c.has() < g.size.Load() {
		c.n.Add(1 - oneWaiting)
		c.queue[0].result <- nil
		c.dequeue(0)
	}
}

// resize sets the number of places of each key. Requests that have a place keep it.
func (g *gate) resize(n int) {
	if was := g.size.Swap(int64(n)); was >= int64(n) {
		return
	}
	for e := range g.counts.entries() {
		g.fill(e.count)
	}
}
