package sim

import (
	"fmt"
	"testing"
	"time"

	"sluice/internal/testkit/long"
)

// A large cluster serves many tenants. Most of them send few requests, to any node, and a few send many more
// than their quota.
func TestALargeCluster(t *testing.T) {
	long.Test(t)
	for _, redis := range []bool{true, false} {
		o := Options{Seed: 3, Nodes: 20, Keys: 3000, Limit: 20, Window: 20 * time.Second, Redis: redis, Rate: 1000, Hot: 5, For: 35 * time.Second, Loss: 0.01}
		// Some nodes die, sleep or lose contact. Then Redis fails.
		o.Faults = []Fault{
			{Kind: Die, Node: 7, At: 20 * time.Second, Until: 24 * time.Second}, {Kind: OneWay, Node: 8, Other: 9, At: 15 * time.Second, Until: 30 * time.Second},
			{Kind: Pause, Node: 11, At: 16 * time.Second, Until: 33 * time.Second}, {Kind: RedisOff, At: 22 * time.Second},
		}
		r := Run(o)
		t.Logf("redis %v: %+v", redis, r)
		if r.Err != nil || r.Requests == 0 || r.Peak > o.Limit {
			t.Errorf("%d of %d in a window: %v", r.Peak, o.Limit, r.Err)
		}
	}
}

// The wall clocks of some nodes are stepped. The result must be the same.
func TestWallClocksDoNotMatter(t *testing.T) {
	long.Test(t)
	for s := range uint64(5) {
		a := schedule(s)
		b := a
		b.Faults = append(b.Faults[:len(b.Faults):len(b.Faults)],
			Fault{Kind: Step, Node: 0, At: 15 * time.Second, Until: 50 * time.Second}, Fault{Kind: Step, Node: 1, At: 40 * time.Second})
		if a, b := Run(a), Run(b); fmt.Sprint(a) != fmt.Sprint(b) {
			t.Errorf("seed %d: %+v, and with stepped clocks %+v", s, a, b)
		}
	}
}
