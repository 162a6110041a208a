package series

import (
	"iter"
	"slices"
	"time"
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

func (r *rings) add(t int64, p *Point) {
	for i := range r {
		r[i].add(i, t, p)
	}
}

// ring has the last slots of a level. The current slot is open.
type ring struct {
	start  int64 // start of open, in Unix seconds; 0: nothing has been added
	open   Point
	closed []Step // a ring buffer, in which empty slots have no point; nil until the first slot is closed
}

func (r *ring) add(level int, t int64, p *Point) {
	step := levels[level].step
	if start := t - t%step; start > r.start {
		r.close(level)
		r.start = start
	}
	r.open.Merge(p)
}

// close moves the open slot to the closed ones, in its short form.
func (r *ring) close(level int) {
	if r.start == 0 {
		return
	}
	var buf [maxShort]byte
	*r.slot(level, r.start) = Step{r.start, slices.Clone(r.open.Append(buf[:0]))}
	r.open = Point{}
}

// slot returns the place of the closed slot that begins at start.
func (r *ring) slot(level int, start int64) *Step {
	l := levels[level]
	if r.closed == nil {
		r.closed = make([]Step, l.slots)
	}
	return &r.closed[int(start/l.step)%l.slots]
}

// maxShort is the size of the buffer for a point's short form. A longer form is very unlikely and costs an
// allocation.
const maxShort = 1024

// steps yields the slots that end after from, in no order. Their points are never modified, so they can be shared.
func (r *ring) steps(level int, from int64) iter.Seq[Step] {
	l := levels[level]
	return func(yield func(Step) bool) {
		for _, s := range r.closed {
			if s.Point != nil && s.Start+l.step > from && s.Start > r.start-l.step*int64(l.slots) && !yield(s) {
				return
			}
		}
		if r.start != 0 && r.start+l.step > from {
			yield(Step{r.start, r.open.Append(nil)})
		}
	}
}
