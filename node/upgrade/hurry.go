package upgrade

import (
	"context"
	"time"

	"sluice/conf"
)

// This file decides how long a replaced process may live. Nobody waits for it until the node stops or is upgraded
// again, so its requests can take their time.

// longDrain is how long requests may continue in a replaced process, unless node.drain_timeout is written.
const longDrain = time.Hour

// DrainLimit returns how long the requests of a replaced process may continue if nobody waits for its end.
func DrainLimit(doc *conf.Document) time.Duration {
	if doc.Given("node.drain_timeout") {
		return doc.Node.DrainTimeout.Std()
	}
	return longDrain
}

// Hurry says that somebody waits for the end of this process. It may be called more than once.
func (s *Successor) Hurry() { s.hurried.Send() }

// AwaitHurry waits until somebody waits for the end of this process, for at most the given time or until ctx ends.
func (s *Successor) AwaitHurry(ctx context.Context, most time.Duration) {
	if !s.Hurries { // its next upgrade would wait for all of that time
		return
	}
	select {
	case <-s.hurried:
	case <-time.After(most):
	case <-ctx.Done():
	}
}

// hurryPredecessor tells a predecessor that still drains that an upgrade waits for its end.
func (c *Chain) hurryPredecessor() {
	if c.PredecessorDrains() {
		_ = c.wire.send(msgHurry, nil) // it fails only when the predecessor has ended
	}
}
