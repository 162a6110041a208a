package limiter

import (
	"context"
	"slices"

	"sluice/limiter/lease"
)

// RuleKey is the key of a bucket with the rule that counts it.
type RuleKey struct {
	Rule *Rule
	Key  Key
}

// usesPerTurn is how many keys the lease client's goroutine looks up at a time. That takes some tens of
// microseconds.
const usesPerTurn = 128

// Uses returns how much of each bucket is used inside the window. In a cluster that is only what this node
// has used. ctx bounds the wait.
func (l *Limiter) Uses(ctx context.Context, buckets []RuleKey) ([]int64, error) {
	uses, keys := make([]int64, len(buckets)), make([]Key, len(buckets))
	for i, b := range buckets {
		if keys[i] = b.Key; l.leases == nil {
			uses[i] = l.Usage(b.Rule, b.Key).Used
		}
	}
	counts, err := l.Counts(ctx, keys)
	for i, c := range counts {
		uses[i] = c.Own
	}
	return uses, err
}

// Count is what one node of a cluster knows of the uses of a key.
type Count = lease.Count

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
		tables, err := l.leases.redis.Inspect(ctx, names...)
		if err != nil {
			return nil, err
		}
		for _, t := range tables {
			if counts = append(counts, Count{}); t != nil {
				counts[len(counts)-1].Table = t.Used
			}
		}
	}
	return counts, nil
}
