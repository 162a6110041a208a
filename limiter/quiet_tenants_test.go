package limiter

import (
	"context"
	"math/rand/v2"
	"strconv"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"sluice/conf"
	"sluice/limiter/lease"
)

// quietFor is how long tenants send requests in the tests of this file.
const quietFor = 20 * time.Second

// serveQuietTenants sends about five requests a second for each of 45 tenants of the standard tier, who begin one after
// the other. That is far below their quota and their burst, so the default mode must admit all.
func serveQuietTenants(t *testing.T, nodes []*node) {
	limit := perHour(1000)
	limit.Burst = &conf.Burst{Rate: 50, Size: 100}
	r, end := compile(t, "tenant", limit), time.Now().Add(quietFor)
	request := func(n *node, tenant int) {
		var d Decision
		n.Decide(n.clock(), []Charge{{Rule: r, Key: n.KeyString(r, strconv.Itoa(tenant)), Cost: 1}}, &d)
		if !d.Admitted {
			t.Errorf("tenant %d is rejected %v before the end: %+v", tenant, time.Until(end), d.Quotas[0])
		}
	}
	var clients sync.WaitGroup
	for tenant := range 45 {
		clients.Go(func() {
			random := rand.New(rand.NewPCG(1, uint64(tenant)))
			for time.Now().Before(end) {
				n := nodes[random.IntN(len(nodes))]
				clients.Go(func() { request(n, tenant) })
				time.Sleep(time.Duration(random.IntN(400)) * time.Millisecond)
			}
		})
		time.Sleep(300 * time.Millisecond)
	}
	clients.Wait()
}

func TestQuietTenantsAreServedWhileNodesLackAProcessor(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		_, nodes := startMemoryClusterIn(t, ctx, 3, true)
		time.Sleep(12 * time.Second)
		var stalls sync.WaitGroup
		defer stalls.Wait()
		for i, n := range nodes {
			stalls.Go(func() {
				random := rand.New(rand.NewPCG(3, uint64(i)))
				stall := func(*lease.Node) { time.Sleep(time.Duration(random.IntN(5000)) * time.Millisecond) }
				for end := time.Now().Add(quietFor); time.Now().Before(end); {
					time.Sleep(time.Duration(random.IntN(2000)) * time.Millisecond)
					if err := n.leases.withNode(ctx, stall); err != nil {
						t.Error(err)
					}
				}
			})
		}
		serveQuietTenants(t, nodes)
	})
}

func TestQuietTenantsAreServedWhenANodeDiesWhileMessagesAreLate(t *testing.T) {
	for _, delay := range []time.Duration{300 * time.Millisecond, 1200 * time.Millisecond, 2500 * time.Millisecond} {
		synctest.Test(t, func(t *testing.T) {
			ctx, cancel := context.WithCancel(t.Context())
			defer cancel()
			cluster, nodes := startMemoryClusterIn(t, ctx, 3, true)
			time.Sleep(12 * time.Second)
			delayFor := func(delay, length time.Duration) {
				cluster.mu.Lock()
				cluster.slow = delay
				cluster.mu.Unlock()
				time.Sleep(length)
			}
			var faults sync.WaitGroup
			defer faults.Wait()
			faults.Go(func() {
				for round := range 6 {
					delayFor(0, 3*time.Second)
					if round == 1 {
						nodes[2].stop()
					}
					delayFor(delay, delay)
				}
			})
			serveQuietTenants(t, nodes[:2])
		})
	}
}

func TestANodeWithTheWholeBurstServesAfterItsFence(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, nodes := startMemoryClusterIn(t, t.Context(), 3, true)
		time.Sleep(12 * time.Second)
		limit := perHour(1000)
		limit.Burst = &conf.Burst{Rate: 50, Size: 100}
		r, n := compile(t, "tenant", limit), nodes[0]
		b, _ := n.keys.getOrAdd(n.KeyString(r, "acme"), r, n.clock())
		if _, ok, _ := b.takeRemoteBurst(r, n.clock(), 100, new(Decision)); !ok {
			t.Fatal("the node does not get the whole burst")
		}
		n.leases.inspect <- func(*lease.Node) { time.Sleep(lease.FenceAfter + time.Second) }
		time.Sleep(lease.FenceAfter)
		if _, ok, _ := b.takeRemoteBurst(r, n.clock(), 1, new(Decision)); !ok {
			t.Error("the request does not wait for the node's own share")
		}
	})
}
