package sim

import (
	"fmt"
	"testing"
	"time"

	"sluice/internal/testkit/long"
)

// The tables move away, and the tenants pause for so long that their leases end and count from 0 again. Then the tables
// return to an authority that last heard of them before the pause.
func TestKeysReturnToAnAuthorityThatMissedTheEndOfTheirLeases(t *testing.T) {
	long.Test(t)
	const keys, limit = 24, 600
	grow := func(c *crowded) { c.join(); c.join(); c.join() }
	shrink := func(c *crowded) {
		for _, n := range c.nodes[3:] {
			n.leave()
			c.wait(5 * time.Second)
		}
	}
	for name, v := range map[string]struct {
		redis      bool
		away, back func(*crowded)
	}{
		"nodes come and go":                       {false, grow, shrink},
		"Redis is away":                           {true, func(c *crowded) { c.redis.up = false }, func(c *crowded) { c.redis.up = true }},
		"nodes come and go, and then Redis fails": {true, grow, func(c *crowded) { shrink(c); c.redis.up = false }},
	} {
		for _, available := range []bool{true, false} {
			t.Run(fmt.Sprintf("%s, available %v", name, available), func(t *testing.T) {
				c := &crowded{Simulation: start(Options{
					Nodes: 3, Keys: keys, Limit: limit, Window: time.Minute, Calm: true, Redis: v.redis, Available: available,
				})}
				send := func(each int) {
					for i := range each {
						for k := range keys {
							c.sendTo(c.nodes[i%3], k)
						}
						c.wait(20 * time.Millisecond)
					}
					c.wait(time.Second)
				}
				c.wait(warmUp)
				send(300)
				v.away(c)
				c.wait(8 * time.Minute)
				if left := c.nodes[0].node.Leases(); left > 0 {
					t.Fatalf("%d leases have outlasted the pause", left)
				}
				before := c.Admitted
				send(30)
				v.back(c)
				c.wait(15 * time.Second)
				send(limit)
				if _, lent := c.counted(); c.Admitted-before != keys*limit || lent > 0 || c.Err != nil {
					t.Errorf("%d admitted, want %d; %d from own shares; %v", c.Admitted-before, keys*limit, lent, c.Err)
				}
			})
		}
	}
}
