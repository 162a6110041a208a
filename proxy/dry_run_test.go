package proxy

import (
	"net/http"
	"net/netip"
	"reflect"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"sluice/conf"
	"sluice/internal/issuer"
)

// The route that a dry run names for a request is the one that answers it.
func TestADryRunFindsTheRouteOfThePipeline(t *testing.T) {
	g := newFixture(t, http.HandlerFunc(seen), `
tiers: {standard: {requests: 1000}, gold: {requests: 1000}}
limits: {default_tier: standard}
routes:
  - {path: /*, service: app}
  - {name: gold, path: /items/*, service: app, tiers: [gold], timeout: 9s}
  - {name: acme, path: /items/*, service: app, tenants: [acme], timeout: 9s}
  - {name: write, path: "/items/{id}", service: app, methods: [PUT]}
  - {path: /open/*, service: app, auth: none}
  - {path: /down/*, service: app, maintenance: 30m}
  - {path: /old, respond: gone}
  - {host: only.example.com, path: /only, service: app, methods: [POST]}
`)
	for _, c := range []struct{ method, path, tenant, tier, route string }{
		{"GET", "/items/7", "acme", "", "acme"},
		{"GET", "/items/7", "globex", "gold", "gold"},
		{"GET", "/items/7", "globex", "platinum", "/*"}, // no such tier: the default
		{"PUT", "/items/7", "acme", "", "write"},
		{"GET", "/items/%2e%2e/open/x", "", "", "/open/*"},
		{"GET", "/elsewhere", "", "", "/*"},
		{"GET", "/down/x", "", "", "/down/*"},
		{"GET", "/old", "", "", "/old"},
	} {
		who := conf.TestCaller{Tenant: c.tenant, Tier: c.tier}
		w, checks := g.DryRun().Explain(&DryRequest{Method: c.method, Host: "127.0.0.1", Path: c.path, Caller: who})
		route := ""
		if w.Route >= 0 {
			route = g.Document().Routes[w.Route].Name
			if first := firstThatFits(checks); first != w.Route {
				t.Errorf("%+v: the verdicts say route %d, the answer %d", c, first, w.Route)
			}
		}
		var header []string
		if c.tenant != "" {
			header = []string{"Authorization: " + g.token(issuer.Claims{Tenant: c.tenant, Tier: c.tier})}
		}
		a := g.do(c.method, c.path, nil, header...)
		if route != c.route || a.StatusCode != w.Status {
			t.Errorf("%+v: route %q with %d; it was answered with %d", c, route, w.Status, a.StatusCode)
		}
	}
	w := g.DryRun().Predict(&DryRequest{Method: "GET", Path: "/%zz"})
	if w.Status != http.StatusBadRequest || w.Route >= 0 || w.Reason == "" {
		t.Errorf("a malformed path: %+v", w)
	}
	w = g.DryRun().Predict(&DryRequest{Method: "GET", Host: "only.example.com:8443", Path: "/only"})
	if w.Route < 0 || g.Document().Routes[w.Route].Path != "/*" || w.Status != http.StatusUnauthorized {
		t.Errorf("another method of a path falls through: %+v", w)
	}
}

// The configuration names routes that the operator did not name. Conditions on headers, whose values may be secret, are
// not in the name.
func TestEveryRouteHasTheNameThatTheConfigurationGivesIt(t *testing.T) {
	g := newFixture(t, http.HandlerFunc(seen), `
routes:
  - {path: /a/*, service: app, auth: none, methods: [GET, PUT], headers: {X-Key: secret}}
  - {name: b, path: /b, service: app, auth: none}
`)
	g.get("/a/7", "X-Key: secret")
	g.get("/b")
	var got []any
	for _, line := range g.lines() {
		got = append(got, line["route"])
	}
	if want := []any{"GET,PUT /a/*", "b"}; !slices.Equal(got, want) {
		t.Errorf("the access log names the routes %q, want %q", got, want)
	}
}

func firstThatFits(list []RouteCheck) int {
	for _, v := range list {
		if len(v.Misses) == 0 {
			return v.Index
		}
	}
	return -1
}

// A stage that a dry run takes over as it is must not charge a limit, call anybody, or write outside its gateway.
func TestEachStageIsDecidedForDryRuns(t *testing.T) {
	var unchanged []string
	for i, s := range dryPipeline() {
		if reflect.ValueOf(s.run).Pointer() == reflect.ValueOf(pipeline[i].run).Pointer() {
			unchanged = append(unchanged, s.name)
		}
	}
	const want = "client challenge endpoint ban redirect route cors memory capture size validate answer"
	if got := strings.Join(unchanged, " "); got != want {
		t.Errorf("a dry run has these stages of the pipeline: %s\nwant %s", got, want)
	}
}

func TestADryRunLeavesNoTrace(t *testing.T) {
	var served atomic.Int64
	g := newFixture(t, http.HandlerFunc(func(http.ResponseWriter, *http.Request) { served.Add(1) }), `
tiers: {standard: {requests: 1}, gold: {requests: 7}}
limits: {address: {requests: 1}}
waf: {mode: block}
authorizers: {guard: {service: app, protocol: forward_auth, path: /check}}
routes:
  - {path: /*, service: app}
  - {path: /admin, service: app, require: [admin]}
  - {path: /office, service: app, ip: {allow: [10.0.0.0/8]}}
  - {path: /guarded, service: app, authorizer: guard}
  - {path: /old, respond: gone}
`)
	counted := func() (lines []string) {
		g.awaitVerdicts()
		var text strings.Builder
		g.deps.Metrics.WriteTo(&text)
		for line := range strings.Lines(text.String()) {
			if strings.HasPrefix(line, "sluice_") && strings.Contains(line, "_total") {
				lines = append(lines, line)
			}
		}
		return lines
	}
	before := counted()
	address := conf.Prefix{Prefix: netip.MustParsePrefix("192.0.2.1/32")}
	acme := conf.TestCaller{Tenant: "acme", Tier: "gold", Address: address}
	for _, c := range []struct {
		target string
		caller conf.TestCaller
		want   int
	}{
		{"/x", acme, 200}, {"/x", acme, 200}, {"/admin", acme, 403}, {"/office", acme, 403}, {"/guarded", acme, 0},
		{"/old", acme, 200}, {"/x?q=1%27%20UNION%20SELECT%20password%20FROM%20users--", acme, 403},
		{"/x", conf.TestCaller{Claims: map[string]any{"iss": "https://other.example/"}}, 401},
	} {
		path, query, _ := strings.Cut(c.target, "?")
		got := g.DryRun().Predict(&DryRequest{Method: "GET", Path: path, Query: query, Caller: c.caller})
		if got.Status != c.want {
			t.Errorf("%s: %+v, want %d", c.target, got, c.want)
		}
	}
	if after := counted(); len(before) == 0 || !slices.Equal(before, after) {
		t.Errorf("the metrics were\n%s\nand are\n%s", before, after)
	}
	if served.Load() != 0 || len(g.lines()) != 0 || g.events.text() != "" || g.TenantClaims().Len() != 0 {
		t.Errorf("%d served, log %v, events %q, %d tiers", served.Load(), g.lines(), g.events.text(), g.TenantClaims().Len())
	}
	if a := g.get("/x"); a.StatusCode != http.StatusUnauthorized {
		t.Errorf("a real stranger after the dry runs gets %d, want 401", a.StatusCode)
	}
}
