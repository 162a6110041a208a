package sim

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"sluice/internal/testkit/long"
)

// Tenants with small quotas use 60 to 95 % of them while something fails. In the strict mode, no request
// is refused once the cluster has had some seconds. In the available mode none is, and tenants that send much more
// than their quota get little more.
func TestSmallQuotasOutlastFaults(t *testing.T) {
	long.Test(t)
	const at, until = 80 * time.Second, 150 * time.Second
	die := func(back time.Duration, nodes ...int) (list []Fault) {
		for _, n := range nodes {
			list = append(list, Fault{Kind: Die, Node: n, At: at + time.Duration(n)*70*time.Millisecond, Until: back})
		}
		return list
	}
	oneWay := []Fault{{Kind: OneWay, Node: 0, Other: 1, At: at}}
	pause := []Fault{{Kind: Pause, Node: 1, At: at, Until: at + 40*time.Second}}
	roll := []Fault{{Kind: Roll, At: at}}
	for _, c := range []struct {
		name   string
		o      Options
		within time.Duration // after which requests count
	}{
		{"strict, one-way link", Options{Nodes: 3, Faults: oneWay}, 5 * time.Second},
		{"strict, two of five killed", Options{Nodes: 5, Faults: die(0, 1, 3)}, 10 * time.Second},
		{"strict, all killed, Redis alive", Options{Nodes: 3, Redis: true, Faults: die(at+time.Second, 0, 1, 2)}, 10 * time.Second},
		{"strict, restarts", Options{Nodes: 3, Faults: roll}, 0},
		{"available, one-way link", Options{Available: true, Nodes: 3, Faults: oneWay}, 0},
		{"available, two of five killed", Options{Available: true, Nodes: 5, Faults: die(0, 1, 3)}, 0},
		{"available, all killed, Redis alive", Options{Available: true, Nodes: 3, Redis: true, Faults: die(at+time.Second, 0, 1, 2)}, 0},
		{"available, paused", Options{Available: true, Nodes: 3, Faults: pause}, 0},
		{"available, restarts", Options{Available: true, Nodes: 3, Faults: roll}, 0},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			var sent, refused, inOutage int64
			var most float64
			o := c.o
			o.Keys, o.For, o.Grace, o.ReadyOnly, o.Calm = 16, until, at+c.within, true, true
			o.Seed = long.Seed(t, 0)
			for _, q := range []struct {
				limit  int64
				window time.Duration
			}{{60, time.Minute}, {200, time.Hour}} {
				// A tenant uses its part of an hour's quota within the run.
				o.Limit, o.Window = q.limit, q.window
				faster := max(1, float64(q.window)/float64(until-warmUp))
				o.Steady = nil
				for k := range o.Keys {
					o.Steady = append(o.Steady, faster*(.6+.35*float64(k)/float64(o.Keys-1)))
				}
				good := Run(o)
				sent, refused = sent+good.Requests, refused+good.Refused
				inOutage += good.RefusedInGrace
				o.Steady = slices.Repeat([]float64{faster * 1.5, faster * 1.9, faster * 3, faster * 4}, o.Keys/4)
				greedy := Run(o)
				most = max(most, float64(greedy.Peak)/float64(o.Limit))
				if good.Err != nil || greedy.Err != nil {
					t.Fatal(good.Err, greedy.Err)
				}
			}
			result := fmt.Sprintf("%s: %d of %d good requests refused, at most %.2f times the quota admitted",
				c.name, refused, sent, most)
			t.Log(result)
			if sent == 0 || refused > 0 || most > 1.2 || (most > 1 && !o.Available) {
				t.Error(result)
			}
			if c.within == 0 && inOutage > 0 {
				t.Errorf("%d good requests were refused before the fault", inOutage)
			}
		})
	}
}
