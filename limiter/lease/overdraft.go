package lease

import (
	"math"

	"sluice/limiter/core"
)

// A request may turn out to cost more tokens than its node has. The node then takes them without a grant, as it does
// with its own share: its row says that they were granted. The authority treats them as tokens that it had forgotten,
// and grants nothing before the sum fits the limit again. So overdrafts need no message of their own.

// Overdrawer is a LocalBucket that may take tokens without a grant.
type Overdrawer interface {
	// Overdrawn reports whether TakeOverdraft has anything to return.
	Overdrawn() bool
	// TakeOverdraft returns the tokens that were taken without a grant since its last call. Those that are reserved
	// are like granted ones from now on. TakeUses does not have those that are spent.
	TakeOverdraft() (reserved, spent int64)
}

func (l *lease) overdrawn() bool {
	b, ok := l.bucket.(Overdrawer)
	return ok && b.Overdrawn()
}

// takeOverdraft adds the local bucket's overdraft to the row, and returns how much of it was spent. It is for moments
// at which no reply is expected, because the tokens of a grant that is on its way would be taken for these.
func (l *lease) takeOverdraft(now Instant) int64 {
	b, ok := l.bucket.(Overdrawer)
	if !ok {
		return 0
	}
	reserved, spent := b.TakeOverdraft()
	spent = max(0, min(spent, math.MaxInt32-l.account.Used())) // no limit is higher, and sums stay within 32 bits
	l.account.AddUngranted(reserved + spent)
	if spent > 0 {
		l.account.Use(l.limit().Stamp(now)+1, spent, core.MaxRuns)
		l.pace.add(now, spent)
	}
	return spent
}
