package sim

import (
	"fmt"
	"iter"
	"runtime/debug"
	"sync"
)

// coroutine is the stack of a request, on which the limiter's blocking code can wait for simulated time. It runs only
// inside resume, while the event loop stands still, so the Go scheduler has no influence on a run.
type coroutine struct {
	q       *request // nil: it is idle
	next    func() (struct{}, bool)
	suspend func(struct{}) bool
}

// idle are the coroutines without a request. All runs share them, because a new one costs more than a decision.
var idle struct {
	mu   sync.Mutex // guards list
	list []*coroutine
}

// newCoroutine returns a coroutine whose first resume begins q.
func newCoroutine(q *request) *coroutine {
	idle.mu.Lock()
	defer idle.mu.Unlock()
	if last := len(idle.list) - 1; last >= 0 {
		c := idle.list[last]
		idle.list = idle.list[:last]
		c.q = q
		return c
	}
	c := &coroutine{q: q}
	c.next, _ = iter.Pull(c.serve)
	return c
}

func (c *coroutine) serve(suspend func(struct{}) bool) {
	defer func() {
		if cause := recover(); cause != nil {
			panic(fmt.Sprintf("%v\n\n%s", cause, debug.Stack())) // iter.Pull passes on the value without the stack
		}
	}()
	c.suspend = suspend
	for {
		c.q.run()
		c.q = nil
		c.yield()
	}
}

// yield returns from resume. The request calls it.
func (c *coroutine) yield() { c.suspend(struct{}{}) }

// resume runs the request until it yields or ends. After its end, c must not be used again.
func (c *coroutine) resume() (ended bool) {
	c.next()
	if c.q != nil {
		return false
	}
	idle.mu.Lock()
	defer idle.mu.Unlock()
	idle.list = append(idle.list, c)
	return true
}
