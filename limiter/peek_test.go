package limiter

import (
	"testing"
	"time"

	"sluice/internal/testkit/long"
	"sluice/limiter/redis/redistest"
)

// Peek takes nothing, and adds no bucket that it does not need.
func TestPeekTakesNothing(t *testing.T) {
	w := newTestLimiter(t, Options{})
	tenant, route := compile(t, "tenant", perHour(10)), compile(t, "route:a", perHour(3))
	charges := func(key string) []Charge {
		return []Charge{
			{Rule: tenant, Key: w.KeyString(tenant, key), Cost: 2},
			{Rule: route, Key: w.KeyString(route, key), Cost: 2},
		}
	}
	w.decide(start, charges("acme")...)
	for range 20 {
		if w.Peek(start, charges("acme"), &w.d); !w.d.Admitted || w.d.Quotas[0].Remaining != 8 || w.d.Remaining != 1 {
			t.Fatalf("%+v", w.d)
		}
		if w.Peek(start, charges("globex"), &w.d); w.d.Quotas[0].Remaining != 10 || w.d.Quotas[1].Remaining != 3 {
			t.Fatalf("a tenant without uses: %+v", w.d)
		}
	}
	if n := w.Stats().Keys; n != 2 {
		t.Errorf("%d keys, want 2", n)
	}
}

// Another node has used the quota, and this node has never asked about it. It must not say that the whole
// quota is left, nor that it is used up because there are no local tokens.
func TestPeekKnowsWhatOtherNodesHaveUsed(t *testing.T) {
	long.Test(t)
	server := redistest.Start(t)
	nodes := cluster(t, server, 2)
	tenant, route := compile(t, "tenant", perHour(100)), compile(t, "route:a", per(2, time.Minute))
	here, there := nodes[0], nodes[1]
	charges := func(cost int64) []Charge {
		return []Charge{
			{Rule: tenant, Key: here.KeyString(tenant, "acme"), Cost: cost},
			{Rule: route, Key: here.KeyString(route, "acme"), Cost: cost},
		}
	}
	var d Decision
	for range 90 {
		here.Decide(Now(), charges(1)[:1], &d)
	}
	for range 2 {
		here.Decide(Now(), charges(1), &d)
	}
	if there.Peek(Now(), charges(1)[:1], &d); d.Remaining > 8 || d.Remaining < 1 {
		t.Errorf("8 are left, or fewer beside what the other node holds: %+v", d)
	}
	third := startNode(t, server, patience)
	third.await(t, func() bool { return third.Ready() })
	third.Decide(Now(), charges(1), &d)
	if d.Admitted || d.Tightest != 1 || d.Quotas[0].Remaining == 0 || d.Quotas[0].Wait != 0 {
		t.Errorf("the route's limit is the one that refused: %+v", d)
	}
}
