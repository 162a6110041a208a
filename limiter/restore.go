package limiter

import (
	"context"
	"errors"
	"slices"
	"time"

	"sluice/internal/wait"
	"sluice/limiter/lease"
	"sluice/limiter/redis"
)

const (
	restorePoll = 500 * time.Millisecond // how often a node looks whether it can read the tables
	restoreRest = 5 * time.Second        // after a failure
	// restoreEach is how many tables are read at a time. Redis and the lease client do nothing else meanwhile.
	restoreEach = 32
)

// restore reads the allocation tables from Redis of which this node keeps copies: see lease.Node.Restore. It does
// so whenever that is due, until ctx ends.
func (c *leaseClient) restore(ctx context.Context) {
	logged := false
	for range wait.Ticks(ctx, restorePoll) {
		began := c.now()
		var due bool
		if c.withNode(ctx, func(n *lease.Node) { due = n.RestoreDue(c.now()) }) != nil || !due {
			continue
		}
		err := c.redis.Keys(ctx, func(keys []lease.Key) error { return c.restoreKeys(ctx, keys) })
		if err == nil {
			err = c.withNode(ctx, func(n *lease.Node) { n.Restored(began) })
		}
		if ctx.Err() != nil {
			return
		}
		if err == nil {
			c.options.Logger.Info("quotas have been read from redis")
			continue
		}
		if !logged {
			c.options.Logger.Warn("quotas cannot be read from redis: if it fails, uses from before the last restart "+
				"of all nodes are forgotten", "error", err)
			logged = true
		}
		rest := restoreRest
		if errors.Is(err, redis.ErrNoScan) {
			rest = time.Minute // until an operator has changed the permissions
		}
		if wait.Sleep(ctx, rest) != nil {
			return
		}
	}
}

// restoreKeys restores those of the keys of which this node keeps copies.
func (c *leaseClient) restoreKeys(ctx context.Context, keys []lease.Key) error {
	err := c.withNode(ctx, func(n *lease.Node) {
		keys = slices.DeleteFunc(keys, func(k lease.Key) bool { return !n.KeepsCopy(k) })
	})
	if err != nil {
		return err
	}
	for part := range slices.Chunk(keys, restoreEach) {
		tables, err := c.redis.Tables(ctx, part)
		if err != nil {
			return err
		}
		err = c.withNode(ctx, func(n *lease.Node) {
			for _, t := range tables {
				n.Restore(c.now(), t)
			}
		})
		if err != nil {
			return err
		}
	}
	return nil
}
