package limiter

import (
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
	end := time.Now().Add(giveBackWithin)
	settled := make(chan bool)
	look := func(n *lease.Node) { n.Leave(c.now()); settled <- false } // this only queues the takes
	for {
		select {
		case c.inspect <- look:
		case <-time.After(4 * giveBackWithin): // Run has ended
			return nil
		}
		if <-settled {
			return state
		}
		time.Sleep(giveBackPoll)
		look = func(n *lease.Node) {
			done := n.Flushed() || time.Now().After(end)
			if done {
				c.paused.Store(true)
				n.ExportState(c.now(), bootIsShared, func(part []byte) { state = append(state, part) })
			}
			settled <- done
		}
	}
}
