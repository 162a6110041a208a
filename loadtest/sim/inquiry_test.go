package sim

import (
	"math/rand/v2"
	"testing"
	"time"

	"sluice/internal/testkit/long"
)

// Nodes join, leave and are upgraded while tenants use up their quotas. Each term takes seconds, so owners grant many
// keys before it is complete. The available mode allows twice the limit during faults, but these are none.
func TestSingleKeysAreGrantedExactly(t *testing.T) {
	long.Test(t)
	eachSeed(t, 3, singleKeysShare, func(t *testing.T, s uint64) {
		rnd := rand.New(rand.NewPCG(s, 85))
		const held, rounds, busy = 2000, 4, 8
		o := Options{
			Seed: s, Limit: []int64{60, 500}[rnd.IntN(2)], Available: true, Work: 250 * time.Microsecond,
			Loss: []float64{0, 0.01}[rnd.IntN(2)],
		}
		c := newCrowded(t, o, held, 3, 400)
		anyNode := func() *node {
			for {
				if n := c.nodes[rnd.IntN(len(c.nodes))]; n.alive && n.ready {
					return n
				}
			}
		}
		// Each round has keys of its own, which are presented last. Some have reported uses, and some only leases.
		for round := range rounds {
			someKey := func(of int) int { return held - 1 - round*busy - rnd.IntN(of) }
			for range o.Limit {
				c.sendTo(anyNode(), someKey(busy/2))
				c.wait(time.Millisecond)
			}
			if rnd.IntN(2) == 0 {
				anyNode().upgrade() // its rows are now known only to their keepers
			}
			c.wait(5 * time.Second)
			watched := anyNode()
			term := watched.node.TermID()
			if leaving := anyNode(); round%2 == 1 && leaving != watched {
				leaving.leave()
			} else {
				c.join()
			}
			for watched.node.TermID() == term {
				c.wait(10 * time.Millisecond)
			}
			c.wait(100 * time.Millisecond)
			for _, to := range []func() *node{func() *node { return watched }, anyNode} {
				for range 2 * busy * o.Limit {
					c.sendTo(to(), someKey(busy))
					c.wait(time.Second / time.Duration(4*busy*o.Limit))
				}
				c.wait(5 * time.Second)
			}
		}
		if c.Inquiries == 0 {
			t.Errorf("seed %d: all terms were complete before an owner asked about a key", s)
		}
		_, lent := c.counted()
		for k := held - rounds*busy; k < held; k++ {
			if got := int64(len(c.admits[k])); got != o.Limit || lent > 0 {
				t.Errorf("seed %d: key %d has %d admissions, want %d; %d from own shares", s, k, got, o.Limit, lent)
			}
		}
	})
}

// One node asks for whole quotas before the others have presented their leases of them.
func TestSingleKeysAreGrantedWithoutTheLeasesOfOthers(t *testing.T) {
	const held, busy, limit = 1500, 24, 500
	c := newCrowded(t, Options{Limit: limit, Available: true, Work: 700 * time.Microsecond}, held, 3, 140)
	term := c.nodes[0].node.TermID()
	for c.join(); c.nodes[0].node.TermID() == term; {
		c.wait(10 * time.Millisecond)
	}
	for _, n := range c.nodes[:3] {
		for k := held - busy; k < held; k++ {
			for range limit {
				c.sendTo(n, k)
			}
		}
		c.wait(300 * time.Millisecond) // after a second, gossip would make the others return their leases
	}
	c.wait(5 * time.Second)
	for k := held - busy; k < held; k++ {
		if got := len(c.admits[k]); got != limit {
			t.Errorf("key %d has %d admissions, want %d", k, got, limit)
		}
	}
}
