package node

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"sluice/conf"
	"sluice/node/admin/configapi"
)

// shop has a route of each kind. Nothing listens at its addresses.
const shop = `
listeners: [{address: ":8080", redirect: https}, {address: ":8081", trusted_proxies: [10.0.0.2], trusted_headers: [X-Forwarded-For, X-Forwarded-Proto]}]
waf: {mode: "off", bans: [{target: "tenant=acme", reason: unpaid, until: "2999-01-01T00:00:00Z"}]}
auth:
  api_keys: {}
  issuers: [{issuer: "https://acme.eu.auth0.com/", audience: "https://api.acme.example", tier_claim: tier}]
  logins: {web: {issuer: "https://acme.eu.auth0.com/", client_id: web, client_secret: secret, routes: [app]}}
tiers: {standard: {requests: 1000}, premium: {requests: 5000}, gold: {requests: 9, per: month}}
services: {items: {upstreams: ["http://127.0.0.1:1"]}, next: {upstreams: ["http://127.0.0.1:2"]}}
authorizers: {guard: {service: next, protocol: forward_auth, path: /check}}
routes:
  - {path: /api/*, service: items, strip: /api, opens: [/api/office, "/api/orgs/{org}", /api/guarded, /api/mcp]}
  - {path: /api/admin/*, service: items, require: [admin]}
  - {path: /api/export, service: items, strip: /api, limit: {requests: 10, per: 10s}}
  - {path: /orders/*, service: items, https_only: true}
  - {path: /office, service: items, auth: none, ip: {allow: [10.1.0.0/16]}}
  - {path: /gold, service: items, tiers: [gold]}
  - {path: "/orgs/{org}", host: "*.acme.example", methods: [PUT], service: items, allow: "claims.mfa == true"}
  - {path: /hook, service: items, auth: none, headers: {X-Key: "${HOOK_KEY}"}}
  - {path: /guarded, service: items, authorizer: guard}
  - {path: /canary, service: items, auth: optional, split: [{service: next, weight: 50%}]}
  - {path: /mcp, service: items, require: [tools], mcp: {require_scope: true, audience: ["https://api.acme.example/mcp"]}}
  - {path: /app/*, name: app, service: items}
  - {path: /old, redirect: /api}
`

const hookKey = "nobody-may-see-this"

func loadText(t testing.TB, text string) *conf.Document {
	t.Helper()
	doc, problems := conf.LoadText("sluice.yaml", []byte(text), func(string) (string, bool) { return hookKey, true })
	if doc == nil {
		t.Fatal(problems.Err())
	}
	return doc
}

// testProblems returns what check says about the tests of a file.
func testProblems(t *testing.T, text string) conf.Problems {
	t.Helper()
	return slices.DeleteFunc(Check(loadText(t, text)), func(p conf.Problem) bool {
		return !strings.HasPrefix(p.Path, "tests")
	})
}

func printedTests(t testing.TB, text string) string {
	t.Helper()
	suite, err := OpenOffline(loadText(t, text))
	if err != nil {
		t.Fatal(err)
	}
	return suite.Write()
}

func TestATestPassesFailsOrCannotTell(t *testing.T) {
	const token = `iss: "https://acme.eu.auth0.com/", aud: "https://api.acme.example", org_id: acme`
	const acme = `as: {tenant: acme}`
	for _, c := range []struct{ more, test, want string }{
		{"", `GET /api/admin/users, ` + acme + `, expect: 403`, ""},
		{"", `GET /api/items, expect: 401`, ""},
		{"", `GET /api/items, as: {claims: {` + token + `, tier: premium}}, expect: {service: items, path: /items, quota: 5000/h}`, ""},
		{"", `GET /api/items, as: {claims: {` + token + `, exp: 1, nbf: 9999999999}}, expect: 200`, ""},
		{"", `GET /api/export, as: {tenant: acme, tier: gold}, expect: {quota: [9/month, 10/10s]}`, ""},
		{"", `GET /api/admin/users, as: {permissions: [admin]}, expect: 200`, ""},
		{"", `GET /orders/1, ` + acme + `, expect: 200`, ""},
		{"", `"GET http://a:8081/orders/1", expect: 308`, ""},
		{"", `"GET http://a/api/items", expect: 308`, ""},
		{"", `GET /office, expect: 403`, ""},
		{"", `GET /office, as: {address: 10.1.2.3}, expect: 200`, ""},
		{"", `"PUT https://a.acme.example/orgs/a", as: {claims: {` + token + `, mfa: true}}, expect: 200`, ""},
		{"", `GET /mcp, as: {claims: {` + token + `}}, expect: 401`, ""},
		{"", `GET /guarded, expect: 401`, ""},
		{"", `GET /app/, expect: 401`, ""},
		{"", `GET /healthz, expect: 200`, ""},

		{"", `GET /api/items, ` + acme + `, expect: 403`,
			"sluice.yaml:25:9: tests[0]: GET /api/items: expected 403, but the service items would get it as /items; " +
				"the route /api/* in sluice.yaml:12 decides"},
		{"", `GET /api/admin/x, ` + acme + `, expect: {path: /x}`, "require: [admin]"},
		{"", `GET /api/items, as: {tenant: acme, tier: silver}, expect: {quota: 5000/h}`, "the file has no tier silver"},
		{"", `"PUT https://a.acme.example/orgs/a", ` + acme + `, expect: 200`, "cannot tell, because the result depends on the claims"},
		{"", `"PUT https://a.acme.example/orgs/a", as: {claims: {` + token + `}}, expect: 200`, "the route's rule"},
		{"", `GET /guarded, ` + acme + `, expect: {route: /guarded, service: items, authorizer: guard}`, ""},
		{"", `GET /guarded, ` + acme + `, expect: {route: admin, path: /x}`, "expected the route admin"},
		{"", `GET /guarded, ` + acme + `, expect: {route: /guarded, path: /x}`, "cannot tell"},
		{"", `GET /api/items, ` + acme + `, expect: {authorizer: guard}`, "expected the authorizer guard"},
		{"", `POST /api/items, headers: {Content-Length: "9"}, ` + acme + `, expect: 200`, ""},
		{"", `POST /api/items, headers: {Content-Length: "999999999"}, ` + acme + `, expect: 413`, "cannot tell"},
		{"", `POST /api/items, headers: {Content-Type: text/xml}, ` + acme + `, expect: 415`, "cannot tell"},
		{"", `POST /api/items, headers: {Content-Type: text/xml}, ` + acme + `, expect: 403`, "expected 403"},
		{"", `POST /api/items, headers: {Content-Type: text/xml}, ` + acme + `, expect: 404`, "expected 404"},
		{"", `POST /api/items, headers: {Content-Type: text/xml}, ` + acme + `, expect: {path: /a}`, "expected the path"},
		{"", `POST /api/items, headers: {Content-Type: text/xml}, ` + acme + `, expect: 410`, "expected 410"},
		{"", `POST /api/items, headers: {Content-Type: text/xml}, ` + acme + `, expect: 201`, "cannot tell"},
		{"", `POST /api/items, headers: {Content-Type: text/xml}, ` + acme + `, expect: 409`, "cannot tell"},
		{"", `GET /api/items, headers: {Authorization: Bearer slc_EXAMPLE_KEY}, ` + acme + `, expect: 200`, ""},
		{"", `GET /api/items, headers: {X-API-Key: slc_live_EXAMPLE_KEY}, ` + acme + `, expect: 200`, ""},
		{"", `POST /mcp, as: {tenant: acme, permissions: [tools]}, expect: 415`, "cannot tell"},
		{"", `GET /gold, ` + acme + `, expect: 200`, "404 (The routes for this request are for other tenants or tiers)"},
		{"kubernetes: {pods: {app: sluice}}", `GET /lost, expect: {service: items}`, "rejected with 404"},

		{"", `GET /guarded, ` + acme + `, expect: 200`, "cannot tell, because the result depends on the authorizer guard"},
		{"", `GET /app/, headers: {Accept: text/html}, expect: 302`, "cannot tell"},
		{"", `GET /oauth2/login, expect: 302`, "cannot tell"},
		{"", `GET /canary, expect: {service: items}`, "cannot tell"},
		{"", `GET /api/items, headers: {Authorization: Bearer a.b.c}, expect: 401`, "cannot tell"},
		{"kubernetes: {pods: {app: sluice}}", `GET /elsewhere, expect: 404`, "cannot tell"},
	} {
		problems := testProblems(t, shop+"tests: [{request: "+c.test+"}]\n"+c.more)
		if c.want == "" && len(problems) == 0 {
			continue
		}
		blocks := !strings.HasPrefix(c.want, "cannot tell")
		if c.want == "" || len(problems) != 1 || !strings.Contains(problems[0].Error(), c.want) || (problems.Err() != nil) != blocks {
			t.Errorf("%s: %v, want %q", c.test, problems, c.want)
		}
	}
}

func TestAFailedTestWithABodySaysHowToExpectTheServicesOwnStatus(t *testing.T) {
	const body, acme = `headers: {content-type: application/json}, `, `as: {tenant: acme}, `
	failure := func(test string) string {
		t.Helper()
		err := testProblems(t, shop+"tests: [{request: POST /api/items, "+test+"}]\n").Err()
		if err == nil {
			return ""
		}
		return err.Error()
	}
	for _, status := range []string{"303", "401", "403", "404", "405", "410"} {
		want := "if the service itself responds with " + status + ", write expect: 200"
		if got := failure(body + acme + "expect: " + status); !strings.Contains(got, want) {
			t.Errorf("expect: %s fails with %q, want %q", status, got, want)
		}
	}
	if got := failure(body + acme + "expect: 200"); got != "" {
		t.Errorf("the rewritten test fails: %s", got)
	}
	for _, test := range []string{acme + "expect: 403", body + "expect: 403", body + acme + "expect: {path: /a}"} {
		if got := failure(test); got == "" || strings.Contains(got, "the service itself") {
			t.Errorf("%s: %q, want a failure without that advice", test, got)
		}
	}
}

func TestPrintedTestsCatchValidMistakes(t *testing.T) {
	tests := printedTests(t, shop)
	if problems := testProblems(t, shop+tests); len(problems) > 0 {
		t.Fatalf("the printed tests do not all pass: %v\n%s", problems, tests)
	}
	if again := printedTests(t, shop+tests); again != tests || strings.Contains(tests, hookKey) {
		t.Errorf("the tests have a secret, or differ the second time:\n%s\n%s", tests, again)
	}
	mistakes := [][2]string{
		{"/api/admin/*", "/api/admins/*"},
		{`audience: "https://api.acme.example",`, `audience: "https://api.acme.exmaple",`},
		{"premium: {", "pro: {"},
		{"api_keys: {}", ""},
		{"api_keys: {}", "api_keys: {header: X-Token}"},
		{"api_keys: {}", "api_keys: {prefix: acme}"},
		{", limit: {requests: 10, per: 10s}", ""},
		{"tier_claim: tier", "tier_claim: plan"},
		{"tier_claim: tier", "tier_claim: tier, tenant_claim: org"},
		{"tier_claim: tier", "tier_claim: tier, permissions_claim: scope"},
		{"example/mcp", "example/mpc"},
		{", ip: {allow: [10.1.0.0/16]}", ""},
		{", authorizer: guard", ""},
		{`, allow: "claims.mfa == true"`, ""},
	}
	for line := range strings.Lines(shop) {
		if strings.HasPrefix(line, "  - {path") && !strings.Contains(line, "name: app") { // the login names that one
			mistakes = append(mistakes, [2]string{line, ""})
		}
	}
	for _, m := range mistakes {
		if testProblems(t, strings.Replace(shop, m[0], m[1], 1)+tests).Err() == nil {
			t.Errorf("no test notices %q in place of %q", m[1], m[0])
		}
	}
	if problems := testProblems(t, strings.Replace(shop, "50%", "100%", 1)+tests); len(problems) > 0 {
		t.Errorf("the share of a canary cannot grow: %v", problems)
	}
}

func TestThousandsOfFailuresAreReportedBriefly(t *testing.T) {
	problems := testProblems(t, shop+"tests:\n"+strings.Repeat("  - {request: GET /lost, expect: 200}\n", 2000))
	if len(problems) != 20 || !strings.Contains(problems[19].Hint, "are not listed") {
		t.Errorf("%d problems, the last is %v", len(problems), problems[len(problems)-1])
	}
}

// small lacks only routes.
const small = `
waf: {mode: "off"}
auth: {issuers: [{issuer: "https://id.example/", audience: api}]}
tiers: {standard: {requests: 1000, per: 1d}, gold: {requests: 5}}
services: {s: {upstreams: ["http://127.0.0.1:1"]}}
authorizers: {a: {service: s}, names: {service: s, copy_headers: [X-Tenant-ID]}}
`

func TestPrintedTestsPinEachCondition(t *testing.T) {
	const (
		all  = "{path: /a, service: s, require: [staff, admin], ip: {allow: [10.0.0.0/8]}, tenants: [acme], tiers: [gold]}"
		wide = "{path: /*, service: s}, {name: w, path: /a, methods: [PUT, POST, DELETE], host: [a.example, b.example], service: s}"
	)
	for _, c := range [][3]string{
		{all, "staff, ", ""}, {all, ", admin", ""}, {all, ", require: [staff, admin]", ""},
		{all, ", ip: {allow: [10.0.0.0/8]}", ""}, {all, ", tenants: [acme]", ""}, {all, ", tiers: [gold]", ""},
		{wide, "POST, ", ""}, {wide, ", DELETE", ""}, {wide, "b.example", "bb.example"},
		{`{path: /*, service: s, authorizer: a}, {path: /admin, service: s, require: [admin], authorizer: ""}`,
			"/admin", "/admins"},
		{"{path: /*, service: s}, {path: /admin, service: s, authorizer: a}", "/admin", "/admins"},
		{"{path: /*, service: s}, {path: /own, service: s, authorizer: names}", "/own", "/won"},
		{"{path: /*, service: s, authorizer: a}", "audience: api", "audience: apo"},
		{"{path: /*, service: s, allow: claims.verified == true}", "audience: api", "audience: apo"},
	} {
		file := small + "routes: [" + c[0] + "]"
		tests := printedTests(t, file)
		if problems := testProblems(t, file+tests); len(problems) > 0 {
			t.Errorf("the printed tests do not all pass: %v%s", problems, tests)
		}
		if testProblems(t, strings.Replace(file, c[1], c[2], 1)+tests).Err() == nil {
			t.Errorf("no test notices %q in place of %q:%s", c[2], c[1], tests)
		}
	}
}

func TestPrintedTestsPinWhatOnlySomeTenantsGet(t *testing.T) {
	file := strings.NewReplacer("audience: api", "audience: api, tenants: [acme, globex]",
		"services: {", "services: {own: {upstreams: [http://a]}, next: {upstreams: [http://b]}, ").Replace(small) + `routes:
  - {path: /a, service: s, service_for: {tenants: {initech: own}, tiers: {gold: own}}, split: [{service: next, weight: 5%}]}
  - {path: /b, service: s, auth: none, limit: {requests: 7}}
`
	tests := printedTests(t, file)
	if problems := testProblems(t, file+tests); len(problems) > 0 {
		t.Fatalf("the printed tests do not all pass: %v%s", problems, tests)
	}
	for _, m := range [][2]string{
		{", tenants: [acme, globex]", ""}, {"globex", "globe"}, {"initech", "initeh"}, {", tiers: {gold: own}", ""},
		{"requests: 7", "requests: 70"},
	} {
		if testProblems(t, strings.Replace(file, m[0], m[1], 1)+tests).Err() == nil {
			t.Errorf("no test notices %q in place of %q:%s", m[1], m[0], tests)
		}
	}
}

func TestTestsHoldNoSecretAndFitTheNextStage(t *testing.T) {
	secret := filepath.Join(t.TempDir(), "secret")
	file := strings.ReplaceAll(strings.Replace(small, "audience: api", `audience: "${AUD}"`, 1)+`routes:
  - {path: "/hook/SECRET/{id}", service: s, auth: none, headers: {X.Key: "SECRET"}}
  - {path: /bot, service: s, auth: none, request: {path: "/botSECRET/send"}}
  - {path: /id, name: hidden-a, service: s, request: {path: "/x/{request_id}"}}
  - {path: /host, host: "${HOST}", service: s, tenants: ["${TENANT}"], require: ["${RIGHT}"], ip: {allow: "${NET}"}}
  - {path: /hosts, host: "${HOSTS}", service: s}
`, "SECRET", "${file:"+secret+"}")
	load := func(stage, network, tests string) *conf.Document {
		if err := os.WriteFile(secret, []byte("hidden-"+stage+"-file"), 0o600); err != nil {
			t.Fatal(err)
		}
		env := map[string]string{
			"AUD": "hidden-" + stage, "HOST": "hidden-" + stage + ".example", "TENANT": "hidden-tenant-" + stage,
			"RIGHT": "hidden-right-" + stage, "NET": network, "HOSTS": "a.example,b.example",
		}
		doc, problems := conf.LoadText("sluice.yaml", []byte(file+tests), func(name string) (string, bool) {
			return env[name], env[name] != ""
		})
		if doc == nil {
			t.Fatal(problems.Err(), tests)
		}
		return doc
	}
	suite, err := OpenOffline(load("a", "10.1.0.0/16", ""))
	if err != nil {
		t.Fatal(err)
	}
	tests := suite.Write()
	if strings.Contains(strings.ReplaceAll(tests, "route: hidden-a,", ""), "hidden") || strings.Contains(tests, "No test") {
		t.Errorf("the tests have a secret, or lack a route:%s", tests)
	}
	if !strings.Contains(tests, "variables are not pinned") {
		t.Errorf("no comment says that variables are not pinned:%s", tests)
	}
	if err := Check(load("b", "10.2.0.0/16", tests)).Err(); err != nil {
		t.Errorf("in the next stage: %v%s", err, tests)
	}
	failing := strings.NewReplacer("expect: 40", "expect: 41", "service: s", "service: other").Replace(tests)
	if err := Check(load("b", "10.2.0.0/16", failing)).Err(); err == nil || strings.Contains(err.Error(), "hidden-b") {
		t.Errorf("the failures must have no secret: %v", err)
	}
}

func TestATestPredictsWhatARealCallerGets(t *testing.T) {
	const (
		open   = "routes: [{path: /a, service: s, auth: none}]\n"
		closed = "routes: [{path: /a, service: s}]\n"
		acme   = "as: {tenant: acme}, "
		mTLS   = "listeners: [{address: ':8443', tls: {certificates: [{cert: c, key: k}], client: {ca: c}}}]\n"
	)
	const byClaim = "routes: [{path: /a, service: s, request: {path: '/{claim.region}/a'}}]\n"
	deny := func(list string) string { return strings.Replace(small, `"off"`, `"off", ip: {deny: [`+list+`]}`, 1) }
	const form = "headers: {Content-Type: multipart/form-data}, "
	blocking := strings.Replace(small, `"off"`, "block", 1)
	described := func(how string) string {
		return strings.Replace(small, "{upstreams", "{openapi: {url: auto, validate: "+how+"}, upstreams", 1)
	}
	noAuth := strings.Replace(small, "auth:", "# auth:", 1)
	for _, c := range []struct{ file, test, want string }{
		{deny("192.0.2.0/24, 191.0.0.0/8") + open, "expect: 200", ""},
		{deny("0.0.0.0/0") + open, "expect: 403", ""},
		{small + "routes: [{path: /a, service: s, auth: none, ip: {allow: [192.0.2.0/24]}}]\n", "expect: 403", ""},
		{noAuth + closed, acme + "expect: 401", ""},
		{small + byClaim, acme + "expect: {service: s}", ""},
		{small + byClaim, acme + "expect: 400", "cannot tell"},
		{small + byClaim, "as: {claims: {iss: 'https://id.example/', aud: api, org_id: acme}}, expect: 400", ""},
		{small + byClaim, acme + "expect: 403", "expected 403"},
		{small + open, form + "expect: 403", "expected 403"},
		{blocking + open, form + "expect: 403", "cannot tell"},
		{blocking + open, "headers: {Content-Type: application/json, Content-Encoding: gzip}, expect: 403", "cannot tell"},
		{blocking + open, "headers: {Content-Type: multipart/form-data; boundary=a}, expect: 403", "expected 403"},
		{described("enforce") + open, form + "expect: 404", "cannot tell"},
		{described("enforce, undocumented: pass") + open, form + "expect: 404", "expected 404"},
		{noAuth + open, acme + "expect: 200", ""},
		{noAuth + strings.Replace(mTLS, "ca: c", "ca: c, tenant: dns", 1) + closed, acme + "expect: 200", ""},
		{small + mTLS + open, "expect: {service: s}", "cannot tell"},
		{small + "routes: [{path: /a, service: s, maintenance: 30m}]\n", "expect: 401", "cannot tell"},
		{small + "routes: [{path: /a, service: s, maintenance: 30m}]\n", "expect: 503", ""},
		{small + `routes: [{path: /a, service: s, allow: 'subject != ""'}]` + "\n", acme + "expect: 200", ""},
		{small + closed, acme + "expect: {quota: [1000/d, 1000/1d, 1000/24h, 1000/day, 1_000/d]}", ""},
		{small + closed, acme + "expect: {quota: 1000/h}", "expected the quota"},
	} {
		problems := testProblems(t, c.file+"tests: [{request: GET /a, "+c.test+"}]")
		if (c.want == "") != (len(problems) == 0) || (c.want != "" && !strings.Contains(problems[0].Message, c.want)) {
			t.Errorf("%s%s: %v, want %q", c.file, c.test, problems, c.want)
		}
	}
}

func TestNoPrintedTestPassesWithoutANeededClaim(t *testing.T) {
	tests := printedTests(t, small+"routes: [{path: /a, service: s, request: {path: '/{claim.region}/a'}}]")
	if strings.Contains(tests, "service: s") || !strings.Contains(tests, "No test here passes") {
		t.Errorf("want a comment in place of a test that passes:%s", tests)
	}
}

func TestARouteThatOnlyRejectsTestsIsUntested(t *testing.T) {
	suite, err := OpenOffline(loadText(t, small+`routes:
  - {path: /a, service: s}
  - {path: /b, service: s, authorizer: a}
  - {path: /c, service: s, auth: none, authorizer: a}
tests:
  - {request: GET /a, expect: 401}
  - {request: GET /b, as: {tenant: acme}, expect: {authorizer: a}}
  - {request: GET /c, expect: 200}
`))
	if err != nil {
		t.Fatal(err)
	}
	if got := suite.Untested(); !slices.Equal(got, []string{"/a", "/c"}) {
		t.Errorf("untested: %q, want /a and /c", got)
	}
	if got := suite.Match(&configapi.RouteQuery{Method: "GET", Path: "/a"}); got.Status != 401 || got.Service != "s" {
		t.Errorf("a stranger matches %+v, want 401 and the service s", got)
	}
}
