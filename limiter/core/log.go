package core

import (
	"math"
	"math/bits"
	"slices"
	"unsafe"
)

// MaxRuns is the number of runs that a log needs for the accuracy in the package documentation.
const MaxRuns = 128

// Run is N uses, none of them later than At.
type Run struct {
	At Stamp
	N  uint32
}

// Log has the uses inside a window, as runs in strictly rising order of their stamps. When it is full, it
// merges two neighbours under the later stamp. So a use may stay longer than the window, but never leaves it
// early.
//
// Invariants, after every method: stamps rise; no run is empty; Used is the sum of the runs; for every stamp
// s, the uses recorded at or after s are at least those that were added at or after s and not removed.
//
// The zero Log is empty. Stamps in one log are within 2³⁰ ticks of each other, and there are at most 2³²−1
// uses: further ones, which only overdrafts can bring, are not recorded.
//
// There is one log for each key, and there are millions of keys. So it takes 16 bytes, half of what a slice
// and a sum take.
type Log struct {
	first     *Run
	len, room uint16
	used      uint32
}

// NewLog returns an empty log that uses storage before it allocates.
func NewLog(storage []Run) (l Log) {
	l.set(storage[:0])
	return l
}

// LoadLog returns a log of the given runs. It keeps the slice.
func LoadLog(runs []Run) (l Log) {
	l.set(runs)
	for _, r := range runs {
		l.used += r.N
	}
	return l
}

// Runs returns the log's runs, oldest first. They are valid until the next change.
func (l *Log) Runs() []Run { return unsafe.Slice(l.first, int(l.room))[:l.len] }

// set makes runs the log's own.
func (l *Log) set(runs []Run) {
	room := min(cap(runs), math.MaxUint16)
	l.first = unsafe.SliceData(runs)
	l.len = uint16(len(runs))
	l.room = uint16(room)
}

// Used is the number of uses in the log.
func (l *Log) Used() int64 { return int64(l.used) }

// Oldest is the stamp of the run that leaves first.
func (l *Log) Oldest() (at Stamp, ok bool) {
	if l.len == 0 {
		return 0, false
	}
	return l.first.At, true
}

// Clear forgets everything and keeps the storage.
func (l *Log) Clear() { l.len, l.used = 0, 0 }

// Add records n uses that happened at or before at. It returns the stamp under which they were recorded: at,
// or the newest stamp when that is later, because Add never inserts before other runs. It keeps at most
// maxRuns runs (at least 2), and allocates only while there are fewer.
func (l *Log) Add(at Stamp, n uint32, maxRuns int) Stamp {
	n = min(n, math.MaxUint32-l.used)
	if n == 0 {
		return at
	}
	l.used += n
	runs := l.Runs()
	if k := len(runs) - 1; k >= 0 {
		if newest := &runs[k]; !newest.At.Before(at) {
			newest.N += n
			return newest.At
		}
	}
	if len(runs) >= maxRuns {
		cheapest, delay := l.cheapest()
		if newest := &runs[len(runs)-1]; newest.delay(at) <= delay {
			newest.At, newest.N = at, newest.N+n
			return at
		}
		l.mergeUp(cheapest)
		runs = l.Runs()
	}
	if len(runs) == cap(runs) {
		// By powers of two, from 2 on: most keys have few uses.
		grown := make([]Run, len(runs), min(max(2, 1<<bits.Len(uint(cap(runs)))), maxRuns))
		copy(grown, runs)
		runs = grown
	}
	l.set(append(runs, Run{At: at, N: n}))
	return at
}

// Put records n uses that happened at or before at. Unlike Add, it inserts them in order of time, because the
// reports of several nodes interleave. When there are more than maxRuns runs, it merges the pair that delays
// the least.
func (l *Log) Put(at Stamp, n uint32, maxRuns int) {
	n = min(n, math.MaxUint32-l.used)
	if n == 0 {
		return
	}
	l.used += n
	runs := l.Runs()
	i := len(runs)
	for i > 0 && !runs[i-1].At.Before(at) {
		i--
	}
	if i < len(runs) && runs[i].At == at {
		runs[i].N += n
		return
	}
	l.set(slices.Insert(runs, i, Run{At: at, N: n}))
	if int(l.len) > maxRuns {
		cheapest, _ := l.cheapest()
		l.mergeUp(cheapest)
	}
}

// cheapest returns the run whose merge with the next one delays the least: its uses × the gap that they move by.
func (l *Log) cheapest() (best int, delay uint64) {
	runs, delay := l.Runs(), uint64(math.MaxUint64)
	for i, r := range runs[:len(runs)-1] {
		if d := r.delay(runs[i+1].At); d < delay {
			best, delay = i, d
		}
	}
	return best, delay
}

func (r Run) delay(to Stamp) uint64 { return uint64(r.N) * uint64(to-r.At) }

// mergeUp moves the uses of run i into the next one.
func (l *Log) mergeUp(i int) {
	runs := l.Runs()
	runs[i+1].N += runs[i].N
	l.set(slices.Delete(runs, i, i+1))
}

// coarsen merges the runs whose stamps have the same quotient by step, and frees the room of the others. So uses move
// by less than step, however often it is called.
func (l *Log) coarsen(step Stamp) {
	var kept []Run
	for _, r := range l.Runs() {
		if last := len(kept) - 1; last >= 0 && step > 0 && kept[last].At/step == r.At/step {
			r.N += kept[last].N
			kept = kept[:last]
		}
		kept = append(kept, r)
	}
	l.set(kept)
}

// Expire drops the runs that are out of the window at now, those with At + span ≤ now, and returns the number
// of their uses.
func (l *Log) Expire(now, span Stamp) int64 {
	runs := l.Runs()
	gone := uint32(0)
	i := 0
	for ; i < len(runs) && !now.Before(runs[i].At+span); i++ {
		gone += runs[i].N
	}
	if i > 0 {
		l.set(append(runs[:0], runs[i:]...))
		l.used -= gone
	}
	return int64(gone)
}

// Remove takes back n uses for which Add returned at. When they have left the window, it does nothing and
// returns false.
func (l *Log) Remove(at Stamp, n uint32) bool {
	runs := l.Runs()
	for i := range runs {
		r := &runs[i]
		if r.At.Before(at) {
			continue
		}
		// Merging moves a run only to the stamp of its later neighbour. So the first run that is not earlier
		// than at has these uses.
		if r.N < n {
			return false
		}
		r.N -= n
		l.used -= n
		if r.N == 0 {
			l.set(append(runs[:i], runs[i+1:]...))
		}
		return true
	}
	return false
}

// usedBefore is the number of uses whose stamps are earlier than at.
func (l *Log) usedBefore(at Stamp) (n int64) {
	for _, r := range l.Runs() {
		if !r.At.Before(at) {
			break
		}
		n += int64(r.N)
	}
	return n
}

// removeFrom removes the first n uses from a stamp on, or the newest n if there are fewer of those.
func (l *Log) removeFrom(at Stamp, n int64) {
	skip := max(0, min(l.usedBefore(at), l.Used()-n))
	runs := l.Runs()
	kept := runs[:0]
	for _, r := range runs {
		skipped := min(skip, int64(r.N))
		removed := min(n, int64(r.N)-skipped)
		skip -= skipped
		n -= removed
		r.N -= uint32(removed)
		if r.N > 0 {
			kept = append(kept, r)
		}
	}
	*l = LoadLog(kept)
}

// Leaves returns the stamp of the run with which at least n uses will have left, counted from the oldest;
// false when the log has fewer.
func (l *Log) Leaves(n int64) (at Stamp, ok bool) {
	for _, r := range l.Runs() {
		n -= int64(r.N)
		if n <= 0 {
			return r.At, true
		}
	}
	return 0, false
}

// Rescale converts every stamp from ticks of from to ticks of to (both in nanoseconds), and rounds up by a
// tick at most. now is the present in the old ticks, then in the new ones. Runs that get the same stamp
// become one.
func (l *Log) Rescale(now, then Stamp, from, to int64) {
	runs := l.Runs()
	kept := runs[:0]
	for _, r := range runs {
		// Only distances from the present can be converted, since stamps wrap. One tick is added because both
		// presents are rounded down.
		ahead := int64(int32(r.At-now)) * from
		at := then + Stamp(int32(CeilDiv(ahead, to))) + 1
		if k := len(kept) - 1; k >= 0 && !kept[k].At.Before(at) {
			kept[k].N += r.N
			continue
		}
		kept = append(kept, Run{At: at, N: r.N})
	}
	l.set(kept)
}

// Restamp moves every use to at, which must not be earlier than any of them.
func (l *Log) Restamp(at Stamp) {
	if l.used == 0 {
		l.Clear()
		return
	}
	l.set(append(l.Runs()[:0], Run{At: at, N: l.used}))
}

// CeilDiv is a/b rounded towards positive infinity, for b > 0.
func CeilDiv(a, b int64) int64 {
	q := a / b
	if a > 0 && a%b != 0 {
		q++
	}
	return q
}
