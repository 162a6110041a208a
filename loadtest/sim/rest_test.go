package sim

import (
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"sluice/internal/testkit/long"
)

// The rules are sharp where faults are few. So these runs have a good network, and end with a cluster at rest.

func TestFewFaultsKeepTheRules(t *testing.T) {
	long.Test(t)
	eachSeed(t, 12, fewFaultsShare, func(t *testing.T, seed uint64) { playToRest(t, fewFaults(seed)) })
}

// fewFaults makes a run with up to two faults, and up to two planned changes. Its window is one of seconds, or of a
// minute, or outlasts the run.
func fewFaults(seed uint64) Options {
	rnd := rand.New(rand.NewPCG(seed, 79))
	upTo := func(most time.Duration) time.Duration { return time.Duration(rnd.Int64N(int64(most))) }
	o := Options{
		Seed: seed, Nodes: oneOf(rnd, 2, 3, 3, 3, 4, 5), Redis: rnd.IntN(2) == 0, Available: rnd.IntN(3) > 0,
		Disks: rnd.IntN(4) > 0, Drift: oneOf(rnd, 0, 400e-6), Calm: true, ReadyOnly: true,
		Keys: 4, Hot: 1, Limit: oneOf[int64](rnd, 60, 450, 1000), Window: time.Hour, For: 100 * time.Second,
	}
	switch rnd.IntN(4) {
	case 0:
		o.Window = oneOf[time.Duration](rnd, 1, 1, 2, 5, 9) * time.Second
		o.Limit = (2 + rnd.Int64N(12)) * int64(o.Window.Seconds())
	case 1:
		o.Window = time.Minute
	}
	// The hot key asks for 1.2 to 4 times its quota, and each other key for a fifth of that.
	o.Rate = (2 + 4.5*rnd.Float64()) * float64(o.Limit) / min(o.Window, o.For).Seconds()

	draw := func(kinds ...FaultKind) Fault {
		f := Fault{Kind: oneOf(rnd, kinds...), Node: rnd.IntN(o.Nodes), Other: rnd.IntN(o.Nodes)}
		f.At = warmUp + upTo(40*time.Second)
		f.Until = f.At + 1 + upTo(oneOf(rnd, 4*time.Second, 40*time.Second, 40*time.Second))
		return f
	}
	for range oneOf(rnd, 0, 1, 1, 1, 2, 2) {
		f := draw(Die, Die, Pause, Cut, CutAll, OneWay, Split, Split)
		if o.Redis && rnd.IntN(3) == 0 {
			f = draw(CutRedis, RedisOff, Forget)
		}
		hasSplit := slices.ContainsFunc(o.Faults, func(f Fault) bool { return f.Kind == Split })
		if f.Kind == Split && hasSplit {
			continue
		}
		if f.Kind == Split {
			f.Sides, f.NoRedis = drawSides(rnd, o.Nodes, 2)
		}
		o.Faults = append(o.Faults, f)
	}
	for range rnd.IntN(3) {
		f := draw(Upgrade, Join, Leave, Leave)
		f.Other %= 2
		f.Node = oneOf(rnd, 0, f.Node)             // the first node proposes the terms
		if len(o.Faults) > 0 && rnd.IntN(2) == 0 { // the first fault begins in the middle of it
			f.At = max(warmUp, o.Faults[0].At-upTo(10*time.Second))
			f.Until = o.Faults[0].At + 1 + upTo(10*time.Second)
		}
		// The manual asks for one planned change at a time.
		overlaps := func(e Fault) bool { return e.Kind >= Upgrade && e.At < f.Until+readyMost && f.At < e.Until+readyMost }
		if !slices.ContainsFunc(o.Faults, func(e Fault) bool { return e.Kind != Split && overlaps(e) }) {
			o.Faults = append(o.Faults, f)
		}
	}
	return o
}

func TestOldUsesStayOutOfTheWindow(t *testing.T) {
	long.Test(t)
	eachSeed(t, 2, oldUsesShare, func(t *testing.T, seed uint64) {
		o := afterSomeWindows(seed)
		r := playToRest(t, o)
		// The default mode also serves these tenants while the nodes have the counts in the place of Redis.
		onlyRedisFails := o.Faults[1].Kind == RedisOff || o.Faults[1].Kind == Forget
		if o.Available && onlyRedisFails && r.Peak < o.Limit*3/4 && r.Refused > 0 {
			t.Errorf("%d requests are rejected, but no tenant has had more than %d\n%+v", r.Refused, r.Peak, o)
		}
	})
}

// afterSomeWindows makes a run whose tenants stay below their quotas. A planned change and then a fault come when many
// of their uses have left the window, so a count that moves must keep the ages of the others.
func afterSomeWindows(seed uint64) Options {
	rnd := rand.New(rand.NewPCG(seed, 83))
	upTo := func(most time.Duration) time.Duration { return time.Duration(rnd.Int64N(int64(most))) }
	o := Options{
		Seed: seed, Nodes: oneOf(rnd, 3, 3, 4, 5), Redis: rnd.IntN(3) > 0, Available: rnd.IntN(2) == 0,
		Disks: rnd.IntN(2) == 0, Calm: true, ReadyOnly: true,
		Keys: 6, Limit: oneOf[int64](rnd, 60, 450), Window: 3 * time.Minute,
	}
	o.Rate = (0.4 + 0.3*rnd.Float64()) * float64(o.Limit) * float64(o.Keys) / o.Window.Seconds()

	change := Fault{Kind: oneOf(rnd, Upgrade, Join, Leave), Node: rnd.IntN(o.Nodes), Other: rnd.IntN(2)}
	change.At = 3*o.Window/2 + upTo(o.Window/2)
	change.Until = change.At + 1 + upTo(10*time.Second)
	fault := Fault{Kind: oneOf(rnd, Die, Pause, CutAll), Node: rnd.IntN(o.Nodes)}
	if o.Redis && rnd.IntN(3) > 0 {
		fault.Kind = oneOf(rnd, RedisOff, Forget)
	}
	fault.At = change.Until + readyMost + upTo(20*time.Second)
	fault.Until = fault.At + 1 + upTo(20*time.Second)
	o.Faults = []Fault{change, fault}
	o.For = fault.Until + time.Second
	return o
}

// playToRest plays a schedule whose faults all end, and waits for the cluster to come to rest. Then the tenants use up
// their quotas. It returns the result of the schedule alone.
func playToRest(t *testing.T, o Options) Result {
	t.Helper()
	s := start(o)
	defer s.close()
	r := s.run()
	if r.Err != nil {
		t.Fatalf("%v\n%+v", r.Err, o)
	}
	s.over = true
	if !s.awaitAuthority() {
		s.fail("the configured authority has not taken over again")
	}
	s.wait(recoversWithin)
	s.liftLosses()
	for k := range s.Keys {
		s.checkQuotaLeft(k)
	}
	if s.Err != nil {
		t.Errorf("%v\n%+v", s.withHistory(s.Err), o)
	}
	return r
}

// liftLosses does what the manual tells an operator to do when the strict mode reports lost counts. The failure of a
// single node, or of Redis, must not lose any.
func (s *Simulation) liftLosses() {
	if !slices.ContainsFunc(s.nodes, func(n *node) bool { return n.alive && n.node.LostQuotas() }) {
		return
	}
	if len(s.faults) == 0 || (len(s.faults) == 1 && s.faults[0].nodes <= 1 && !s.faults[0].redis) {
		s.fail("a node reports lost counts")
	}
	for _, n := range s.nodes {
		n.node.LiftLosses(n.clock(), 0)
		n.node.Recheck()
	}
	s.wait(time.Second)
}

// checkQuotaLeft sends requests to the running nodes in turn, until each has rejected one. By then, the tenant must
// have had its quota. The strict mode may have written off as much as rule 3 allows.
func (s *Simulation) checkQuotaLeft(k int) {
	const every = time.Millisecond
	running := slices.DeleteFunc(slices.Clone(s.nodes), func(n *node) bool { return !n.alive })
	if s.Window <= time.Minute {
		s.sendTo(running[0], k) // the write-off of a dead node's tokens begins when they are wanted
		s.wait(s.Window + s.Window/8)
	}
	least := s.Limit
	if !s.Available {
		least -= s.errorAtRest(s.faultsSince(0), s.Limit)
	}
	for rejected, i := 0, 0; rejected < len(running) && s.Err == nil; i++ {
		n := running[i%len(running)]
		q := s.sendTo(n, k)
		for s.wait(every); q.routine != nil; {
			s.wait(every)
		}
		if q.admitted {
			continue
		}
		rejected++
		// A use comes back with the last one of its group, so a little after its window.
		expired, _ := slices.BinarySearch(s.admits[k], s.now-int64(s.Window+s.Window/32))
		if count := int64(len(s.admits[k]) - expired); q.quota.Unanswered || count < least {
			s.fail("at rest, node %d rejects key %d (unknown: %v) after %d admissions, want %d",
				n.id, k, q.quota.Unanswered, count, least)
		}
	}
}
