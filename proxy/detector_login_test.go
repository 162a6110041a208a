package proxy

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"sluice/internal/issuer"
	"sluice/internal/testkit"
	"sluice/tenant/store"
)

func TestGuessingIsStoppedWhateverTheLogInReturns(t *testing.T) {
	g := newFixture(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		io.Copy(io.Discard, r.Body)
		status, _ := strconv.Atoi(r.Header.Get("X-Status"))
		w.WriteHeader(status)
	}), `
routes: [{path: /*, service: app, auth: none, cost: 0}, {path: /app/*, service: app, strip: /app, auth: none, cost: 0}]
waf:
  mode: "off"
  detector: {mode: enforce, brute_force: {count: 3}, logins: {/door/: [200], /app/door: [200], /chat/sessions: []}}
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
		{"POST", "/app/app/door", guess, 200, true}, {"POST", "/app/app/items", guess, 200, false},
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
	forged := func(token string) string {
		other := g.token(issuer.Claims{Tenant: "other"})
		return token[:strings.LastIndex(token, ".")] + other[strings.LastIndex(other, "."):]
	}
	expired := issuer.Claims{TTL: -time.Hour}
	otherType := issuer.Claims{Header: map[string]any{"typ": "logout+jwt"}}
	for i, c := range []struct {
		what, path string
		claims     issuer.Claims
		forge      bool
		want       int
	}{
		{"expired", "/items", expired, false, 401},
		{"another audience", "/items", issuer.Claims{Audience: []string{"other"}}, false, 401},
		{"no expiry", "/items", issuer.Claims{Extra: map[string]any{"exp": nil}}, false, 401},
		{"an invalid tenant", "/items", issuer.Claims{Tenant: "a,b"}, false, 401},
		{"another type", "/items", otherType, false, 401},
		{"another type and forged", "/items", otherType, true, 403},
		{"expired and forged", "/items", expired, true, 403},
		{"expired, beside guesses at the service", "/own", expired, false, 403},
	} {
		var last answer
		for n := range 8 {
			c.claims.Subject = fmt.Sprint("user", n) // each token is another one
			token := g.token(c.claims)
			if c.forge {
				token = forged(token)
			}
			last = g.get(c.path, "Authorization: "+token, fmt.Sprint("X-Forwarded-For: 198.51.100.", i+1))
			testkit.Await(t, "the request has ended", func() bool { return g.serving.Load() == 0 })
		}
		if last.StatusCode != c.want {
			t.Errorf("%s: %d at the end, want %d", c.what, last.StatusCode, c.want)
		}
	}
}

func TestAMalformedCredentialIsNoAttack(t *testing.T) {
	g := newFixture(t, http.HandlerFunc(seen), `
routes: [{path: /*, service: app}]
waf: {mode: "off", detector: {mode: enforce, malformed: {count: 3}}}
`, "trusted_proxies: [127.0.0.1]")
	for i, c := range []struct {
		path, credential string
		want             int
	}{
		{"/items", "Bearer", 401},
		{"/items", "Bearer two words", 401},
		{"/items%00", "Bearer", 403},
	} {
		from := fmt.Sprint("X-Forwarded-For: 198.51.100.", i+1)
		for range 5 {
			if got := g.get(c.path, "Authorization: "+c.credential, from).StatusCode; got != http.StatusBadRequest {
				t.Fatalf("%s with %q: %d, want 400", c.path, c.credential, got)
			}
			testkit.Await(t, "the request has ended", func() bool { return g.serving.Load() == 0 })
		}
		if got := g.get("/items", from).StatusCode; got != c.want {
			t.Errorf("after %s with %q: %d, want %d", c.path, c.credential, got, c.want)
		}
	}
}

// In each request, # stands for its number, and EXPIRED for another expired token.
func TestARepeatedCredentialIsOneGuessAndHidesNoOther(t *testing.T) {
	rejectAll := http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusUnauthorized) })
	authorizer := httptest.NewServer(rejectAll)
	t.Cleanup(authorizer.Close)
	g := newFixture(t, rejectAll, fmt.Sprintf(`  decider: {upstreams: [%q]}
authorizers:
  sessions: {service: decider, copy_headers: [X-Tenant-ID], credential: ["cookie:session", "header:X-Otp"]}
  bearer: {service: decider, copy_headers: [X-Tenant-ID], credential: "header:Authorization"}
  names: {service: decider, copy_headers: [X-Tenant-ID]}
  checks: {service: decider, body: 1KiB}
routes:
  - {path: /good, respond: good}
  - {path: /tokens/*, service: app}
  - {path: /open/*, service: app, auth: none, cost: 0}
  - {path: /sessions/*, service: app, authorizer: sessions}
  - {path: /mixed/*, service: app, tenants: [vip], authorizer: ""}
  - {path: /mixed/*, service: app, authorizer: sessions}
  - {path: /first/*, service: app, tenants: [web], authorizer: sessions}
  - {path: /first/*, service: app}
  - {path: /bearer/*, service: app, authorizer: bearer}
  - {path: /bearer/*, service: app, tenants: [vip], authorizer: ""}
  - {path: /unplaced/*, service: app, tenants: [web], authorizer: names}
  - {path: /unplaced/*, service: app}
  - {path: /names/*, service: app, authorizer: names}
  - {path: /checks/*, service: app, auth: none, cost: 0, authorizer: checks}
waf: {mode: "off", detector: {mode: enforce, brute_force: {count: 3}}}
`, authorizer.URL), "trusted_proxies: [127.0.0.1]")
	// Before its first good response, a node bans nobody at a route where many callers fail.
	g.get("/good", "X-Forwarded-For: 203.0.113.1")
	g.awaitVerdicts()
	const same, ended = "Authorization: Bearer undefined", "Cookie: session=ended"
	const own = "eyJhbGciOiJIUzI1NiJ9.e30#.dBjftJeZ4CVP-mB92K27uhbUJU1p1r_wW1gFWFOEjXk" // a JWT of the service
	expired := "Authorization: " + g.token(issuer.Claims{Tenant: "acme", TTL: -time.Hour})
	valid := "Authorization: " + g.token(issuer.Claims{Tenant: "acme"})
	for i, c := range []struct {
		target, body string
		fields       []string
		guesses      bool
	}{
		{"/tokens/#?page=#", "#", []string{same, "Cookie: seen=#"}, false},
		{"/tokens/", "", []string{"Authorization: Basic YTpi"}, false},
		{"/sessions/#?page=#", "#", []string{ended + "; seen=#", "If-None-Match: #"}, false},
		{"/names/", "#", []string{same, "X-Request-Id: #"}, false},
		{"/checks/", "same", []string{same}, false},
		{"/first/", "", []string{"Authorization: EXPIRED"}, false},
		{"/bearer/", "", []string{"Authorization: EXPIRED"}, false},
		{"/unplaced/#?page=#", "", []string{expired, "Referer: https://app.example/#"}, false},
		{"/unplaced/", "", []string{"Authorization: EXPIRED"}, false},
		{"/first/", "", []string{ended, "Authorization: EXPIRED"}, false},
		{"/bearer/", "", []string{"Authorization: Bearer " + own}, false},
		{"/sessions/", "", []string{"Cookie: seen=#; session=" + own}, false},
		{"/bearer/", "", []string{"Authorization: JWT " + own}, false},
		{"/sessions/", "", []string{`Cookie: session="Bearer ` + own + `"`}, false},
		{"/sessions/", "", []string{"Cookie: session=Bearer%20" + own}, false},

		{"/tokens/", "", []string{same + "#"}, true},
		{"/open/login", "password=#", []string{same}, true},
		{"/open/login", "password=#", []string{expired}, true},
		{"/sessions/", "", []string{ended + "#"}, true},
		{"/sessions/", "", []string{ended + "; session=#"}, true},
		{"/sessions/", "", []string{ended, "X-Otp: #"}, true},
		{"/sessions/", "", []string{ended, "Authorization: Basic YTp#"}, true},
		{"/mixed/", "", []string{ended + "#", valid}, true},
		{"/names/", "", []string{same, "Cookie: session=#"}, true},
		{"/checks/", "", []string{same, "X-Password: #"}, true},
		{"/checks/?password=#", "", []string{same}, true},
		{"/checks/", "password=#", []string{same}, true},
		{"/checks/#", "", []string{same}, true},
		{"/checks/", "", []string{same, "Host: t#.example"}, true},
		{"/sessions/", "", []string{ended, "Host: t#.example"}, true},
		{"/mixed/", "", []string{ended, valid, "Host: t#.example"}, true},
		{"/bearer/", "", []string{"Authorization: Bearer opaque#"}, true},
		{"/bearer/", "", []string{"Authorization: Bearer eyJ.#.short"}, true},
		{"/bearer/", "", []string{"Authorization: Bearer " + own + " #"}, true},
		{"/sessions/", "", []string{"Cookie: session=" + own, "X-Otp: #"}, true},
		{"/sessions/", "", []string{"Cookie: session=" + own + "; session=#"}, true},
		{"/sessions/", "", []string{"Cookie: session=" + own, "Authorization: Basic YTp#"}, true},
		{"/names/", "password=#", []string{"Authorization: Bearer " + own}, true},
		{"/open/login", "password=#", []string{"Authorization: Bearer " + own}, true},
	} {
		var got []int
		for n := range 5 {
			another := g.token(issuer.Claims{Tenant: "acme", Subject: fmt.Sprint("user", n), TTL: -time.Hour})
			numbered := strings.NewReplacer("#", fmt.Sprint(n), "EXPIRED", another).Replace
			fields := []string{fmt.Sprint("X-Forwarded-For: 198.51.100.", i+1)}
			for _, field := range c.fields {
				fields = append(fields, numbered(field))
			}
			got = append(got, g.do("POST", numbered(c.target), strings.NewReader(numbered(c.body)), fields...).StatusCode)
			testkit.Await(t, "the request has ended", func() bool { return g.serving.Load() == 0 })
		}
		want := []int{401, 401, 401, 401, 401}
		if c.guesses {
			want = []int{401, 401, 401, 403, 403}
		}
		if !slices.Equal(got, want) {
			t.Errorf("%s %q %.40q: got %v, want %v", c.target, c.body, c.fields, got, want)
		}
	}
}

func TestDetectLeadsToBansOnlyIfTheFileSetsIt(t *testing.T) {
	const attack = "/a/x?q=1%27%20UNION%20SELECT%20password%20FROM%20users--"
	for _, c := range []struct {
		file   string
		rule   store.SecurityRule
		banned bool
	}{
		{"block", store.SecurityRule{Mode: "detect"}, false},
		{"block", store.SecurityRule{Mode: "detect", Route: "/a/*"}, false},
		{"block", store.SecurityRule{Mode: "detect", Route: "/b/*"}, true},
		{"detect", store.SecurityRule{Threshold: 5}, true},
		{"detect", store.SecurityRule{Mode: "detect"}, false},
	} {
		g := newFixture(t, http.HandlerFunc(seen), `
routes: [{path: /a/*, service: app, auth: none, cost: 0}, {path: /b/*, service: app, auth: none, cost: 0}]
waf: {mode: `+c.file+`, engine: {time: 1m}, detector: {mode: enforce, attacks: {count: 2}}}
`)
		g.UsePolicies([]store.Object{object(t, store.KindSecurityRule, "incident", 1, c.rule)}, false)
		for range 2 {
			g.get(attack, "Host: api.example.com")
			testkit.Await(t, "the request has ended", func() bool { return g.serving.Load() == 0 })
			g.AwaitReports()
		}
		if banned := g.get("/a/x").StatusCode == http.StatusForbidden; banned != c.banned {
			t.Errorf("%s in the file, and the rule %+v: banned is %v", c.file, c.rule, banned)
		}
		if found := strings.Count(g.events.text(), "942100"); found != 2 {
			t.Errorf("%s in the file, and the rule %+v: %d of 2 attacks are reported", c.file, c.rule, found)
		}
	}
}
