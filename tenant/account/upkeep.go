package account

import (
	"context"
	"errors"
	"log/slog"
	"time"

	"sluice/internal/shardmap"
	"sluice/internal/wait"
	"sluice/telemetry"
	"sluice/tenant/store"
)

// ledgerInterval is how often ledgers get what no call has written: expiries, and the changes of earlier versions.
const ledgerInterval = time.Minute

// settled is the state in which a node has last found a ledger complete.
type settled struct {
	revision int64     // of the account
	due      time.Time // see [Books.Due]
}

// Run keeps the ledgers of the accounts up to date until ctx ends, so that they need not wait for their next use. By
// then the limiter may have forgotten what was left of a credit, and the audit log a change.
func (k Keeper) Run(ctx context.Context, accounts func() shardmap.Map[store.Object], log *slog.Logger) error {
	done := map[string]settled{}
	for range wait.Ticks(ctx, ledgerInterval) {
		was := done
		done = make(map[string]settled, len(was))
		down := false // the store reports that, and the next round tries again
		all := accounts()
		for tenant, o := range all.All() {
			last, now := was[tenant], time.Now()
			done[tenant] = last
			complete := last.revision == o.Revision && (last.due.IsZero() || now.Before(last.due))
			if complete || down {
				continue
			}
			books, err := k.Settle(ctx, tenant, now)
			down = errors.Is(err, store.ErrDown) || ctx.Err() != nil
			if err == nil {
				done[tenant] = settled{o.Revision, books.Due()}
			} else if !down {
				log.Warn("a ledger cannot be updated", telemetry.KeyTenant, tenant, telemetry.KeyError, err)
			}
		}
	}
	return nil
}
