package proxy

import (
	"fmt"
	"net/http"
	"testing"
	"time"

	"sluice/internal/issuer"
	"sluice/limiter"
	"sluice/tenant/store"
)

// The quota that is shown for a tenant is the one that applies to its requests.
func TestTenantQuotasAreThoseThatHold(t *testing.T) {
	g := newFixture(t, http.HandlerFunc(seen), keyRoutes)
	raise := store.Raise{Limit: store.Limit{Requests: 70}, Until: time.Now().Add(time.Hour), Reason: "launch"}
	g.UsePolicies([]store.Object{
		object(t, store.KindTenant, "own", 1, store.Tenant{Limit: &store.Limit{Requests: 30}}),
		object(t, store.KindTenant, "premium", 2, store.Tenant{Tier: "premium"}),
		object(t, store.KindTenant, "raised", 3, store.Tenant{Raise: &raise}),
	}, false)
	standing := g.TenantQuotas()
	for _, c := range []struct {
		tenant, tokenTier, tier string
		limit                   int64
	}{
		{"nobody", "", "standard", 10}, {"nobody", "premium", "premium", 50}, {"somebody", "platinum", "standard", 10},
		{"own", "premium", "premium", 30}, {"premium", "standard", "premium", 50}, {"raised", "", "standard", 70},
	} {
		s, ok := standing(c.tenant, c.tokenTier)
		if !ok || s.Tier != c.tier || s.Rule.Limit() != c.limit || s.Per.String() != "1h" {
			t.Errorf("%+v: %+v", c, s)
		}
		header := "Authorization: " + g.token(issuer.Claims{Tenant: c.tenant, Tier: c.tokenTier})
		if got := g.get("/api/x", header).Header.Get("X-RateLimit-Limit"); got != fmt.Sprint(c.limit) {
			t.Errorf("%+v: requests meet a limit of %s", c, got)
		}
	}
	if s, _ := standing("own", ""); g.deps.Limiter.Usage(s.Rule, s.Key).Used != 1 {
		t.Error("its use is counted elsewhere")
	}
}

// BenchmarkTenantQuotas measures what a list of 100,000 tenants costs the gateway and the limiter.
func BenchmarkTenantQuotas(b *testing.B) {
	g := newFixture(b, http.HandlerFunc(seen), keyRoutes)
	names := make([]string, 100_000)
	for i := range names {
		names[i] = fmt.Sprintf("tenant-%06d", i)
	}
	for b.Loop() {
		standing, buckets := g.TenantQuotas(), make([]limiter.RuleKey, 0, len(names))
		for _, name := range names {
			s, _ := standing(name, "premium")
			buckets = append(buckets, s.RuleKey)
		}
		if _, err := g.deps.Limiter.Uses(b.Context(), buckets); err != nil {
			b.Fatal(err)
		}
	}
}
