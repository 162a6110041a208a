package limiter

import (
	"context"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"sluice/conf"
	"sluice/internal/must"
)

// whileRejecting runs test with three nodes that all reject acme under a limit of 20 for a day, in both modes and with
// both kinds of window. raised is a newer limit of 40, as in the file of another node.
func whileRejecting(t *testing.T, test func(t *testing.T, c *memoryCluster, nodes []*node, low, raised *Rule)) {
	for _, window := range []string{"sliding", "fixed"} {
		for _, available := range []bool{false, true} {
			t.Run(fmt.Sprintf("%s, available %v", window, available), func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					ctx, cancel := context.WithCancel(t.Context())
					defer cancel()
					c, nodes := startMemoryClusterIn(t, ctx, 3, available)
					time.Sleep(12 * time.Second)
					changed := uint64(nodes[0].clock().UnixNS / 1e6)
					limit := func(requests int64, revision uint64) *Rule {
						l := conf.Limit{Requests: requests, Per: conf.Period(24 * time.Hour), Window: window}
						return must.Get(CompileRevision("tenant", l, revision))
					}
					low := limit(20, changed-1000)
					if got := spendOn(nodes, low, 26); got != 20 {
						t.Fatalf("%d of 26 were admitted, want 20", got)
					}
					test(t, c, nodes, low, limit(40, changed))
				})
			})
		}
	}
}

func TestARejectingNodeLearnsOfARaiseElsewhere(t *testing.T) {
	whileRejecting(t, func(t *testing.T, _ *memoryCluster, nodes []*node, low, raised *Rule) {
		got := spendOn(nodes[:1], raised, 2)
		time.Sleep(10 * time.Second)
		got += spendOn(nodes[1:], low, 18)
		if got != 20 || spendOn(nodes[:1], raised, 1) != 0 {
			t.Errorf("%d were admitted after the raise, want exactly 20", got)
		}
	})
}

func TestARejectionStandsUnlessTheAuthorityEndsIt(t *testing.T) {
	whileRejecting(t, func(t *testing.T, c *memoryCluster, nodes []*node, low, _ *Rule) {
		began := time.Now()
		reset := nodes[0].request(low).RetryAfter
		for _, delay := range []time.Duration{0, time.Hour} {
			c.mu.Lock()
			c.slow = delay
			c.mu.Unlock()
			for _, n := range nodes {
				waits := 0
				for range 30 {
					time.Sleep(time.Second)
					asked := time.Now()
					d := n.request(low)
					want := reset - time.Since(began)
					if d.Admitted || d.Quotas[0].Unanswered || (d.RetryAfter-want).Abs() > 2*time.Second {
						t.Fatalf("with a delay of %v: %+v, want a definite rejection for %v", delay, d.Quotas[0], want)
					}
					if waited := time.Since(asked); waited > time.Second {
						t.Errorf("with a delay of %v, a request has waited for %v", delay, waited)
					} else if waited > 0 {
						waits++
					}
				}
				if waits > 3 {
					t.Errorf("with a delay of %v, %d requests of 30 s have waited", delay, waits)
				}
			}
		}
	})
}
