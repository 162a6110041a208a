package sim

import (
	"testing"
	"time"

	"sluice/internal/testkit/growth"
)

// leaseLines are the messages of the limiters in 20 s of traffic, with each authority, and with a node that joins.
func leaseLines(t *testing.T, g *growth.Run, o Options) {
	o.Seed, o.Limit, o.Window, o.For, o.Calm = 1, 1000, time.Hour, 20*time.Second, true
	line := func(name string, redis bool, faults ...Fault) {
		o.Redis, o.Faults = redis, faults
		r := Run(o)
		if r.Err != nil || r.Admitted == 0 {
			t.Fatalf("%s: %+v", name, r)
		}
		g.Figure(name, growth.Linear, "messages", r.QuotaMessages+r.TakesSent)
		g.Figure(name, growth.Linear, "bytes in messages", r.Bytes)
	}
	line("traffic with Redis", true)
	line("traffic without Redis", false)
	line("the same, and a node joins", false, Fault{Kind: Join, At: 10 * time.Second})
}

func TestGrowthWithQuotas(t *testing.T) {
	growth.Check(t, growth.Sizes{Of: "quotas", Quick: 100, Full: 2000}, func(t *testing.T, g *growth.Run) {
		leaseLines(t, g, Options{Nodes: 3, Keys: g.Size, Rate: float64(g.Size) / 2})
	})
}

func TestGrowthWithNodes(t *testing.T) {
	growth.Check(t, growth.Sizes{Of: "nodes", Quick: 2, Full: 5}, func(t *testing.T, g *growth.Run) {
		leaseLines(t, g, Options{Nodes: g.Size, Keys: 100, Rate: 50})
	})
}
