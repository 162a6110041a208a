package telemetry

import (
	"testing"

	"sluice/telemetry/series"
)

func TestAFailedCallIs5xxForAlertsAnd2xxForPrometheus(t *testing.T) {
	m := NewMetrics(MetricsOptions{})
	route, operation := m.Route("tools", "mcp"), m.Operation("mcp", "tools/call search")
	m.live.store.Begin(100)
	for _, outcome := range []string{"", OutcomeFailed, OutcomeFailed, OutcomeCallError} {
		o := Observation{Route: route, Tenant: m.Tenant("acme"), TenantID: "acme", Status: 200, Outcome: outcome}
		m.Observe(&o)
		operation.Observe(&o)
	}
	scraped := scrapeText(t, m)
	for name, want := range map[string]float64{
		`sluice_outcomes_total{route="tools",outcome="failed"}`:                       2,
		`sluice_outcomes_total{route="tools",outcome="call_error"}`:                   1,
		`sluice_tenant_route_requests_total{tenant="acme",route="tools",class="2xx"}`: 4,
	} {
		if scraped[name] != want {
			t.Errorf("%s is %v, want %v", name, scraped[name], want)
		}
	}
	m.collectLive(100)
	for _, key := range []series.Key{
		{Kind: series.Route, Name: "tools"}, {Kind: series.Tenant, Name: "acme"},
		{Kind: series.Operation, Name: series.Joined("mcp", "tools/call search")},
	} {
		if p := window(m, key, 101); p.Requests() != 4 || p.Classes[series.Class5xx] != 2 {
			t.Errorf("%v has %v, want 2 of 4 as 5xx", key, p.Classes)
		}
	}
}
