package sim

import (
	"fmt"
	"testing"
	"time"

	"sluice/internal/testkit/long"
)

// All nodes end together while Redis lives, and Redis fails later. What was used before stays used for its window, and
// no longer.
func TestUsesOutlastAllNodesAndThenRedis(t *testing.T) {
	long.Test(t)
	for _, end := range []FaultKind{Die, Leave} {
		for _, later := range []FaultKind{Forget, RedisOff} {
			for _, nodes := range variants([]int{3, 5}, 3) {
				t.Run(fmt.Sprintf("%d nodes %v, %v", nodes, end, later), func(t *testing.T) {
					sampleUnless(t, nodes == 3)
					t.Parallel()
					o := Options{
						Seed: 1, Nodes: nodes, Keys: 8, Limit: 600, Window: 2 * time.Minute, Redis: true, Calm: true,
						For: 5 * time.Minute, Grace: 190 * time.Second, Faults: []Fault{{Kind: later, At: 175 * time.Second}},
					}
					for i := range nodes {
						o.Faults = append(o.Faults, Fault{Kind: end, Node: i, At: 150 * time.Second, Until: 155 * time.Second})
					}
					o.Steady = []float64{3, 3, 3, 3, 3, 3, 3, 3}
					wantAtMost(t, o, o.Limit)
					o.Steady = []float64{.8, .8, .8, .8, .8, .8, .8, .8}
					r := Run(o)
					if r.Err != nil || r.Refused > 0 {
						t.Errorf("tenants at 80 %% of their quota: %d of %d refused, %v", r.Refused, r.Requests, r.Err)
					}
				})
			}
		}
	}
}

// Two of five nodes die together and come back without their disks. They had both copies of some tables.
func TestUsesOutlastBothCopiesAndThenRedis(t *testing.T) {
	long.Test(t)
	for _, secondIsBack := range []time.Duration{25 * time.Second, 35 * time.Second} {
		o := Options{
			Seed: 1, Nodes: 5, Keys: 40, Limit: 100, Window: 2 * time.Minute, Redis: true, Calm: true, Rate: 80,
			For: 90 * time.Second, Faults: []Fault{
				{Kind: Die, Node: 1, At: 20 * time.Second, Until: 25 * time.Second},
				{Kind: Die, Node: 2, At: 20 * time.Second, Until: secondIsBack},
				{Kind: Forget, At: 50 * time.Second},
			},
		}
		wantAtMost(t, o, o.Limit)
	}
}
