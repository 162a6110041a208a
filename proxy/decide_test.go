package proxy

import (
	"net/http"
	"strings"
	"testing"

	"sluice/conf/conftest"
	"sluice/internal/issuer"
)

func TestNoSpellingOfAPathPassesARule(t *testing.T) {
	g := newFixture(t, http.HandlerFunc(seen), `
routes:
  - {path: /orgs/*, service: app, cost: 0, allow: 'request.path.startsWith("/orgs/" + tenant + "/")'}
  - path: /docs/*
    service: app
    auth: none
    cost: 0
    allow: '!request.path.startsWith("/docs/@admin/") && request.method != "DELETE"'
`)
	token := "Authorization: " + g.token(issuer.Claims{Tenant: "acme"})
	for target, want := range map[string]string{
		"/orgs/acme/items?a=%2F":    "/orgs/acme/items?a=%2F",
		"/orgs/%61cme/items":        "/orgs/acme/items",
		"/orgs/other/../acme/items": "/orgs/acme/items", // a service that resolves nothing would see other
		"/orgs/acme/a%2Fb;v=1":      "/orgs/acme/a%2Fb;v=1",
		"/docs/public":              "/docs/public",

		"/orgs/other/items": "", "/orgs/acme-corp/items": "", "/orgs/acme/../other/items": "",
		"/orgs/acme/%2e%2e/other/items": "", "/orgs/acme/..%2Fother/items": "", "/orgs/acme/..;/other/items": "",
		"/orgs/acme%2Fx/items": "", "/orgs/acme/..%5Cother/items": "",
		"/docs/@admin/x": "", "/docs/%40admin/x": "", "/docs/@%61dmin/x": "", "/docs//@admin/x": "",
		"/docs/./@admin/x": "", "/docs/@admin%2Fx": "", "/docs/@admin%2fx": "", "/docs/@admin%5Cx": "",
		"/docs/%2F@admin/x": "", "/docs/@admin;a/x": "", "/docs/;a/@admin/x": "", "/docs/@admin%3Ba%2Fx": "",
		"/docs/@ad%09min/x": "",
	} {
		a := g.get(target, token)
		got := ""
		if a.StatusCode == 200 {
			got = a.seen(t).Get("Seen-Path")
		}
		if got != want || want == "" && a.StatusCode != 403 && a.StatusCode != 400 {
			t.Errorf("%s: %d, and the service got %q; want %q", target, a.StatusCode, got, want)
		}
	}
	if a := g.do("POST", "/docs/x", nil, "X-HTTP-Method-Override: delete"); a.StatusCode != 403 {
		t.Errorf("DELETE in a header: %d", a.StatusCode)
	}
	if a := g.get("/orgs//x", "Authorization: "+g.token(issuer.Claims{})); a.StatusCode != 403 {
		t.Errorf("without a tenant: %d", a.StatusCode)
	}
}

func TestARuleSeesVerifiedClaimsAndNoHeaderOfTheGateway(t *testing.T) {
	g := newFixture(t, http.HandlerFunc(seen), `
routes:
  - {path: /claims, service: app, allow: 'claims.org_id == "acme" && request.host == "api.test"'}
  - {path: /own, service: app, auth: none, allow: 'request.headers["x-forwarded-for"] == "10.0.0.1"'}
  - {path: /hop, service: app, auth: none, allow: 'request.headers["x-scope"] == "mine"'}
`)
	acme := "Authorization: " + g.token(issuer.Claims{Tenant: "acme", Permissions: []string{"platform:admin"}})
	for _, c := range []struct {
		path    string
		headers []string
		want    int
	}{
		{"/claims", []string{acme, "Host: API.test.:443"}, 200},
		{"/claims", []string{"Authorization: " + g.token(issuer.Claims{Tenant: "other"}), "Host: api.test"}, 403},
		{"/own", []string{"X-Forwarded-For: 10.0.0.1"}, 403},
		{"/hop", []string{"X-Scope: mine"}, 200},
		{"/hop", []string{"X-Scope: mine", "Connection: X-Scope"}, 403},
		{"/hop", []string{"X-Scope: mine", "Connection: " + strings.Repeat("x,", 30000) + "x-scope"}, 403},
		{"/hop", []string{"X-Scope: mine", "Connection: " + strings.Repeat("x,", 30000)}, 200},
		{"/hop", []string{"X-Scope: mine", "X_Scope: all"}, 403},
	} {
		if a := g.get(c.path, c.headers...); a.StatusCode != c.want {
			t.Errorf("%s with %q: %d, want %d", c.path, c.headers, a.StatusCode, c.want)
		}
	}
	a := g.get("/claims", acme, "X-Sluice-Explain: 1")
	if p := a.problem(t); !strings.HasSuffix(p.Type, "denied") || strings.Contains(a.body, "org_id") ||
		!strings.Contains(a.Header.Get(explainHeader), `rule rejected it: claims.org_id`) {
		t.Errorf("got %s, explained by %s", a.body, a.Header.Get(explainHeader))
	}
}

func TestAVisitorOfATenantsDomainIsNoTenantForARule(t *testing.T) {
	g := newFixture(t, http.HandlerFunc(seen),
		"routes: [{path: /*, service: app, auth: optional, visitors: tenant, allow: tenant == 'acme'}]")
	g.deps.Domains.Change(map[string]string{"shop.test": "acme"}, nil)
	member := g.get("/", "Host: shop.test", "Authorization: "+g.token(issuer.Claims{Tenant: "acme"}))
	if visitor := g.get("/", "Host: shop.test"); visitor.StatusCode != 403 || member.StatusCode != 200 {
		t.Errorf("a visitor gets %d, a member %d", visitor.StatusCode, member.StatusCode)
	}
}

func TestCheckFindsThePlaceInARule(t *testing.T) {
	g := newFixture(t, http.HandlerFunc(seen), "")
	for rule, want := range map[string]string{
		`tenant == 7`:   "6:19: routes[0].allow: == is not defined for the types (string, int)",
		`'tenant == 7'`: "6:20: routes[0].allow: ==",
		">-\n      tier == \"é\" &&\n      tenant == 7": "8:14: routes[0].allow: ==",
		"tenant == \"a\"\n    auth: none":               "6:12: routes[0].allow: with auth: none the caller is not known",
	} {
		_, problems := g.Compile(conftest.Document(t, "waf: {mode: off}\nservices: {app: {upstreams: [http://app]}}\n"+
			"routes:\n  - path: /*\n    service: app\n    allow: "+rule+"\n"))
		if err := problems.Err(); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %s", rule, err, want)
		}
	}
}
