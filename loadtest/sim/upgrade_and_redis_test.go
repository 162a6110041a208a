package sim

import (
	"testing"
	"time"

	"sluice/limiter/lease"
)

// The strict mode writes off all free tokens when Redis fails and a process has ended that only Redis could hear. But the
// successor of an upgrade has all that its predecessor knew.
func TestRedisFailsAfterAnUpgrade(t *testing.T) {
	const keys, limit = 8, 60
	cut := func(c *crowded, d time.Duration) {
		c.nodes[0].cut = true
		for i := range 10 * keys {
			c.sendTo(c.nodes[0], i%keys)
			c.wait(d / (10 * keys))
		}
		c.nodes[0].cut = false
		c.wait(10 * time.Second)
	}
	for name, v := range map[string]struct {
		before func(*crowded)
		serves bool
	}{
		"the predecessor hears late that its successor has taken over": {serves: true, before: func(c *crowded) {
			old := c.nodes[0].node.Own(c.nodes[0].clock(), lease.Key{}).Incarnation
			c.nodes[0].upgrade()
			for range 20 {
				c.redis.beats[lease.Member(old)] = c.redis.ms()
				c.wait(500 * time.Millisecond)
			}
			c.nodes[0].leave()
		}},
		"it was cut off for a moment": {serves: true, before: func(c *crowded) {
			cut(c, 3*time.Second)
			c.nodes[0].upgrade()
		}},
		"it was cut off, and a node has joined since": {serves: true, before: func(c *crowded) {
			cut(c, 3*time.Second)
			c.nodes[0].upgrade()
			c.wait(5 * time.Second)
			c.join()
		}},
		"it was cut off, and has told owners its rows before it died": {serves: true, before: func(c *crowded) {
			cut(c, 3*time.Second)
			c.redis.up = false
			c.wait(20 * time.Second)
			c.redis.up = true
			c.wait(20 * time.Second)
			c.nodes[0].upgrade()
			c.wait(5 * time.Second)
			c.nodes[0].end()
		}},
		"it was cut off, and its successor has died": {before: func(c *crowded) {
			cut(c, 3*time.Second)
			c.nodes[0].upgrade()
			c.wait(5 * time.Second)
			c.nodes[0].end()
		}},
	} {
		t.Run(name, func(t *testing.T) {
			c := &crowded{Simulation: start(Options{Nodes: 3, Keys: keys, Limit: limit, Window: time.Hour, Calm: true, Redis: true})}
			c.wait(warmUp)
			v.before(c)
			c.wait(10 * time.Second)
			c.redis.up = false
			c.wait(20 * time.Second)
			want := c.Admitted
			if v.serves {
				want = keys * limit
			}
			for i := range keys * limit {
				c.sendTo(c.nodes[1], i%keys)
				c.wait(10 * time.Millisecond)
			}
			c.wait(time.Second)
			if c.Admitted != want || c.Err != nil {
				t.Fatalf("%d admitted, want %d: %v", c.Admitted, want, c.Err)
			}
			if v.serves {
				return
			}

			// Redis knows all uses, and the nodes do not keep rejecting by what the owners said.
			c.redis.up = true
			c.wait(30 * time.Second)
			for k := range keys {
				c.sendTo(c.nodes[1], k)
			}
			c.wait(time.Second)
			if c.Admitted != want+keys {
				t.Errorf("%d of %d tenants are served when Redis is back", c.Admitted-want, keys)
			}
		})
	}
}

// Only Redis and the successor know what a node has used while it was cut off. The others read it from Redis.
func TestUsesOfAnUpgradedNodeOutlastItsSuccessorAndRedis(t *testing.T) {
	const limit = 100
	c := &crowded{Simulation: start(Options{Nodes: 3, Keys: 1, Limit: limit, Window: time.Hour, Calm: true, Redis: true})}
	send := func(n *node, count int) {
		for range count {
			c.sendTo(n, 0)
			c.wait(50 * time.Millisecond)
		}
	}
	c.wait(warmUp)
	c.nodes[0].cut = true
	c.wait(10 * time.Second)
	send(c.nodes[0], 80)
	c.nodes[0].cut = false
	for _, next := range []func(){c.nodes[0].upgrade, c.nodes[0].end, c.redis.forget} {
		c.wait(time.Minute)
		next()
	}
	c.wait(time.Minute)
	send(c.nodes[1], limit)
	if c.Admitted != limit {
		t.Errorf("%d admitted, want %d", c.Admitted, limit)
	}
}
