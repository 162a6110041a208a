package view

import (
	"context"
	"errors"
	"time"

	"sluice/internal/decimal"
	"sluice/internal/wait"
	"sluice/limiter"
	"sluice/proxy/quota"
	"sluice/tenant/store"
)

// A cluster without Redis forgets its counts when all data directories are replaced together. A quota then begins anew,
// but a credit must not. So what is spent of each is saved in the database, and its authority never counts less: see
// [limiter.Rule.WithSpent]. The saved number must therefore never be too high. Any node may save it, because an account
// changes only from the revision that was read.

const (
	creditInterval = 5 * time.Second
	// LastSaveTimeout is how long a node that stops may take to save the use of credits.
	LastSaveTimeout = time.Second
	// savedParts is how often the use of a credit is saved at most, apart from the end of a node.
	savedParts = 100
)

// SaveCreditUse saves what is spent of credits until ctx ends, and once more then. A single node has its counts on its
// disk.
func (t *Tenancy) SaveCreditUse(ctx context.Context) error {
	if !t.d.Limits.Shared() {
		return nil
	}
	save := func(ctx context.Context, timeout time.Duration, exactly bool) {
		ctx, cancel := context.WithTimeout(ctx, timeout)
		defer cancel()
		t.saveCredits(ctx, exactly)
	}
	for range wait.Ticks(ctx, creditInterval) {
		save(ctx, creditInterval, false)
	}
	if !t.d.Limits.HandedOver() {
		save(context.WithoutCancel(ctx), LastSaveTimeout, true)
	}
	return nil
}

// saveCredits saves the credits of which another part has been spent, or with exactly, anything.
func (t *Tenancy) saveCredits(ctx context.Context, exactly bool) {
	credits := t.d.Gateway.Credits()
	// A report that is on its way counts twice. It is not on its way during two readings.
	credits, first := t.dueCredits(ctx, credits, exactly)
	second := t.spentAtLeast(ctx, credits)
	for i := range second {
		c := &credits[i]
		spent := min(first[i], second[i])
		if !creditIsDue(&c.Bucket, spent, exactly) {
			continue
		}
		next := c.Credit.Saved
		next.Since = decimal.Float(spent, c.Unit.Decimals)
		err := t.d.Store.SaveCreditUse(ctx, c.Tenant, c.Credit, next)
		if err != nil && !errors.Is(err, store.ErrChanged) { // otherwise another node was faster
			return // the store reports its faults, and the next round tries again
		}
	}
}

// dueCredits returns those of the credits that should be saved, and what is spent of each.
func (t *Tenancy) dueCredits(
	ctx context.Context, credits []quota.TenantBucket, exactly bool,
) (due []quota.TenantBucket, spent []int64) {
	for i, n := range t.spentAtLeast(ctx, credits) {
		if creditIsDue(&credits[i].Bucket, n, exactly) {
			due = append(due, credits[i])
			spent = append(spent, n)
		}
	}
	return due, spent
}

// spentAtLeast returns for each credit the uses that its authority counts as used or as held; nil: that is not known.
func (t *Tenancy) spentAtLeast(ctx context.Context, credits []quota.TenantBucket) (spent []int64) {
	keys := make([]limiter.RuleKey, len(credits))
	for i := range credits {
		keys[i] = credits[i].RuleKey
	}
	sums, _, _, err := t.counts(ctx, keys)
	if err != nil {
		return nil
	}
	for _, sum := range sums {
		spent = append(spent, usedOf(sum)-sum.Lent)
	}
	return spent
}

// creditIsDue reports whether a credit of which so many steps are spent should be saved.
func creditIsDue(b *quota.Bucket, spent int64, exactly bool) bool {
	more := spent - b.Rule.Spent()
	return more > 0 && (exactly || more >= b.Size/savedParts || b.Used(spent) >= b.Size)
}
