package proxy

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strconv"
	"strings"
	"testing"
	"time"

	"sluice/internal/issuer"
	"sluice/proxy/reject"
	"sluice/waf/bans"
)

// oneNode is replicated state without other nodes.
type oneNode struct{ registry *bans.Registry }

func (n *oneNode) Set(kind, key string, value []byte, expires time.Time) error {
	n.registry.Apply([]bans.StoredEntry{{Kind: kind, Key: key, Value: value, Expires: expires}})
	return nil
}

func (n *oneNode) Delete(kind, key string) error {
	n.registry.Apply([]bans.StoredEntry{{Kind: kind, Key: key, Gone: true}})
	return nil
}

func newBook() *bans.Registry {
	s := new(oneNode)
	s.registry = bans.NewRegistry(s, nil)
	return s.registry
}

func put(t *testing.T, b *bans.Registry, l bans.List, action bans.Action, target string) bans.Target {
	t.Helper()
	at, err := bans.ParseTarget(target)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := b.Add(bans.Entry{Target: at, List: l, Action: action, Reason: "test", Until: time.Now().Add(time.Minute)}); err != nil {
		t.Fatal(err)
	}
	return at
}

// Every kind of ban, from the file and from replicated state, refuses what it names and nothing else, until it is
// removed.
func TestEveryKindOfBanRefuses(t *testing.T) {
	g := newFixture(t, http.HandlerFunc(seen), apiRoutes)
	registry := g.deps.Bans
	acme := "Authorization: " + g.token(issuer.Claims{Tenant: "acme", Subject: "auth0|ann"})
	globex := "Authorization: " + g.token(issuer.Claims{Tenant: "globex", Subject: "auth0|bob"})
	for _, c := range []struct {
		target        string
		banned, other []string // path, then headers
	}{
		{"127.0.0.0/8", []string{"/api/x", acme}, nil},
		{"::/0", nil, []string{"/api/x", acme}},
		{"tenant=acme", []string{"/api/x", acme}, []string{"/api/x", globex}},
		{"subject=auth0|ann", []string{"/api/x", acme}, []string{"/api/x", globex}},
		{"route=/public/*", []string{"/public/x"}, []string{"/api/x", acme}},
		{"path=/api/export/*", []string{"/api/export/7", acme}, []string{"/api/exports", acme}},
		{"path=/api/export/*", []string{"/api/./export//7", acme}, nil}, // the path that is matched
		{"agent=sqlmap", []string{"/public/x", "User-Agent: SQLMap/1.8#stable"}, []string{"/public/x", "User-Agent: curl/8"}},
	} {
		try := func(how string, request []string, want int) {
			t.Helper()
			if request == nil {
				return
			}
			a := g.get(request[0], request[1:]...)
			if a.StatusCode != want {
				t.Errorf("%s by the %s: %v: got %d, want %d: %s", c.target, how, request, a.StatusCode, want, a.body)
			}
			if want == 403 && (!strings.HasSuffix(a.problem(t).Type, "/blocked") || strings.Contains(a.body, "test")) {
				t.Errorf("%s: %s", c.target, a.body)
			}
		}
		try("nothing", c.banned, 200)
		at := put(t, registry, bans.Banned, bans.Block, c.target)
		try("registry", c.banned, 403)
		try("registry", c.other, 200)
		if _, err := registry.Remove(bans.Banned, at); err != nil {
			t.Fatal(err)
		}
		try("nothing", c.banned, 200)

		g.recompile(t, func(text string) string {
			return text + fmt.Sprintf("waf: {bans: [{target: %q, reason: test, until: 2999-01-01T00:00:00Z}]}\n", c.target)
		})
		try("file", c.banned, 403)
		try("file", c.other, 200)
		g.recompile(t, func(text string) string { return text })
	}
	refused := 0
	for _, l := range g.lines() {
		if l["origin"] == "blocked" {
			refused++
			if text, _ := l["error"].(string); !strings.HasPrefix(text, "banned: ") || !strings.HasSuffix(text, ": test") {
				t.Errorf("the access line says %q", text)
			}
		}
	}
	if refused != 14 {
		t.Errorf("%d access lines of refusals, want 14", refused)
	}
}

// recompile applies the fixture's first configuration, changed.
func (f *fixture) recompile(t *testing.T, change func(string) string) {
	t.Helper()
	f.apply(change(f.text))
}

func TestActionsOfABan(t *testing.T) {
	g := newFixture(t, http.HandlerFunc(seen), apiRoutes)
	registry := g.deps.Bans
	at := put(t, registry, bans.Banned, bans.Challenge, "127.0.0.1")
	a := g.get("/public/x")
	if wait, _ := strconv.Atoi(a.Header.Get("Retry-After")); a.StatusCode != 429 || wait < 50 || wait > 60 || !strings.HasSuffix(a.problem(t).Type, "/abnormal-usage") {
		t.Errorf("challenge: %d %v %s", a.StatusCode, a.Header, a.body)
	}
	if n := registry.Find(bans.Banned, at).Count(); n != 1 {
		t.Errorf("the ban met %d requests, want 1", n)
	}
}

// Whatever refuses a new request ends the open streams of its caller. A tarpit does neither, and hides nothing that
// does.
func TestStagesAndReviewDecideAlike(t *testing.T) {
	const client = "203.0.113.7" // in KP
	geo := fmt.Sprintf("geo: {database: %q, deny: [KP]}, ", geoFile(t))
	g := newFixture(t, http.HandlerFunc(seen), apiRoutes, "trusted_proxies: [127.0.0.1]")
	token := g.token(issuer.Claims{Tenant: "acme", Subject: "auth0|ann"})
	gone, leave := context.WithCancel(t.Context())
	leave() // so that tarpits do not wait
	request := func() (*request, *reject.Rejection) {
		r := httptest.NewRequestWithContext(gone, http.MethodGet, "/api/x", nil)
		r.RemoteAddr = "127.0.0.1:4711"
		r.Header.Set("X-Forwarded-For", client)
		r.Header.Set("Authorization", token)
		req := g.begin(g.listenerHandler(":0"), httptest.NewRecorder(), r)
		for _, s := range pipeline {
			if ref := s.run(req); ref != nil || s.name == "auth" {
				return req, ref
			}
		}
		return req, nil
	}
	stream, ref := request()
	if ref != nil {
		t.Fatalf("refused before anything was decided: %+v", ref)
	}
	type entry struct {
		list   bans.List
		action bans.Action
		target string
	}
	block := func(target string) entry { return entry{bans.Banned, bans.Block, target} }
	tarpit := func(target string) entry { return entry{bans.Banned, bans.Tarpit, target} }
	automatic := entry{bans.Detected, bans.Block, client}
	allow := func(target string) entry { return entry{bans.Allowed, bans.Block, target} }
	for _, c := range []struct {
		name       string
		waf, route string // settings, each with a comma
		entries    []entry
		want       *reject.Code
	}{
		{"address list", "ip: {deny: [203.0.113.0/24]}, ", "", nil, reject.Blocked},
		{"address lists", "ip: {deny: [203.0.113.0/24], allow: [203.0.113.7]}, ", "", nil, nil},
		{"list of the route", "", "ip: {deny: [203.0.113.0/24]}, ", nil, reject.Blocked},
		{"list of the route, allowed address", "", "ip: {deny: [203.0.113.0/24]}, ", []entry{allow(client)}, reject.Blocked},
		{"address", "", "", []entry{block(client)}, reject.Blocked},
		{"address, challenge", "", "", []entry{{bans.Banned, bans.Challenge, client}}, reject.AbnormalUsage},
		{"address, allowed subject", "", "", []entry{block(client), allow("subject=auth0|ann")}, nil},
		{"address, another subject allowed", "", "", []entry{block(client), allow("subject=auth0|bob")}, reject.Blocked},
		{"tenant", "", "", []entry{block("tenant=acme")}, reject.Blocked},
		{"tenant, allowed address", "", "", []entry{block("tenant=acme"), allow(client)}, nil},
		{"country", geo, "", nil, reject.Blocked},
		{"country, allowed address", geo, "", []entry{allow(client)}, nil},
		{"automatic", "", "", []entry{automatic}, nil},
		{"automatic, another subject allowed", "", "", []entry{automatic, allow("subject=auth0|bob")}, nil},
		{"automatic, country", geo, "", []entry{automatic}, reject.Blocked},
		{"automatic, network", "", "", []entry{automatic, block("203.0.113.0/24")}, reject.Blocked},
		{"automatic, path", "", "", []entry{automatic, block("path=/api/*")}, reject.Blocked},
		{"automatic, member", "", "", []entry{automatic, block("tenant=acme and subject=auth0|ann")}, reject.Blocked},
		{"address, allowed member", "", "", []entry{block(client), allow("tenant=acme and subject=auth0|ann")}, nil},
		{"tarpit", "", "", []entry{tarpit(client)}, nil},
		{"tarpit for the tenant", "", "", []entry{tarpit("tenant=acme")}, nil},
		{"tarpit, country", geo, "", []entry{tarpit(client)}, reject.Blocked},
		{"tarpit, country, other subject", geo, "", []entry{tarpit(client), allow("subject=auth0|bob")}, reject.Blocked},
		{"tarpit, path", "", "", []entry{tarpit(client), block("path=/api/*")}, reject.Blocked},
		{"tarpit, tenant", "", "", []entry{tarpit(client), block("tenant=acme")}, reject.Blocked},
		{"tarpit, tenant, other subject", "", "", []entry{tarpit(client), block("tenant=acme"), allow("key=k")}, reject.Blocked},
	} {
		g.recompile(t, func(text string) string {
			return strings.Replace(text, "path: /api/*,", "path: /api/*, "+c.route, 1) + "waf: {" + c.waf + "mode: \"off\"}\n"
		})
		for _, e := range c.entries {
			put(t, g.deps.Bans, e.list, e.action, e.target)
		}
		var got *reject.Code
		if _, ref := request(); ref != nil {
			got = ref.Code
		}
		view, visit := g.live().bans.View(), stream.admission().Visit
		if ended := view.Rejects(&visit, time.Now()); got != c.want || ended != (c.want != nil) {
			t.Errorf("%s: a request gets %v, want %v; its stream ends: %v",
				c.name, got, c.want, ended)
		}
		for _, e := range c.entries {
			at, _ := bans.ParseTarget(e.target)
			if _, err := g.deps.Bans.Remove(e.list, at); err != nil {
				t.Fatal(err)
			}
		}
	}
}

// An allowlist overrides every ban. One that names an identity does so once its credential is verified. Other
// clients behind the banned address learn nothing about the credentials that they try.
func TestAllowlistWins(t *testing.T) {
	g := newFixture(t, http.HandlerFunc(seen), apiRoutes, "trusted_proxies: [127.0.0.1]")
	registry := g.deps.Bans
	from := func(a string) string { return "X-Forwarded-For: " + a }
	ann := "Authorization: " + g.token(issuer.Claims{Tenant: "acme", Subject: "auth0|ann"})
	bob := "Authorization: " + g.token(issuer.Claims{Tenant: "globex", Subject: "auth0|bob"})
	expect := func(what string, want int, path string, headers ...string) {
		t.Helper()
		if a := g.get(path, headers...); a.StatusCode != want {
			t.Errorf("%s: got %d, want %d: %s", what, a.StatusCode, want, a.body)
		}
	}
	put(t, registry, bans.Banned, bans.Block, "203.0.113.9")
	expect("banned, with a good credential", 403, "/api/x", from("203.0.113.9"), ann)
	put(t, registry, bans.Allowed, bans.Block, "subject=auth0|ann")
	expect("allowed subject behind a banned address", 200, "/api/x", from("203.0.113.9"), ann)
	expect("another subject there", 403, "/api/x", from("203.0.113.9"), bob)
	expect("a wrong credential there", 403, "/api/x", from("203.0.113.9"), "Authorization: Bearer x.y.z")
	expect("nobody there", 403, "/public/x", from("203.0.113.9"))
	expect("a credential that nobody looks at", 403, "/public/x", from("203.0.113.9"), ann)
	expect("another address", 200, "/api/x", from("203.0.113.10"), bob)

	put(t, registry, bans.Banned, bans.Block, "tenant=acme")
	expect("allowed subject of a banned tenant", 200, "/api/x", ann)
	put(t, registry, bans.Banned, bans.Block, "path=*")
	put(t, registry, bans.Allowed, bans.Block, "198.51.100.0/24")
	expect("everything is banned", 403, "/api/x", from("203.0.113.10"), bob)
	expect("but not for an allowed network", 200, "/api/x", from("198.51.100.7"), bob)

	g.recompile(t, func(text string) string {
		return text + "waf: {ip: {deny: [198.51.100.0/24, 203.0.113.0/24], allow: [203.0.113.64/26]}}\n"
	})
	expect("allowed by an operator, denied by the file", 200, "/api/x", from("198.51.100.7"), bob)
	expect("banned by an operator, allowed by the file", 200, "/api/x", from("203.0.113.70"), bob)
	expect("denied by the file, allowed subject", 200, "/api/x", from("203.0.113.1"), ann)
}

// A route's own lists apply only to it, and no other list opens it.
func TestAddressListsOfARoute(t *testing.T) {
	g := newFixture(t, http.HandlerFunc(seen), `
waf: {ip: {allow: [203.0.113.0/24]}}
routes:
  - {path: /inner/*, service: app, auth: none, ip: {deny: [0.0.0.0/0, "::/0"], allow: [10.0.0.0/8]}}
  - {path: /public/*, service: app, auth: none}
`, "trusted_proxies: [127.0.0.1]")
	put(t, g.deps.Bans, bans.Allowed, bans.Block, "203.0.113.9")
	for _, c := range []struct {
		path, from string
		want       int
	}{
		{"/inner/x", "10.1.2.3", 200}, {"/inner/x", "203.0.113.9", 403}, {"/inner/x", "2001:db8::1", 403}, {"/public/x", "203.0.113.9", 200},
	} {
		if a := g.get(c.path, "X-Forwarded-For: "+c.from); a.StatusCode != c.want {
			t.Errorf("%s from %s: got %d, want %d", c.path, c.from, a.StatusCode, c.want)
		}
	}
}

func TestABanThatHitsNobodyIsNamedAndTheOthersHold(t *testing.T) {
	g := newFixture(t, http.HandlerFunc(seen), apiRoutes+`
waf:
  bans:
    - {target: "path=/public/:id", reason: a, until: 2999-01-01T00:00:00Z}
    - {target: path=/public/x, reason: b, until: 2999-01-01T00:00:00Z}
`)
	if a := g.get("/public/x"); a.StatusCode != http.StatusForbidden {
		t.Errorf("got %d, want 403", a.StatusCode)
	}
	if _, problems := g.Compile(g.current.Load().doc); !strings.Contains(fmt.Sprint(problems), "write * for") {
		t.Errorf("the problems are %v", problems)
	}
}

func TestHealthChecksPassWhatRejectsEverythingElse(t *testing.T) {
	const routes = `
routes:
  - {path: /*, service: app, auth: none}
  - {host: app.test, path: /readyz, service: app, auth: none}
`
	g := newFixture(t, http.HandlerFunc(seen), routes)
	check := func(path string) string {
		a := g.get(path)
		a.Header.Del("Date")
		a.Header.Del("X-Request-Id")
		return fmt.Sprint(a.StatusCode, a.Header, a.body)
	}
	usual := map[string]string{"/healthz": check("/healthz"), "/readyz": check("/readyz")}
	const forever = "reason: test, until: 2999-01-01T00:00:00Z"
	for waf, status := range map[string]int{
		"ip: {deny: [127.0.0.0/8]}":                                       403,
		"bans: [{target: 0.0.0.0/0, " + forever + "}]":                    403,
		"bans: [{target: path=/*, " + forever + "}]":                      403,
		"bans: [{target: 127.0.0.1, action: challenge, " + forever + "}]": 429,
	} {
		g.recompile(t, func(text string) string { return text + "waf: {" + waf + "}\n" })
		for path, want := range usual {
			if got := check(path); got != want {
				t.Errorf("%s: %s returns %s, want %s", waf, path, got, want)
			}
		}
		for _, forService := range [][]string{{"/health"}, {"/readyz/"}, {"/readyz/../x"}, {"/readyz", "Host: app.test"}} {
			if got := g.get(forService[0], forService[1:]...).StatusCode; got != status {
				t.Errorf("%s: %q gets %d, want %d", waf, forService, got, status)
			}
		}
	}
}
