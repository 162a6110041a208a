package sim

import (
	"math"
	"slices"
	"time"
)

// loggedFault is what the judges know of a fault. A test that changes nodes directly logs none, so its counts must be
// exact.
type loggedFault struct {
	beganNS, endsNS int64
	restNS          int64 // when the cluster must be at rest again, after this fault and all that follow before then

	nodes     int  // how many have crashed, hang or are out of reach
	redis     bool // Redis is out of reach, or has lost its data
	evenSplit bool // no side has more than half of the nodes
	start     bool // a process starts during another fault
	// hidesCounts says that the nodes that go on may have no copy of a count, and no reason to miss it.
	hidesCounts bool
}

const (
	// recoversWithin is how long a cluster may need to come to rest after a fault.
	recoversWithin = 30 * time.Second
	// untilRepaired is the length of a fault that does not end by itself.
	untilRepaired = time.Duration(math.MaxInt64 / 2)
)

// logFault logs a fault that begins now.
func (s *Simulation) logFault(f loggedFault, lasts time.Duration) {
	f.beganNS = s.now
	f.endsNS = s.now + int64(lasts)
	f.restNS = s.putOffRest(lasts)
	s.faults = append(s.faults, f)
}

// putOffRest makes the present faults last for so long at least, and returns when the cluster must be at rest.
func (s *Simulation) putOffRest(lasts time.Duration) (restNS int64) {
	restNS = s.now + int64(lasts+recoversWithin)
	for i, f := range s.faults {
		if f.restNS > s.now {
			restNS = max(restNS, f.restNS)
			s.faults[i].restNS = restNS
		}
	}
	return restNS
}

// logOverload logs that messages are lost or late from now on.
func (s *Simulation) logOverload() {
	endsNS := s.now + int64(untilRepaired)
	s.overload = loggedFault{beganNS: s.now, endsNS: endsNS, restNS: endsNS}
}

// logCrash logs that a node is about to end without handing over its counts.
func (n *node) logCrash(lasts time.Duration) {
	keepsCopies := func(o *node) bool { return o != n && o.ready && n.inTouchWith(o) }
	last := n.alive && !slices.ContainsFunc(n.w.nodes, keepsCopies)
	n.w.logFault(loggedFault{nodes: 1, hidesCounts: last}, lasts)
	n.logEnd()
}

// logEnd logs that a process ends. During a fault, the data that only it has is destroyed, unless it has a disk.
func (n *node) logEnd() {
	if !n.w.Disks && !n.w.atRest() {
		n.w.destroyedNS = n.w.now
	}
}

// logStart logs that a process has started, if that counts as a fault. It also does if requests come before it is
// ready: in the default mode, those of a window under a minute wait only for a moment, and then get the share.
func (n *node) logStart(getsRequests bool) {
	s := n.w
	impatient := getsRequests && s.Available && s.Window > 0 && s.Window < time.Minute
	if s.elapsed() > 0 && (impatient || !s.atRest()) {
		s.logFault(loggedFault{start: true, hidesCounts: n.mayFoundCluster()}, 0)
	}
}

// logJoinOutOfReach completes the start that was logged last: a node that joins a smaller side of a split is out of
// reach, like those that the split has put there.
func (n *node) logJoinOutOfReach() {
	if s := n.w; s.split != nil && n.sideSize() < s.largestSide() {
		s.faults[len(s.faults)-1].nodes = 1
	}
}

// faultsSince returns the faults from which the cluster had not come to rest at a moment. An overload is one.
func (s *Simulation) faultsSince(atNS int64) []loggedFault {
	all := append(slices.Clone(s.faults), s.overload)
	return slices.DeleteFunc(all, func(f loggedFault) bool { return f.restNS <= atNS })
}

func (s *Simulation) atRest() bool { return len(s.faultsSince(s.now)) == 0 }
