package conf

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"sluice/internal/must"
)

// The verdicts about a file.
const (
	loads    = "loads"
	warns    = "warns"
	rejected = "is rejected"
)

// judgeRoutes returns the verdict about some routes, and the problem that decides it. The service twin has the upstreams
// of a. Text after a line feed goes to the top level.
func judgeRoutes(routes string) (verdict string, _ Problem) {
	routes, rest, _ := strings.Cut(routes, "\n")
	text := strings.Replace(fileWithRoutes(routes), "services: {", `services: {twin: {upstreams: ["http://a/"]}, `, 1)
	_, problems := Parse("sluice.yaml", []byte(text+rest), testEnv)
	verdict = loads
	var found Problem
	for _, p := range problems {
		switch {
		case p.Severity == SeverityError:
			return rejected, p
		case strings.HasPrefix(p.Path, "routes") && verdict == loads:
			verdict, found = warns, p
		}
	}
	return verdict, found
}

// checkVerdicts takes routes, their verdict, and a part of the problem.
func checkVerdicts(t *testing.T, cases [][3]string) {
	t.Helper()
	for _, c := range cases {
		verdict, p := judgeRoutes(c[0])
		if verdict != c[1] || !strings.Contains(p.Error(), c[2]) {
			t.Errorf("%s\ngot:  %s: %v\nwant: %s: %s", c[0], verdict, p, c[1], c[2])
		}
	}
}

func TestANarrowerRouteMustDecideAboutEachAccessRule(t *testing.T) {
	binding := []string{"require", "ip", "allow", "authorizer", "https_only", "service_for"}
	for _, s := range widerSettings {
		key, _, _ := strings.Cut(s.value, ":")
		verdict := warns
		if slices.Contains(binding, key) {
			verdict = rejected
			checkVerdicts(t, [][3]string{
				{"/*, " + s.value + " | /a, service: twin", rejected, "add `" + s.value + "`; to do without, add `" + s.optOut},
				{"/*, " + s.value + " | /a, " + s.optOut, loads},
				{"'/{x}/b', " + s.value + " | /a/*, service: twin", rejected, "without its " + key},
				{"'/{x}/b', " + s.value + " | /a/*, service: b", loads},
				{"/a, " + s.value + " | /*, host: h.test", rejected, "without its " + key},
			})
		}
		checkVerdicts(t, [][3]string{{"/*, " + s.value + " | /a, timeout: 5m", verdict, "without its " + key}})
	}
	checkVerdicts(t, [][3]string{
		{"/*, service_for: {tenants: {acme: b}} | /a, service: b", loads},
		{"/*, max_body: 1MiB | /a, service: twin", loads},
		{"/mcp, mcp: {tools: {drop: {deny: true}}} | /mcp, methods: [POST]", rejected, "add `mcp: none`"},
		{"/*, require: [a] | /a, auth: none", loads},
	})
}

func TestARouteWithANameBesideItsWildcardKeepsItsRequests(t *testing.T) {
	const guarded = "/admin/*, host: [api.h.test, '*.h.test'], require: [a]"
	checkVerdicts(t, [][3]string{
		{guarded + " | /*, host: api.h.test", loads},
		{guarded + " | /*, host: [api.h.test, '*.h.test']", loads},
		{guarded + " | /*, host: [www.h.test, '*.h.test']", rejected, "without its require"},
		{guarded + " | /admin/a, host: api.h.test", rejected, "without its require"},
	})
}

func TestNoBoundHidesAnAccessRule(t *testing.T) {
	var variants, branches strings.Builder
	for i := range 1500 {
		fmt.Fprintf(&variants, " | /*, tenants: [t%d]", i)
		fmt.Fprintf(&branches, " | /p%d", i)
	}
	checkVerdicts(t, [][3]string{
		{"/*, tenants: [acme], require: [a]" + variants.String() + " | /* | /a", rejected, "without its require"},
		{"/* " + branches.String() + " | /z, require: [a] | /*, host: h.test", rejected, "without its require"},
		{"/v1/*, strip: /v1, tenants: [acme], require: [] | /admin, require: [a] | " +
			numbered("/v1/*, strip: /v1, tenants: [t#], require: [a]", 1500), rejected, "/v1/admin reaches the same path"},
	})
}

func TestAnEmptyFeedIsComparedLikeAFullOne(t *testing.T) {
	t.Chdir(t.TempDir())
	for _, content := range []string{"# nobody\n", "192.0.2.1\n"} {
		must.Do(os.WriteFile("feed", []byte(content), 0o600))
		const feed = `/a/*, ip: {deny: "${file:feed:-}"}`
		checkVerdicts(t, [][3]string{
			{feed + " | /a/b", rejected, "without its ip"},
			{feed + " | /*, host: h.test", rejected, "without its ip"},
		})
		if verdict, p := judgeRoutes(feed + " | /*, host: h.test, ip: {deny: [192.0.2.2]}"); verdict == rejected {
			t.Errorf("with the feed %q: %v", content, p)
		}
	}
}

func TestARouteMustSayWhomItAdmitsPastADenial(t *testing.T) {
	const denied = "/* | /in/*, respond: {status: 403} | "
	checkVerdicts(t, [][3]string{
		{denied + "/in/slow, timeout: 5m", rejected, "routes[2]: takes requests from routes[1] in line 3, which rejects"},
		{denied + "/in/*, methods: [GET]", rejected, "add `require: []`"},
		{denied + "/in/a, service: b, auth: required", rejected},
		{denied + "/in/a, require: []", loads},
		{denied + "/in/a, require: [staff]", loads},
		{denied + "/in/a, auth: none", loads},
		{"/* | /*, tenants: [bad], respond: {status: 403} | /a", rejected},
		{"/* | '/{org}/in', respond: {status: 403} | /a/*", rejected},
		{"/* | '/{org}/in', respond: {status: 403} | /a/*, service: b", loads},
		{"/*, respond: {status: 403} | /a/*", loads},
		{"/* | /in/*, respond: {status: 404} | /in/a", loads},
	})
}

func TestARouteForSomeCallersMustHaveAPurpose(t *testing.T) {
	const (
		beta     = "/beta/*, tenants: [acme]"
		anyOrg   = `, allow: 'tenant != ""'`
		notAdmin = `, allow: 'tenant != "" && !request.path.contains("/admin")'`
	)
	checkVerdicts(t, [][3]string{
		{beta + " | /*", rejected, "write `allow: 'tenant in [\"acme\"]'` in its place; if they are meant to pass, add"},
		{beta + " | /*, auth: none", rejected},
		{beta + " | /*, timeout: 5m", rejected},
		{beta + " | /*, tenants: [acme, globex]", rejected},
		{beta + anyOrg + " | /*" + notAdmin, rejected, "the further condition `tenant in [\"acme\"]` in allow"},
		{"/*, host: h.test, tiers: [standard] | /*", rejected, `allow: 'tier in ["standard"]'`},
		{beta + ", timeout: 5m | /*", warns, "this only chooses the route"},
		{beta + ", require: [] | /*, require: [a]", warns},
		{beta + anyOrg + ` | /*, allow: 'tier == "premium"'`, warns},
		{beta + " | /*, methods: [GET]", warns},
		{beta + " | /*, service: b, split: [{service: a, weight: 1%}]", warns},
		{beta + ", name: beta | /*\nwaf: {exclude: [{rule: 942100, route: beta, reason: a}]}", warns},
		{"/*, host: h.test, tenants: [acme] | /x/*, auth: none", warns},
		{beta + " | /*, service: b, auth: none", loads},
		{beta + " | /*, tenants: [acme]", loads},
		{beta + " | /beta/* | /*", loads},
		{beta + " | /beta/*, auth: required, respond: {status: 404} | /*", loads},
		{"/export, tiers: [standard], limit: {requests: 1} | /*", loads},
	})
}

func TestWritingMustNotBeEasierThanReading(t *testing.T) {
	const read = "/bill/*, methods: [GET, POST], require: [bill]"
	checkVerdicts(t, [][3]string{
		{read + " | /*", rejected, "routes[0].methods: guards GET, but routes[1] in line 3 serves PUT, PATCH and DELETE " +
			"for these paths without this route's require; give these methods a route with the rules that they need, " +
			"or reject them with `{path: /bill/*, methods: [PUT, PATCH, DELETE], respond: {status: 405}}`; " +
			"if these callers are meant to pass, add a copy of routes[1] with that path and `require: []`, " +
			"or give routes[1] `opens: [/bill/*]`"},
		{read + " | /*, service: twin", rejected},
		{read + " | /bill/*", rejected, "give routes[1] the require that writing needs; if these"},
		{read + " | /*, methods: [DELETE]", rejected, "serves DELETE for"},
		{read + " | /*, headers: {X-Beta: a}", rejected},
		{read + `, allow: 'tenant != ""' | /*, allow: 'tenant != "" && request.path != "/a"'`, rejected},
		{"/bill/*, methods: [GET], require: [use, bill] | /*, require: [use]", rejected},
		{`/beta, methods: [GET], allow: 'tier == "premium"' | /*, allow: 'tenant != ""'`, rejected},
		{"/me, methods: [GET] | /*, auth: none", rejected, "this route's auth"},
		{read + " | /*, require: []", rejected},
		{read + " | /*, opens: [/bill/*]", loads},
		{read + " | /* | /bill/*, require: []", loads},
		{read + " | /* | /bill/*, respond: {status: 403}", loads},
		{read + " | /* | /bill/*, methods: [PUT, PATCH, DELETE], respond: {status: 405}", loads},
		{read + " | /*, service: b", loads},
		{read + " | /*, require: [write]", loads},
		{"/bill/*, methods: [POST, PUT, PATCH, DELETE], require: [bill] | /*", loads},
		{"/form, methods: [GET], require: [staff] | /form, methods: [POST], auth: none", loads},
		{"/u/me, methods: [GET], require: [a, b] | '/u/{id}', methods: [PUT], require: [a]", loads},
		{`/a, methods: [GET], allow: 'tenant != ""' | /*, allow: 'tenant != "" && request.path != "/b"'`, loads},
		{`/a, methods: [GET], allow: 'tier == "premium"' | /*, allow: 'tenant == "staff"'`, loads},
		{"/a, methods: [GET], auth: none | /*", loads},
	})
}

func TestAHostsRouteMustNotCoverAStricterOne(t *testing.T) {
	const (
		admin = "/api/admin/*, methods: [POST], require: [admin] | "
		open  = "/api/*, host: h.test"
		again = " | /api/admin/*, host: h.test, methods: [POST], require: "
		gold  = `, allow: 'tier == "premium"'`
		staff = `/api/admin/*, allow: 'tenant == "staff"' | `
	)
	checkVerdicts(t, [][3]string{
		{admin + open, rejected, "routes[1]: the host decides before the path, so this route serves requests of " +
			"routes[0] in line 2 without its require; to keep its rules, add a copy of routes[0] with `host: h.test`"},
		{admin + open + ", service: twin", rejected},
		{admin + open + ", service: b, split: [{service: a, weight: 1%}]", rejected},
		{admin + open + ", service: b, service_for: {tenants: {acme: twin}}", rejected},
		{admin + open + ", require: [use]", rejected},
		{admin + "/*, host: '*.test'", rejected},
		{admin + "/*, host: [h.test, i.test]" + again + "[admin]", rejected, "`host: i.test`"},
		{"/api/a | " + open + ", auth: none", rejected, "without its auth"},
		{"/api/a, host: '*.test', ip: {allow: [10.0.0.0/8]} | " + open, rejected},
		{"/api/a, ip: {allow: [10.0.0.0/8]} | " + open + ", ip: {deny: [192.0.2.1]}", rejected},
		{"/api/in, respond: {status: 404} | " + open, rejected},
		{staff + open + `, allow: 'tenant != ""'`, rejected},
		{staff + "/*" + gold + " | " + open + gold, rejected},
		{staff + open + gold, warns},
		{"/api/a, ip: {deny: [10.0.0.1]} | " + open + ", ip: {deny: [10.0.0.0/8]}", warns},
		{admin + open + ", require: []", rejected},
		{admin + "/api/a, require: [a] | " + open + ", opens: [/api/a]", rejected, "`opens: [/api/a, /api/admin/*]`"},
		{admin + open + ", opens: [/api/*]", rejected},
		{admin + open + ", opens: [admin]", rejected, "routes[1].opens[0]"},
		{admin + open + ", opens: [/api/admin/*]", loads},
		{staff + open + gold + ", opens: [/api/admin/*]", loads},
		{admin + open + again + "[admin]", loads},
		{admin + open + again + "[]", loads},
		{admin + open + " | /api/admin/*, host: h.test", loads},
		{admin + "/*, host: h.test, service: b", loads},
		{admin + "/*, host: h.test, methods: [GET]", loads},
		{admin + "/*, host: h.test, require: [admin, staff]", loads},
		{"/* | /*, host: h.test, auth: none", loads},
		{"/*, respond: {status: 404} | " + open, loads},
		{"/*, service: b | /api/in, respond: {status: 404} | " + open, loads},
		{"/api/a, host: '*.example', require: [admin] | " + open, loads},
	})
}

func TestARouteMustNotForgetTheHostOfItsGuard(t *testing.T) {
	const api = "/*, host: h.test | /admin/*, host: h.test, require: [admin] | "
	checkVerdicts(t, [][3]string{
		{api + "/admin/report, timeout: 5m", rejected, "routes[2]: has no host, so under other hosts it serves paths of"},
		{api + "/admin/report | /*, methods: [OPTIONS], auth: none", rejected},
		{api + "/admin/report | /*, headers: {X-Canary: a}", rejected},
		{api + "/admin/report, ip: {deny: [192.0.2.1]}", rejected},
		{api + "/admin/report, require: []", loads},
		{api + "/admin/report, service: b", loads},
		{api + "/items", loads},
		{"/api/*, host: h.test, ip: {allow: [10.0.0.1]}, opens: [/api/a] | /api/a, require: [a]", loads},
		{"/*, host: h.test, require: [admin] | /api/*", loads},
		{"/api/*, host: h.test, ip: {allow: [10.0.0.1]} | /api/* | /api/a", loads},
	})
}

func TestARoutesOwnRuleMustKeepAdminPathsClosed(t *testing.T) {
	const (
		rest    = `/*, allow: 'tenant != "" && !` + IsAdminPath + "' | "
		premium = `, allow: 'tier == "premium"'`
	)
	checkVerdicts(t, [][3]string{
		{rest + "/api/*" + premium, rejected, "routes[1].allow: replaces the rule of routes[0] in line 2, which also closes"},
		{rest + "/*, host: h.test" + premium, rejected, "give routes[1] `opens: [/*]`"},
		{rest + `/api/*, allow: 'tier == "a" || tier == "b" && !` + IsAdminPath + "'", rejected},
		{`/*, allow: 'tenant != "" && (!` + IsAdminPath + ` || request.path == "/a")' | /api/*` + premium, rejected},
		{rest + "/api/*, require: [a]" + premium, warns},
		{rest + `/api/*, allow: '(tier == "premium") && !` + IsAdminPath + "'", loads},
		{rest + "/api/*, opens: [/*]" + premium, loads},
		{rest + "/api/*, service: b" + premium, loads},
		{rest + `/api/*, allow: ""`, loads},
		{rest + "/api/Admin/*" + premium, loads},
		{rest + "/api/export" + premium, loads},
	})
}

func TestTheFormOfARuleDoesNotHideItsAdminCondition(t *testing.T) {
	conditions := strings.NewReplacer("!A", "!"+IsAdminPath, "P", `tier == "p"`, "S", `tenant == "s"`)
	routes := func(wider, own string) string {
		allow := func(rule string) string {
			return "allow: '" + conditions.Replace(rule) + "'"
		}
		return "/*, " + allow(wider) + " | /api/*, " + allow(own)
	}
	var cases [][3]string
	for _, wider := range []string{"!A", "(P && !A)", "P && !A || S", "S || P && !A", "P && (S || !A)"} {
		cases = append(cases, [3]string{routes(wider, wider), loads})
		for _, own := range []string{"!A && P", "(S && !A) && P", "(P && !A)", "P && (S || !A)", "(P || S) && !A"} {
			cases = append(cases, [3]string{routes(wider, own), loads})
		}
		for _, own := range []string{"P", "!A && S || P", "P || S && !A", "S && (!A && S || P)", "P ? S : S || !A"} {
			cases = append(cases, [3]string{routes(wider, own), rejected, "which also closes the paths"})
		}
	}
	anonymous := `/*, allow: '!` + IsAdminPath + `' | /a/*, auth: optional, allow: 'request.method == "GET"'`
	checkVerdicts(t, append(cases, [3]string{anonymous, rejected, "write `allow: '(RULE) && !"}))
}

func TestADenyListMustNotReplaceAnAllowlistInSilence(t *testing.T) {
	const office = "/*, ip: {allow: [10.0.0.0/8]} | /a, ip: "
	checkVerdicts(t, [][3]string{
		{office + "{deny: [192.0.2.1]}", rejected, "routes[1].ip: has only deny"},
		{office + `{deny: "${UNSET:-192.0.2.1}"}`, warns},
		{"/*, ip: {allow: [10.0.0.0/8], deny: [0.0.0.0/0]} | /a, ip: {deny: [192.0.2.1]}", rejected},
		{"/*, ip: {allow: [10.0.0.0/8], deny: [0.0.0.0/0]} | /a, ip: {deny: [0.0.0.0/0]}", loads},
		{office + "{allow: [], deny: [192.0.2.1]}", loads},
		{office + `{deny: [0.0.0.0/0, "::/0"]}`, loads},
	})
}

func TestNoHintShowsAPartOfAVariable(t *testing.T) {
	const admin = "/admin/*, require: [a] | "
	for _, routes := range []string{
		admin + `/*, host: h.test, opens: ["/${SECRET}"]`,
		admin + `/*, host: "${SECRET}.test"`,
		`/* | /a, tenants: ["org_${SECRET}"]`,
		`/* | /a, host: "${SECRET}.test", methods: [GET], require: [a]`,
	} {
		if verdict, p := judgeRoutes(routes); verdict != rejected || strings.Contains(p.Error(), canary) {
			t.Errorf("%s %s: %v", routes, verdict, p)
		}
	}
}

func TestTwoPathsToAHandlerMustHaveItsRules(t *testing.T) {
	const api = "/api/*, strip: /api | /api/admin/*, strip: /api, require: [admin] | "
	checkVerdicts(t, [][3]string{
		{api + "/v2/*, strip: /v2", rejected, "or give routes[2] `opens: [/v2/admin/*]`"},
		{api + "/v2/*, strip: /v2, service: twin", rejected},
		{api + "/admin/*", rejected, "to do without, add `require: []`"},
		{api + "/v2/admin/export, strip: /v2", rejected},
		{"/api/*, strip: /api | /api/in/*, respond: {status: 404} | /v2/*, strip: /v2", rejected},
		{"/*, auth: none | /in/*, respond: {status: 403} | /v2/*, strip: /v2", rejected},
		{"/* | /in/*, respond: {status: 403} | /v2/in/*, strip: /v2", rejected},
		{"/* | /in/*, respond: {status: 403} | /v2/in/*, strip: /v2, require: [staff]", loads},
		{api + "/v2/*, strip: /v2, require: []", rejected},
		{api + "/v2/*, strip: /v2, opens: [/v2/admin/*]", loads},
		{`/a/x, strip: /a, allow: 'tenant == "a"' | /b/*, strip: /b, allow: 'tenant in ["a"]'`, warns},
		{api + "/v2/*, strip: /v2 | /v2/admin/*, strip: /v2, require: []", loads},
	})
}

func TestEachEntryOfAnAddressListMustHaveAnEffect(t *testing.T) {
	const everybody = `0.0.0.0/0, "::/0"`
	var cases [][3]string
	for _, c := range [][3]string{
		{"allow: [10.0.0.0/8]", loads},
		{"allow: [10.1.0.0/16], deny: [10.0.0.0/8]", loads},
		{"allow: [0.0.0.0/0], deny: [" + everybody + "]", loads},
		{"allow: []", warns},
		{"allow: [10.0.0.0/8], deny: []", rejected, "ip.allow: it makes no exception"},
		{"allow: [10.0.0.0/8], deny: [192.0.2.1]", rejected, "remove deny; to admit all but those of deny, remove allow"},
		{"allow: [10.0.0.0/30], deny: [10.0.0.1]", rejected, "`ip: {allow: [10.0.0.0/32, 10.0.0.2/31]}`"},
		{"allow: [10.0.0.0/8], deny: [192.0.2.1, 10.0.0.1]", rejected, "ip.deny[1]: has no effect"},
		{"allow: [10.0.0.0/8], deny: [" + everybody + ", 10.0.0.1]", rejected, "ip.deny[2]: has no effect"},
		{"allow: [10.0.0.0/9, 10.128.0.0/9], deny: [10.0.0.0/8]", rejected},
		{`allow: [10.0.0.0/8], deny: "${UNSET:-192.0.2.1}"`, warns},
		{`allow: ["${UNSET:-10.0.0.0/8}"], deny: [10.0.0.1]`, warns},
	} {
		cases = append(cases, [3]string{"/*, ip: {" + c[0] + "}", c[1], c[2]})
	}
	const exception = "/*, ip: {allow: [10.0.0.1], deny: [192.0.2.1]}\nwaf: {ip: {deny: [10.0.0.0/8]}}"
	checkVerdicts(t, append(cases, [3]string{exception, warns}))
}

func TestAPolicysAddressListsOnlyCauseAWarning(t *testing.T) {
	d, _ := lossesIn(t, fileWithRoutes("/*"))
	_, problems := d.PolicyRoute([]byte(`{"ip": {"allow": ["10.0.0.0/8"], "deny": ["10.0.0.1"]}}`))
	if errors, warnings := problems.Count(); errors != 0 || warnings != 1 {
		t.Errorf("got %v, want one warning", problems)
	}
}

func TestTheConditionsOfARule(t *testing.T) {
	for rule, want := range map[string][]string{
		``:                                 nil,
		`tenant != ''`:                     {hasTenant},
		"a && // b && c\n (d || e && f)":   {"a", "d||e&&f"},
		`((a && b) && !(c && d))`:          {"a", "b", "!(c&&d)"},
		`(a) || (b)`:                       {"(a)||(b)"},
		`a == "x && y" && tenant in ["a"]`: {`a=="x && y"`, `tenant in ["a"]`},
		`a && b || c`:                      {"a&&b||c"},
		`a && b ? c : d`:                   {"a&&b?c:d"},
	} {
		if got := readRule(rule).conditions; !slices.Equal(got, want) {
			t.Errorf("%s: got %q, want %q", rule, got, want)
		}
	}
}
