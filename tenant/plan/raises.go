package plan

import (
	"cmp"
	"math"

	"sluice/tenant/store"
)

// Part is one of the bounds of a limit.
type Part string

// Parts of a limit.
const (
	SizePart       Part = "size"
	BurstPart      Part = "burst"
	ConcurrentPart Part = "concurrent"
)

// Shortfall returns the part in which a raise falls short of l as it is now, or "" if the raise gives more. That is so
// if it lowers no part, and either raises one or outlasts the raise in force.
func (l *Limit) Shortfall(raise Override) Part {
	raise.IsRaise = true
	after := *l
	after.apply(&raise)
	was, is := l.Present, after.Present
	burst := compareBursts(is.Burst, was.Burst)
	concurrent := cmp.Compare(cmp.Or(is.Concurrent, math.MaxInt64), cmp.Or(was.Concurrent, math.MaxInt64))
	lastsLonger := l.Raise != nil && raise.Until.After(l.Raise.Until)
	switch {
	case after.Raise != &raise, Size(is) < Size(was): // a smaller size rejects bursts, however short its window
		return SizePart
	case burst < 0:
		return BurstPart
	case concurrent < 0:
		return ConcurrentPart
	case admitsLess(was, is) || burst > 0 || concurrent > 0 || lastsLonger:
		return ""
	}
	return SizePart
}

// compareBursts orders burst limits by what they admit. nil admits everything.
func compareBursts(a, b *store.Burst) int {
	none := &store.Burst{Rate: math.MaxFloat64}
	a, b = cmp.Or(a, none), cmp.Or(b, none)
	return cmp.Or(cmp.Compare(a.Rate, b.Rate), cmp.Compare(a.Size, b.Size))
}
