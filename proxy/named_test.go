package proxy

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"sluice/internal/issuer"
)

const namesAll = "copy_headers: [X-Tenant-ID, X-Tenant-Tier, X-Auth-Subject, X-Auth-Permissions]"

// whom returns the status of a response, and the tenant and the subject that the service has got.
func whom(t *testing.T, a answer) string {
	if a.StatusCode != http.StatusOK {
		return fmt.Sprint(a.StatusCode)
	}
	h := a.seen(t)
	return strings.TrimSpace("200 " + h.Get("X-Tenant-Id") + " " + h.Get("X-Auth-Subject"))
}

func TestAnAuthorizerNamesTheCaller(t *testing.T) {
	g := newAsking(t, namesAll, `  - {path: /own/*, service: app, authorizer: sso}
  - {path: /write/*, service: app, authorizer: sso, require: [write]}
  - {path: /vip/*, service: app, authorizer: sso, tenants: [acme], timeout: 9s}
  - {path: /mixed/*, service: app, tenants: [acme], authorizer: "", request: {}}
  - {path: /mixed/*, service: app, tiers: [standard], authorizer: sso, request: {headers: {set: {X-Auth-Own: "1"}}}}
`)
	const acme, ada = "X-Answer: X-Tenant-ID=acme", "X-Answer: X-Auth-Subject=ada"
	token := "Authorization: " + g.token(issuer.Claims{Tenant: "acme", Permissions: []string{"write"}})
	for _, c := range []struct {
		path, want string
		fields     []string
	}{
		{"/own/", "200 acme ada", []string{acme, ada}},
		{"/own/", "200 acme", []string{acme, "Authorization: Bearer of.its.own"}},
		{"/own/", "401", nil},
		{"/own/", "401", []string{token, "X-Tenant-ID: acme"}},
		{"/optional", "200", []string{token}},
		{"/optional", "503", []string{acme, "X-Answer: X-Tenant-ID=globex"}},
		{"/optional", "503", []string{"X-Answer: X-Tenant-ID=a,b"}},
		{"/optional", "500", []string{acme, "X-Status: 500"}},
		{"/optional", "403", []string{acme, "X-Status: 403"}},
		{"/write/", "403", []string{acme, token}},
		{"/write/", "200 acme", []string{acme, "X-Answer: X-Auth-Permissions=read, write"}},
		{"/vip/", "200 acme", []string{acme}},
		{"/mixed/", "200 acme auth0|demo", []string{token}},
	} {
		if got := whom(t, g.get(c.path, c.fields...)); got != c.want {
			t.Errorf("%s %q: %s, want %s", c.path, c.fields, got, c.want)
		}
		asked := g.asked()
		if len(asked) > 1 || (len(asked) == 1 && asked[0].Header.Get("X-Tenant-Id")+asked[0].Header.Get("X-Auth-Subject") != "") {
			t.Errorf("%s %q: the authorizer was asked %v", c.path, c.fields, asked)
		}
	}
	if g.get("/mixed/", acme).seen(t).Get("X-Auth-Own") == "" {
		t.Error("a caller whom the authorizer has named has got the route for tokens")
	}
}

func TestAnAuthorizerGrantsOnlyWhatTheOperatorLetsIt(t *testing.T) {
	for settings, want := range map[string]int{
		namesAll: 403, namesAll + ", super_admin: true": 200, `copy_headers: [X-Tenant-ID, "X-Auth-*"], super_admin: true`: 403,
	} {
		g := newAsking(t, settings, "  - {path: /staff, service: app, authorizer: sso, require: [platform:admin]}\n")
		got := g.get("/staff", "X-Answer: X-Tenant-ID=acme", "X-Answer: X-Auth-Permissions=platform:admin")
		if got.StatusCode != want {
			t.Errorf("%s: %d, want %d", settings, got.StatusCode, want)
		}
	}
}

func TestACachedNameIsOnlyForItsCredential(t *testing.T) {
	for _, by := range []string{"request", "caller"} {
		g := newAsking(t, namesAll+", credential: [cookie:session, header:X-Own], cache: {for: 1h, by: "+by+"}", "")
		for round := range 2 {
			for tenant, credential := range map[string]string{
				"a": "Cookie: session=1", "b": "Cookie: session=2", "c": "Cookie: session=1; session=2", "d": "X-Own: 1",
				"e": "Cookie: other=1", "f": "Cookie: session=",
			} {
				if got := whom(t, g.get("/", credential, "X-Answer: X-Tenant-ID="+tenant)); got != "200 "+tenant {
					t.Errorf("by %s, %s: %s, want %s", by, credential, got, tenant)
				}
			}
			if asked, want := len(g.asked()), []int{6, 2}[round]; asked != want {
				t.Errorf("by %s, round %d: %d were asked, want %d", by, round, asked, want)
			}
		}
	}
}

func TestALimitCountsEachSpellingOfAValueAsThatValue(t *testing.T) {
	for by, spellings := range map[string][]string{
		"cookie:s": {"Cookie: s=ab1", `Cookie: a=b;s="ab1"`, "Cookie: s = AB1 ", "Cookie: s=%61b1", `Cookie: s="\141\b1"`,
			"Cookie: s=ab1; s=ab1", "Cookie: s=x; \xa0s\x85=ab1\xa0", "Cookie: s=; s=ab1==", "Cookie: s=new; s=ab1", "Cookie: s=ab1; s=newer"},
		"header:x-user": {"X-User: ab1", "x-user: AB1", "X-User: ab1, ab1", "X-User: a b1", "X_User: ab1"},
		"query:u":       {"?u=ab1", "?%75=%61b1", "?u=+ab1", "?u=ab1&u=ab1", "?u=&u=ab1", "?u=new&u=ab1"},
	} {
		g := newFixture(t, http.HandlerFunc(seen), `routes: [{path: /*, service: app, auth: optional, limit: {requests: 1, by: "`+by+`"}}]`+"\n")
		send := func(spelling string, fields ...string) answer {
			if strings.HasPrefix(spelling, "?") {
				return g.get("/"+spelling, fields...)
			}
			return g.get("/", append(fields, spelling)...)
		}
		for i, spelling := range spellings {
			if got := send(spelling); (got.StatusCode == http.StatusOK) != (i == 0) {
				t.Errorf("%s: %d %s", spelling, got.StatusCode, got.body)
			}
		}
		other := strings.Replace(spellings[0], "ab1", "another", 1)
		acme := "Authorization: " + g.token(issuer.Claims{Tenant: "acme"})
		got := []int{
			send(other).StatusCode, send(spellings[0], acme).StatusCode, send(spellings[0], acme).StatusCode,
			g.get("/").StatusCode, g.get("/?u=1&u=2&u=3", "Cookie: s=1;s=2;s=3", "X-User: 1", "X_User: 2", "X.User: 3").StatusCode,
		}
		if fmt.Sprint(got) != "[200 200 429 200 429]" {
			t.Errorf("%s: another value, the first one of a tenant twice, none, and three: %v", by, got)
		}
		if strings.Contains(fmt.Sprint(g.lines()), "another") {
			t.Errorf("%s: the log has a value", by)
		}
	}
}

func TestAnIssuerSpeaksOnlyForItsTenants(t *testing.T) {
	g := newFixture(t, http.HandlerFunc(seen), "routes: [{path: /*, service: app}, {path: /staff, service: app, require: [platform:admin]}]\n")
	plain := g.text
	bound := issuer.Claims{Tenant: "acme", Extra: map[string]any{"cnf": map[string]any{"jkt": "x"}}}
	root := issuer.Claims{Tenant: "acme", Permissions: []string{"platform:admin"}}
	for _, c := range []struct {
		settings, path string
		claims         issuer.Claims
		want           string
	}{
		{"tenants: [acme]", "/", issuer.Claims{}, "200 acme auth0|demo"},
		{"tenants: [acme]", "/", issuer.Claims{Tenant: "globex"}, "401"},
		{"tenants: [acme]", "/staff", root, "403"},
		{"tenants: [acme, globex]", "/", issuer.Claims{Tenant: "globex"}, "200 globex auth0|demo"},
		{"tenants: [acme, globex]", "/", issuer.Claims{}, "401"},
		{"bound_tokens: accept", "/staff", root, "200 acme auth0|demo"},
		{"bound_tokens: accept", "/", bound, "200 acme auth0|demo"},
		{"bound_tokens: reject", "/", bound, "401"},
	} {
		g.apply(strings.Replace(plain, "audience:", c.settings+", audience:", 1))
		if got := whom(t, g.get(c.path, "Authorization: "+g.token(c.claims))); got != c.want {
			t.Errorf("%s, %s, %+v: %s, want %s", c.settings, c.path, c.claims, got, c.want)
		}
	}
	hasText(t, g.get("/", "Authorization: DPoP a.b.c").body, "does not verify DPoP proofs")
}

func TestTenantsWithTheSameSubjectShareNoLimit(t *testing.T) {
	g := newAsking(t, namesAll, "  - {path: /own, service: app, authorizer: sso, limit: {requests: 1, by: subject}}\n")
	var got []int
	for _, tenant := range []string{"acme", "acme", "globex"} {
		got = append(got, g.get("/own", "X-Answer: X-Auth-Subject=admin", "X-Answer: X-Tenant-ID="+tenant).StatusCode)
	}
	if fmt.Sprint(got) != "[200 429 200]" {
		t.Errorf("acme twice, and globex: %v", got)
	}
}

func TestATokenPassesATenantsRouteWhoseAuthorizerDoesNotKnowIt(t *testing.T) {
	g := newAsking(t, namesAll, `  - {path: /mixed, service: app, tenants: [acme], authorizer: sso}
  - {path: /mixed, service: app, authorizer: ""}
`)
	token := "Authorization: " + g.token(issuer.Claims{Tenant: "globex"})
	for status, want := range map[string]string{"401": "200 globex auth0|demo", "403": "403", "500": "500"} {
		if got := whom(t, g.get("/mixed", token, "X-Status: "+status)); got != want {
			t.Errorf("the authorizer responds with %s: %s, want %s", status, got, want)
		}
	}
}

func TestTenantsAtOneAddressShareNoLimitThatFallsBackToIt(t *testing.T) {
	for by, want := range map[string]string{
		"header:X-User": "[200 429 200]", "cookie:s": "[200 429 200]", "query:u": "[200 429 200]",
		"subject": "[200 429 200]", "address": "[200 429 429]",
	} {
		g := newAsking(t, namesAll,
			`  - {path: /own, service: app, authorizer: sso, limit: {requests: 1, by: "`+by+`"}}`+"\n")
		var got []int
		for _, tenant := range []string{"acme", "acme", "globex"} {
			got = append(got, g.get("/own", "X-Answer: X-Tenant-ID="+tenant).StatusCode)
		}
		if fmt.Sprint(got) != want {
			t.Errorf("by %s, acme twice and globex: %v, want %s", by, got, want)
		}
	}
}

func TestALimitByAuthorizationCountsEachToken(t *testing.T) {
	g := newFixture(t, http.HandlerFunc(seen),
		`routes: [{path: /*, service: app, limit: {requests: 1, by: "header:Authorization"}}]`+"\n")
	ada := g.token(issuer.Claims{Tenant: "acme", Subject: "ada"})
	bob := g.token(issuer.Claims{Tenant: "acme", Subject: "bob"})
	var got []int
	for _, token := range []string{ada, ada, bob} {
		got = append(got, g.get("/", "Authorization: "+token).StatusCode)
	}
	if fmt.Sprint(got) != "[200 429 200]" {
		t.Errorf("one token twice, and another: %v", got)
	}
}

func TestOnlyAnAuthorizerThatNamesNobodyIsAskedAboutAPreflight(t *testing.T) {
	const routes = "  - {path: /own, service: app, authorizer: sso, require: [write], allow: 'tenant == \"acme\"'}\n"
	preflight := []string{
		"Origin: https://app.example", "Access-Control-Request-Method: PUT",
		"X-Status: 401", "X-Tenant-ID: acme", "X-User: forged",
	}
	dry := &DryRequest{Method: http.MethodOptions, Path: "/own", Header: http.Header{
		"Origin": {"https://app.example"}, "Access-Control-Request-Method": {"PUT"},
	}}

	g := newAsking(t, "copy_headers: [X-Tenant-ID, X-User]", routes)
	a := g.do(http.MethodOptions, "/own", nil, preflight...)
	if got, asked := whom(t, a), len(g.asked()); got != "200" || asked != 0 {
		t.Fatalf("behind an own login: %s after %d subrequests, want 200 for no tenant after none", got, asked)
	}
	if user := a.seen(t).Get("X-User"); user != "" {
		t.Errorf("the service gets the client's X-User: %s", user)
	}
	if p := g.DryRun().Predict(dry); p.Status != http.StatusOK || p.Service != "app" {
		t.Errorf("behind an own login, the dry run predicts %+v", p)
	}
	if got := g.do(http.MethodOptions, "/own", nil, append(preflight, "Cookie: session=1")...).StatusCode; got != 401 {
		t.Errorf("with a cookie: %d, want the 401 of an ordinary request", got)
	}

	g = newAsking(t, "copy_headers: [X-User]", routes)
	if got := g.do(http.MethodOptions, "/own", nil, preflight...).StatusCode; got != 401 {
		t.Errorf("behind another authorizer: %d, want its 401", got)
	}
	if p := g.DryRun().Predict(dry); p.Unknown != "the authorizer sso" {
		t.Errorf("behind another authorizer, the dry run predicts %+v", p)
	}
}

func TestAPreflightGetsNoResponseOfAProtectedRoute(t *testing.T) {
	g := newAsking(t, namesAll, `  - {path: /own, authorizer: sso, respond: secret}
  - {path: /gate, auth: none, authorizer: sso, respond: secret}
  - {path: /moved, authorizer: sso, redirect: {to: "https://files.example/secret"}}
  - {path: /required, auth: required, respond: secret}
  - {path: /permitted, auth: optional, require: [read], respond: secret}
  - {path: /rule, auth: optional, allow: 'tenant == "acme"', respond: secret}
  - path: /cors
    auth: required
    respond: {text: secret, headers: {access-control-allow-origin: "https://app.example", Location: /secret}}
  - {path: /optional, auth: optional, respond: public}
  - {path: /open, respond: public}
`)
	header := http.Header{"Origin": {"https://app.example"}, "Access-Control-Request-Method": {"GET"}}
	for path, want := range map[string]int{
		"/own": 204, "/gate": 204, "/moved": 204, "/required": 204, "/permitted": 204, "/rule": 204,
		"/cors": 204, "/optional": 200, "/open": 200,
	} {
		a := g.do(http.MethodOptions, path, nil, "Origin: https://app.example", "Access-Control-Request-Method: GET")
		if location := a.Header.Get("Location"); a.StatusCode != want || location != "" {
			t.Errorf("%s: %d with Location %q, want %d without", path, a.StatusCode, location, want)
		}
		if origin := a.Header.Get("Access-Control-Allow-Origin"); (origin == "https://app.example") != (path == "/cors") {
			t.Errorf("%s: Access-Control-Allow-Origin is %q", path, origin)
		}
		p := g.DryRun().Predict(&DryRequest{Method: http.MethodOptions, Path: path, Header: header})
		if p.Status != want {
			t.Errorf("%s: the dry run predicts %+v, want %d", path, p, want)
		}
	}
}
