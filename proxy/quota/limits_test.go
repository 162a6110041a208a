package quota

import (
	"testing"
	"time"

	"sluice/internal/must"
	"sluice/internal/testkit/race"
	"sluice/proxy/inbound"
	"sluice/telemetry"
	"sluice/tenant/auth"
	"sluice/tenant/store"
)

// A change of Kubernetes objects compiles the file's limits again, and keeps those of the operators.
func TestKeptPoliciesKeepTheirLimitsOfRequestsInFlight(t *testing.T) {
	before, after := newCustomer(t, "{requests: 10}", ""), newCustomer(t, "{requests: 10}", "")
	before.use(store.KindTenant, store.Tenant{Limit: &store.Limit{Requests: 10, Concurrent: 1}})
	after.limits.KeepPolicies(&before.limits)
	for i, want := range []bool{true, false} {
		r := new(Admission)
		r.Open(&after.limits, &after.caller, new(telemetry.Record), &inbound.Head{Start: time.Now()})
		r.UseRoute(after.routes[len(after.routes)-1], nil)
		defer r.Leave()
		if admitted := r.Enter() == nil; admitted != want {
			t.Errorf("request %d in flight is admitted: %v, want %v", i+1, admitted, want)
		}
	}
}

func TestTheLimitsOfATenantAreCompiledOnce(t *testing.T) {
	race.Skip(t)
	c := newCustomer(t, "{requests: 10}, {name: monthly, requests: 20, per: month, overage: 5}", "")
	c.use(store.KindTenant, store.Tenant{Raise: new(raiseFor(time.Hour, 50)), Routes: store.RouteLimits{"export": {Requests: 9}}})
	key := must.Get(c.compiler().Key(&store.Key{Limit: &store.Limit{Requests: 2}}, 1))
	c.limits.Keys = with(c.limits.Keys, "k", key)
	c.caller.Key = &auth.Key{ID: "k"}
	r, record, head := new(Admission), new(telemetry.Record), &inbound.Head{Start: time.Now()}
	allocations := testing.AllocsPerRun(10, func() {
		r.Reset()
		r.Open(&c.limits, &c.caller, record, head)
		r.UseRoute(c.routes[2], nil)
		r.transaction.list()
	})
	if allocations != 0 || len(r.transaction.lines) != 4 {
		t.Errorf("%v allocations for %d limits, want 0 for 4", allocations, len(r.transaction.lines))
	}
}
