package view

import (
	"slices"
	"testing"
	"time"

	"sluice/node/admin/tenantref"
	"sluice/proxy"
	"sluice/telemetry"
	"sluice/telemetry/lastseen"
	"sluice/tenant/auth"
	"sluice/tenant/store"
)

func TestASearchFindsTheNamesOfThisMoment(t *testing.T) {
	gateway := proxy.New(proxy.Deps{Metrics: telemetry.NewMetrics(telemetry.MetricsOptions{})})
	seen := new(lastseen.Tenants)
	tenancy := &Tenancy{d: &Deps{Gateway: gateway, LastSeen: seen}}
	want := func(text string, tenants ...tenantref.KnownTenant) {
		t.Helper()
		if got := tenancy.Known(tenantref.Search{Text: text}); !slices.Equal(got, tenants) {
			t.Errorf("%s: got %v, want %v", text, got, tenants)
		}
	}
	var revision int64
	set := func(body []byte) {
		revision++
		gateway.UsePolicies([]store.Object{{Kind: store.KindTenant, ID: "org_1", Revision: revision, Body: body}}, false)
	}
	want("acme")
	set([]byte(`{"name":"Acme"}`))
	want("acme", tenantref.KnownTenant{ID: "org_1", Name: "Acme"})
	set([]byte(`{"name":"Globex"}`))
	want("acme")
	want("globex", tenantref.KnownTenant{ID: "org_1", Name: "Globex"})
	set(nil)
	want("org_1")

	claims := gateway.TenantClaims()
	for i, name := range []string{"Initech", "Initrode"} {
		claims.TierOf(&auth.Identity{Tenant: "org_2", TenantName: name, Issuer: "id", Age: auth.Age{IssuedSec: int64(i)}})
		want(name, tenantref.KnownTenant{ID: "org_2", TokenName: name})
	}
	claims.Load(map[string]auth.Claimed{"org_2": {Name: auth.Claim{Value: "Hooli", Age: auth.Age{IssuedSec: 9}}}}, false)
	want("hooli", tenantref.KnownTenant{ID: "org_2", TokenName: "Hooli"})

	seen.Note("org_3", "", time.Now(), false)
	want("org_3", tenantref.KnownTenant{ID: "org_3"})
}
