package sim

import (
	"slices"
	"time"
)

// The judge holds each admission to the limiter's promise. It knows only the times of admissions and the log of faults.
//
//  1. Without a fault or an overload, counts are exact. For windows under a minute, a process that gets requests while
//     it starts, as in an upgrade, counts as a fault. In several regions, each node may exceed such a window by a
//     lease.
//  2. Each fault adds at most one quota, and an even split of the cluster two. A start during a fault counts as a
//     fault, but where nodes share only Redis, it adds only a sixth and the quota that comes back meanwhile. For
//     windows under 10 s, each node may serve the limit for those seconds.
//  3. Once the cluster is at rest, the error of a count is at most faults × nodes × one lease, unless data was
//     destroyed.
//  4. Nobody is billed for more than was served. Only lives have bills.
//
// The strict mode promises more than rule 2: see strictExcess.

// shortWindow is the window from which on no node may serve the whole limit, and the time for which it may below that.
const shortWindow = 10 * time.Second

// admitted records an admission and judges it.
func (s *Simulation) admitted(k int) {
	s.Admitted++
	s.admits[k] = append(s.admits[k], s.now)
	for !s.Calendar && s.admits[k][s.first[k]] <= s.now-int64(s.shortestWindow()) {
		s.first[k]++
	}
	count, limit := int64(len(s.admits[k])-s.first[k]), s.limit(k)
	s.Peak = max(s.Peak, count)
	if count <= limit {
		return
	}
	excess, rule := s.allowedExcess(limit, s.Window, s.admits[k][s.first[k]])
	if s.Available && s.Distance > 0 && s.Window < time.Minute {
		excess += int64(s.mostRunning) * leaseOf(limit)
	}
	if count > limit+excess {
		s.Worst = max(s.Worst, count-limit-excess)
		s.fail("key %d has %d admissions in a window of %v, but %s allows %d + %d", k, count, s.Window, rule, limit, excess)
	}
}

// shortestWindow is a window by the fastest clock. The authority measures it by its own.
func (s *Simulation) shortestWindow() time.Duration {
	return time.Duration(float64(s.Window) * (1 - s.Drift))
}

// allowedExcess returns by how much the admissions since a moment may exceed a limit if there is one more now. It also
// names the rule that says so.
func (s *Simulation) allowedExcess(limit int64, window time.Duration, sinceNS int64) (excess int64, rule string) {
	faults := s.faultsSince(sinceNS)
	switch {
	case len(faults) == 0:
		return 0, "rule 1"
	case s.Available:
		excess, rule = s.excessInFault(faults, limit, window), "rule 2"
	default:
		excess, rule = s.strictExcess(faults, limit), "the strict mode"
	}
	if s.atRest() && s.destroyedNS < sinceNS && s.errorAtRest(faults, limit) < excess {
		return s.errorAtRest(faults, limit), "rule 3"
	}
	return excess, rule
}

// excessInFault is rule 2.
func (s *Simulation) excessInFault(faults []loggedFault, limit int64, window time.Duration) (excess int64) {
	for _, f := range faults {
		switch {
		case f.evenSplit:
			excess += 2 * limit
		case f.start && s.Alone:
			passed := min(1, float64(s.now-f.beganNS)/float64(window))
			excess += limit/6 + 1 + int64(passed*float64(limit))
		default:
			excess += limit
		}
	}
	// The authority changes when a fault begins, when it ends, and when a node stops in between. In an overload, it may
	// be silent at any time.
	recent := func(atNS int64) bool { return atNS <= s.now && time.Duration(s.now-atNS) < shortWindow+window }
	unsettles := func(f loggedFault) bool {
		stopsDuring := f.beganNS <= s.lastStopNS && s.lastStopNS < f.endsNS
		return recent(f.beganNS) || recent(f.endsNS) || (stopsDuring && recent(s.lastStopNS))
	}
	if window < shortWindow && !s.Alone && (s.overload.endsNS > s.now || slices.ContainsFunc(faults, unsettles)) {
		excess += int64(s.mostRunning) * limit
	}
	return excess
}

// errorAtRest is rule 3. A start concerns only the lease of one node.
func (s *Simulation) errorAtRest(faults []loggedFault, limit int64) (tokens int64) {
	for _, f := range faults {
		if f.start {
			tokens += leaseOf(limit)
		} else {
			tokens += int64(s.mostRunning) * leaseOf(limit)
		}
	}
	return tokens
}

// leaseOf is the size of a lease by the manual: 1 %, plus 24 tokens or another 2 %, whichever is less.
func leaseOf(limit int64) int64 { return limit/100 + min(24, limit/50) + 1 }

// strictExcess is the upper bound of the strict mode. It keeps the limit through all faults but those that put every
// copy of a count out of reach.
func (s *Simulation) strictExcess(faults []loggedFault, limit int64) (excess int64) {
	var nodes int
	for _, f := range faults {
		nodes += f.nodes
	}
	for _, f := range faults {
		atOnce := func(o loggedFault) bool { return o.nodes > 0 && time.Duration(o.beganNS-f.beganNS).Abs() < noticedIn }
		switch {
		case f.hidesCounts, f.redis && (nodes > 1 || slices.ContainsFunc(faults, atOnce)):
			excess += limit
		case f.redis && nodes == 1, f.nodes >= s.Nodes: // the last leases may be in no copy, and on no disk
			excess += int64(s.mostRunning) * leaseOf(limit)
		}
	}
	return excess
}

// noticedIn is how soon the other nodes know that a node or Redis has failed.
const noticedIn = 3 * time.Second
