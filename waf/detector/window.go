package detector

import (
	"cmp"
	"math"
	"time"
)

// window counts over a sliding time with two buckets. The weight of the earlier bucket decreases linearly. The
// clock is an argument.
type window struct {
	startNS   int64
	prev, cur float64
	distinct  *distinct   // nil: everything counts
	firstNS   int64       // when the first counted fault was seen; 0: none
	lastFault faultSource // of the last fault on this node; zero: none
	streak    streak
	guesses   recentGuesses
	tenants   failingTenants
	unshared  uint32 // faults that were not sent to the other nodes yet
}

// distinct has a bitmap for each bucket of what was seen in it.
type distinct struct {
	prev, cur [distinctBits / 64]uint64
	set       int // bits of cur
}

// distinctBits is the size of a bitmap. Counts of a few hundred are accurate to a few per cent.
const distinctBits = 512

// add counts one. A window of distinct things counts the thing with the given hash only if it was not seen in
// either bucket. add returns the approximate count over the last per.
func (w *window) add(nowNS int64, per time.Duration, hash uint64) float64 {
	if w.distinct == nil {
		return w.addSome(nowNS, per, 1)
	}
	w.roll(nowNS, int64(per))
	return w.addSome(nowNS, per, w.distinct.add(hash))
}

// addSome counts n faults, and returns the count.
func (w *window) addSome(nowNS int64, per time.Duration, n float64) float64 {
	w.roll(nowNS, int64(per))
	w.cur += n
	gone := float64(nowNS-w.startNS) / float64(per)
	return w.prev*max(0, 1-gone) + w.cur
}

func (w *window) roll(nowNS, perNS int64) {
	passed := nowNS - w.startNS
	switch {
	case passed < perNS: // also when the clock was set back
	case passed < 2*perNS:
		w.startNS += perNS
		w.prev, w.cur = w.cur, 0
		if d := w.distinct; d != nil {
			d.prev = d.cur
			d.cur = [len(d.cur)]uint64{}
			d.set = 0
		}
	default:
		w.startNS = nowNS
		w.clear()
		if w.distinct != nil {
			*w.distinct = distinct{}
		}
	}
	w.firstNS = cmp.Or(w.firstNS, nowNS)
}

// clear resets the count, but not the guesses and the bitmaps of distinct things.
func (w *window) clear() {
	w.prev = 0
	w.cur = 0
	w.firstNS = 0
	w.tenants = failingTenants{}
}

// add returns the weight of a thing: 0 when it was seen before. Otherwise the weight makes up for new things whose
// hash hits a bit that is already set.
func (d *distinct) add(hash uint64) float64 {
	word, bit := hash%distinctBits/64, uint64(1)<<(hash%64)
	if d.cur[word]&bit != 0 {
		return 0
	}
	d.cur[word] |= bit
	weight := float64(distinctBits) / float64(distinctBits-d.set)
	d.set++
	if d.prev[word]&bit != 0 {
		return 0
	}
	return weight
}

// baseline is a client's usual count in a tick: a mean and a mean deviation, both exponentially weighted.
type baseline struct {
	mean, dev float64
	ticks     int
	alarmed   bool // reported, and not back to normal yet
}

// Ticks, and how fast a baseline adapts. With a half-life of half an hour, a rise over the day is usual, and a rise
// within minutes is not.
const (
	Tick       = 10 * time.Second
	fade       = 0.00384 // 1 - 2^(-Tick/30min)
	warmUp     = 30      // ticks before a baseline is used: 5 minutes
	deviations = 6
)

// observe adds the count x of one tick. It raises an alarm when x is above minCount, above factor times the mean,
// and more than six deviations above the mean. Such a tick changes the baseline only as much as a count at the
// limit, so that an attack does not become usual while it lasts.
func (b *baseline) observe(x, minCount, factor float64) (usual float64, alarm bool) {
	usual = b.mean
	limit := max(minCount, factor*b.mean, b.mean+deviations*b.dev)
	over := b.ticks >= warmUp && x > limit
	alarm = over && !b.alarmed
	stillHigh := b.alarmed && x > limit/2
	b.alarmed = over || stillHigh
	learn := x
	if over {
		learn = limit
	}
	rate := max(fade, 1/float64(b.ticks+1)) // the first ticks have equal weight
	b.dev += rate * (math.Abs(learn-b.mean) - b.dev)
	b.mean += rate * (learn - b.mean)
	b.ticks++
	return usual, alarm
}
