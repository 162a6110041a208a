package sim

import (
	"fmt"
	"slices"
	"testing"
	"time"
)

// A node restarts, and another misses the message that makes it a voter again. Later the third one dies.
func TestANodeLearnsAChangeOfVotersThatItHasMissed(t *testing.T) {
	for lostAt := 27500 * time.Millisecond; lostAt < 28500*time.Millisecond; lostAt += 400 * time.Millisecond {
		r := Run(Options{
			Seed: 1, Nodes: 3, Keys: 1, Limit: 600, Window: time.Minute, Rate: 5, Calm: true, ReadyOnly: true,
			Drift: 0.0004, Redis: true, Disks: true, Grace: 40 * time.Second, For: 100 * time.Second,
			Faults: []Fault{
				{Kind: Leave, Node: 2, At: 20 * time.Second, Until: 25 * time.Second},
				{Kind: OneWay, Node: 0, Other: 1, At: lostAt, Until: lostAt + 600*time.Millisecond},
				{Kind: Die, Node: 0, At: 40 * time.Second},
			},
		})
		if r.Err != nil || r.Refused > 0 {
			t.Errorf("with a loss at %v, %d of %d requests are rejected: %v", lostAt, r.Refused, r.Requests, r.Err)
		}
	}
}

// One of five nodes is cut off while another is replaced. Node 0 leads as soon as it is back.
func TestANodeThatWasCutOffTakesTheVotersOfTheOthers(t *testing.T) {
	for name, meanwhile := range map[string]func(s *Simulation){
		"nothing else happens":   func(*Simulation) {},
		"Redis names a new term": func(s *Simulation) { s.redis.forget() },
		"the others are upgraded together": func(s *Simulation) {
			for _, n := range s.nodes {
				if !n.cut {
					n.upgrade()
				}
			}
		},
	} {
		for cutOff := range 2 {
			t.Run(fmt.Sprintf("%s, node %d", name, cutOff), func(t *testing.T) {
				s := start(Options{Seed: 1, Nodes: 5, Calm: true, Redis: true})
				s.wait(warmUp)
				s.nodes[cutOff].cut = true
				s.join()
				s.wait(6 * time.Second)
				s.nodes[4].leave()
				s.wait(6 * time.Second)
				meanwhile(s)
				s.wait(6 * time.Second)
				s.nodes[cutOff].cut = false
				want := []uint32{1, 2, 3, 4, 6}
				for waited := time.Duration(0); waited < 6*time.Second; waited += time.Millisecond {
					s.wait(time.Millisecond)
					for _, n := range s.nodes {
						mayLag := n.id == cutOff && waited < 2*time.Second
						if got := n.node.Voters(); n.alive && !mayLag && !slices.Equal(got, want) {
							t.Fatalf("%v after the repair, node %d has the voters %v, want %v", waited, n.id, got, want)
						}
					}
				}
			})
		}
	}
}
