package replicated

import (
	"cmp"
	"time"
)

// MaxAhead is how far ahead of the local wall clock a stamp may be.
const MaxAhead = time.Minute

const (
	logicalBits = 16
	maxAheadMS  = int64(MaxAhead / time.Millisecond)
)

// Stamp orders versions. Time is a hybrid logical clock: Unix milliseconds in
// the upper 48 bits, a counter in the lower 16. Node breaks ties.
type Stamp struct {
	Time uint64
	Node uint64
}

// Compare orders stamps as [cmp.Compare] does.
func (s Stamp) Compare(t Stamp) int {
	return cmp.Or(cmp.Compare(s.Time, t.Time), cmp.Compare(s.Node, t.Node))
}

// Wall returns the wall clock's part of the stamp, to the millisecond.
func (s Stamp) Wall() time.Time { return time.UnixMilli(s.ms()) }

func (s Stamp) ms() int64 { return int64(s.Time >> logicalBits) }

func (s Stamp) ahead(nowMS int64) bool { return s.ms() > nowMS+maxAheadMS }

// hlc is a hybrid logical clock. Its owner serializes the calls.
type hlc uint64

// next returns a time above all that were returned or observed, and at least the wall clock's time. When
// the wall clock was far ahead and was corrected, the clock starts again from the wall clock, because other
// nodes would refuse stamps from the future.
func (h *hlc) next(nowMS int64) uint64 {
	wall := uint64(nowMS) << logicalBits
	if t := uint64(*h); t >= wall && int64(t>>logicalBits) <= nowMS+maxAheadMS {
		wall = t + 1
	}
	*h = hlc(wall)
	return wall
}

// observe moves the clock up to another node's time. The caller has refused times that are too far ahead.
func (h *hlc) observe(t uint64) { *h = max(*h, hlc(t)) }
