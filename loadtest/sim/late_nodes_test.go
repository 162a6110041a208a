package sim

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"sluice/internal/testkit/long"
	"sluice/loadtest/limits/life"
)

// All nodes stop. Those that know the uses of a credit start long after the others, which have gone on from the database.
func TestACreditCountsOnceWhenItsNodesStartLate(t *testing.T) {
	long.Test(t)
	for seed := range uint64(8) {
		redis, disksLost := seed&1 != 0, seed&2 != 0
		t.Run(fmt.Sprintf("seed %d, Redis %v, disks lost %v", seed, redis, disksLost), func(t *testing.T) {
			const credit = 1000
			prepaid := life.Tenant{Name: "prepaid", Tier: "prepaid", Credit: credit}
			c := startLife(life.Life{Seed: seed, Nodes: 7, Redis: redis, Tenants: []life.Tenant{prepaid}})
			c.keepSavingCredits()
			c.settle()
			tenant := c.tenants[0]
			spendUpTo := func(used int64, at int) {
				for tries := 0; tenant.usedCredit < used && tries < 2*credit; tries++ {
					if _, _, err := c.Ask(life.Request{Node: at, Cost: 1}); err != nil {
						t.Fatal(err)
					}
					c.wait(10 * time.Millisecond)
				}
				c.wait(3 * time.Second) // for the next save
			}
			spendUpTo(300, slices.IndexFunc(c.running, func(n *node) bool { return n.node.KeepsCopy(creditKey(0)) }))

			var early, late []*node
			for _, n := range c.running {
				if n.node.KeepsCopy(creditKey(0)) || n.node.Count(n.clock(), creditKey(0)).Table > 0 {
					late = append(late, n)
				} else {
					early = append(early, n)
				}
			}
			for _, n := range c.running {
				n.end()
			}
			if redis {
				c.configured.forget()
			}
			c.bootAll(false, early)
			c.then(c.pause(20 * time.Second))
			c.advance()
			c.settle()
			spendUpTo(400, 0)

			c.bootAll(disksLost, late)
			c.Begin(life.Change{Kind: life.RestartAll})
			c.settle()
			spendUpTo(credit+1, 0)
			if tenant.usedCredit != credit {
				t.Errorf("the tenant got %d of a credit of %d", tenant.usedCredit, credit)
			}
		})
	}
}

// settle waits until the change in progress is done.
func (c *lifeCluster) settle() {
	for range 120 {
		if len(c.steps) == 0 {
			return
		}
		c.wait(time.Second)
	}
	c.Err = fmt.Errorf("%d steps of a change are left after two minutes", len(c.steps))
}
