package proxy

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"sluice/conf"
	"sluice/internal/issuer"
)

// teamRule returns a rule of a namespace at a listener, for a host and path such as a.test/*.
func teamRule(namespace, scope, place, auth string) conf.Route {
	host, path, _ := strings.Cut(place, "/")
	return conf.Route{
		Name: namespace + "/" + place, Hosts: conf.OneHost(host), Path: "/" + path, Service: "app", Auth: auth,
		GatewayRule: &conf.GatewayRule{Namespace: namespace, Scopes: []string{scope}},
	}
}

// applyRules serves rules at the Gateways :10000, with the listener "edge", and :10001, with "lab".
func (f *fixture) applyRules(routes ...conf.Route) {
	f.t.Helper()
	objects := &conf.Objects{Routes: routes, Listeners: []conf.Listener{
		{Address: ":10000", Gateway: &conf.GatewayPort{Port: 80, Scopes: map[string]string{"": "edge"}}},
		{Address: ":10001", Gateway: &conf.GatewayPort{Port: 80, Scopes: map[string]string{"": "lab"}}},
	}}
	revision, problems := f.Compile(f.Document().With(objects))
	if revision == nil {
		f.t.Fatal(problems)
	}
	f.Apply(revision)
}

// wantAt checks the status of a request to a listener. authorization may be "".
func (f *fixture) wantAt(want int, address, url, authorization string) {
	f.t.Helper()
	w, r := httptest.NewRecorder(), httptest.NewRequest(http.MethodGet, url, nil)
	if authorization != "" {
		r.Header.Set("Authorization", authorization)
	}
	f.listenerHandler(address).ServeHTTP(w, r)
	if w.Code != want {
		f.t.Errorf("%s at %s: %d %s, want %d", url, address, w.Code, w.Body, want)
	}
}

func TestTenantsAndTiersOfARuleKeepOthersOut(t *testing.T) {
	g := newFixture(t, http.HandlerFunc(seen), "tiers: {standard: {requests: 100}, gold: {requests: 100}}")
	g.deps.Domains.Change(map[string]string{"acme.test": "acme"}, nil)
	admin, gold := teamRule("shop", "edge", "/admin/*", "optional"), teamRule("shop", "edge", "/gold/*", "required")
	admin.Tenants = []string{"acme"}
	gold.Tiers = []string{"gold"}
	g.applyRules(teamRule("shop", "edge", "/*", "none"), admin, gold)
	g.wantAt(200, ":10000", "http://h/admin", g.token(issuer.Claims{Tenant: "acme"}))
	g.wantAt(403, ":10000", "http://h/admin", g.token(issuer.Claims{Tenant: "globex"}))
	g.wantAt(401, ":10000", "http://h/admin", "")
	g.wantAt(401, ":10000", "http://acme.test/admin", "")
	g.wantAt(200, ":10000", "http://h/gold", g.token(issuer.Claims{Tenant: "acme", Tier: "gold"}))
	g.wantAt(403, ":10000", "http://h/gold", g.token(issuer.Claims{Tenant: "globex"}))
	for tenant, want := range map[string]int{"acme": 200, "globex": 403, "": 401} {
		q := &DryRequest{Method: "GET", Host: "h", Path: "/admin", Caller: conf.TestCaller{Tenant: tenant}}
		if got := g.DryRun().Predict(q); got.Status != want {
			t.Errorf("the route for %q is explained with %d, want %d", tenant, got.Status, want)
		}
	}
}

func TestARuleSpendsNoQuotaOfOthers(t *testing.T) {
	g := newFixture(t, http.HandlerFunc(seen), "tiers: {standard: {requests: 10}}\nlimits: {anonymous: {requests: 10}}")
	g.deps.Domains.Change(map[string]string{"acme.test": "acme"}, nil)
	rules := []conf.Route{
		teamRule("lab", "lab", "/*", "none"), teamRule("shop", "edge", "/*", "optional"),
		teamRule("portal", "edge", "/portal", "none"),
	}
	rules[0].Cost.Each = 10
	rules[1].Cost.Each = 1
	rules[2].Cost.Each = 9
	rules[2].Visitors = conf.VisitorsAsTenant
	g.applyRules(rules...)
	acme := g.token(issuer.Claims{Tenant: "acme"})
	g.wantAt(200, ":10001", "http://acme.test/", "")
	g.wantAt(429, ":10001", "http://acme.test/", "")
	for _, cell := range g.deps.Usage.Collect() {
		if cell.Tenant != "" {
			t.Errorf("the usage of the tenant %s has %+v", cell.Tenant, cell)
		}
	}
	g.wantAt(200, ":10000", "http://h/", "")
	g.wantAt(200, ":10000", "http://acme.test/", acme)
	g.wantAt(200, ":10000", "http://acme.test/portal", "")
	g.wantAt(429, ":10000", "http://acme.test/", acme)
}

func TestPortsOfGatewaysTakeNoFixedShareOfConnections(t *testing.T) {
	doc := &conf.Document{Kubernetes: new(conf.Kubernetes), Listeners: []conf.Listener{{}, {}}}
	for range 64 {
		doc.Listeners = append(doc.Listeners, conf.Listener{Gateway: &conf.GatewayPort{Namespace: "lab"}})
	}
	var l Listeners
	if got := l.connRules(&doc.Listeners[0], doc, 8000); got.Max != 3000 || got.Share != l.conns.Share("", 6000) {
		t.Errorf("a listener of the file has %+v, want half of 6000", got)
	}
	if got := l.connRules(&doc.Listeners[2], doc, 8000); got.Max != 0 || got.Share != l.conns.Share("lab", 6000) {
		t.Errorf("a port of a Gateway has %+v, want only the share of its namespace", got)
	}
}

func TestAnAllowListAloneAdmitsOnlyItsNetworks(t *testing.T) {
	g := newFixture(t, http.HandlerFunc(seen), `routes:
  - {path: /office, service: app, auth: none, ip: {allow: [198.51.100.0/24]}}
  - {path: /local, service: app, auth: none, ip: {allow: [127.0.0.0/8]}}
  - {path: /exceptions, service: app, auth: none, ip: {allow: "${UNSET:-198.51.100.0/24}", deny: []}}`)
	for path, want := range map[string]int{"/office": 403, "/local": 200, "/exceptions": 200} {
		if got := g.get(path).StatusCode; got != want {
			t.Errorf("%s: %d, want %d", path, got, want)
		}
	}
}
