package meter

import (
	"math"
	"sync"

	"sluice/internal/decimal"
)

// callers is how many callers a meter remembers. One that finds another in its place starts with the route's average.
const callers = 1024

// recent is what requests have cost of late.
type recent struct {
	route  slot
	caller [callers]slot
}

type slot struct {
	mu     sync.Mutex // guards the rest
	caller uint64
	average
	// fraction is the part of a step that limits have not been charged yet. It stays when the caller changes, so that
	// requests that cost less than a step are never free.
	fraction float64
	// distrusted is a caller whose request seemed free and was not.
	distrusted uint64
}

// average follows a series as TCP does with round trips (RFC 6298).
type average struct {
	known           bool
	mean, deviation float64
}

func (a *average) add(x float64) {
	if !a.known {
		*a = average{true, x, x / 2}
		return
	}
	a.deviation += (math.Abs(x-a.mean) - a.deviation) / 4
	a.mean += (x - a.mean) / 8
}

// of returns the average of a caller, or else that of the route.
func (r *recent) of(caller uint64) average {
	s := &r.caller[caller%callers]
	s.mu.Lock()
	a, own := s.average, s.known && s.caller == caller
	s.mu.Unlock()
	if own {
		return a
	}
	r.route.mu.Lock()
	defer r.route.mu.Unlock()
	return r.route.average
}

// learn notes what a request of the caller has cost.
func (r *recent) learn(caller uint64, amount float64) {
	if r.route.mu.TryLock() { // a busy route can do without some samples
		r.route.add(amount)
		r.route.mu.Unlock()
	}
	s := &r.caller[caller%callers]
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.caller != caller {
		s.caller, s.average = caller, average{}
	}
	s.add(amount)
}

// whole returns a whole number of steps, and carries the fraction over to the caller's next request.
func (r *recent) whole(caller uint64, steps float64) int64 {
	s := &r.caller[caller%callers]
	s.mu.Lock()
	defer s.mu.Unlock()
	steps, s.fraction = math.Modf(decimal.Steps(steps+s.fraction, 0))
	return int64(steps)
}

// distrust notes that a request of the caller seemed free, and has cost something.
func (r *recent) distrust(caller uint64) {
	s := &r.caller[caller%callers]
	s.mu.Lock()
	defer s.mu.Unlock()
	s.distrusted = caller
}

func (r *recent) trusts(caller uint64) bool {
	s := &r.caller[caller%callers]
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.distrusted != caller
}
