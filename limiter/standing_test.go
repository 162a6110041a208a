package limiter

import (
	"context"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"sluice/conf"
	"sluice/internal/testkit/long"
	"sluice/limiter/lease"
)

// request decides about one request of the tenant acme.
func (n *node) request(r *Rule) (d Decision) {
	n.Decide(n.clock(), []Charge{{Rule: r, Key: n.KeyString(r, "acme"), Cost: 1}}, &d)
	return d
}

// atEachDistance runs test with three nodes in both modes, near each other and with a round trip of 300 ms.
func atEachDistance(t *testing.T, test func(t *testing.T, nodes []*node)) {
	for _, roundTrip := range []time.Duration{time.Millisecond, 300 * time.Millisecond} {
		for _, available := range []bool{false, true} {
			t.Run(fmt.Sprintf("%v, available %v", roundTrip, available), func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					ctx, cancel := context.WithCancel(t.Context())
					defer cancel()
					c, nodes := startMemoryClusterIn(t, ctx, 3, available)
					c.mu.Lock()
					c.slow = roundTrip / 2
					c.mu.Unlock()
					time.Sleep(12 * time.Second)
					test(t, nodes)
				})
			})
		}
	}
}

// Only the first request of a tenant at a node waits: not page loads, and not a request after a pause.
func TestRequestsBelowTheQuotaDoNotWait(t *testing.T) {
	long.Test(t)
	withBurst, fixed := perHour(1000), perHour(1000)
	withBurst.Burst = &conf.Burst{Rate: 50, Size: 100}
	fixed.Window = "fixed"
	for name, limit := range map[string]conf.Limit{"sliding": perHour(1000), "burst": withBurst, "fixed": fixed} {
		t.Run(name, func(t *testing.T) {
			atEachDistance(t, func(t *testing.T, nodes []*node) {
				r := compile(t, "tenant", limit)
				for _, n := range nodes {
					if d := n.request(r); !d.Admitted {
						t.Fatalf("the first request: %+v", d)
					}
				}
				time.Sleep(30 * time.Second)
				for load := range 40 {
					for range 20 {
						if d := nodes[load%3].request(r); !d.Admitted || d.Zone != Green {
							t.Fatalf("page load %d: %+v", load, d)
						}
					}
					time.Sleep(time.Second)
				}
			})
		})
	}
}

// What a tenant has used at other nodes shows about a second later, also in its first response at a node.
func TestRemainingCountsTheUsesOfOtherNodes(t *testing.T) {
	atEachDistance(t, func(t *testing.T, nodes []*node) {
		r, used := compile(t, "tenant", perHour(1000)), int64(0)
		for round, requests := range []int{5, 1, 3, 40, 2, 8, 1, 100, 6, 1} {
			for i := range requests {
				d := nodes[round%3].request(r)
				used++
				if i == 0 && d.Remaining != 1000-used {
					t.Errorf("round %d: %d remaining after %d requests", round, d.Remaining, used)
				}
			}
			time.Sleep(2 * time.Second)
		}
		if d := nodes[1].request(compile(t, "tenant", perHour(5000))); d.Remaining != 5000-used-1 {
			t.Errorf("%d remaining of a raised quota after %d requests", d.Remaining, used+1)
		}
	})
}

// The reply to a report may count tokens as free that a crashed node holds.
func TestARejectionNeverShowsThatEnoughIsLeft(t *testing.T) {
	atEachDistance(t, func(t *testing.T, nodes []*node) {
		r, n := compile(t, "tenant", perHour(10)), nodes[0]
		for range 11 {
			n.request(r)
		}
		source := n.keys.find(n.KeyString(r, "acme")).remote()
		n.leases.inspect <- func(*lease.Node) {
			source.Deliver(n.leases.now(), lease.Response{Outcome: lease.Served, Free: 3})
		}
		synctest.Wait()
		if d := n.request(r); d.Admitted || d.Remaining != 0 {
			t.Errorf("admitted: %v, with %d remaining; want a rejection with none", d.Admitted, d.Remaining)
		}
	})
}

// A rejection that is not Unanswered says that the quota is used up, so the request would be charged to a credit or
// billed as overage.
func TestAReplyEndsARejectionForLackOfAnAuthority(t *testing.T) {
	for name, outcomes := range map[string][]lease.Outcome{
		"unavailable, then served":    {lease.Unavailable, lease.Served},
		"closed, then served":         {lease.Closed, lease.Served},
		"unavailable, then recalling": {lease.Unavailable, lease.Recalling, lease.Enough},
	} {
		t.Run(name, func(t *testing.T) {
			inCluster(t, 3, func(t *testing.T, _ *memoryCluster, nodes []*node) {
				r, n := compile(t, "tenant", perHour(10)), nodes[0]
				n.request(r)
				source := n.keys.find(n.KeyString(r, "acme")).remote()
				n.leases.inspect <- func(*lease.Node) {
					for _, outcome := range outcomes {
						a := lease.Response{Outcome: outcome, Limit: source.Limit(), Wait: time.Second}
						source.Deliver(n.leases.now(), a)
					}
				}
				synctest.Wait()
				if d := n.request(r); !d.Admitted {
					t.Errorf("the second of 10 requests is rejected: %+v", d.Quotas[0])
				}
			})
		})
	}
}

// A request that is served from its overage asks what is written off only afterwards, when a report may have come.
func TestAReportDoesNotHideWhatIsWrittenOff(t *testing.T) {
	inCluster(t, 3, func(t *testing.T, _ *memoryCluster, nodes []*node) {
		r, n := compile(t, "tenant", perHour(10)), nodes[0]
		k := n.KeyString(r, "acme")
		n.request(r)
		source := n.keys.find(k).remote()
		for _, c := range []struct {
			reply lease.Response
			want  int64
		}{
			{lease.Response{Outcome: lease.Exhausted, WrittenOff: 4}, 4},
			{lease.Response{Outcome: lease.Served}, 4},
			{lease.Response{Outcome: lease.Served, Pool: 4}, 0},
		} {
			c.reply.Limit = source.Limit()
			time.Sleep(time.Second) // the rejection ends
			n.leases.inspect <- func(*lease.Node) { source.Deliver(n.leases.now(), c.reply) }
			synctest.Wait()
			if got := n.writtenOff(n.clock(), r, k); got != c.want {
				t.Errorf("after %+v, %d are written off, want %d", c.reply, got, c.want)
			}
		}
	})
}

// Quota that comes back shows in the first response after a pause.
func TestRemainingRisesWithoutRequests(t *testing.T) {
	inCluster(t, 3, func(t *testing.T, _ *memoryCluster, nodes []*node) {
		r := compile(t, "tenant", per(1000, time.Minute))
		for i := range 600 {
			nodes[i%3].request(r)
		}
		time.Sleep(65 * time.Second)
		if d := nodes[0].request(r); d.Zone != Green || d.Remaining != 999 {
			t.Errorf("%+v, want 999 remaining without waiting", d)
		}
	})
}

// A tenant gets exactly its quota, however the requests are spread, and sees the last ones counted down.
func TestStandingLeasesComeBackAtTheEndOfAQuota(t *testing.T) {
	for name, nodeOf := range map[string]func(i int) int{
		"in turn":          func(i int) int { return i % 3 },
		"one node at last": func(i int) int { return min(i, 2) },
	} {
		t.Run(name, func(t *testing.T) {
			atEachDistance(t, func(t *testing.T, nodes []*node) {
				r := compile(t, "tenant", perHour(1000))
				for i := range 1050 {
					d := nodes[nodeOf(i)].request(r)
					if d.Admitted != (i < 1000) {
						t.Fatalf("request %d: %+v", i+1, d)
					}
					if left := max(0, int64(999-i)); left < 40 && d.Remaining != left {
						t.Errorf("request %d: %d remaining", i+1, d.Remaining)
					}
					time.Sleep(time.Millisecond)
				}
			})
		})
	}
}

// A node that stops holds nothing afterwards: no standing lease, and no part of a burst that is in use.
func TestALeavingNodeAsksForNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		p := startBurstTest(t, ctx, 15, 30)
		p.send(2, 5*time.Second, 0, 1, 2)
		leaving := p.nodes[0]
		leaving.request(p.rule)
		h, err := leaving.BeginHandover()
		if err != nil {
			t.Fatal(err)
		}
		if err := h.Export(func([]byte) error { return nil }); err != nil {
			t.Fatal(err)
		}
		quota := leaving.KeyString(p.rule, "acme")
		for _, k := range []Key{quota, burstKey(quota)} {
			if held := heldBy(t, leaving, p.nodes, k); held != 0 {
				t.Errorf("%d tokens are still held", held)
			}
		}

		// After an upgrade that has failed, it leases again.
		if err := h.Resume(); err != nil {
			t.Fatal(err)
		}
		leaving.request(p.rule)
		time.Sleep(time.Second)
		if held := heldBy(t, leaving, p.nodes, quota); held < 2 {
			t.Errorf("%d tokens are held after the handover was given up", held)
		}
	})
}

// heldBy is how many tokens of a key the owner's table has for a node.
func heldBy(t *testing.T, holder *node, nodes []*node, k Key) (held int64) {
	t.Helper()
	for _, n := range nodes {
		a, err := n.Allocations(t.Context(), k)
		if err != nil {
			t.Fatal(err)
		}
		if a.Owner != uint64(n.leases.options.Peers.Self()) {
			continue
		}
		for _, row := range a.Nodes {
			if row.Incarnation>>32 == uint64(holder.leases.options.Peers.Self())>>32 {
				held += row.Held
			}
		}
		return held
	}
	t.Fatal("no node owns the key")
	return 0
}

// A node that was cut off goes on as a new incarnation, and leases again without a request.
func TestLeasesComeBackAfterAPartition(t *testing.T) {
	inCluster(t, 3, func(t *testing.T, c *memoryCluster, nodes []*node) {
		r := compile(t, "tenant", perHour(1000))
		nodes[0].request(r)
		for _, delay := range []time.Duration{time.Hour, 0} {
			c.mu.Lock()
			c.slow = delay
			c.mu.Unlock()
			time.Sleep(20 * time.Second)
		}
		if lives := nodes[0].Stats().Cluster.Lives; lives == 0 {
			t.Fatal("the node was never fenced: the test proves nothing")
		}
		if d := nodes[0].request(r); !d.Admitted || d.Zone != Green || d.Remaining != 998 {
			t.Errorf("%+v", d)
		}
	})
}
