package quota

import (
	"testing"
	"time"

	"sluice/telemetry"
	"sluice/tenant/store"
)

// A change of Kubernetes objects compiles the file's limits again, and keeps those of the operators.
func TestKeptPoliciesKeepTheirLimitsOfRequestsInFlight(t *testing.T) {
	before, after := newCustomer(t, "{requests: 10}", ""), newCustomer(t, "{requests: 10}", "")
	before.use(store.KindTenant, store.Tenant{Limit: &store.Limit{Requests: 10, Concurrent: 1}})
	after.limits.KeepPolicies(&before.limits)
	for i, want := range []bool{true, false} {
		r := new(Receipt)
		r.Open(&after.limits, &after.caller, new(telemetry.Record), time.Now())
		r.UseRoute(after.routes[len(after.routes)-1], nil, false)
		defer r.Leave()
		if admitted := r.Enter() == nil; admitted != want {
			t.Errorf("request %d in flight is admitted: %v, want %v", i+1, admitted, want)
		}
	}
}
