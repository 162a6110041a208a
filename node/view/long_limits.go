package view

import (
	"cmp"
	"context"
	"time"

	"sluice/internal/decimal"
	"sluice/limiter"
	"sluice/proxy/quota"
	"sluice/telemetry/lastseen"
	"sluice/tenant/consumption/notices"
)

// activeFor is how long a tenant's limits are read after the start of its last request. A stream is charged when it
// ends, and a database that is down for a while must not lose a notice.
const activeFor = 30 * time.Minute

// LongLimits returns the use of the limits of a day or longer, for the next tenants that this node has served lately.
// Only one goroutine may call it.
func (t *Tenancy) LongLimits(ctx context.Context) ([]notices.Limit, error) {
	ctx, cancel := context.WithTimeout(ctx, quotaUseInterval)
	defer cancel()
	now := time.Now()
	var buckets []quota.TenantBucket
	var keys []limiter.RuleKey
	for parts, tenants := 0, 0; parts < lastseen.Parts && tenants < tenantsPerUpdate; parts++ {
		t.longLimitsPart = (t.longLimitsPart + 1) % lastseen.Parts
		for _, seen := range t.d.LastSeen.Part(t.longLimitsPart, now) {
			if now.Sub(time.Unix(seen.LastSec, 0)) > activeFor {
				continue
			}
			tenants++
			for _, b := range t.d.Gateway.Buckets(seen.Name, seen.Tier) {
				if b.Per.Calendar() || b.Rule.Window() >= 24*time.Hour {
					buckets = append(buckets, quota.TenantBucket{Tenant: seen.Name, Bucket: b})
					keys = append(keys, b.RuleKey)
				}
			}
		}
	}
	used, err := t.surelyUsed(ctx, keys)
	if err != nil || t.d.Limits.HandedOver() { // a successor reports the uses that this process takes for unsent
		return nil, err
	}
	limits := make([]notices.Limit, len(buckets))
	for i := range buckets {
		limits[i] = longLimit(&buckets[i], used[i], now)
	}
	return limits, nil
}

// surelyUsed is [Tenancy.used] with numbers that are never too high, because a notice cannot be taken back.
func (t *Tenancy) surelyUsed(ctx context.Context, keys []limiter.RuleKey) (used []int64, err error) {
	if !t.d.Limits.Shared() {
		return t.d.Limits.Uses(ctx, keys)
	}
	earlier, _, err := t.counts(ctx, keys)
	if err != nil {
		return nil, err
	}
	later, _, err := t.counts(ctx, keys)
	for i := range later {
		used = append(used, surelyUsedOf(earlier[i], later[i]))
	}
	return used, err
}

// surelyUsedOf counts no use twice: one that is unsent in the later reading cannot be in the table of the earlier one.
func surelyUsedOf(earlier, later limiter.Count) int64 {
	return max(later.Own, later.Table, earlier.Table+later.Unsent)
}

func longLimit(b *quota.TenantBucket, counted int64, now time.Time) notices.Limit {
	l := notices.Limit{
		Tenant: b.Tenant, Name: b.Name, Reserve: b.Reserve, Unit: cmp.Or(b.Unit.Name, "requests"),
		Size:   decimal.Float(b.Size, b.Unit.Decimals),
		Used:   decimal.Float(b.Used(counted), b.Unit.Decimals),
		Window: b.Rule.Window(),
	}
	switch {
	case b.Credit != nil:
		l.Credit, l.Ends = b.Credit.ID, b.Credit.Until.UTC()
	case !b.Rule.Slides():
		l.Ends = b.Rule.CountsUntil(now).UTC()
	}
	return l
}
