package sim

import (
	"fmt"
	"testing"
	"time"

	"sluice/internal/testkit/long"
)

// All nodes are replaced within one window. Each replacement waits only until the last node is ready.
func TestARollRefusesNobodyBelowTheQuota(t *testing.T) {
	long.Test(t)
	for how, name := range []string{"same names", "new names", "new names first"} {
		for _, nodes := range variants([]int{2, 3, 5}, 2, 3) {
			for _, redis := range []bool{false, true} {
				t.Run(fmt.Sprintf("%s, %d nodes, redis %v", name, nodes, redis), func(t *testing.T) {
					sampleUnless(t, nodes < 5)
					o := Options{
						Nodes: nodes, Keys: 1, Limit: 2000, Redis: redis, For: 70 * time.Second,
						Available: true, ReadyOnly: true, Faults: []Fault{{Kind: Roll, At: 20 * time.Second, Other: how}},
					}
					o.Seed = long.Seed(t, 0)
					rollAt(t, o, .3)
					rollAt(t, o, .87)
				})
			}
		}
	}
}

// rollAt has a tenant use so much of its quota, of 10 s and of an hour. Nothing may be refused.
func rollAt(t *testing.T, o Options, load float64) {
	t.Helper()
	for _, o.Window = range []time.Duration{10 * time.Second, time.Hour} {
		o.Rate = load * float64(o.Limit) / min(o.Window, o.For-warmUp).Seconds()
		if r := Run(o); r.Err != nil || r.Refused > 0 {
			t.Errorf("seed %d, %.0f %% of a quota in %v: %d of %d refused, at most %d of %d in a window, %v",
				o.Seed, 100*load, o.Window, r.Refused, r.Requests, r.Peak, o.Limit, r.Err)
		}
	}
}
