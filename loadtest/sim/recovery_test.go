package sim

import (
	"slices"
	"testing"
	"time"

	"sluice/internal/testkit/long"
)

// A window after the faults of a schedule, a tenant gets exactly its quota again, in both modes.
func TestRandomFaultsLeaveNothingBehind(t *testing.T) {
	long.Test(t)
	eachSeed(t, 2, recoveryShare, checkRecovery)
}

func checkRecovery(t *testing.T, n uint64) {
	t.Helper()
	o := schedule(n)
	o.Available = n%4 < 2
	o.For = 120 * time.Second // beyond the end of the last fault
	s := start(o)
	s.run()
	s.repair()
	s.wait(recoversWithin)
	s.useUp(0) // the write-off of a dead node's tokens begins when they are wanted
	s.wait(o.Window + o.Window/8)
	if got := s.useUp(0); got != o.Limit || s.Err != nil {
		t.Errorf("%d of %d admitted: %v\n%+v", got, o.Limit, s.Err, o)
	}
}

// endFaults ends the traffic, and the faults of the network and the pauses that the schedule has left.
func (s *Simulation) endFaults() {
	s.logRepair()
	s.overload.repair(s.now)
	s.over, s.Calm = true, true
	s.Loss, s.Distance = 0, 0
	for _, n := range s.nodes {
		n.cut, n.noRedis, n.paused = false, false, false
		clear(n.oneWay)
	}
}

// logRepair logs that all faults but an overload are over.
func (s *Simulation) logRepair() {
	for i := range s.faults {
		s.faults[i].repair(s.now)
	}
}

// repair notes that the fault is over.
func (f *loggedFault) repair(nowNS int64) {
	f.endsNS = min(f.endsNS, nowNS)
	f.restNS = min(f.restNS, nowNS+int64(recoversWithin))
}

// repair is endFaults, and waits until the configured authority grants.
func (s *Simulation) repair() {
	s.endFaults()
	s.awaitAuthority()
}

// awaitAuthority waits until the configured authority grants, and reports whether it does.
func (s *Simulation) awaitAuthority() bool {
	unsettled := func(n *node) bool {
		return n.alive && (!n.node.Ready(n.clock()) || (n.node.Authority() == "redis") != s.Redis)
	}
	// Redis may be on probation, and a node that left unnoticed keeps its vote for ten minutes.
	for end := s.now + int64(11*time.Minute); s.now < end && slices.ContainsFunc(s.nodes, unsettled); {
		s.wait(time.Second)
	}
	return !slices.ContainsFunc(s.nodes, unsettled)
}

// useUp sends twice the limit of a key to the running nodes within two seconds or half a window, and returns how
// many were admitted.
func (s *Simulation) useUp(k int) int64 {
	running := slices.DeleteFunc(slices.Clone(s.nodes), func(n *node) bool { return !n.alive })
	before := s.Admitted
	for i := range 2 * int(s.Limit) {
		s.sendTo(running[i%len(running)], k)
		s.wait(min(time.Second, s.Window/4) / time.Duration(s.Limit))
	}
	return s.Admitted - before
}

// upgraded returns three nodes with Redis that have served a tenant, and were upgraded twice since. The snapshot is from
// the tenant's first requests.
func upgraded(t *testing.T, available bool, served int) (d *deploy, snapshot *redis) {
	d = &deploy{t: t, Simulation: start(Options{
		Nodes: 3, Keys: 1, Limit: deployLimit, Window: 24 * time.Hour, Calm: true, Disks: true, Redis: true,
		Available: available,
	})}
	d.wait(warmUp)
	d.ask(100, d.nodes)
	snapshot = d.redis.snapshot()
	d.ask(served-100, d.nodes)
	for _, n := range slices.Concat(d.nodes, d.nodes) {
		n.upgrade()
		d.wait(2 * time.Second)
	}
	return d, snapshot
}

func TestRedisReturnsFromASnapshotAfterUpgrades(t *testing.T) {
	for _, available := range []bool{false, true} {
		d, snapshot := upgraded(t, available, 700)
		d.redis = *snapshot
		d.wait(2 * time.Second)
		d.want("after the return", d.ask(deployLimit, d.nodes), deployLimit-700)
	}
}

func TestTheOwnShareOfANewProcessStartsFromItsCopy(t *testing.T) {
	const partOfMargin = deployLimit/6/3 + 1
	for _, served := range []int{400, deployLimit} {
		d, _ := upgraded(t, true, served)
		d.redis.up = false
		for _, n := range d.nodes {
			d.sendTo(n, 0)
		}
		d.wait(700 * time.Millisecond)
		for _, n := range d.nodes {
			b := n.buckets[0]
			left := int64(partOfMargin)
			if n.node.KeepsCopy(key(0)) {
				left = int64(deployLimit - served)
			}
			if shown := b.shown(); shown > left || shown < left-1 || b.state().Unanswered {
				t.Errorf("%d served: node %d shows %d (unknown: %v), want %d", served, n.id, shown, b.state().Unanswered, left)
			}
			if lent := n.node.Counts().Lent; lent != min(1, left) {
				t.Errorf("%d served: node %d has admitted %d, with %d left", served, n.id, lent, left)
			}
		}
	}
}

func TestANodeThatIsCutOffShowsWhatItKnows(t *testing.T) {
	const served, more = 400, 100
	for i := range 3 {
		d, _ := upgraded(t, true, served)
		n := d.nodes[i]
		left := int64(deployLimit / 3)
		if n.node.KeepsCopy(key(0)) {
			left = deployLimit - served
		}
		n.cut, n.noRedis = true, true
		d.wait(recoversWithin)
		d.want("from the share", d.ask(more, []*node{n}), more)
		if b := n.buckets[0]; b.shown() != left-more {
			t.Errorf("node %d shows %d, want %d", i, b.shown(), left-more)
		}
	}
}

// Redis ends the write-off and drops the row, while the copies still say that it holds tokens.
func TestARestartDoesNotRepeatAWriteOff(t *testing.T) {
	long.Test(t)
	d := &deploy{t: t, Simulation: start(Options{
		Nodes: 4, Keys: 1, Limit: deployLimit, Window: time.Minute, Calm: true, Disks: true, Redis: true,
	})}
	d.wait(warmUp)
	d.ask(200, d.nodes)
	d.nodes[3].end()
	rest := d.nodes[:3]
	for range 4 {
		d.useUp(0)
		d.wait(d.Window + time.Second)
	}
	for _, n := range rest {
		n.leave()
		d.wait(5 * time.Second)
		n.boot()
		d.wait(15 * time.Second)
	}
	d.want("after the restarts", d.ask(deployLimit, rest), deployLimit)
}

// Redis expects the rows of every member, and would grant nothing for 12 s without them.
func TestANodeLeavesWhileRedisTakesOver(t *testing.T) {
	long.Test(t)
	redisReturns := func() *deploy {
		d := &deploy{t: t, Simulation: start(Options{Nodes: 4, Keys: 1, Limit: 100, Window: time.Hour, Calm: true, Redis: true})}
		d.redis.up = false
		d.wait(warmUp)
		d.ask(40, d.nodes)
		d.redis.up = true
		return d
	}
	var takeover time.Duration
	for d := redisReturns(); d.redis.termID == 0 && takeover < time.Minute; takeover += time.Millisecond {
		d.wait(time.Millisecond)
	}
	for early := time.Duration(0); early < 200*time.Millisecond; early += 10 * time.Millisecond {
		d := redisReturns()
		d.wait(takeover - early)
		d.nodes[3].leave()
		d.wait(2 * time.Second)
		d.want("after a stop "+early.String()+" before the takeover", d.ask(90, d.nodes[:3]), 60)
	}
}
