package sim

import (
	"fmt"
	"testing"
	"time"

	"sluice/internal/testkit/long"
)

// TestWhatAQuotaCosts measures the messages about one tenant's quota, and how much of it the tenant gets.
func TestWhatAQuotaCosts(t *testing.T) {
	long.Test(t)
	for _, redis := range []bool{true, false} {
		for _, c := range []struct {
			nodes  int
			limit  int64
			window time.Duration
			load   float64 // share of the quota that is asked for
			lasts  time.Duration
			takes  float64 // greatest number for each request
		}{
			{3, 60, time.Minute, 0.8, 10 * time.Minute, 2},
			{3, 10_000, time.Hour, 0.8, 10 * time.Minute, 1.5},
			{3, 10_000, time.Minute, 0.8, 3 * time.Minute, 0.05},
			{3, 10_000, time.Minute, 1.5, 3 * time.Minute, 0.3},
			{3, 1_000_000, time.Minute, 0.5, 20 * time.Second, 0.001},
			{10, 10_000, time.Minute, 0.8, 2 * time.Minute, 0.15},
		} {
			if c.nodes > 3 && !long.On() {
				continue
			}
			name := fmt.Sprintf("redis %v, %d nodes, %v of %d in %v", redis, c.nodes, c.load, c.limit, c.window)
			t.Run(name, func(t *testing.T) {
				sampleUnless(t, c.nodes == 3)
				t.Parallel()
				r := Run(Options{
					Seed: 1, Nodes: c.nodes, Keys: 1, Limit: c.limit, Window: c.window, Redis: redis, Calm: true,
					Available: true, Rate: c.load * float64(c.limit) / c.window.Seconds(), For: warmUp + c.lasts,
				})
				if r.Err != nil {
					t.Fatal(r.Err)
				}
				each := func(n int64) float64 { return float64(n) / float64(r.Requests) }
				admitted := float64(r.Admitted) / float64(r.Exact)
				t.Logf("%s: for 1,000 requests %.1f takes, %.1f messages and %.1f kB between nodes; %.2f %% of exact",
					name, 1000*each(r.TakesSent), 1000*each(r.QuotaMessages), each(r.Bytes), 100*admitted)
				if each(r.TakesSent) > c.takes || admitted < 1 {
					t.Errorf("want at most %v takes for a request, and all that an exact log admits", c.takes)
				}
			})
		}
	}
}
