package telemetry

import (
	"math/bits"
	"slices"
	"strconv"
)

// buckets defines a histogram: its upper bounds in integer units, and how to print them in the base unit. A
// histogram takes slots() counters of a block: one for each bound, one for values above the last bound, and
// the sum.
//
// The bounds are fixed and equal on every node. Otherwise quantiles over several nodes would be impossible
// (histogram_quantile over sum by (le)).
type buckets struct {
	bounds []uint64
	unit   float64   // units per base unit: 1e9 for nanoseconds, 1 for bytes
	le     []string  // the label le of each counter: the bounds as text, and +Inf
	first  [65]uint8 // by the bit length of a value: the first bound to compare with
}

func newBuckets(unit float64, bounds ...float64) *buckets {
	b := &buckets{unit: unit}
	for _, x := range bounds {
		b.bounds = append(b.bounds, uint64(x*unit+0.5))
		b.le = append(b.le, strconv.FormatFloat(x, 'f', -1, 64))
	}
	b.le = append(b.le, "+Inf")
	for n := range b.first {
		i, _ := slices.BinarySearch(b.bounds, uint64(1)<<max(n-1, 0)) // the lowest value of n bits
		b.first[n] = uint8(i)
	}
	return b
}

// slots returns the number of counters that a histogram takes.
func (b *buckets) slots() int { return len(b.bounds) + 2 }

// index returns the counter for v: that of the first bound that is not below v. The bit length leaves one or
// two bounds to compare with.
func (b *buckets) index(v uint64) int {
	i := int(b.first[bits.Len64(v)])
	for i < len(b.bounds) && b.bounds[i] < v {
		i++
	}
	return i
}

// observe adds v to the histogram whose counters start at base. A negative
// value, from a clock that was set back, counts as zero.
func (b *buckets) observe(c *cells, stripe, base int, v int64) {
	u := uint64(max(v, 0))
	c.add(stripe, base+b.index(u), 1)
	c.add(stripe, base+len(b.bounds)+1, u)
}

type histogram struct {
	*buckets
	counts []uint64 // by bucket, not cumulative; one more than there are bounds
	sum    float64
}

// read returns the histogram whose counters start at base.
func (b *buckets) read(c *cells, base int) *histogram {
	h := &histogram{b, make([]uint64, len(b.le)), float64(c.sum(base+len(b.le))) / b.unit}
	for i := range h.counts {
		h.counts[i] = c.sum(base + i)
	}
	return h
}

var (
	// Request times, from a cached response to an export of a minute. The bounds are close together
	// where users notice a delay, so that a percentile is wrong by a third at most.
	requestSeconds = newBuckets(1e9, .0005, .001, .0025, .005, .01, .025, .05, .1,
		.15, .2, .25, .3, .4, .5, .75, 1, 1.25, 1.5, 2, 2.5, 3, 4, 5, 10, 30, 60)
	// The time that sluice adds: normally tens of microseconds; the alert is at 5 ms.
	overheadSeconds = newBuckets(1e9,
		.00001, .000025, .00005, .0001, .00025, .0005, .001, .0025, .005, .01, .025, .1, 1)
	// Bodies: powers of four.
	bodyBytes = newBuckets(1, 256, 1<<10, 4<<10, 16<<10, 64<<10, 256<<10, 1<<20, 4<<20, 16<<20, 64<<20, 256<<20)
)
