package proxy

import (
	"net/http"
	"strconv"
	"strings"
	"testing"

	"sluice/internal/issuer"
	"sluice/waf/bans"
)

const corsRoutes = `
limits: {anonymous: {requests: 2}}
cors: {origins: [https://app.example], credentials: true}
routes:
  - {name: app, path: /api/*, service: app}
  - {name: write, path: /api/*, methods: [DELETE], service: app, cors: {origins: [https://admin.example], methods: [DELETE], max_age: 1h}}
  - {name: open, path: /open/*, service: app, auth: none, cors: {origins: ["*"], headers: [X-Page], expose: [X-Total]}}
  - {name: partners, path: /partners/*, service: app, auth: none, cors: {origins: ["https://*.partner.example"], methods: [PUT]}}
  - {name: closed, path: /closed/*, service: app, auth: none, cors: {origins: []}}
  - {name: beta, path: /open/beta, headers: {X-Beta: "1"}, service: app, auth: none, cors: {origins: [https://app.example], credentials: true, methods: [PUT, POST], max_age: 1m}}
  - {name: beta-plain, path: /open/beta, service: app, auth: none, cors: {origins: ["https://*.app.example", "https://app.example"], methods: [PUT], headers: [X-Beta, X-Page]}}
  - {name: acme, path: /api/report, tenants: [acme], service: app, cors: {origins: [https://acme.example]}}
`

func TestAPreflightIsAnsweredByTheRouteThatTheRequestWouldMeet(t *testing.T) {
	reached := 0
	g := newFixture(t, http.HandlerFunc(func(http.ResponseWriter, *http.Request) { reached++ }), corsRoutes)
	for _, c := range []struct {
		path, origin, method, fields string
		want                         string // status, then origin, credentials, methods, headers, age
	}{
		{"/api/x", "https://app.example", "PUT", "x-a, x-b", "204 https://app.example true GET, HEAD, POST, PUT, PATCH, DELETE [x-a, x-b] 600"},
		{"/api/x", "https://admin.example", "PUT", "", "204 none"},
		{"/api/x", "https://admin.example", "DELETE", "", "204 https://admin.example - DELETE [] 3600"},
		{"/api/x", "https://app.example", "DELETE", "", "204 none"},
		{"/api/x", "https://APP.example.evil", "PUT", "", "204 none"},
		{"/api/x", "null", "PUT", "", "204 none"},
		{"/open/x", "https://any.where", "PUT", "", "204 * - GET, HEAD, POST, PUT, PATCH, DELETE [X-Page] 600"},
		{"/open/x", "null", "PUT", "", "204 * - GET, HEAD, POST, PUT, PATCH, DELETE [X-Page] 600"},
		{"/partners/x", "https://a.b.partner.example", "PUT", "", "204 https://a.b.partner.example - PUT [] 600"},
		{"/partners/x", "https://partner.example", "PUT", "", "204 none"},
		{"/partners/x", "https://xpartner.example", "PUT", "", "204 none"},
		{"/partners/x", "http://a.partner.example", "PUT", "", "204 none"},
		{"/closed/x", "https://app.example", "PUT", "", "204 none"},
		// Without X-Beta among the fields, the second route answers. With it, either may answer, and what both
		// allow is allowed.
		{"/open/beta", "https://x.app.example", "PUT", "", "204 https://x.app.example - PUT [X-Beta, X-Page] 600"},
		{"/open/beta", "https://x.app.example", "PUT", "x-beta", "204 none"},
		{"/open/beta", "https://app.example", "PUT", "x-beta", "204 https://app.example - PUT [x-beta] 60"},
		{"/open/beta", "https://app.example", "POST", "x-beta", "204 https://app.example - POST [x-beta] 60"},
		{"/open/beta", "https://app.example", "PUT", "x-beta, x-other", "204 none"},
		{"/open/beta", "https://app.example", "PATCH", "x-beta", "204 none"},
		// The tenant is not known yet, so both routes must allow the request.
		{"/api/report", "https://acme.example", "GET", "authorization", "204 none"},
		{"/api/report", "https://app.example", "GET", "authorization", "204 none"},
		// The request's own response says that there is no such route, and the page may read it.
		{"/nowhere", "https://app.example", "PUT", "", "204 https://app.example true GET, HEAD, POST, PUT, PATCH, DELETE [] 600"},
		{"/nowhere", "https://evil.example", "PUT", "", "204 none"},
	} {
		headers := []string{"Origin: " + c.origin, "Access-Control-Request-Method: " + c.method}
		if c.fields != "" {
			headers = append(headers, "Access-Control-Request-Headers: "+c.fields)
		}
		a := g.do("OPTIONS", c.path, nil, headers...)
		if got := allowed(a); got != c.want {
			t.Errorf("%s %s from %s with %q: %s, want %s", c.method, c.path, c.origin, c.fields, got, c.want)
		}
		if v := strings.Join(a.Header.Values("Vary"), ", "); a.StatusCode == 204 && v != "Origin, Access-Control-Request-Method, Access-Control-Request-Headers" {
			t.Errorf("%s %s: Vary %q", c.method, c.path, v)
		}
	}
	if reached > 0 {
		t.Errorf("the service was asked %d times", reached)
	}
	// The quota of two requests is untouched, however many preflights were sent.
	for range 2 {
		if a := g.get("/open/x"); a.StatusCode != 200 {
			t.Errorf("after preflights: %d", a.StatusCode)
		}
	}
}

// allowed returns what the response to a preflight allows.
func allowed(a answer) string {
	h := a.Header
	origin := h.Get("Access-Control-Allow-Origin")
	if origin == "" {
		for name := range h {
			if strings.HasPrefix(name, "Access-Control-") {
				return "no origin, but " + name
			}
		}
		return a.Status[:3] + " none"
	}
	credentials := h.Get("Access-Control-Allow-Credentials")
	if credentials == "" {
		credentials = "-"
	}
	return strings.Join([]string{a.Status[:3], origin, credentials, h.Get("Access-Control-Allow-Methods"),
		"[" + h.Get("Access-Control-Allow-Headers") + "]", h.Get("Access-Control-Max-Age")}, " ")
}

func TestAnAnswerIsForTheOriginsOfItsRoute(t *testing.T) {
	g := newFixture(t, http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Access-Control-Allow-Origin", "*") // the service's own policy does not count
		w.Header().Set("Access-Control-Allow-Credentials", "true")
	}), strings.Replace(corsRoutes, "requests: 2", "requests: 1000", 1))
	for _, c := range []struct{ method, path, origin, want string }{
		{"GET", "/open/x", "https://any.where", "200 *  X-Total"},
		{"GET", "/closed/x", "https://app.example", "200   "},
		{"GET", "/partners/x", "https://a.partner.example", "200 https://a.partner.example  X-RateLimit"},
		{"GET", "/api/x", "https://app.example", "401 https://app.example true X-RateLimit"},
		{"DELETE", "/api/x", "https://app.example", "401   "},
		{"DELETE", "/api/x", "https://admin.example", "401 https://admin.example  X-RateLimit"},
		{"GET", "/nowhere", "https://app.example", "404 https://app.example true X-RateLimit"},
		{"OPTIONS", "/open/x", "https://any.where", "200 *  X-Total"}, // no preflight: it announces no request
	} {
		a := g.do(c.method, c.path, nil, "Origin: "+c.origin)
		h := a.Header
		expose, _, _ := strings.Cut(h.Get("Access-Control-Expose-Headers"), "-Limit")
		if got := strings.Join([]string{a.Status[:3], h.Get("Access-Control-Allow-Origin"), h.Get("Access-Control-Allow-Credentials"), expose}, " "); got != c.want {
			t.Errorf("%s %s from %s: %q, want %q", c.method, c.path, c.origin, got, c.want)
		}
	}
}

// Without a policy, the service answers its own preflights.
func TestAServiceMaySpeakForItself(t *testing.T) {
	g := newFixture(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Access-Control-Allow-Origin", "https://its.own")
		w.Header().Set("X-Method", r.Method)
	}), `
routes:
  - {path: /own/*, service: app, auth: none}
  - {path: /ours/*, service: app, auth: none, cors: {origins: [https://app.example]}}
`)
	a := g.do("OPTIONS", "/own/x", nil, "Origin: https://its.own", "Access-Control-Request-Method: PUT")
	if a.StatusCode != 200 || a.Header.Get("X-Method") != "OPTIONS" || a.Header.Get("Access-Control-Allow-Origin") != "https://its.own" {
		t.Errorf("%d %v", a.StatusCode, a.Header)
	}
	if a := g.do("OPTIONS", "/ours/x", nil, "Origin: https://its.own", "Access-Control-Request-Method: PUT"); a.StatusCode != 204 || a.Header.Get("Access-Control-Allow-Origin") != "" {
		t.Errorf("%d %v", a.StatusCode, a.Header)
	}
}

const asked = "Access-Control-Request-Method: PUT"

// Without a policy, a service answers preflights itself. They have no credential, cost nothing and are not failed
// logins, whatever the service answers.
func TestAPreflightGetsThroughToItsService(t *testing.T) {
	g := newFixture(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("X-Seen", r.Method+r.Header.Get("X-Tenant-Id")+r.Header.Get("X-Named"))
		if r.URL.Path == "/api/strict" {
			w.WriteHeader(http.StatusUnauthorized)
		}
	}), `
limits: {anonymous: {requests: 2}, address: {requests: 1000}}
waf: {detector: {mode: enforce}}
routes:
  - {path: /api/*, service: app, require: ["items:write"]}
  - {path: /put/*, methods: [PUT], service: app}
  - {path: /acme/*, tenants: [acme], service: app}
  - {path: /get/*, methods: [GET], service: app}
  - {path: /named/*, service: app}
  - {path: /named/*, methods: [OPTIONS], service: app, auth: none, set_headers: {X-Named: by-method}}
`)
	const origin = "Origin: https://app.example"
	for _, c := range []struct {
		path    string
		headers []string
		status  int
		seen    string
	}{
		{"/api/x", []string{origin, asked}, 200, "OPTIONS"},
		{"/put/x", []string{origin, asked}, 200, "OPTIONS"},
		{"/acme/x", []string{origin, asked}, 200, "OPTIONS"},
		{"/named/x", []string{origin, asked}, 200, "OPTIONSby-method"},
		{"/get/x", []string{origin, asked}, 405, ""},
		{"/nowhere", []string{origin, asked}, 404, ""},
		{"/api/x", []string{origin}, 401, ""}, // no preflight: it announces no request
		{"/api/x", []string{asked}, 401, ""},
		{"/api/x", []string{origin, asked, "Cookie: a=1"}, 401, ""}, // browsers send neither with a preflight
		{"/api/x", []string{origin, asked, "Authorization: Basic dTpw"}, 401, ""},
	} {
		a := g.do("OPTIONS", c.path, nil, c.headers...)
		if a.StatusCode != c.status || a.Header.Get("X-Seen") != c.seen {
			t.Errorf("%s %v: %d, want %d; the service saw %q, want %q", c.path, c.headers, a.StatusCode, c.status, a.Header.Get("X-Seen"), c.seen)
		}
	}
	if a := g.do("OPTIONS", "/api/x", strings.NewReader("x"), origin, asked); a.StatusCode != 401 {
		t.Errorf("with a body: %d", a.StatusCode)
	}
	for i := range 40 { // more failures than the detector allows
		g.do("OPTIONS", "/api/strict?"+strconv.Itoa(i), nil, origin, asked)
	}
	if a := g.get("/api/x", "Authorization: "+g.token(issuer.Claims{Tenant: "acme", Permissions: []string{"items:write"}})); a.StatusCode != 200 {
		t.Errorf("after preflights: %d %s", a.StatusCode, a.body)
	}
	put(t, g.deps.Bans, bans.Banned, bans.Block, "127.0.0.0/8")
	if a := g.do("OPTIONS", "/api/x", nil, origin, asked); a.StatusCode != 403 {
		t.Errorf("from a banned address: %d", a.StatusCode)
	}
}

// A page must be able to tell an expired token from a network failure.
func TestAPageReadsTheRefusalsOfTheGateway(t *testing.T) {
	g := newFixture(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Header.Get("Origin") == "https://app.example" { // the service's own policy
			w.Header().Set("Access-Control-Allow-Origin", "https://app.example")
			w.Header().Set("Access-Control-Allow-Credentials", "true")
		}
	}), `
routes:
  - {path: /own/*, service: app}
  - {path: /ours/*, methods: [GET], service: app, cors: {origins: [https://app.example]}}
`)
	const app, evil = "Origin: https://app.example", "Origin: https://evil.example"
	for _, origin := range []string{app, evil} {
		g.do("OPTIONS", "/own/x", nil, origin, asked)
	}
	check := func(when string, wants ...string) {
		t.Helper()
		for i, ask := range [][3]string{{"GET", "/own/x", app}, {"GET", "/own/x", evil}, {"GET", "/ours/x", app}, {"GET", "/ours/x", evil}, {"PUT", "/ours/x", app}} {
			a := g.do(ask[0], ask[1], nil, ask[2])
			if got := a.Status[:3] + " " + a.Header.Get("Access-Control-Allow-Origin"); got != wants[i] {
				t.Errorf("%s: %v: %q, want %q", when, ask, got, wants[i])
			}
		}
	}
	check("without a token", "401 https://app.example", "401 ", "401 https://app.example", "401 ", "405 https://app.example")
	g.apply(g.text)
	check("after a reload", "401 https://app.example", "401 ", "401 https://app.example", "401 ", "405 https://app.example")
	put(t, g.deps.Bans, bans.Banned, bans.Challenge, "127.0.0.0/8")
	check("with a ban", "429 https://app.example", "429 ", "429 https://app.example", "429 ", "429 ")
}

// Some services read /api;v=1/x as /api/x.
func TestAPreflightObeysThePoliciesOfBothReadingsOfItsPath(t *testing.T) {
	for _, forAll := range []string{"", "cors: {origins: [https://app.example]}"} {
		g := newFixture(t, http.HandlerFunc(func(http.ResponseWriter, *http.Request) {
			t.Error("the service has got the preflight")
		}), forAll+`
routes:
  - {path: /*, service: app, auth: none}
  - {path: /api/*, service: app, auth: none, cors: {origins: []}}
`)
		got := g.do("OPTIONS", "/api;v=1/x", nil, "Origin: https://app.example", asked)
		if origin := got.Header.Get("Access-Control-Allow-Origin"); origin != "" {
			t.Errorf("with %q, the preflight allows %s", forAll, origin)
		}
	}
}

func TestTheLogSaysWhyABrowserStopsAfterItsPreflight(t *testing.T) {
	// The service allows one origin. Like Starlette, it responds with 400 to a method that it does not allow.
	g := newFixture(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Header.Get("Origin") == "https://app.example" {
			w.Header().Set("Access-Control-Allow-Origin", "https://app.example")
			w.Header().Set("Access-Control-Allow-Headers", "Authorization, X-Page")
		}
		if r.Header.Get("Access-Control-Request-Method") == "PATCH" {
			w.WriteHeader(http.StatusBadRequest)
		}
	}), `
routes:
  - {path: /own/*, service: app, cors: {origins: [https://app.example], methods: [PUT], headers: [X-Page]}}
  - {path: /two/*, service: app, cors: {origins: [https://app.example], methods: [PUT, DELETE]}}
  - {path: /two/*, tenants: [acme], service: app, cors: {origins: [https://app.example], methods: [PUT]}}
  - {path: /service/*, service: app}
`)
	const app, other = "https://app.example", "https://console.example"
	long := "https://" + strings.Repeat("a.", 2000)
	cases := []struct{ path, origin, method, fields, want string }{
		{"/own/x", app, "PUT", "x-page", ""},
		{"/own/x", app, "POST", "", ""},
		{"/own/x", other, "PUT", "", other + " is not allowed"},
		{"/own/x", "null", "GET", "", "null is not allowed"},
		{"/own/x", "x is\u202e", "GET", "", `x\x20is\u202e is not allowed`},
		{"/own/x", long, "GET", "", long[:97] + "… is not allowed"},
		{"/own/x", app, "DELETE", "", app + " may not use the method DELETE"},
		{"/own/x", app, "GET", "x-page,x-new", app + " may not send the header x-new"},
		{"/two/x", app, "PUT", "x-new", ""},
		{"/two/x", app, "DELETE", "", app + " may not use the method DELETE"},
		{"/two/x", other, "PUT", "", other + " is not allowed"},
		{"/service/x", app, "GET", "authorization,x-page", ""},
		{"/service/x", other, "GET", "", other + " is not allowed"},
		{"/service/x", app, "PATCH", "", app + " got the status 400"},
		{"/service/x", app, "GET", "x-new", app + " may not send the header x-new"},
	}
	for _, c := range cases {
		headers := []string{"Origin: " + c.origin, "Access-Control-Request-Method: " + c.method}
		if c.fields != "" {
			headers = append(headers, "Access-Control-Request-Headers: "+c.fields)
		}
		g.do("OPTIONS", c.path, nil, headers...)
	}
	lines := g.lines()
	if len(lines) != len(cases) {
		t.Fatalf("got %d lines, want %d", len(lines), len(cases))
	}
	for i, c := range cases {
		if c.want != "" {
			c.want = "CORS preflight rejected: the origin " + c.want
		}
		if got, _ := lines[i]["error"].(string); got != c.want {
			t.Errorf("%s %s from %.40s with %q: got the error %q, want %q", c.method, c.path, c.origin, c.fields, got, c.want)
		}
	}
}
