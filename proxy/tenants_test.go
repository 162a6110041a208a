package proxy

import (
	"net/http"
	"slices"
	"testing"
	"time"

	"sluice/telemetry/lastseen"
	"sluice/tenant/auth"
	"sluice/tenant/store"
)

func TestOnlyTenantsWithoutOtherCredentialsHaveLeft(t *testing.T) {
	g := newFixture(t, http.HandlerFunc(seen), keyRoutes)
	g.deps.LastSeen = new(lastseen.Tenants)
	since := time.Now().AddDate(0, -4, 0)
	verified := func(at time.Time) auth.Claimed {
		return auth.Claimed{Tier: auth.Claim{Value: "premium", Age: auth.Age{VerifiedNS: at.UnixNano()}}}
	}
	old := verified(since.Add(-time.Hour))
	g.claims.Load(map[string]auth.Claimed{
		"left": old, "seen long ago": old, "with-key": old, "with client": old, "seen": old,
		"with token": verified(since.Add(time.Hour)),
	}, true)
	g.deps.LastSeen.Note("seen", "", since.Add(time.Hour), false)
	g.deps.LastSeen.Note("seen long ago", "", since.Add(-time.Hour), false)
	g.UsePolicies([]store.Object{
		object(t, store.KindKey, "k", 1, store.Key{Tenant: "with-key", Hash: make([]byte, len(auth.KeyHash{}))}),
		object(t, store.KindTenant, "with client", 2, store.Tenant{Clients: []string{"robot"}}),
		object(t, store.KindTenant, "left", 3, store.Tenant{Suspended: "unpaid"}),
	}, false)
	got := slices.Sorted(slices.Values(g.TenantsThatLeft(since)))
	if want := []string{"left", "seen long ago"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}

	withCertificates := *g.live()
	withCertificates.listeners = map[string]*listenerSettings{":443": {certificate: auth.CertificateFields{Tenant: "O"}}}
	g.current.Store(&withCertificates)
	if got := g.TenantsThatLeft(since); len(got) > 0 {
		t.Errorf("with a listener that accepts certificates: got %q, want none", got)
	}
}
