package series

import (
	"cmp"
	"slices"
	"time"

	"sluice/internal/must"
)

// levels are the resolutions of a series, finest first: the length of a slot in seconds and the number of
// slots.
var levels = [...]struct {
	step  int64
	slots int
}{{1, 60}, {10, 60}, {60, 60}, {600, 144}}

// levelFor returns the finest level that covers the last d.
func levelFor(d time.Duration) int {
	for i, l := range levels {
		if d <= time.Duration(l.step*int64(l.slots))*time.Second {
			return i
		}
	}
	return len(levels) - 1
}

// rings is one series: a ring for each level.
type rings [len(levels)]ring

// add adds the traffic of the second t. A t before the last one counts as the last.
func (r *rings) add(t int64, p *Point) {
	for i := range r {
		r[i].add(i, max(t, r[i].latest()), *p)
	}
}

// ring has the last slots of a level that have traffic, oldest first. Their points are never modified, so they can be
// shared.
type ring []Step

// latest returns the start of the last slot, or 0.
func (r ring) latest() int64 {
	if len(r) == 0 {
		return 0
	}
	return r[len(r)-1].Start
}

// add adds p to the slot with the second t, and drops the slots that are too old for the level.
func (r *ring) add(level int, t int64, p Point) {
	l := levels[level]
	start := t - t%l.step
	at, found := r.search(start)
	if found {
		must.Do(p.Add((*r)[at].Point))
	} else {
		*r = slices.Insert(*r, at, Step{Start: start})
	}
	var buf [maxShort]byte
	(*r)[at].Point = slices.Clone(p.Append(buf[:0]))
	old, _ := r.search(r.latest() - l.step*int64(l.slots-1))
	*r = slices.Delete(*r, 0, old)
}

// maxShort is the size of the buffer for a point's short form. A longer form is very unlikely and costs an
// allocation.
const maxShort = 1024

// search returns the index of the first slot that begins at start or later, and whether it begins at start.
func (r ring) search(start int64) (int, bool) {
	return slices.BinarySearchFunc(r, start, func(s Step, start int64) int { return cmp.Compare(s.Start, start) })
}

// since returns the slots that end after from.
func (r ring) since(level int, from int64) []Step {
	at, _ := r.search(from - levels[level].step + 1)
	return r[at:]
}
