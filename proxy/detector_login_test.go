package proxy

import (
	"fmt"
	"io"
	"net/http"
	"strconv"
	"strings"
	"testing"
	"time"

	"sluice/internal/issuer"
	"sluice/internal/testkit"
)

func TestGuessingIsStoppedWhateverTheLogInReturns(t *testing.T) {
	g := newFixture(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		io.Copy(io.Discard, r.Body)
		status, _ := strconv.Atoi(r.Header.Get("X-Status"))
		w.WriteHeader(status)
	}), `
routes: [{path: /*, service: app, auth: none, cost: 0}]
waf:
  mode: "off"
  detector: {mode: enforce, brute_force: {count: 3}, logins: {/door/: [200], /chat/sessions: []}}
`, "trusted_proxies: [127.0.0.1]")
	g.get("/", "X-Status: 200", "X-Forwarded-For: 192.0.2.1")
	const guess = "username=ann&password=guess"
	const poll = "grant_type=urn:ietf:params:oauth:grant-type:device_code&device_code=d&client_id=tv"
	for i, c := range []struct {
		method, path, body string
		status             int
		banned             bool
	}{
		{"POST", "/api/v1/login/access-token", guess, 400, true}, {"POST", "/oauth/token", guess, 403, true},
		{"POST", "/users/sign_in.json", guess, 422, true}, {"POST", "/api/auth/local", guess, 400, true},
		{"POST", "/v1/accounts:signInWithPassword", guess, 400, true}, {"POST", "/Door", guess, 200, true},
		{"POST", "/oauth/token", poll + "&" + guess, 400, true},
		{"POST", "/oauth/token", poll, 400, false}, {"POST", "/items", guess, 400, false},
		{"POST", "/auth/register", guess, 400, false}, {"POST", "/chat/sessions", guess, 422, false},
		{"POST", "/designing", guess, 400, false}, {"POST", "/login", guess, 200, false}, {"GET", "/login", "", 400, false},
	} {
		blocked := false
		for range 8 {
			a := g.do(c.method, c.path, strings.NewReader(c.body), fmt.Sprint("X-Status: ", c.status),
				fmt.Sprint("X-Forwarded-For: 198.51.100.", i+1), "Content-Type: application/x-www-form-urlencoded")
			blocked = a.body != ""
		}
		if blocked != c.banned {
			t.Errorf("%+v: blocked is %v", c, blocked)
		}
	}
}

func TestATokenOfATrustedIssuerIsNoGuess(t *testing.T) {
	g := newFixture(t, http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.WriteHeader(http.StatusUnauthorized)
	}), `
routes: [{path: /*, service: app}, {path: /own, service: app, auth: none, cost: 0}]
waf: {mode: "off", detector: {mode: enforce, brute_force: {count: 3}}}
`, "trusted_proxies: [127.0.0.1]")
	expired := g.token(issuer.Claims{Tenant: "acme", TTL: -time.Hour})
	other := g.token(issuer.Claims{Tenant: "other", TTL: -time.Hour})
	for i, c := range []struct {
		what, path, token string
		want              int
	}{
		{"expired", "/items", expired, 401},
		{"another audience", "/items", g.token(issuer.Claims{Tenant: "acme", Audience: []string{"other"}}), 401},
		{"expired and forged", "/items", expired[:strings.LastIndex(expired, ".")] + other[strings.LastIndex(other, "."):], 403},
		{"expired, beside guesses at the service", "/own", expired, 403},
	} {
		var last answer
		for range 30 {
			last = g.get(c.path, "Authorization: "+c.token, fmt.Sprint("X-Forwarded-For: 198.51.100.", i+1))
			testkit.Await(t, "the request has ended", func() bool { return g.serving.Load() == 0 })
		}
		if last.StatusCode != c.want {
			t.Errorf("%s: %d at the end, want %d", c.what, last.StatusCode, c.want)
		}
	}
}
