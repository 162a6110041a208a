package limiter

import (
	"cmp"
	"slices"
	"sync"
	"time"

	"sluice/internal/wait"
)

const outboxSets, outboxWays = 64, 8

// outbox has the reports that wait for the next round. Like the table of addresses, it has a fixed number of sets with
// a mutex each. A full set keeps the addresses that are nearest to their limits, so a flood of new ones does not
// displace them.
type outbox struct {
	filled wait.Signal
	sets   [outboxSets]outboxSet
}

type outboxSet struct {
	mu        sync.Mutex // guards the other fields
	used      int
	displaced int64 // tokens that found no room
	ways      [outboxWays]addressReport
}

// add copies r into the outbox.
func (o *outbox) add(r *addressReport) {
	s := &o.sets[r.key[0]%outboxSets]
	s.mu.Lock()
	defer s.mu.Unlock()
	leastUrgent := r
	for i := range s.ways[:s.used] {
		waiting := &s.ways[i]
		if waiting.merge(r) {
			return
		}
		if waiting.left > leastUrgent.left {
			leastUrgent = waiting
		}
	}
	if s.used == outboxWays {
		s.displaced += leastUrgent.tokens
		*leastUrgent = *r
		return
	}
	s.ways[s.used] = *r
	s.used++
	if s.used == 1 {
		o.filled.Send()
	}
}

// merge adds other to r if it has the same key and window, and about the same time. The earlier time stays, so that no
// request counts for longer than its window.
func (r *addressReport) merge(other *addressReport) bool {
	if r.key != other.key || r.window != other.window {
		return false
	}
	if time.Duration(other.atUnixNS-r.atUnixNS).Abs() > 2*sharePause {
		return false
	}
	if r.window.fixed() && r.atUnixNS/r.window.unitNS != other.atUnixNS/r.window.unitNS {
		return false
	}
	r.atUnixNS = min(r.atUnixNS, other.atUnixNS)
	r.tokens = min(r.tokens+other.tokens, MaxRequests)
	r.left = other.left
	return true
}

// drain empties the outbox into reports, the most urgent first. It also returns the tokens that have found no room.
func (o *outbox) drain(reports []addressReport) (_ []addressReport, displaced int64) {
	for i := range o.sets {
		s := &o.sets[i]
		s.mu.Lock()
		reports = append(reports, s.ways[:s.used]...)
		displaced += s.displaced
		s.used, s.displaced = 0, 0
		s.mu.Unlock()
	}
	slices.SortFunc(reports, func(a, b addressReport) int { return cmp.Compare(a.left, b.left) })
	return reports, displaced
}
