package sim

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"sluice/internal/testkit/long"
)

// The tests of this file hold the manual to what the strict mode does, and cannot do, when nodes are missing.

func restart(nodes ...*node) {
	for _, n := range nodes {
		n.end()
		n.boot()
	}
}

// sideServes reports whether a node of a side has an authority.
func (s *Simulation) sideServes(side int) bool {
	serves := func(n *node) bool { return n.alive && n.side == side && n.node.Ready(n.clock()) }
	return slices.ContainsFunc(s.nodes, serves)
}

// Side 1 is the smaller one, and does not reach Redis. Half a minute after the split, nodes restart or join there.
func TestWhenTheSmallerSideServesASecondQuota(t *testing.T) {
	long.Test(t)
	const never = 11 * time.Minute
	for _, c := range []struct {
		name     string
		expected int // cluster.nodes
		sides    []int
		change   func(s *Simulation)
		from, to time.Duration // when it begins to serve, after the change
	}{
		{"one node restarts", 3, []int{0, 0, 1}, func(s *Simulation) { restart(s.nodes[2]) }, never, never},
		{"one node joins", 3, []int{0, 0, 1}, func(s *Simulation) { s.joinSide(1) }, 9 * time.Minute, 10 * time.Minute},
		{"one restarts, and one joins", 3, []int{0, 0, 1}, func(s *Simulation) {
			restart(s.nodes[2])
			s.joinSide(1)
		}, 0, 20 * time.Second},
		{"two new nodes reach no old one", 3, []int{0, 0, 0}, func(s *Simulation) {
			s.joinSide(1)
			s.joinSide(1)
		}, 0, 20 * time.Second},
		{"two of five restart, and cluster.nodes is 3", 3, []int{0, 0, 0, 1, 1},
			func(s *Simulation) { restart(s.nodes[3:]...) }, 0, 20 * time.Second},
		{"two of five restart, and cluster.nodes is 5", 5, []int{0, 0, 0, 1, 1},
			func(s *Simulation) { restart(s.nodes[3:]...) }, never, never},
	} {
		for _, redis := range variants([]bool{false, true}, true) {
			t.Run(fmt.Sprintf("%s, redis %v", c.name, redis), func(t *testing.T) {
				s := start(Options{
					Seed: 1, Nodes: c.expected, Keys: 1, Limit: 100, Window: time.Minute, Calm: true, Disks: true, Redis: redis,
				})
				defer s.close()
				for len(s.nodes) < len(c.sides) {
					s.join()
				}
				s.wait(warmUp)
				s.beginSplit(Fault{Sides: c.sides, NoRedis: []int{1}})
				s.wait(30 * time.Second)
				c.change(s)
				var took time.Duration
				for ; took < never && !s.sideServes(1); took += time.Second {
					s.wait(time.Second)
				}
				if took < c.from || took > c.to {
					t.Errorf("the smaller side has no authority for %v, want %v to %v", took, c.from, c.to)
				}
				want := 2 * s.Limit
				if c.from == never {
					want = s.Limit
				}
				s.wait(s.Window)
				if got := s.useUp(0) + s.useUp(0) + s.useUp(0); got != want || s.Err != nil {
					t.Errorf("%d admitted, want %d: %v", got, want, s.Err)
				}
			})
		}
	}
}

// Each of three nodes crashes, two minutes after the one before, and is replaced at once.
func TestCrashedNodesThatAreReplacedUnderNewNamesStopTheStrictMode(t *testing.T) {
	long.Test(t)
	for _, c := range []struct {
		name     string
		replace  func(n *node)
		from, to time.Duration // without an authority
	}{
		{"the same names", (*node).boot, 0, 30 * time.Second},
		// From the second crash until ten minutes after the third.
		{"new names", func(n *node) { n.w.join() }, 11*time.Minute + 30*time.Second, 12*time.Minute + 30*time.Second},
	} {
		for _, redis := range variants([]bool{false, true}, true) {
			s := start(Options{Seed: 1, Nodes: 3, Calm: true, Disks: true, Redis: redis})
			s.wait(warmUp)
			for i, n := range s.nodes {
				s.after(time.Duration(i)*2*time.Minute, func() {
					n.end()
					c.replace(n)
				})
			}
			var outage time.Duration
			for range 16 * 60 {
				s.wait(time.Second)
				if !s.sideServes(0) {
					outage += time.Second
				}
			}
			if err := s.unrest(); outage < c.from || outage > c.to || err != nil {
				t.Errorf("%s, redis %v: no authority for %v, want %v to %v: %v", c.name, redis, outage, c.from, c.to, err)
			}
		}
	}
}

// Only the smaller side reaches Redis. The larger one takes over, and lacks the grants of which it has no copy.
func TestTheMajorityLosesRedisAndNodesTogether(t *testing.T) {
	for name, sides := range map[string][]int{"one of three": {0, 0, 1}, "two of five": {0, 0, 0, 1, 1}} {
		o := Options{
			Seed: 1, Nodes: len(sides), Keys: 20, Limit: 100, Window: time.Hour, Rate: 100, For: 80 * time.Second,
			Calm: true, Redis: true, Faults: []Fault{{Kind: Split, At: 20 * time.Second, Sides: sides, NoRedis: []int{0}}},
		}
		r := Run(o)
		t.Logf("%s: %d admitted of %d, at most %d of a key's %d", name, r.Admitted, r.Exact, r.Peak, o.Limit)
		if r.Err != nil || r.Peak <= o.Limit {
			t.Errorf("%s: at most %d in a window, want more than the limit of %d: %v", name, r.Peak, o.Limit, r.Err)
		}
	}
}
