package sim

import (
	"slices"
	"testing"
	"time"

	"sluice/internal/testkit/long"
	"sluice/internal/testkit/race"
	"sluice/limiter/lease"
)

// faultAt is when the faults of this file begin.
const faultAt = 30 * time.Second

// outageEnds plays the faults of o, and returns for each node how long after faultAt it still rejected requests; 0 if it
// rejected none. Each node gets five requests a second, for quotas that are too small for standing leases and are never
// used up.
func outageEnds(t *testing.T, o Options) []time.Duration {
	t.Helper()
	const every = 200 * time.Millisecond
	o.Seed, o.Keys, o.Limit, o.Window, o.Calm = 1, 11, 300, time.Hour, true
	o.Steady = []float64{} // no further traffic
	s := start(o)
	faultNS := s.now + int64(faultAt)
	ends := make([]time.Duration, o.Nodes)
	sent := 0
	var probe func()
	probe = func() {
		s.after(every, probe)
		sent++
		k, at := sent%o.Keys, time.Duration(s.now-faultNS)
		for i, n := range s.nodes[:o.Nodes] {
			if !n.alive || n.paused || !n.ready {
				continue
			}
			b := n.bucket(k, lease.Limit{Tokens: o.Limit, Window: o.Window})
			b.request(&request{cost: 1, done: func(admitted bool) {
				if !admitted {
					ends[i] = max(ends[i], at+every, every) // also if it came before the fault
				}
			}})
			n.flush()
		}
	}
	s.after(warmUp, probe)
	if r := s.run(); r.Err != nil {
		t.Fatal(r.Err)
	}
	return ends
}

// TestOutagesLastAsLongAsTheManualSays has the times of faults that are in docs/guides/cluster-limits.md and
// docs/internals/limits.md.
func TestOutagesLastAsLongAsTheManualSays(t *testing.T) {
	long.Test(t)
	race.Skip(t)
	const lasts = 20 * time.Second // of the faults that end
	during := func(kind FaultKind, node int) Fault {
		return Fault{Kind: kind, Node: node, At: faultAt, Until: faultAt + lasts}
	}
	diesBefore := func(d time.Duration) Fault { return Fault{Kind: Die, Node: 2, At: faultAt - d} }
	forget := Fault{Kind: Forget, At: faultAt}
	type span struct{ least, most time.Duration }
	seconds := func(least, most time.Duration) span { return span{least * time.Second, most * time.Second} }
	none, untilItEnds := span{}, span{lasts, lasts + 10*time.Second}
	for name, c := range map[string]struct {
		Options
		first, last span // when the outages of the first and the last node end, in the strict mode
	}{
		"Redis is down": {
			Options{Nodes: 3, Redis: true, Faults: []Fault{during(RedisOff, 0)}}, seconds(1, 2), seconds(1, 2),
		},
		"Redis is down from the start": {Options{Nodes: 3, Redis: true, Faults: []Fault{{Kind: RedisOff}}}, none, none},
		"Redis loses its data":         {Options{Nodes: 3, Redis: true, Faults: []Fault{forget}}, none, none},
		"Redis loses its data, without cluster": {
			Options{Nodes: 3, Redis: true, Alone: true, Faults: []Fault{forget}}, seconds(2, 4), seconds(2, 4),
		},
		"Redis loses its data just after a node's death": {
			Options{Nodes: 3, Redis: true, Faults: []Fault{diesBefore(time.Second), forget}}, seconds(10, 13), none,
		},
		"gossip is cut, Redis works": {Options{Nodes: 3, Redis: true, Faults: []Fault{during(Cut, 2)}}, none, none},
		"gossip is cut, no Redis":    {Options{Nodes: 3, Faults: []Fault{during(Cut, 2)}}, seconds(4, 6), untilItEnds},
		"gossip is cut, and Redis fails": {
			Options{Nodes: 3, Redis: true, Faults: []Fault{during(Cut, 2), during(RedisOff, 0)}},
			seconds(11, 17), untilItEnds,
		},
		"a node is killed, Redis works": {Options{Nodes: 3, Redis: true, Faults: []Fault{diesBefore(0)}}, none, none},
		"a node is killed, no Redis":    {Options{Nodes: 3, Faults: []Fault{diesBefore(0)}}, seconds(4, 6), none},
		"a node is paused, no Redis": {
			Options{Nodes: 3, Faults: []Fault{during(Pause, 1)}}, seconds(4, 6), seconds(4, 6),
		},
		"one of two nodes is killed": {Options{Nodes: 2, Faults: []Fault{during(Die, 1)}}, untilItEnds, none},
		"one of two nodes stops":     {Options{Nodes: 2, Faults: []Fault{during(Leave, 1)}}, none, none},
		"an even split":              {Options{Nodes: 2, Faults: []Fault{during(Cut, 1)}}, untilItEnds, untilItEnds},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c.For = faultAt + lasts + 12*time.Second
			ends := outageEnds(t, c.Options)
			for node, want := range map[int]span{0: c.first, c.Nodes - 1: c.last} {
				if ends[node] < want.least || ends[node] > want.most {
					t.Errorf("strict: node %d rejects until %v, want %v to %v", node, ends[node], want.least, want.most)
				}
			}
			c.Available = true
			if ends := outageEnds(t, c.Options); slices.Max(ends) > 0 {
				t.Errorf("available: the nodes reject until %v, want no rejection", ends)
			}
		})
	}
}

// Each half of an even split serves the whole limit.
func TestAnEvenSplitAdmitsTwiceTheLimit(t *testing.T) {
	r := Run(Options{
		Seed: 1, Nodes: 2, Keys: 1, Limit: 100, Window: 10 * time.Second, Rate: 40, Available: true,
		For: faultAt + 50*time.Second, Faults: []Fault{{Kind: Cut, Node: 1, At: faultAt}},
	})
	if r.Err != nil || r.Peak < 190 || r.Peak > 200 {
		t.Errorf("at most %d were admitted in a window, want about 200: %v", r.Peak, r.Err)
	}
}

// A node dies, and one with a new name takes its place. The death of a further node leaves two of four voters, or two
// of three once the first has lost its vote.
func TestASilentNodeLosesItsVoteAfterTenMinutes(t *testing.T) {
	long.Test(t)
	race.Skip(t)
	for silence, wantServed := range map[time.Duration]bool{time.Minute: false, 11 * time.Minute: true} {
		second := faultAt + silence
		r := Run(Options{
			Seed: 1, Nodes: 3, Keys: 1, Limit: 300, Window: time.Minute, Rate: 1, Calm: true, ReadyOnly: true,
			Grace: second + 15*time.Second, For: second + 30*time.Second,
			Faults: []Fault{{Kind: Die, Node: 2, At: faultAt}, {Kind: Join, At: faultAt}, {Kind: Die, Node: 1, At: second}},
		})
		if r.Err != nil || r.Requests == 0 || (r.Refused == 0) != wantServed {
			t.Errorf("after %v of silence, %d of %d were rejected: %v", silence, r.Refused, r.Requests, r.Err)
		}
	}
}
