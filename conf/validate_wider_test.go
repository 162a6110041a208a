package conf

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"sluice/internal/must"
)

// isLoss reports whether p is an opening, or advice about a whole route, about its cors or waf, or about unused issuers.
func isLoss(p Problem) bool {
	isOfPart := strings.HasSuffix(p.Path, ".cors") || strings.HasSuffix(p.Path, "].waf")
	return p.opens || p.Advisory && (parentPath(p.Path) == "routes" || isOfPart || p.Path == "auth.issuers")
}

// lossesIn loads a file that has no errors but openings, and returns its problems about lost protection.
func lossesIn(t *testing.T, text string) (*Document, Problems) {
	t.Helper()
	d, problems := parse(newSources("sluice.yaml"), []byte(text), testEnv, same)
	d, _ = whole(d, slices.DeleteFunc(slices.Clone(problems), func(p Problem) bool { return p.opens }))
	if d == nil {
		t.Fatalf("%v in\n%s", problems.Err(), text)
	}
	return d, slices.DeleteFunc(problems, func(p Problem) bool { return !isLoss(p) })
}

// checkLoss checks that a file gets one such problem with a text in it, or none if the text is empty.
func checkLoss(t *testing.T, text, want string) {
	t.Helper()
	_, got := lossesIn(t, text)
	if want == "" && len(got) == 0 {
		return
	}
	if want == "" || len(got) != 1 || !strings.Contains(got[0].Error(), want) {
		t.Errorf("got %v, want %q in\n%s", got, want, text)
	}
}

var widerSettings = []struct {
	value, optOut string
	anyService    bool
}{
	{"require: [admin]", "require: []", true},
	{"ip: {allow: [10.0.0.0/8]}", "ip: {}", true},
	{`allow: tier == "gold"`, `allow: ""`, true},
	{"authorizer: opa", `authorizer: ""`, true},
	{"https_only: true", "https_only: false", true},
	{"service_for: {tenants: {acme: b}}", "service_for: {}", false},
	{"waf: {mode: block}", "waf: {}", false},
	{`set_headers: {X-Debug: ""}`, "set_headers: {}", false},
	{"request: {query: {remove: [debug]}}", "request: {}", false},
	{"response: {body: {remove: [salary]}}", "response: {}", false},
	{"max_body: 1MiB", "", false},
	{"cost: 5", "cost: 1", false},
	{"accept: {depth: 8}", "", false},
	{"limit: {requests: 10, per: 1m}", "limit: none", false},
	{"mcp: {}", "mcp: none", false},
	{"maintenance: 30m", "maintenance: none", false},
}

func TestARouteThatLeavesOutASettingIsOfferedItsValue(t *testing.T) {
	for _, s := range widerSettings {
		wider := "/*, " + s.value + " | "
		key, _, _ := strings.Cut(s.value, ":")
		want := "sluice.yaml:3:5: routes[1]: takes requests from routes[0] in line 2 without its " + key +
			"; add `" + s.value + "`"
		checkLoss(t, fileWithRoutes(wider+"/a/*"), want)
		checkLoss(t, fileWithRoutes(wider+"/*, methods: [GET], service: b"), want)
		checkLoss(t, fileWithRoutes(wider+"/a/*, "+s.value), "")
		checkLoss(t, fileWithRoutes(wider+"/a/*, respond: ok"), "")
		if !s.anyService {
			want = ""
		}
		checkLoss(t, fileWithRoutes(wider+"/a/*, service: b"), want)
	}
}

func TestEveryAccessRuleIsCompared(t *testing.T) {
	for _, rule := range accessRules {
		if rule.decidedBy.optOuts() == nil {
			t.Errorf("%s is not among comparedFields, or has no opt-out", rule.key)
		}
	}
}

func TestAnOptOutEndsTheWarningAndIsPrinted(t *testing.T) {
	for _, s := range widerSettings {
		if s.optOut == "" {
			continue
		}
		routes := "/*, " + s.value + " | /a/*"
		checkLoss(t, fileWithRoutes(routes), "to do without, add `"+s.optOut+"`")
		decided := fileWithRoutes(routes + ", " + s.optOut + " | /a/b")
		checkLoss(t, decided, "")
		d, _ := lossesIn(t, decided)
		optedOut, silent := &d.Routes[1], &d.Routes[2]
		if optedOut.LostIn(silent)|silent.LostIn(optedOut) != 0 {
			t.Errorf("%s makes one of two routes stricter", s.optOut)
		}
		checkLoss(t, string(must.Get(Effective(d))), "")
		checkLoss(t, string(must.Get(Public(d))), "")
	}
}

// Nodes of a release compute the hash without opt-outs, and must agree with this version about the same file.
func TestOptOutsLeaveTheHashAlone(t *testing.T) {
	plain, _ := lossesIn(t, fileWithRoutes("/*"))
	decided, _ := lossesIn(t, fileWithRoutes(`/*, require: [], ip: {}, allow: "", https_only: false, limit: none, `+
		`mcp: none, maintenance: "${UNSET:-none}"`))
	if plain.Hash() != decided.Hash() {
		t.Errorf("the hashes are %s and %s", plain.Hash(), decided.Hash())
	}
}

func TestAPolicyCannotLiftALimitWithNone(t *testing.T) {
	d, _ := lossesIn(t, fileWithRoutes("/*"))
	if _, problems := d.PolicyRoute([]byte(`{"limit": "none"}`)); problems.Err() == nil {
		t.Error("the policy was accepted")
	}
}

func TestWhatANarrowerRouteIsAskedFor(t *testing.T) {
	const (
		budget  = "/*, limit: {budget: 1000, cost: {from: usage}} | "
		callers = `/*, require: [a], allow: 'tier == "x"', authorizer: opa, service_for: {tenants: {acme: b}}, ` +
			`limit: {requests: 1, by: subject}, request: {headers: {set: {X-Org: "{tenant}"}}} | `
		rewrite = `/v1/*, request: {path: "/v2/{path.*}"`
	)
	for _, c := range [][2]string{
		{callers + "/a, auth: none", ""},
		{callers + "/a, auth: optional", "without its service_for, request and limit;"},
		{`/*, allow: 'request.headers["tenant"] == "x"' | /a, auth: none`, "without its allow;"},
		{"/*, auth: none, authorizer: opa | /a, auth: none", "without its authorizer;"},
		{"/*, require: [a], ip: {deny: [10.0.0.1]} | /a, auth: none", "without its ip;"},
		{`/*, request: {headers: {set: {X-Org: "{tenant}"}, remove: [X-Admin]}} | /a, auth: none`, "; adapt request from"},
		{`/*, response: {body: {set: {org: "{tenant}", role: user}}} | /a, auth: none`, "; adapt response from"},
		{`/*, request: {body: {set: {org: "{tenant}"}}} | /a, auth: none`, ""},
		{`'/{org}/*', request: {headers: {set: {X-Org: "{path.org}"}}} | '/{id}/a'`, "its request; adapt request from"},
		{"/a/*, tenants: [acme] | /a/b", "its tenants; give this route the tenants and matching conditions of line 2"},
		{"/*, service: b | /a/*, tiers: [premium] | /a/b", "to do without, add `tiers: []`"},
		{"/a/* | /a/*, tenants: [acme] | /a/b", ""},
		{"/a/*, tenants: [acme] | /a/b, tenants: []", ""},
		{"/a/*, tenants: [acme] | /a/b, tiers: [premium]", ""},
		{"/a/*, tenants: [acme] | /a/b, auth: none", ""},
		{"/*, cost: 0, accept: {} | /a", ""},
		{"/*, require: [a], respond: ok | /a", ""},
		{"/*, require: [a] | /a, require: ", "without its require;"},
		{budget + "/a", "a copied limit counts separately, and a tier's limits[].routes"},
		{budget + "/a, limit: {requests: 5}", "without its budget; move the budget"},
		{budget + "/a, limit: {requests: 5, cost: 1}", ""},
		{budget + "/a, limit: none", ""},
		{"/*, limit: {requests: 9} | /a, limit: {requests: 5, mode: shadow}", "without its limit; copy limit"},
		{"/*, limit: {requests: 9, mode: shadow} | /a", ""},
		{rewrite + "} | /v1/a", "its request; write a request.path that fits"},
		{rewrite + ", method: PUT} | /v1/a", "add `request: {method: PUT}`, and write a request.path"},
		{rewrite + "} | /v1/a, strip: /v1", ""},
		{"/*, cost: 2 | /*, methods: [PUT], cost: 1, require: [a] | /a",
			"from routes[1] in line 3 without its require, and from routes[0] in line 2 without its cost;"},
		{"/b, limit: &l {requests: 1, per: 1s} | /c/*, limit: {<<: *l, per: 1m} | /c/d",
			"add `limit: {per: 1m, requests: 1}`"},
	} {
		checkLoss(t, fileWithRoutes(c[0]), c[1])
	}
}

func TestTheValueOfAVariantIsNotOfferedForOtherRequests(t *testing.T) {
	for _, condition := range []string{"methods: [PUT]", "headers: {X-A: a}", "tenants: [acme]", "tiers: [premium]"} {
		for _, s := range widerSettings {
			key, _, _ := strings.Cut(s.value, ":")
			variant := "/*, " + condition + ", " + s.value
			checkLoss(t, fileWithRoutes(variant+" | /* | /a"), key+"; write this route once for each of line 2 and line 3")
			checkLoss(t, fileWithRoutes(variant+" | /a"), "; give this route the "+key)
			checkLoss(t, fileWithRoutes(variant+" | /* | /a/*, timeout: 1s, "+condition), "; add `"+s.value)
			checkLoss(t, fileWithRoutes(variant+" | /*, "+s.value+" | /a"), "; add `"+s.value)
			checkLoss(t, fileWithRoutes(variant+" | /* | /a/* | /a/*, "+condition+", "+s.value), "")
		}
	}
}

func TestNoOfferWeakensTheTopLevel(t *testing.T) {
	const top = "waf: {mode: block, paranoia: 2, limits: {over: deny}, responses: {mode: block}, " +
		"ip: {deny: [10.0.0.1]}}\naccept: {depth: 8, content_types: [a/a]}"
	for value, want := range map[string]string{
		"waf: {mode: off}":                         "",
		"waf: {mode: block, threshold: 9}":         "",
		"waf: {paranoia: 1}":                       "",
		"waf: {body: 1KiB}":                        "",
		"waf: {over: pass}":                        "",
		"waf: {expects: sql}":                      "",
		"waf: {responses: {mode: detect}}":         "",
		"waf: {responses: {threshold: 9}}":         "",
		"waf: {mode: detect, paranoia: 3}":         "its waf; take from waf in line 2 only what is stricter",
		"waf: {threshold: 3}":                      "add `waf: {threshold: 3}`",
		"accept: {depth: 9}":                       "",
		"accept: {depth: 4}":                       "its accept; repeat the top level's accept",
		"accept: {depth: 4, content_types: [a/a]}": "add `accept:",
		"ip: {allow: [10.0.0.0/8]}":                "its ip; take from ip",
	} {
		checkLoss(t, fileWithRoutes("/*, "+value+" | /a")+top, want)
	}
}

func TestPrintedRoutesLoadAgain(t *testing.T) {
	d, _ := lossesIn(t, fileWithRoutes("/b/*, tenants: [acme] | /b/c, tenants: []"))
	again, warnings := lossesIn(t, string(must.Get(Effective(d))))
	if again.Hash() != d.Hash() || len(warnings) > 0 {
		t.Errorf("got the hash %s and %v, want %s and no warning", again.Hash(), warnings, d.Hash())
	}
}

func TestServicesWithTheSameUpstreamsShareTheirHandlers(t *testing.T) {
	text := fileWithRoutes("/admin/*, require: [a] | /v2/*, strip: /v2, service: b")
	checkLoss(t, strings.Replace(text, "http://b", "http://a/", 1), " /v2/admin/* reaches")
}

func TestAdviceShowsNoSecret(t *testing.T) {
	t.Chdir(t.TempDir())
	must.Do(os.WriteFile("secret", []byte(canary), 0o600))
	for _, routes := range []string{
		"/*, set_headers: {X-Any: hunter2} | /a",
		"/*, request: {query: {set: {key: hunter2}}} | /a",
		"/*, response: {headers: {set: {X-Token: hunter2}}} | /a",
		"/*, response: {location: 'https://ann:hunter2@a.test/'} | /a",
		`/*, allow: 'subject == "${SECRET}"' | /a`,
		`/*, allow: 'subject == "${UNSET:-hunter2}"' | /a`,
		"/*, require: '${SECRET}' | /a",
		"/*, require: ['${file:secret}'] | /a",
		"'/${SECRET}', require: [a] | /v2/*, strip: /v2",
		"/a, require: [a], request: {path: '/${SECRET}'} | /*",
	} {
		_, got := lossesIn(t, fileWithRoutes(routes))
		if len(got) != 1 || strings.Contains(got[0].Error(), canary) {
			t.Errorf("%s: got %v, want one warning without the secret", routes, got)
		}
	}
}

func TestACheckWithoutSecretsGivesTheAdviceToo(t *testing.T) {
	file := filepath.Join(t.TempDir(), "sluice.yaml")
	text := fileWithRoutes("/*, require: [a], set_headers: {X-Key: 'hunter2${file:absent}'} | /a")
	must.Do(os.WriteFile(file, []byte(text), 0o600))
	_, _, problems, _ := LoadWithoutSecrets(file)
	i := slices.IndexFunc(problems, isLoss)
	if i < 0 || !strings.HasPrefix(problems[i].Hint, "add `require: [a]`, and copy set_headers from line 2;") {
		t.Errorf("got %v", problems)
	}
}

func TestASecondPathToAGuardedHandlerIsReported(t *testing.T) {
	const hidden = "/api/*, strip: /api | /api/internal/*, respond: {status: 404} | "
	const api = "/api/*, strip: /api | /api/admin/*, strip: /api, require: [admin] | "
	for _, c := range [][2]string{
		{api + "/v2/*, strip: /v2", "routes[2]: /v2/admin/* reaches the same path of the service as routes[1] in line 3"},
		{"/admin/*, require: [admin] | /v2/*, strip: /v2, require: [use]", "without its require;"},
		{api + "/v2/*, strip: /v2, host: h.test, methods: [GET]", " /v2/admin/* reaches"},
		{api + "'/t/{org}/*', request: {path: '/{path.*}'}", " /t/{org}/admin/* reaches"},
		{api + "/v2/*, request: {path: {match: '/v2/(.*)', to: '/{match.1}'}}", " /v2/admin/* reaches"},
		{api + "/*, auth: none", "without its auth;"},
		{api + "/*, auth: none, require: []", " /admin/* reaches"},
		{api + "/admin/*", "to do without, add `require: []`"},
		{"/in/a, ip: {allow: [10.0.0.1]} | /*, request: {path: '/in{path}'} | /in/*, respond: no", " /a reaches"},
		{"/a, require: [a] | /b, request: {path: /a}", " /b reaches"},
		{api + "/v2/admin/export, strip: /v2", "routes[2]: reaches the same path of the service as routes[1]"},
		{api + "/export, request: {path: /admin/export}", "to do without, add `require: []`"},
		{api + "/export, request: {path: /admin/export}, require: []", ""},
		{api + "/api/admin/a, strip: /api, require: [] | /v2/admin/a, strip: /v2", ""},
		{hidden + "/v2/*, strip: /v2", " /v2/internal/* reaches"},
		{hidden + "/v2/*, strip: /v2 | /api/*, headers: {X-Beta: a}, service: b", "with the same respond; if these callers"},
		{"/*, service: b | /api/*, strip: /api, methods: [GET] | /api/in/*, respond: {status: 404} | /v2/*, strip: /v2", " /v2/in/* reaches"},
		{"/staff/*, strip: /staff, require: [a] | /api/*, strip: /api, require: [], methods: [GET] | /api/x, strip: /api", "routes[2]: reaches"},
		{"/api/*, strip: /api, require: [a] | /*, service: b, require: [] | /export", "routes[2]: reaches"},
		{"/api/* | /api/*, methods: [POST], service: b | /api/*, methods: [POST], tenants: [acme] | /api/x", "without its tenants"},
		{"/* | /v1/*, strip: /v1 | /v1/users/*, respond: {status: 410}", ""},
		{"/staff/*, strip: /staff, require: [a] | /api/*, strip: /api, require: [] | /api/x, strip: /api", ""},
		{hidden + "/v2/*, strip: /v2 | /v2/internal/*, respond: {status: 404}", ""},
		{hidden + "/v2/*, strip: /v2 | /v2/internal/*, strip: /v2", ""},
		{api + "/admin/*, require: []", ""},
		{api + "/v2/*, strip: /v2, require: [admin, staff]", "routes[0]: /api/* reaches"},
		{api + "/v2/*, strip: /v2 | /v2/admin/*, strip: /v2, require: [admin]", ""},
		{api + "/v2/*, strip: /v2 | /v2/admin/*, respond: {status: 404}", ""},
		{api + "/v2/*, strip: /v2, request: {host: other.test}", ""},
		{api + "/public/*, auth: none", ""},
		{api + "/*, auth: none, service: b", ""},
		{"/api/*, strip: /api | /api/admin/*, require: [admin]", ""},
		{"/a, methods: [PUT], require: [a] | /v2/*, methods: [GET], strip: /v2", ""},
	} {
		checkLoss(t, fileWithRoutes(c[0]), c[1])
	}
}

func TestAnIssuerThatNoRouteUsesIsReported(t *testing.T) {
	const open = "routes: [{path: /*, service: a, auth: none}"
	for text, want := range map[string]string{
		open + "]": "auth.issuers",
		open + ", {path: /a, service: a, auth: optional}]": "",
		open + "]\nkubernetes: {pods: {app: sluice}}":      "",
	} {
		if got := problemPaths(t, text); got != want {
			t.Errorf("%s: problems at %q, want %q", text, got, want)
		}
	}
}

func TestCORSThatDropsCredentialsIsReported(t *testing.T) {
	const top = "cors: {origins: ['https://app.test'], credentials: true}"
	for cors, want := range map[string]string{
		"origins: ['https://b.test', 'https://APP.test']":   "add `credentials: true`",
		"origins: ['https://app.test'], credentials: false": "",
		"origins: ['https://b.test']":                       "",
	} {
		text := fileWithRoutes("/*, cors: {"+cors+"}") + top
		checkLoss(t, text, want)
		d, _ := lossesIn(t, text)
		checkLoss(t, string(must.Get(Effective(d))), want)
		checkLoss(t, strings.Replace(text, "true", "false", 1), "")
	}
}

func TestARoutesOwnWAFEndsTheBlockingOfAWiderOne(t *testing.T) {
	const advice = "no longer blocked here; add `mode: block`; to do without, add `mode: detect`"
	for routes, want := range map[string]string{
		"/*, waf: {mode: block} | /v1/*, waf: {expects: text}":               advice,
		"/*, waf: {mode: block} | /v1/*, waf: {body: 4MiB}":                  advice,
		"/*, waf: {mode: block} | /v1/*, waf: {expects: text, mode: block}":  "",
		"/*, waf: {mode: block} | /v1/*, waf: {expects: text, mode: detect}": "",
		"/*, waf: {mode: block} | /v1/*, waf: {expects: text}, service: b":   "",
		"/a/*, waf: {mode: block} | /v1/*, waf: {expects: text}":             "",
	} {
		checkLoss(t, fileWithRoutes(routes), want)
		checkLoss(t, fileWithRoutes(routes)+"waf: {mode: block}", "")
	}
}
