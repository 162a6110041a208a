package sim

import (
	"fmt"
	"testing"
	"time"

	"sluice/loadtest/limits/life"
)

func TestAStopOutlastsTimeoutsOfRedis(t *testing.T) {
	for _, away := range []time.Duration{10 * time.Millisecond, 1200 * time.Millisecond} {
		eachDeploy(t, 1, 3, func(d *deploy) {
			served := d.ask(5, d.old)
			n := d.old[0]
			n.noRedis = true
			d.after(away, func() { n.noRedis = false })
			n.leave()
			d.wait(4 * time.Second)
			d.want(fmt.Sprint("Redis is away for ", away), d.ask(deployLimit, d.stay), deployLimit-served)
		})
	}
}

// A tenant spends much at one node, and then nothing. No later gossip would replace the lost one.
func TestRemainingFollowsALargeUseAfterALostGossip(t *testing.T) {
	const quota, cost = 1000, 300
	for _, redis := range []bool{false, true} {
		c := startLife(life.Life{Nodes: 3, Redis: redis, Tenants: []life.Tenant{{Tier: "standard"}}})
		remaining := func(node int, cost int64) int64 {
			r, _, err := c.Ask(life.Request{Node: node, Cost: cost})
			if err != nil || r.Status != life.Admitted {
				t.Fatalf("%+v, %v", r, err)
			}
			return r.Remaining
		}
		c.Wait(warmUp)
		remaining(0, 1)
		remaining(1, 1)
		c.Wait(5 * time.Second)
		remaining(0, cost)
		c.nodes[0].oneWay[1] = true
		c.Wait(1100 * time.Millisecond)
		c.nodes[0].oneWay[1] = false
		c.Wait(3 * time.Second)
		if got, want := remaining(1, 1), int64(quota-cost-3); got != want {
			t.Errorf("Redis %v: the other node shows %d remaining, want %d", redis, got, want)
		}
	}
}
