package alert

import (
	"fmt"
	"testing"
	"time"
)

func TestOneTenantThatFailsAtManyEndpointsGivesOneMessage(t *testing.T) {
	p := newPlatform(t, 1, &flow{"large", "api", "GET /busy", 8000, time.Millisecond, .0002})
	var broken []*flow
	for i := range 10 {
		operation := fmt.Sprint("GET /", i)
		broken = append(broken, &flow{"acme", "api", operation, 30, time.Millisecond, 1})
		p.flows = append(p.flows, broken[i], &flow{"large", "api", operation, 200, time.Millisecond, 0})
	}
	p.expect(t, 6*time.Minute, "firing tenant_errors route=api, tenant=acme")
	for _, f := range broken {
		f.failing = 0
	}
	p.expect(t, 15*time.Minute, "resolved tenant_errors route=api, tenant=acme")
}

func TestALargeTenantDoesNotHideAnEndpointThatFailsForAll(t *testing.T) {
	p := newPlatform(t, 1,
		&flow{"large", "api", "GET /x", 200, time.Millisecond, 1},
		&flow{"small", "api", "GET /x", 4, time.Millisecond, 1},
		&flow{"small", "api", "GET /busy", 8000, time.Millisecond, 0},
	)
	p.expect(t, 6*time.Minute,
		"firing operation_errors operation=GET /x, service=app", "firing tenant_errors route=api, tenant=large")
}

func TestAPendingAlertOfATenantHoldsAnEndpointsBackOnlyBriefly(t *testing.T) {
	fired := time.Unix(1e9, 0)
	for waited, want := range map[time.Duration]string{10 * time.Second: "tenant_errors", 2 * time.Minute: ""} {
		all := map[string]*Alert{
			"tenant": {
				ID: "tenant", Rule: "tenant_errors", Kind: ErrorRate, State: Pending, Since: fired,
				Labels: map[string]string{"route": "api", "tenant": "acme"},
			},
			"endpoint": {
				ID: "endpoint", Kind: ErrorRate, State: Firing, Fired: fired, Seen: fired.Add(waited),
				Labels: map[string]string{"service": "app", "operation": "GET /x"}, Cause: "tenant_errors",
			},
		}
		assignCauses(all, map[string]string{"api": "app"}, new(Measurements))
		if got := all["endpoint"].Cause; got != want {
			t.Errorf("after %v, the cause is %q, want %q", waited, got, want)
		}
	}
}
