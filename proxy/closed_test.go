package proxy

import (
	"net/http"
	"strings"
	"testing"

	"sluice/internal/issuer"
)

func TestNoSpellingOfTheGatewaysFieldsComesFromAClient(t *testing.T) {
	g := newFixture(t, http.HandlerFunc(seen), `
routes: [{path: /*, service: app, auth: optional, set_headers: {X-Stage: own}}]
`)
	for _, sign := range "_.~+!*'^|" {
		var fields []string
		for _, name := range []string{"X-Tenant-ID", "X-Auth-Subject", "X-Forwarded-For", "X-Real-IP", "X-Stage"} {
			fields = append(fields, strings.ReplaceAll(name, "-", string(sign))+": forged")
		}
		got := g.get("/", append(fields, "X"+string(sign)+"Other: kept")...).seen(t)
		for name, values := range got {
			if values[0] == "forged" {
				t.Errorf("the service gets the client's %s", name)
			}
		}
		if got.Get("X"+string(sign)+"Other") != "kept" {
			t.Errorf("the service misses a field of the client with %q: %v", sign, got)
		}
	}
}

func TestAWildcardSharesCookiesOnlyWithCredentials(t *testing.T) {
	g := newFixture(t, http.HandlerFunc(seen), `
routes:
  - {path: /tokens, service: app, token_from: [cookie], cors: {origins: ["https://*.app.test"]}}
  - {path: /cookies, service: app, token_from: [cookie], cors: {origins: ["https://*.app.test"], credentials: true}}
  - {path: /named, service: app, token_from: [cookie], cors: {origins: ["https://globex.app.test"]}}
`)
	cookie := "Cookie: access_token=" + strings.TrimPrefix(g.token(issuer.Claims{Tenant: "acme"}), "Bearer ")
	for path, want := range map[string]int{"/tokens": 403, "/cookies": 200, "/named": 200} {
		if a := g.do("POST", path, nil, cookie, "Origin: https://globex.app.test"); a.StatusCode != want {
			t.Errorf("%s: a sibling's page gets %d, want %d", path, a.StatusCode, want)
		}
	}
}

func TestRoutesWithOnePathShareNoCachedDecision(t *testing.T) {
	g := newAsking(t, "cache: {for: 1h, by: caller}", `
  - {path: /items, methods: [GET], service: app, authorizer: sso}
  - {path: /items, methods: [POST, PUT, PATCH, DELETE], service: app, authorizer: sso}
`)
	token := "Authorization: " + g.token(issuer.Claims{Tenant: "acme"})
	if a := g.get("/items", token); a.StatusCode != 200 {
		t.Fatalf("the GET gets %d", a.StatusCode)
	}
	if a := g.do("DELETE", "/items", nil, token, "X-Status: 403"); a.StatusCode != 403 {
		t.Errorf("the DELETE gets %d, want the authorizer's 403", a.StatusCode)
	}
}

func TestAnAuthorizerDoesNotTakeADomainForACredential(t *testing.T) {
	g := newAsking(t, `set_headers: {X-Who: "{tenant:-nobody}"}`,
		"  - {path: /open, service: app, auth: none, visitors: tenant, authorizer: sso}\n")
	g.deps.Domains.Change(map[string]string{"shop.test": "acme"}, nil)
	if got := g.get("/open", "Host: shop.test").seen(t); got.Get("X-Tenant-Id") != "acme" {
		t.Errorf("the service gets %v, want the domain's tenant", got)
	}
	h := g.asked()[0].Header
	if h["X-Tenant-Id"] != nil || h["X-Tenant-Tier"] != nil || h.Get("X-Who") != "nobody" {
		t.Errorf("the authorizer gets %v, want no tenant", h)
	}
}
