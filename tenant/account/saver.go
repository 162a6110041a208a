package account

import (
	"context"
	"errors"
	"time"

	"sluice/internal/decimal"
	"sluice/internal/wait"
	"sluice/tenant/plan"
	"sluice/tenant/store"
)

const (
	saveInterval = 5 * time.Second
	// LastSaveTimeout is how long a node that stops may take to save the use of credits.
	LastSaveTimeout = time.Second
	// savedParts is how often the use of a credit is saved at most, apart from the end of a node.
	savedParts = 100
)

// OpenCredit is a credit that a tenant can use now, with the key of its count in the limiter.
type OpenCredit[Key any] struct {
	Tenant string
	Limit  *plan.Limit
	Key    Key
}

// Saver saves in the database what is spent of credits.
//
// A cluster without Redis forgets its counts when all data directories are replaced together. A quota then begins anew,
// but a credit must not. So its authority never counts less than what is saved: see limiter.Rule.WithSpent. The saved
// number must therefore never be too high. Any node may save it, because an account changes only from the revision that
// was read.
type Saver[Key any] struct {
	Store   *store.Store
	Credits func() []OpenCredit[Key]
	// Spent returns for each key the steps that its authority counts as used or as held; nil: that is not known.
	Spent func(context.Context, []Key) []int64
	// HandedOver reports whether another process has got the counts.
	HandedOver func() bool
}

// Run saves until ctx ends, and once more then.
func (s Saver[Key]) Run(ctx context.Context) error {
	save := func(ctx context.Context, timeout time.Duration, exactly bool) {
		ctx, cancel := context.WithTimeout(ctx, timeout)
		defer cancel()
		s.save(ctx, exactly)
	}
	for range wait.Ticks(ctx, saveInterval) {
		save(ctx, saveInterval, false)
	}
	if !s.HandedOver() {
		save(context.WithoutCancel(ctx), LastSaveTimeout, true)
	}
	return nil
}

// save saves the credits of which another part has been spent, or with exactly, anything.
func (s Saver[Key]) save(ctx context.Context, exactly bool) {
	all := s.Credits()
	var due []OpenCredit[Key]
	var first []int64
	for i, n := range s.spent(ctx, all) {
		if all[i].isDue(n, exactly) {
			due = append(due, all[i])
			first = append(first, n)
		}
	}
	// A report that is on its way counts twice. It is not on its way during two readings.
	for i, second := range s.spent(ctx, due) {
		c, spent := &due[i], min(first[i], second)
		if !c.isDue(spent, exactly) {
			continue
		}
		next := c.Limit.Credit.Saved
		next.Since = decimal.Float(spent, c.Limit.Unit.Decimals)
		err := s.Store.SaveCreditUse(ctx, c.Tenant, c.Limit.Credit, next)
		if err != nil && !errors.Is(err, store.ErrChanged) { // otherwise another node was faster
			return // the store reports its faults, and the next round tries again
		}
	}
}

func (s Saver[Key]) spent(ctx context.Context, credits []OpenCredit[Key]) []int64 {
	keys := make([]Key, len(credits))
	for i := range credits {
		keys[i] = credits[i].Key
	}
	return s.Spent(ctx, keys)
}

// isDue reports whether a credit of which so many steps are spent should be saved.
func (c *OpenCredit[Key]) isDue(spent int64, exactly bool) bool {
	more := spent - plan.Steps(c.Limit.Credit.Saved.Since, c.Limit.Unit)
	size := c.Limit.InSteps().Requests
	return more > 0 && (exactly || more >= size/savedParts || spent+c.Limit.Corrected >= size)
}
