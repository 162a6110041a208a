package limiter

import (
	"context"
	"testing"
	"testing/synctest"
)

func TestABurstThatWasPaidEarlyCountsOnceAndCostsNoQuota(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		p := startBurstTest(t, ctx, 0.1, 5)
		n := p.nodes[0]
		ch := Charge{Rule: p.rule, Key: n.KeyString(p.rule, "acme"), Cost: 1}
		paid := int64(0)
		for range 8 {
			if n.PayBurst(n.clock(), ch) {
				paid++
			}
		}
		usual := int64(0) // a node does not get the whole burst at once
		for range 8 {
			var d Decision
			n.Decide(n.clock(), []Charge{{Rule: p.rule, Key: n.KeyString(p.rule, "globex"), Cost: 1}}, &d)
			if d.Admitted {
				usual++
			}
		}
		if paid != usual || p.ask(0) {
			t.Fatalf("%d have paid a burst that admits %d, or a further request was admitted", paid, usual)
		}
		wantUsed(t, n.Limiter, p.rule, ch.Key, 0)
		ch.BurstPaid = true
		for i := range paid {
			var d Decision
			n.Decide(n.clock(), []Charge{ch}, &d)
			if !d.Admitted {
				t.Fatalf("request %d has paid its burst, and is rejected: %+v", i, d.Quotas[0])
			}
		}
		wantUsed(t, n.Limiter, p.rule, ch.Key, paid)
	})
}
