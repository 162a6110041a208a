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

// Reading is what the nodes say is spent of a credit, in steps. They respond at different moments, so a use may be in
// both numbers.
type Reading struct {
	Reported int64 // uses that the authority has counted
	Unsent   int64 // uses that their nodes have never sent to an authority, which counts them as held
}

// spentAtLeast returns a lower bound of what is spent, from two readings of which one began after the other had ended.
// A use that is unsent in the later one cannot have been reported in the earlier one, so none counts twice.
func spentAtLeast(earlier, later Reading) int64 {
	return max(earlier.Reported+later.Unsent, later.Reported)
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
	// Read asks all nodes, and returns a reading for each key; nil: it has failed.
	Read func(context.Context, []Key) []Reading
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
	var first []Reading
	for i, r := range s.read(ctx, all) {
		if all[i].isDue(r.Reported+r.Unsent, exactly) {
			due = append(due, all[i])
			first = append(first, r)
		}
	}
	second := s.read(ctx, due)
	if s.HandedOver() {
		return // the successor reports the uses that this process takes for unsent
	}
	for i := range second {
		c, spent := &due[i], spentAtLeast(first[i], second[i])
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

func (s Saver[Key]) read(ctx context.Context, credits []OpenCredit[Key]) []Reading {
	keys := make([]Key, len(credits))
	for i := range credits {
		keys[i] = credits[i].Key
	}
	return s.Read(ctx, keys)
}

// isDue reports whether a credit of which so many steps are spent should be saved.
func (c *OpenCredit[Key]) isDue(spent int64, exactly bool) bool {
	more := spent - plan.Steps(c.Limit.Credit.Saved.Since, c.Limit.Unit)
	size := c.Limit.InSteps().Requests
	return more > 0 && (exactly || more >= size/savedParts || spent+c.Limit.Corrected >= size)
}
