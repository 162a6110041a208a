package view

import (
	"context"

	"golang.org/x/sync/errgroup"

	"sluice/internal/decimal"
	"sluice/limiter"
	"sluice/node/admin/usageapi"
	"sluice/tenant/account"
	"sluice/tenant/store"
)

// Credits implements [usageapi.Group.Credits].
func (v *Cluster) Credits(ctx context.Context, tenant string, credits []store.Credit) account.Uses {
	ctx, cancel := context.WithTimeout(ctx, quotaTimeout)
	defer cancel()
	buckets := v.d.Gateway.CreditBuckets(tenant, credits)
	list := make([]account.Use, len(buckets))
	var asking errgroup.Group
	asking.SetLimit(maxUsageQueries)
	for i, b := range buckets {
		asking.Go(func() error {
			held := v.d.Limits.Held(b.Key) // only a single node counts holds as used
			u := v.usage(ctx, b)
			list[i] = account.Use{
				Left: decimal.Float(u.Remaining, u.Decimals), Limit: b.Of, Routes: b.Routes,
				Exact: u.Scope == usageapi.ScopeCluster || !v.d.Limits.Shared(),
				Held:  held > 0 || v.d.Limits.Held(b.Key) > 0,
			}
			return nil
		})
	}
	_ = asking.Wait() // none fails
	uses := make(account.Uses, len(list))
	for i := range list {
		uses[credits[i].ID] = list[i]
	}
	return uses
}

// ReadSpent implements [account.Saver.Read].
func (t *Tenancy) ReadSpent(ctx context.Context, keys []limiter.RuleKey) (readings []account.Reading) {
	sums, _, err := t.counts(ctx, keys)
	if err != nil {
		return nil
	}
	for _, sum := range sums {
		readings = append(readings, account.Reading{Reported: sum.Table, Unsent: max(0, sum.Unsent-sum.Lent)})
	}
	return readings
}
