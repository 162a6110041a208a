package limiter

import (
	"context"
	"errors"
	"slices"

	"sluice/limiter/lease"
)

// What the nodes of a cluster tell operators about a key.
type (
	Allocations = lease.Allocations
	NodeUsage   = lease.NodeUsage
	Count       = lease.Count
)

// Usage returns the state of k under r now.
func (l *Limiter) Usage(r *Rule, k Key) Usage {
	now := l.clock()
	if k.ofAddress() {
		var q Quota
		l.addresses.charge(r, k, now, 0, 0, false, &q)
		return Usage{
			Limit: q.Limit, Used: q.Limit - q.Remaining, Remaining: q.Remaining,
			ResetAfter: r.ResetAfter(now, q.ResetAfter), Known: l.addresses.has(k),
		}
	}
	e := l.keys.find(k)
	if e == nil {
		return Usage{Limit: r.Limit(), Remaining: r.Limit(), ResetAfter: r.ResetAfter(now, 0)}
	}
	u := e.usage(r, now)
	u.ResetAfter = r.ResetAfter(now, u.ResetAfter)
	return u
}

// ErrNotRunning says that the limiter's Run has ended, or has not begun.
var ErrNotRunning = errors.New("limiter: not running")

// Allocations returns the allocation of k's tokens in the cluster. It asks Redis, or reads the allocation
// tables at this node. ctx bounds the wait.
func (l *Limiter) Allocations(ctx context.Context, k Key) (a Allocations, err error) {
	c := l.leases
	if c == nil {
		return Allocations{Authority: "local"}, nil
	}
	err = c.withNode(ctx, func(n *lease.Node) { a = n.Describe(c.now(), lease.Key(k)) })
	if a.Authority != "redis" {
		return a, err
	}
	tables, err := c.redis.Inspect(ctx, lease.Key(k))
	if err != nil {
		return a, err
	}
	return tables[0], nil
}

// OwnUsage returns what this node itself has used of k. ctx bounds the wait.
func (l *Limiter) OwnUsage(ctx context.Context, k Key) (own NodeUsage, err error) {
	if l.leases != nil {
		err = l.leases.withNode(ctx, func(n *lease.Node) { own = n.Own(l.leases.now(), lease.Key(k)) })
	}
	return own, err
}

// RuleKey is the key of a bucket with the rule that counts it.
type RuleKey struct {
	Rule *Rule
	Key  Key
}

// usesPerTurn is how many keys the lease client's goroutine looks up at a time. That takes some tens of
// microseconds.
const usesPerTurn = 128

// Uses returns how much of each bucket is used inside the window, without what requests in flight hold. In a cluster
// that is only what this node has used. ctx bounds the wait.
func (l *Limiter) Uses(ctx context.Context, buckets []RuleKey) ([]int64, error) {
	uses := make([]int64, len(buckets))
	keys := make([]Key, len(buckets))
	for i, b := range buckets {
		keys[i] = b.Key
		if l.leases == nil {
			held := l.Held(b.Key) // a hold that begins or ends meanwhile is in one of the two readings
			used := l.Usage(b.Rule, b.Key).Used
			uses[i] = max(0, used-max(held, l.Held(b.Key)))
		}
	}
	counts, err := l.Counts(ctx, keys)
	for i, c := range counts {
		uses[i] = c.Own
	}
	return uses, err
}

// Counts returns what this node knows of the uses of keys; nil when it shares no limits. ctx bounds the wait.
func (l *Limiter) Counts(ctx context.Context, keys []Key) ([]Count, error) {
	c := l.leases
	if c == nil {
		return nil, nil
	}
	counts := make([]Count, 0, len(keys))
	for part := range slices.Chunk(keys, usesPerTurn) {
		err := c.withNode(ctx, func(n *lease.Node) {
			for _, k := range part {
				counts = append(counts, n.Count(c.now(), lease.Key(k)))
			}
		})
		if err != nil {
			return nil, err
		}
	}
	return counts, nil
}

// CountsInRedis returns the uses of keys that were reported to Redis; nil when Redis is not the authority.
func (l *Limiter) CountsInRedis(ctx context.Context, keys []Key) ([]Count, error) {
	if l.leases == nil || l.leases.state.Load().Authority != "redis" {
		return nil, nil
	}
	counts := make([]Count, 0, len(keys))
	for part := range slices.Chunk(keys, usesPerTurn) {
		names := make([]lease.Key, len(part))
		for i, k := range part {
			names[i] = lease.Key(k)
		}
		tables, err := l.leases.redis.Sums(ctx, names)
		if err != nil {
			return nil, err
		}
		for _, t := range tables {
			counts = append(counts, Count{Table: t.Used})
		}
	}
	return counts, nil
}
