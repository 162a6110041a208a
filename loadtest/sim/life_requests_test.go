package sim

import (
	"cmp"
	"math"
	"slices"
	"time"

	"sluice/limiter/lease"
	"sluice/loadtest/limits/life"
)

// The counts of a tenant.
const (
	quotaCount = iota
	reserveCount
	countsEach
)

// limitAt returns the limit of a tenant as a node knows it, and its tier.
func (c *lifeCluster) limitAt(n *node, t *lifeTenant, token int) (lease.Limit, life.Tier) {
	t.seen[n] = max(t.seen[n], token)
	if token > t.stored {
		c.after(databaseLag, func() { t.stored = max(t.stored, token) })
	}
	tiers, version := c.tiers, c.version
	if c.edited != nil && !c.edited[n] {
		tiers, version = c.formerTiers, c.formerVersion
	}
	tier := tiers[cmp.Or(t.operator, t.tokens[max(t.seen[n], t.stored)])]
	limit := lease.Limit{Tokens: tier.Requests, Window: time.Hour, Version: max(version, t.version)}
	if tier.Monthly {
		limit.Window = 31 * 24 * time.Hour
	}
	return limit, tier
}

func (c *lifeCluster) Ask(q life.Request) (r life.Response, sent bool, err error) {
	c.Wait(200 * time.Microsecond)
	ready := slices.DeleteFunc(slices.Clone(c.running), func(n *node) bool {
		return !n.alive || !n.ready || n.paused || n.held
	})
	if len(ready) == 0 {
		return r, false, nil
	}
	c.requests++
	if c.requests == snapshotAt && c.configured != nil {
		c.snapshot = c.configured.snapshot()
	}
	n, t := ready[q.Node%len(ready)], c.tenants[q.Tenant]
	limit, tier := c.limitAt(n, t, q.Token)
	quota, r := c.charge(n, q.Tenant*countsEach+quotaCount, limit, q.Cost)
	if r.Status != life.Exceeded || tier.Overage+t.Credit == 0 {
		return r, true, nil
	}
	limit.Tokens, limit.Spent = tier.Overage+t.Credit, t.savedCredit
	_, r = c.charge(n, q.Tenant*countsEach+reserveCount, limit, q.Cost)
	r.FromReserve = r.Status == life.Admitted
	switch {
	case r.Status != life.Admitted:
	case tier.Overage == 0:
		t.usedCredit += q.Cost
	case t.waived < quota.state().WrittenOff:
		t.waived++
	default:
		t.billed++
	}
	return r, true, c.Err
}

// charge has a node decide about one count, and waits for the decision.
func (c *lifeCluster) charge(n *node, k int, limit lease.Limit, cost int64) (*bucket, life.Response) {
	b := n.bucket(k, limit)
	r := life.Response{Limit: limit.Tokens}
	q := &request{cost: cost}
	q.done = func(admitted bool) {
		r.At = time.Duration(c.now)
		r.Remaining = q.quota.Remaining
		switch {
		case admitted:
			r.Status = life.Admitted
		case q.quota.Unanswered:
			r.Status, r.RetryAfter = life.Unknown, time.Second
		default:
			r.Status, r.RetryAfter = life.Exceeded, time.Second
		}
	}
	b.request(q)
	n.flush()
	for r.Status == "" {
		c.step(math.MaxInt64)
	}
	return b, r
}
