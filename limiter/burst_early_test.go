package limiter

import (
	"context"
	"testing"
	"testing/synctest"

	"sluice/conf"
	"sluice/internal/must"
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

func TestASuccessorDoesNotChargeAPaidBurstAgain(t *testing.T) {
	now := start
	old := newTestLimiter(t, Options{Clock: frozen(&now)})
	limit := perHour(1000)
	limit.Burst = &conf.Burst{Rate: 0.1, Size: 1}
	rule := compile(t, "tenant", limit)
	ch := Charge{Rule: rule, Key: old.KeyString(rule, "acme"), Cost: 1}
	if !old.PayBurst(now, ch) {
		t.Fatal("the first request cannot pay its burst")
	}
	next := successor(t, old.Limiter, Options{Clock: frozen(&now)})
	for _, paid := range []bool{false, true} {
		ch.BurstPaid = paid
		response := must.Get(next.ServeForwarded(appendRequest(nil, []Charge{ch})))
		var d Decision
		must.Do(parseResponse(response, 1, &d))
		if d.Admitted != paid {
			t.Errorf("paid: %v, admitted: %v", paid, d.Admitted)
		}
	}
}
