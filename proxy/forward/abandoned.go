package forward

import (
	"sync"

	"sluice/proxy/inflight"
)

// maxAbandoned bounds the abandoned calls of a node, which have a connection each. Further ones are cancelled.
const maxAbandoned = 4096

// abandonedCall is an upstream.Abandoned. Await is called once, and blocks. Abort makes it return, and does not block.
type abandonedCall interface {
	Await() (timedOut bool)
	Abort()
}

// abandonedCalls owns the calls that keep a slot after their clients have left, and the goroutines that await them.
type abandonedCalls struct {
	awaiting sync.WaitGroup

	mu    sync.Mutex // guards the following, and the start of goroutines
	open  map[abandonedCall]struct{}
	ended bool
}

// adopt awaits the call in a goroutine, which then calls done. It returns false if it takes no more calls.
func (a *abandonedCalls) adopt(call abandonedCall, done func(timedOut bool)) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.ended || len(a.open) >= maxAbandoned {
		return false
	}
	if a.open == nil {
		a.open = map[abandonedCall]struct{}{}
	}
	a.open[call] = struct{}{}
	a.awaiting.Go(func() {
		done(call.Await())
		a.mu.Lock()
		defer a.mu.Unlock()
		delete(a.open, call)
	})
	return true
}

// passSlotTo gives the request's slot to its abandoned call. The request itself ends now, like any whose client has
// left, so it holds no drain.
func (x *Exchange) passSlotTo(call abandonedCall) {
	b, slot := x.service.bulkhead, x.slot
	x.slot = inflight.Slot{}
	leave := func(timedOut bool) { b.Leave(slot, timedOut) }
	if !x.node.abandoned.adopt(call, leave) {
		call.Abort()
		leave(call.Await())
	}
}

// Abandoned returns the number of calls that keep a slot after their clients have left.
func (n *Node) Abandoned() int {
	n.abandoned.mu.Lock()
	defer n.abandoned.mu.Unlock()
	return len(n.abandoned.open)
}

// EndAbandoned cancels the abandoned calls, and waits for their goroutines. Later ones are cancelled at once.
func (n *Node) EndAbandoned() {
	a := &n.abandoned
	a.mu.Lock()
	a.ended = true
	for call := range a.open {
		call.Abort()
	}
	a.mu.Unlock()
	a.awaiting.Wait()
}
