package sim

import (
	"slices"
	"time"
)

// Day is the traffic of tenants with different quotas.
type Day struct {
	Limits []int64 // of the keys, in turn
	Load   float64 // share of its quota that each key asks for
	// PageLoads is the share of requests that come in page loads: pageLoad at once, to one node.
	PageLoads float64
}

const pageLoad = 20

// lagAllowed is how old the number of remaining tokens may be that a client is shown.
const lagAllowed = 1500 * time.Millisecond

// limit is the limit of a key.
func (s *Simulation) limit(k int) int64 {
	if s.Day == nil {
		return s.Limit
	}
	return s.Day.Limits[k%len(s.Day.Limits)]
}

// beginDay starts the requests of all keys.
func (s *Simulation) beginDay() {
	for k := range s.Keys {
		perSec := s.Day.Load * float64(s.limit(k)) / s.Window.Seconds()
		s.atRandom(perSec*(1-s.Day.PageLoads), func() { s.send(k) })
		s.atRandom(perSec*s.Day.PageLoads/pageLoad, func() {
			n := s.nodes[s.spread()]
			for range pageLoad {
				s.sendTo(n, k)
			}
		})
	}
}

// atRandom calls do so many times a second on average, from the end of the warm-up on.
func (s *Simulation) atRandom(perSec float64, do func()) {
	if perSec == 0 {
		return
	}
	pause := func() time.Duration { return time.Duration(s.rnd.ExpFloat64() / perSec * 1e9) }
	var next func()
	next = func() {
		s.after(pause(), next)
		do()
	}
	s.after(warmUp+pause(), next)
}

// shown compares the remaining tokens that an admitted request was shown with the log of all admissions.
func (s *Simulation) shown(k int, remaining int64) {
	if s.Day == nil || !s.counts() {
		return
	}
	admits, limit := s.admits[k], s.limit(k)
	left := limit - int64(len(admits)-s.first[k])
	if left < limit/50 && remaining != left {
		s.Inexact++
	}
	firstRecent, _ := slices.BinarySearch(admits, s.now-int64(lagAllowed+s.Distance))
	leftBefore := left + int64(len(admits)-firstRecent)
	off := max(left-remaining, remaining-leftBefore)
	s.Lag = max(s.Lag, float64(off)/float64(limit))
}
