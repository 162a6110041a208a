package view

import (
	"context"
	"errors"
	"time"

	"golang.org/x/sync/errgroup"

	"sluice/internal/decimal"
	"sluice/internal/wait"
	"sluice/node/admin/usageapi"
	"sluice/telemetry"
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
			held := v.d.Limits.HasHolds(b.Key) // only a single node counts holds as used
			u := v.usage(ctx, b)
			list[i] = account.Use{
				Left: decimal.Float(u.Remaining, u.Decimals), Limit: b.Of, Routes: b.Routes,
				Exact: u.Scope == usageapi.ScopeCluster || !v.d.Limits.Shared(),
				Held:  held || v.d.Limits.HasHolds(b.Key),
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

// ledgerInterval is how often ledgers get what no call has written: expiries, and the changes of earlier versions.
const ledgerInterval = time.Minute

// settled is the state in which a node has last found a ledger complete.
type settled struct {
	revision int64     // of the account
	due      time.Time // see [account.Books.Due]
}

// KeepLedgers keeps the ledgers up to date until ctx ends, so that they need not wait for their next use. By then the
// limiter may have forgotten what was left of a credit, and the audit log a change.
func (v *Cluster) KeepLedgers(ctx context.Context) error {
	keeper := account.Keeper{Store: v.d.Store, Measure: v.Credits}
	done := map[string]settled{}
	for range wait.Ticks(ctx, ledgerInterval) {
		was := done
		done = make(map[string]settled, len(was))
		down := false // the store reports that, and the next round tries again
		accounts := v.d.Gateway.Accounts()
		for tenant, o := range accounts.All() {
			last, now := was[tenant], time.Now()
			done[tenant] = last
			complete := last.revision == o.Revision && (last.due.IsZero() || now.Before(last.due))
			if complete || down {
				continue
			}
			books, err := keeper.Settle(ctx, tenant, now)
			down = errors.Is(err, store.ErrDown) || ctx.Err() != nil
			if err == nil {
				done[tenant] = settled{o.Revision, books.Due()}
			} else if !down {
				v.d.Log.Warn("a ledger cannot be updated", telemetry.KeyTenant, tenant, telemetry.KeyError, err)
			}
		}
	}
	return nil
}
