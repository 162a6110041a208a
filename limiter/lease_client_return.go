package limiter

import (
	"context"
	"time"

	"sluice/limiter/lease"
)

// Times for giving back tokens before another process takes over.
const (
	// giveBackWithin is how long it may take, because requests wait for it. An authority that does not answer
	// in time counts the held tokens as used.
	giveBackWithin = 40 * time.Millisecond
	giveBackPoll   = time.Millisecond
)

// returnAll gives back all tokens that this node holds. It returns when the authority has confirmed it, or
// does not answer in time. Nothing may be spent in the meantime. It returns the state for the successor, in
// parts. From then on, this node ignores messages and sends none of its own.
func (c *leaseClient) returnAll() (state [][]byte) {
	end, done := time.Now().Add(giveBackWithin), false
	step := func(n *lease.Node) { n.Leave(c.now()) } // this only queues the takes
	for {
		ctx, cancel := context.WithTimeout(context.Background(), 4*giveBackWithin)
		err := c.withNode(ctx, step)
		if cancel(); done || err != nil { // Run may have ended
			return state
		}
		time.Sleep(giveBackPoll)
		step = func(n *lease.Node) {
			if done = n.Flushed() || time.Now().After(end); done {
				c.paused.Store(true)
				n.ExportState(c.now(), bootIsShared, func(part []byte) { state = append(state, part) })
			}
		}
	}
}
