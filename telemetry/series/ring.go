package series

import "time"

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
	closed []slot // a ring buffer; nil until the first slot is closed
}

type slot struct {
	start int64
	short []byte // nil: empty slot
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
	l := levels[level]
	if r.closed == nil {
		r.closed = make([]slot, l.slots)
	}
	var buf [maxShort]byte
	short := r.open.Append(buf[:0])
	r.closed[int(r.start/l.step)%l.slots] = slot{r.start, append(make([]byte, 0, len(short)), short...)}
	r.open = Point{}
}

// maxShort is the size of the buffer for a point's short form. A longer form is very unlikely and costs an
// allocation.
const maxShort = 1024

// each calls f for the slots that end after from, in no order. A closed slot comes in its short form, the
// open one as a point.
func (r *ring) each(level int, from int64, f func(start int64, short []byte, open *Point)) {
	l := levels[level]
	for _, s := range r.closed {
		if s.short != nil && s.start+l.step > from && s.start > r.start-l.step*int64(l.slots) {
			f(s.start, s.short, nil)
		}
	}
	if r.start != 0 && r.start+l.step > from {
		f(r.start, nil, &r.open)
	}
}

// steps returns the slots that end after from, in no order. Their points are never modified, so they can be shared.
func (r *ring) steps(level int, from int64) (steps []Step) {
	r.each(level, from, func(start int64, short []byte, open *Point) {
		if open != nil {
			short = open.Append(nil)
		}
		steps = append(steps, Step{start, short})
	})
	return steps
}
