package outage

import "time"

// The window has the last two minutes, in steps of ten seconds.
const (
	step           = 10 * time.Second
	steps          = 12
	stepsPerMinute = int64(time.Minute / step)
)

// maxActive bounds the customers in the window of one node.
const maxActive = 10_000

// window has the requests of the active customers.
type window struct {
	newest    int64 // the number of the current step, which ends at that multiple of step since 1970
	customers map[customerID]*activity
}

// activity has the requests of one customer.
type activity struct {
	steps [steps]counts // by the number of the step, modulo steps
	cause Cause         // of the last unanswered request

	handshakes [steps]uint32 // the rejected ones in steps, since the last answered request
}

// forgetHandshakes takes the rejected handshakes out of the steps.
func (a *activity) forgetHandshakes() {
	for i, n := range a.handshakes {
		a.steps[i].Unanswered -= n
		a.steps[i].Commonplace -= n
	}
	clear(a.handshakes[:])
}

func newWindow() window { return window{customers: map[customerID]*activity{}} }

// minuteOf returns the number of the minute that has ended last.
func minuteOf(now time.Time) uint32 { return uint32(now.Unix() / 60) }

// advance drops the steps that are over two minutes old. It waits for a clock that was set back by less than that.
func (w *window) advance(now time.Time) {
	to := (now.UnixNano()-1)/int64(step) + 1
	passed := to - w.newest
	switch {
	case passed >= steps || passed <= -steps:
		clear(w.customers)
	case passed <= 0:
		return
	}
	for id, a := range w.customers {
		for i := range passed {
			a.steps[(to-i)%steps], a.handshakes[(to-i)%steps] = counts{}, 0
		}
		if a.steps == [steps]counts{} {
			delete(w.customers, id)
		}
	}
	w.newest = to
}

// add counts requests of a customer. An answer shows that the customer can connect, so its earlier handshakes were those
// of another client at its address, or of a web page.
func (w *window) add(id customerID, t counts, cause Cause) {
	a := w.customers[id]
	if a == nil {
		if len(w.customers) >= maxActive {
			return
		}
		a = new(activity)
		w.customers[id] = a
	}
	a.steps[w.newest%steps].add(t)
	if cause.Fate == Unconnected {
		a.handshakes[w.newest%steps] += t.Unanswered
	}
	if t.Answered > 0 {
		a.forgetHandshakes()
	}
	if t.Unanswered > 0 {
		a.cause = cause
	}
}

// sums returns a customer's requests in the whole window, and those in the part of a minute that the window has.
func (w *window) sums(a *activity, minute uint32) (all, inMinute counts) {
	end := int64(minute) * stepsPerMinute
	for n := max(0, w.newest-steps+1); n <= w.newest; n++ {
		all.add(a.steps[n%steps])
		if n > end-stepsPerMinute && n <= end {
			inMinute.add(a.steps[n%steps])
		}
	}
	return all, inMinute
}
