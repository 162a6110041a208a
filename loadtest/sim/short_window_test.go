package sim

import (
	"fmt"
	"testing"
	"time"
)

// perSecond is the limit of the tests in this file.
const perSecond = 12

// playShortWindow plays faults in three nodes, with so many keys that each node owns some. Each key gets so many
// requests a second at each of the nodes. It returns the run, for its admissions.
func playShortWindow(t *testing.T, o Options, requests int, nodes ...int) *Simulation {
	t.Helper()
	o.Seed, o.Nodes, o.Keys, o.Limit, o.Window = 1, 3, 8, perSecond, time.Second
	o.Calm, o.For = true, faultAt+20*time.Second
	o.Steady = []float64{} // no further traffic
	s := start(o)
	t.Cleanup(s.close)
	var send func()
	send = func() {
		s.after(time.Second/time.Duration(requests), send)
		for k := range s.Keys {
			for _, i := range nodes {
				s.sendTo(s.nodes[i], k)
			}
		}
	}
	s.after(faultAt-3*time.Second, send)
	if r := s.run(); r.Err != nil {
		t.Fatal(r.Err)
	}
	return s
}

// peakFrom is the most admissions of a key in one window that begins so long after faultAt, or later.
func (s *Simulation) peakFrom(d time.Duration) (peak int) {
	for _, admits := range s.admits {
		first := 0
		for i, atNS := range admits {
			for admits[first] <= atNS-int64(s.Window) {
				first++
			}
			if sinceStart(atNS)-s.Window >= faultAt+d {
				peak = max(peak, i+1-first)
			}
		}
	}
	return peak
}

// A client sends 7 requests a second to one node. That is more than the node's share of 4.
func TestADeadNodeRejectsNoSteadyClientOfAShortWindow(t *testing.T) {
	for dead := range 3 {
		t.Run(fmt.Sprint("node ", dead), func(t *testing.T) {
			o := Options{Available: true, Faults: []Fault{{Kind: Die, Node: dead, At: faultAt}}}
			if s := playShortWindow(t, o, 7, (dead+1)%3); s.Refused > 0 {
				t.Errorf("%d of %d were rejected", s.Refused, s.Requests)
			}
		})
	}
}

func TestEachNodeServesAGreedyClientAShortWindowForSeconds(t *testing.T) {
	o := Options{Available: true, Faults: []Fault{{Kind: Die, Node: 2, At: faultAt}}}
	s := playShortWindow(t, o, 30, 0, 1)
	// The window of the death also has what the dead owner had granted.
	if s.Peak > 3*perSecond || s.peakFrom(time.Second) != 2*perSecond || s.peakFrom(10*time.Second) != perSecond {
		t.Errorf("at most %d in a window, %d after a second and %d after ten; the limit is %d",
			s.Peak, s.peakFrom(time.Second), s.peakFrom(10*time.Second), perSecond)
	}
}

// The majority loses Redis and a node together. Its owners respond, but wait 12 s for that node before they grant.
func TestAMajorityServesTheWholeOfAShortWindowForOnlyTenSeconds(t *testing.T) {
	split := Fault{Kind: Split, At: faultAt, Sides: []int{0, 0, 1}, NoRedis: []int{0}}
	s := playShortWindow(t, Options{Available: true, Redis: true, Faults: []Fault{split}}, 30, 0, 1)
	// Both nodes have their shares, and the owner begins to grant in one of these windows.
	if late := s.peakFrom(10 * time.Second); s.Peak < 2*perSecond || late > perSecond+2*perSecond/3 {
		t.Errorf("at most %d in a window, and %d after ten seconds; the limit is %d", s.Peak, late, perSecond)
	}
}

// The node needs up to 3 s to notice that it has no majority.
func TestAMinorityServesOnlyItsShareOfAShortWindow(t *testing.T) {
	o := Options{Available: true, Faults: []Fault{{Kind: Cut, Node: 2, At: faultAt}}}
	if s := playShortWindow(t, o, 30, 2); s.peakFrom(noticedIn) != perSecond/3 {
		t.Errorf("at most %d in a window, want a third of %d", s.peakFrom(noticedIn), perSecond)
	}
}

func TestStrictKeepsAShortWindowWhenANodeDies(t *testing.T) {
	o := Options{Faults: []Fault{{Kind: Die, Node: 2, At: faultAt}}}
	if s := playShortWindow(t, o, 30, 0, 1); s.Peak != perSecond {
		t.Errorf("at most %d in a window, want %d", s.Peak, perSecond)
	}
}
