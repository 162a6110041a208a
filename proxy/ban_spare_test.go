package proxy

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"time"

	"sluice/internal/issuer"
	"sluice/internal/testkit"
	"sluice/tenant/auth"
	"sluice/tenant/store"
	"sluice/waf/bans"
)

const (
	office     = "203.0.113.7"
	fromOffice = "X-Forwarded-For: " + office
)

// addKey stores an API key of acme with this text, and returns its header line.
func (f *fixture) addKey(t *testing.T, text string, key store.Key) string {
	t.Helper()
	id, hash, err := auth.ImportKey("slc", text)
	if err != nil {
		t.Fatal(err)
	}
	key.Tenant, key.Hash = "acme", hash[:]
	f.UsePolicies([]store.Object{object(t, store.KindKey, id, 1, key)}, false)
	return "X-API-Key: " + text
}

// Every credential is tried at every place. Whoever is spared gets what any other address gets.
func TestOnlyAnAutomaticBanSparesAndOnlyWhereNobodyCanGuess(t *testing.T) {
	authorizer := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {
		t.Error("an authorizer is asked for a banned address")
	}))
	t.Cleanup(authorizer.Close)
	g := newFixture(t, http.HandlerFunc(seen), fmt.Sprintf(`  decider: {upstreams: [%q]}
authorizers:
  names: {service: decider, copy_headers: [X-Tenant-ID]}
  checks: {service: decider}
routes:
  - {path: /api/*, service: app, strip: /api, opens: [/api/admin, /api/named, /api/checked]}
  - {path: /admin, service: app, methods: [GET], require: [admin]}
  - {path: /optional, service: app, auth: optional}
  - {path: /open, service: app, auth: none}
  - {path: /mixed/x, service: app, tenants: [vip], timeout: 9s}
  - {path: /mixed/*, service: app, auth: none}
  - {path: /named, service: app, tenants: [vip], authorizer: ""}
  - {path: /named, service: app, authorizer: names}
  - {path: /checked, service: app, authorizer: checks}
waf: {detector: {logins: {/api/door: [200], /api/chat/sessions: []}}}
`, authorizer.URL), "trusted_proxies: [127.0.0.1]")
	g.apply(strings.Replace(g.text, "auth:\n", "auth:\n  api_keys: {}\n", 1))
	generated := func(key store.Key) string { return g.addKey(t, auth.NewKey("slc", auth.NewKeyID()), key) }
	token := func(c issuer.Claims) string { return "Authorization: " + g.token(c) }
	maker := &store.KeyMaker{Issuer: g.issuer.URL(), Subject: "ann"}
	before, after := time.Now().Add(-time.Hour), time.Now().Add(time.Hour)
	credentials := []struct {
		name, line string
		spared     bool
	}{
		{"a token", token(issuer.Claims{Tenant: "acme", Subject: "ann"}), true},
		{"an operator's new key", generated(store.Key{CreatedAt: after}), true},
		{"a customer's old key", generated(store.Key{CreatedAt: before, Maker: maker}), true},
		{"a customer's new key", generated(store.Key{CreatedAt: after, Maker: maker}), false},
		{"an imported key", g.addKey(t, "summer2019", store.Key{}), false},
		{"an unknown key", "X-API-Key: " + auth.NewKey("slc", auth.NewKeyID()), false},
		{"a token without a subject", token(issuer.Claims{Tenant: "acme", Extra: map[string]any{"sub": ""}}), false},
		{"a forged token", token(issuer.Claims{Tenant: "acme", Subject: "ann", TTL: -time.Hour}) + "AAAA", false},
		{"a password", "Authorization: Basic YTpi", false},
		{"nothing", "Cookie: a=b", false},
	}
	sparing := []string{
		"GET /api/items", "POST /api/items", "GET /api/auth/me", "POST /api/chat/sessions", "GET /api/api/items",
		"GET /admin", "GET /optional", "GET /api/audit/logins",
	}
	closed := []string{
		"GET /open", "GET /mixed/x", "GET /named", "GET /checked", "GET /nowhere", "PUT /admin", "GET /api/login",
		"OPTIONS /api/login", "POST /api/oauth/token", "POST /api/Door/", "POST /api/api/door", "GET /api/user_login.php/a",
	}
	for _, list := range []bans.List{bans.Detected, bans.Banned} {
		put(t, g.deps.Bans, list, bans.Challenge, office) // nothing else has its status
		for _, c := range credentials {
			for _, place := range slices.Concat(sparing, closed) {
				method, path, _ := strings.Cut(place, " ")
				want := http.StatusTooManyRequests
				if list == bans.Detected && c.spared && slices.Contains(sparing, place) {
					want = g.do(method, path, nil, c.line).StatusCode
				}
				if got := g.do(method, path, nil, c.line, fromOffice).StatusCode; got != want {
					t.Errorf("%s with %s, banned by the %s: %d, want %d", place, c.name, list.Source(), got, want)
				}
			}
		}
	}
}

func TestABrowserWorksAtAnAddressThatTheDetectorHasBanned(t *testing.T) {
	g := newFixture(t, http.HandlerFunc(seen), `
routes:
  - {path: /api/*, service: app, cors: {origins: ["https://app.example"]}}
  - {path: /own-cors/*, service: app}
`, "trusted_proxies: [127.0.0.1]")
	expired := "Authorization: " + g.token(issuer.Claims{Tenant: "acme", Subject: "ann", TTL: -time.Hour})
	preflight := []string{fromOffice, "Origin: https://app.example", "Access-Control-Request-Method: GET"}
	statuses := func() [3]int {
		return [3]int{
			g.do("OPTIONS", "/api/x", nil, preflight...).StatusCode,
			g.do("OPTIONS", "/own-cors/x", nil, preflight...).StatusCode,
			g.get("/api/x", fromOffice, expired).StatusCode,
		}
	}
	put(t, g.deps.Bans, bans.Detected, bans.Block, office)
	if got, want := statuses(), [3]int{204, 403, 401}; got != want {
		t.Errorf("the gateway's preflight, the service's, and an expired token: %v, want %v", got, want)
	}
	put(t, g.deps.Bans, bans.Banned, bans.Block, office)
	if got, want := statuses(), [3]int{403, 403, 403}; got != want {
		t.Errorf("with an operator's ban: %v, want %v", got, want)
	}
}

func TestASparedGuesserIsBannedWithinItsTenant(t *testing.T) {
	g := newFixture(t, http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.WriteHeader(http.StatusUnauthorized)
	}), apiRoutes+"waf: {mode: \"off\", detector: {mode: enforce}}\n", "trusted_proxies: [127.0.0.1]")
	put(t, g.deps.Bans, bans.Detected, bans.Block, office)
	for _, tenant := range []string{"acme", "globex"} {
		token := "Authorization: " + g.token(issuer.Claims{Tenant: tenant, Subject: "eve"})
		guesses := 0
		guess := func() int { return g.get(fmt.Sprint("/api/pin?n=", guesses), fromOffice, token).StatusCode }
		for guesses < 200 && guess() == http.StatusUnauthorized {
			guesses++
			testkit.Await(t, "the request has ended", func() bool { return g.serving.Load() == 0 })
		}
		if guesses != 100 || g.deps.Bans.Find(bans.Detected, bans.Member(tenant, "eve")) == nil {
			t.Errorf("%s: %d guesses, want 100 and a ban", tenant, guesses)
		}
	}
}

// A known address would be judged only after five seconds, and several of them would look like an outage.
func TestAHealthCheckMakesNoAddressKnown(t *testing.T) {
	g := newFixture(t, http.HandlerFunc(seen), apiRoutes+"waf: {detector: {mode: enforce, brute_force: {count: 3}}}\n",
		"trusted_proxies: [127.0.0.1]")
	g.get("/healthz", fromOffice)
	g.awaitVerdicts()
	for i := range 3 {
		g.get("/api/x", fromOffice, fmt.Sprint("Authorization: Bearer a.b.c", i))
	}
	g.awaitVerdicts()
	if a := g.get("/public/x", fromOffice); a.StatusCode != http.StatusForbidden {
		t.Errorf("after three guesses: %d", a.StatusCode)
	}
}
