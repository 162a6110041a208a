package view

import (
	"context"
	"slices"
	"time"

	"sluice/internal/wait"
	"sluice/limiter"
	"sluice/node/member"
	"sluice/telemetry"
)

// What a tenant has used is what its allocation table says, and what nodes have not reported yet. The table also has
// the uses of nodes that have ended. Cluster.usage reads that for one quota, with the part of each node, and
// Tenancy.used for many at once.

// countsEach is how many keys fit into one request.
const countsEach = 8192

// used returns how much of each bucket is used, on all nodes together. missing are the nodes that did not respond:
// the numbers lack their last few requests.
func (t *Tenancy) used(ctx context.Context, buckets []limiter.RuleKey) (used []int64, missing []string, err error) {
	if !t.d.Limits.Shared() {
		used, err = t.d.Limits.Uses(ctx, buckets)
		return used, nil, err
	}
	sums, missing, err := t.counts(ctx, buckets)
	for _, sum := range sums {
		used = append(used, usedOf(sum))
	}
	return used, missing, err
}

// counts is used for limits that nodes share, with the parts of each number.
func (t *Tenancy) counts(
	ctx context.Context, buckets []limiter.RuleKey,
) (sums []limiter.Count, missing []string, err error) {
	missing = recentlyDead(t.d.Member)
	for part := range slices.Chunk(buckets, countsEach) {
		keys := make([]limiter.Key, len(part))
		for i, b := range part {
			keys[i] = b.Key
		}
		// Redis comes first, so that no use counts as reported and as unreported.
		inRedis, err := t.d.Limits.CountsInRedis(ctx, keys)
		if err != nil {
			return nil, nil, err
		}
		responses, names := t.topic.Ask(ctx, &tenancyRequest{Counts: keys})
		missing = append(missing, names...)
		all := [][]limiter.Count{inRedis}
		for _, a := range responses {
			all = append(all, a.Counts)
		}
		sums = append(sums, sumCounts(len(keys), all)...)
	}
	return sums, distinct(missing), ctx.Err()
}

// deadMissingFor is how long the numbers name a dead member as missing. It may only be cut off, and spend its own
// share.
const deadMissingFor = 10 * time.Minute

func recentlyDead(g *member.Membership) (names []string) {
	for _, m := range g.Dead() {
		if time.Since(m.Since) < deadMissingFor {
			names = append(names, m.Name)
		}
	}
	return names
}

// sumCounts adds up what nodes know of so many keys. Lists of another length do not count.
func sumCounts(keys int, all [][]limiter.Count) []limiter.Count {
	sums := make([]limiter.Count, keys)
	for _, counts := range all {
		if len(counts) != keys {
			continue
		}
		for i, c := range counts {
			sums[i].Own += c.Own
			sums[i].Unreported += c.Unreported
			sums[i].Unsent += c.Unsent
			sums[i].Lent += c.Lent
			sums[i].Table = max(sums[i].Table, c.Table) // of the owner, or of a copy
		}
	}
	return sums
}

// usedOf returns how much is used by a sum of counts. The table may be on its way to another owner. A report
// whose reply is in flight counts twice, so the result may be shown, but never saved.
func usedOf(sum limiter.Count) int64 { return max(sum.Own, sum.Table+sum.Unreported) }

// quotaUseInterval is how often the metrics of tenants' quotas are updated.
const quotaUseInterval = 5 * time.Second

// FollowQuotaUse updates the metrics of tenants' usage until ctx ends.
func (t *Tenancy) FollowQuotaUse(ctx context.Context, live *telemetry.Live) error {
	for range wait.Ticks(ctx, quotaUseInterval) {
		t.updateQuotaUse(ctx, live)
		t.updateBudgetUse(ctx)
	}
	return nil
}

// updateQuotaUse updates the metrics once. When the numbers cannot be read, the last ones stay.
func (t *Tenancy) updateQuotaUse(ctx context.Context, live *telemetry.Live) {
	ctx, cancel := context.WithTimeout(ctx, quotaUseInterval)
	defer cancel()
	quotaOf := t.d.Gateway.TenantQuotas()
	var tenants []telemetry.ActiveTenant
	var buckets []limiter.RuleKey
	for _, c := range live.ActiveTenants() {
		if q, ok := quotaOf(c.Tenant, c.Tier); ok {
			tenants, buckets = append(tenants, c), append(buckets, q.RuleKey)
		}
	}
	used, _, err := t.used(ctx, buckets)
	if err != nil {
		return
	}
	for i, c := range tenants {
		q, _ := quotaOf(c.Tenant, c.Tier)
		if ctx.Err() == nil {
			live.SetQuotaUsed(c.Tenant, q.Used(used[i]), q.Size)
		}
	}
}
