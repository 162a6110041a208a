package series

import (
	"math"
	"math/bits"
	"time"
)

// The buckets of a sketch. Each octave, from a power of two nanoseconds to the next, has eight buckets of
// equal width.
const (
	lowBit    = 16 // 2^16 ns
	octaves   = 20
	perOctave = 8 // 1 << subBits
	subBits   = 3

	Shortest = time.Duration(1) << lowBit             // 65.536 µs
	Longest  = time.Duration(1) << (lowBit + octaves) // 68.7 s

	// Buckets is the number of counters of a sketch. The first one counts durations below Shortest, the last
	// one those from Longest on.
	Buckets = octaves*perOctave + 2
)

// Index returns the bucket of a duration.
func Index(d time.Duration) int {
	switch {
	case d < Shortest:
		return 0
	case d >= Longest:
		return Buckets - 1
	}
	e := bits.Len64(uint64(d)) - 1 // lowBit ≤ e < lowBit + octaves
	sub := int(d>>(e-subBits)) & (perOctave - 1)
	return 1 + (e-lowBit)*perOctave + sub
}

// Midpoint returns the middle of a bucket, which represents its durations. It differs from each of them by at
// most a sixteenth of that duration.
func Midpoint(i int) time.Duration {
	switch {
	case i <= 0:
		return Shortest
	case i >= Buckets-1:
		return Longest
	}
	octave, sub := (i-1)/perOctave, (i-1)%perOctave
	width := Shortest << octave / perOctave
	return Shortest<<octave + time.Duration(sub)*width + width/2
}

// Sketch counts durations by bucket. The zero value is empty.
type Sketch [Buckets]uint64

// Merge adds the counts of o.
func (s *Sketch) Merge(o *Sketch) {
	for i, n := range o {
		s[i] += n
	}
}

// Count returns the number of counted durations.
func (s *Sketch) Count() (n uint64) {
	for _, c := range s {
		n += c
	}
	return n
}

// Quantile returns the duration that the share q of all durations, from 0 to 1, does not exceed (invariant
// 1). It returns 0 when nothing was counted.
func (s *Sketch) Quantile(q float64) time.Duration {
	total := s.Count()
	if total == 0 {
		return 0
	}
	// The rank begins at 1. It is the smallest one that covers at least the share q.
	rank := min(max(uint64(math.Ceil(q*float64(total))), 1), total)
	for i, n := range s {
		if n >= rank {
			return Midpoint(i)
		}
		rank -= n
	}
	return Longest
}

// Above returns the share of durations that are longer than d, or 0 when nothing was counted. Durations in
// the same bucket as d do not count.
func (s *Sketch) Above(d time.Duration) float64 {
	var above uint64
	for i := Index(d) + 1; i < Buckets; i++ {
		above += s[i]
	}
	if above == 0 {
		return 0
	}
	return float64(above) / float64(s.Count())
}
