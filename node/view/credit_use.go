package view

import (
	"context"
	"errors"

	"sluice/internal/decimal"
	"sluice/limiter"
	"sluice/proxy/quota"
	"sluice/store"
	"sluice/telemetry"
)

// A cluster forgets its counts when all nodes stop together and no Redis has them. A quota then begins anew, but a
// credit must not. So what is spent of each is saved in the database, and when the limiter has forgotten that, the credit
// gets a new count for the rest. Any node may do this, because an account changes only from the revision that was read.

// saveCreditUse compares the counts of all credits with what is saved of them. A single node has its counts on its disk.
func (t *Tenancy) saveCreditUse(ctx context.Context) {
	if !t.d.Limits.Shared() {
		return
	}
	credits := t.d.Gateway.Credits()
	if len(credits) == 0 {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, quotaUseInterval)
	defer cancel()
	keys := make([]limiter.RuleKey, len(credits))
	for i := range credits {
		keys[i] = credits[i].RuleKey
	}
	used, missing, _, err := t.used(ctx, keys)
	if err != nil {
		return
	}
	complete := len(missing) == 0 && t.d.Limits.Stats().Cluster.Ready
	for i, c := range credits {
		next := nextSaved(&c.Bucket, used[i], complete)
		if next == c.Credit.Saved {
			continue
		}
		err := t.d.Store.SaveCreditUse(ctx, c.Tenant, c.Credit, next)
		if errors.Is(err, store.ErrChanged) {
			continue // another node was faster
		}
		if err != nil {
			return // the store reports its faults, and the next round tries again
		}
		if next.Count != c.Credit.Saved.Count {
			t.d.Log.Warn("the count of a credit was lost; it continues from what the database has",
				telemetry.KeyTenant, c.Tenant, "credit", c.Credit.ID)
		}
	}
}

// savedParts is how often the use of a credit is saved at most, until it is used up.
const savedParts = 100

// nextSaved returns what to save of a credit of which the limiter counts so many steps. complete says that this number
// has all that the cluster knows.
func nextSaved(b *quota.Bucket, counted int64, complete bool) store.SavedUse {
	was := b.Credit.Saved
	saved := int64(decimal.Steps(was.Since, b.Unit.Decimals))
	// A node that dies takes a few uses with it, so a count that has fallen a little is not lost.
	lost := complete && 2*counted < saved
	grown := counted-saved >= max(1, b.Size/savedParts)
	usedUp := counted > saved && b.Used(counted) >= b.Size
	switch {
	case lost:
		return store.SavedUse{Count: was.Count + 1, Before: decimal.Float(b.Used(saved+counted), b.Unit.Decimals)}
	case grown || usedUp:
		was.Since = decimal.Float(counted, b.Unit.Decimals)
	}
	return was
}
