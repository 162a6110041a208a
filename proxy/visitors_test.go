package proxy

import (
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"

	"sluice/internal/issuer"
	"sluice/tenant/store"
)

const atAcme, atGlobex = "Host: acme.test", "Host: globex.test"

// newDomainFixture has a domain of acme and one of globex. $VISITORS in the sections stands for a route's setting.
func newDomainFixture(t *testing.T, visitors, sections string) *fixture {
	t.Helper()
	g := newFixture(t, http.HandlerFunc(seen), strings.ReplaceAll(sections, "$VISITORS", visitors))
	g.deps.Domains.Change(map[string]string{"acme.test": "acme", "globex.test": "globex"}, nil)
	return g
}

func (f *fixture) hasMetricOf(tenant string) bool {
	var metrics strings.Builder
	f.deps.Metrics.WriteTo(&metrics)
	return strings.Contains(metrics.String(), fmt.Sprintf("tenant=%q", tenant))
}

const visitedRoutes = `
tiers: {standard: {requests: 5}}
limits: {anonymous: {requests: 2}}
routes:
  - {path: /api, service: app, $VISITORS}
  - {path: /open, service: app, auth: none, $VISITORS}
  - {path: /maybe, service: app, auth: optional, request: {headers: {set: {X-Who: "{tenant}{tier}"}}}, $VISITORS}
`

func TestAVisitorOfADomainIsAnAnonymousCaller(t *testing.T) {
	for _, visitors := range []string{"", "visitors: anonymous"} {
		g := newDomainFixture(t, visitors, visitedRoutes)
		for _, path := range []string{"/open", "/maybe"} {
			h := g.get(path, atAcme).seen(t)
			if got := h.Get("X-Tenant-Id") + h.Get("X-Tenant-Tier") + h.Get("X-Who"); got != "" {
				t.Errorf("%s with %q: the service gets %q, want no tenant and no tier", path, visitors, got)
			}
		}
		globex := "Authorization: " + g.token(issuer.Claims{Tenant: "globex"})
		for i, c := range []struct {
			got  answer
			want int
		}{
			{g.get("/open", atAcme), 429}, {g.get("/maybe", atGlobex), 429}, {g.get("/open"), 429}, // one count
			{g.get("/api", atAcme), 401}, {g.get("/api", atAcme, globex), 403}, {g.get("/nowhere", atAcme), 404},
		} {
			showsTenant := strings.Contains(c.got.body, "acme") || c.got.Header.Get("X-RateLimit-Limit") == "5"
			if c.got.StatusCode != c.want || showsTenant {
				t.Errorf("row %d with %q: %d %v %s, want %d and nothing of acme's quota",
					i, visitors, c.got.StatusCode, c.got.Header, c.got.body, c.want)
			}
		}
		for _, line := range g.lines() {
			if tenant, _ := line["tenant"].(string); tenant != "" {
				t.Errorf("with %q, the log has %v, want no tenant", visitors, line)
			}
		}
		for _, cell := range g.deps.Usage.Collect() {
			if cell.Tenant != "" {
				t.Errorf("with %q, the usage has %+v, want no tenant", visitors, cell)
			}
		}
		if g.hasMetricOf("acme") {
			t.Errorf("with %q, a metric has the tenant acme", visitors)
		}
	}
}

func TestVisitorsSpendATenantsQuotaOnlyWhereTheRouteSaysSo(t *testing.T) {
	for visitors, want := range map[string]string{
		"":                 "200 200 429 429 429 429, then 200",
		"visitors: tenant": "200 200 200 200 200 429, then 429",
	} {
		g := newDomainFixture(t, visitors, visitedRoutes)
		var statuses []any
		for range 3 {
			statuses = append(statuses, g.get("/open", atAcme).StatusCode, g.get("/maybe", atAcme).StatusCode)
		}
		customer := g.get("/api", "Authorization: "+g.token(issuer.Claims{Tenant: "acme"}))
		if got := fmt.Sprint(fmt.Sprint(statuses...), ", then ", customer.StatusCode); got != want {
			t.Errorf("with %q, visitors and then the customer get %s, want %s", visitors, got, want)
		}
	}
}

func TestAStorefrontGetsTheTenantOfItsDomain(t *testing.T) {
	g := newDomainFixture(t, "visitors: tenant", visitedRoutes)
	for path, want := range map[string]string{"/open": "acme standard", "/maybe": " "} {
		h := g.get(path, atAcme).seen(t)
		if got := h.Get("X-Tenant-Id") + " " + h.Get("X-Tenant-Tier") + h.Get("X-Who"); got != want {
			t.Errorf("%s: the service gets %q, want %q", path, got, want)
		}
	}
	for _, line := range g.lines() {
		if line["tenant"] != "acme" || line["tenant_source"] != "domain" {
			t.Errorf("the log has %v, want the tenant of the domain", line)
		}
	}
	cells := g.deps.Usage.Collect()
	if len(cells) == 0 || cells[0].Tenant != "acme" {
		t.Errorf("the usage is %+v, want that of acme", cells)
	}
	if !g.hasMetricOf("acme") {
		t.Error("no metric has the tenant acme")
	}
}

func TestAnotherReadingOfAPathGivesNoVisitorATenant(t *testing.T) {
	g := newDomainFixture(t, "visitors: tenant", `
routes:
  - {path: /*, service: app, auth: none, $VISITORS}
  - {path: /search/all, service: app, auth: none}
  - {path: /admin/users, service: app}
`)
	if h := g.get("/search%2Fall", atAcme).seen(t); h["X-Tenant-Id"] != nil {
		t.Errorf("the service gets %v, want no tenant", h)
	}
	if a := g.get("/admin%2Fusers", atAcme); a.StatusCode != http.StatusUnauthorized {
		t.Errorf("got %d, want the 401 of the stricter route", a.StatusCode)
	}
}

func TestADomainSelectsTheServiceAndSharesASuspension(t *testing.T) {
	own, _ := counting(t, func(w http.ResponseWriter, _ *http.Request) { io.WriteString(w, "own") })
	for _, visitors := range []string{"", "visitors: tenant"} {
		g := newDomainFixture(t, visitors, fmt.Sprintf(`  own: {upstreams: [%q]}
tiers: {standard: {requests: 100}, gold: {requests: 100}}
routes:
  - {path: /tenant, service: app, auth: optional, service_for: {tenants: {acme: own}}, $VISITORS}
  - {path: /tier, service: app, auth: optional, service_for: {tiers: {gold: own}}, $VISITORS}
  - {path: /split, service: app, auth: none, split: [{service: own, weight: 50%%}], $VISITORS}
`, own))
		g.UsePolicies([]store.Object{object(t, store.KindTenant, "acme", 1, store.Tenant{Tier: "gold"})}, false)
		for _, path := range []string{"/tenant", "/tier"} {
			if acme, globex := g.get(path, atAcme).body, g.get(path, atGlobex).body; acme != "own" || globex == "own" {
				t.Errorf("%s with %q: acme's visitor gets %q, and globex's %q", path, visitors, acme, globex)
			}
		}
		if cookie := g.get("/split", atAcme).Header.Get("Set-Cookie"); cookie != "" {
			t.Errorf("with %q, the split sets %s; want it to go by the domain's tenant", visitors, cookie)
		}
		g.UsePolicies([]store.Object{object(t, store.KindTenant, "acme", 2, store.Tenant{Suspended: "unpaid"})}, false)
		for _, path := range []string{"/tenant", "/split"} {
			acme, globex := g.get(path, atAcme), g.get(path, atGlobex)
			if acme.StatusCode != 403 || globex.StatusCode != 200 {
				t.Errorf("%s with %q: got %d and %d, want 403 only at the suspended tenant's domain",
					path, visitors, acme.StatusCode, globex.StatusCode)
			}
		}
	}
}

func TestAVisitorGetsNoFirewallExclusionOfATenant(t *testing.T) {
	g := newDomainFixture(t, "visitors: tenant", `
waf:
  mode: block
  exclude: [{tenant: acme, tag: attack-sqli, reason: "a forum about SQL"}]
routes:
  - {path: /open, service: app, auth: none}
  - {path: /store, service: app, auth: none, $VISITORS}
`)
	for path, want := range map[string]int{"/open": 403, "/store": 200} {
		if a := g.get(path+"?q=1+UNION+SELECT+password+FROM+users", atAcme); a.StatusCode != want {
			t.Errorf("%s: got %d, want %d", path, a.StatusCode, want)
		}
	}
}
