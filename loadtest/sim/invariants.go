package sim

import (
	"fmt"
	"maps"
	"slices"
	"time"
)

// An invariant finds a wrong state at once. Counts would show it only if further faults followed.

const (
	// checkEvery is the number of a node's ticks from one check to the next.
	checkEvery = 4
	// votesWithin is how soon a node that owners serve must be a voter and an owner.
	votesWithin = 10 * time.Second
	// checkedKeys bounds the work of one check.
	checkedKeys = 32
)

// checkInvariants checks a running node.
func (n *node) checkInvariants() {
	n.checkVote()
	if n.ticks%checkEvery != 0 || len(n.buckets) > checkedKeys {
		return
	}
	for _, k := range slices.Sorted(maps.Keys(n.buckets)) {
		n.checkGrants(k)
		n.w.checkTokens(k)
	}
}

// fail ends the run, unless it has failed before.
func (s *Simulation) fail(format string, a ...any) {
	if s.Err == nil {
		s.Err = fmt.Errorf("at %v: %s", s.elapsed(), fmt.Sprintf(format, a...))
	}
}

// checkVote demands that a node that gets tokens from owners soon becomes a voter and an owner.
func (n *node) checkVote() {
	served := n.node.Authority() == "home" && n.node.Ready(n.clock())
	switch {
	case n.leaving || !served || n.node.Joined():
		n.unjoinedTicks = 0
	case n.unjoinedTicks <= ticksIn(votesWithin):
		n.unjoinedTicks++
	case n.peerLacksMajority():
		n.unjoinedTicks = 0
	default:
		n.w.fail("node %d has been served for %v, and is no voter", n.id, votesWithin)
	}
}

// peerLacksMajority reports whether a node in reach of n has no majority because it has missed a stop that n has seen.
// In the strict mode, it can then add no voter.
func (n *node) peerLacksMajority() bool {
	return !n.w.Available && slices.ContainsFunc(n.w.nodes, func(o *node) bool {
		var here, away, missed int
		for _, voter := range o.node.Voters() {
			switch v := n.w.nodes[voter-1]; {
			case o.left[v.id]:
			case o.inTouchWith(v):
				here++
			case n.left[v.id]:
				missed++
			default:
				away++
			}
		}
		return n.inTouchWith(o) && missed > 0 && here <= away+missed
	})
}

// checkGrants demands that no table holds more tokens for a process than it knows of, unless it is about to ask. Nobody
// could return them after its end.
func (n *node) checkGrants(k int) {
	self, own, settled := n.node.SettledRow(key(k))
	if !settled {
		return
	}
	for _, o := range n.w.nodes {
		if !o.alive {
			continue
		}
		copied := o.node.CopiedRow(key(k), self)
		if own.Merge(copied).Held() > own.Held() && !o.node.CopiesEarlierLease(key(k), n.node) {
			n.w.fail("node %d has the row %+v of key %d, but node %d has %+v for it", n.id, own, k, o.id, copied)
		}
	}
}

// checkTokens demands in the strict mode that the limit would hold even if all nodes spent their tokens now.
func (s *Simulation) checkTokens(k int) {
	if s.Available || s.Calendar || k >= len(s.admits) || s.Overdraw > 0 {
		return
	}
	var spendable int64
	for _, n := range s.nodes {
		if b := n.buckets[k]; b != nil && n.alive && n.clock().MonoNS < n.node.FenceNS() {
			spendable += b.state().Tokens
		}
	}
	beganNS := s.now - int64(s.shortestWindow())
	first, _ := slices.BinarySearch(s.admits[k], beganNS+1)
	admitted := int64(len(s.admits[k]) - first)
	if spendable == 0 || admitted+spendable <= s.limit(k) {
		return
	}
	most := s.limit(k) + s.strictExcess(s.faultsSince(beganNS), s.limit(k))
	if admitted+spendable > most {
		s.fail("key %d has %d admissions, and nodes may spend %d more, but the bound is %d", k, admitted, spendable, most)
	}
}
