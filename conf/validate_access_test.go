package conf

import (
	"fmt"
	"strings"
	"testing"
)

// problemPaths returns the paths of the problems of a file with two services and some further text.
func problemPaths(t *testing.T, text string) string {
	t.Helper()
	_, problems := Parse("sluice.yaml", []byte(`
auth: {issuers: [{issuer: "https://id.example/", audience: api}]}
services: {a: {upstreams: ["http://a"]}, b: {upstreams: ["http://b"]}}
`+text), nil)
	var paths []string
	for _, p := range problems {
		if p.Path == "services.b" { // most files do not use it
			continue
		}
		paths = append(paths, p.Path)
		if p.Severity == SeverityError {
			paths = append(paths, "error")
		}
	}
	return strings.Join(paths, " ")
}

func TestCallersThatFallToALessProtectedRouteAreReported(t *testing.T) {
	const admin = "{path: /admin/*, service: a, tenants: [acme]}, "
	for routes, want := range map[string]string{
		admin + "{path: /*, service: a, auth: none}":                                                   "routes[0].tenants",
		admin + "{path: /*, service: a}":                                                               "routes[0].tenants",
		admin + "{path: /*, service: a, tenants: [acme, globex]}":                                      "routes[0].tenants",
		admin + "{path: /*, service: b, split: [{service: a, weight: 1%}]}":                            "routes[0].tenants",
		"{path: /*, host: h.test, service: a, tiers: [standard]}, {path: /*, service: a}":              "routes[0].tiers",
		"{path: /*, host: h.test, service: a, tenants: [acme]}, {path: /x/*, service: a, auth: none}":  "routes[0].tenants",
		admin + "{path: /*, service: b, auth: none}":                                                   "",
		admin + "{path: /*, service: a, tenants: [acme]}":                                              "",
		admin + "{path: /admin/*, service: a}":                                                         "",
		admin + "{path: /admin/*, auth: required, respond: {status: 403}}, {path: /*, service: a}":     "",
		"{path: /export, service: a, tiers: [standard], limit: {requests: 1}}, {path: /*, service: a}": "",
	} {
		if got := problemPaths(t, "routes: ["+routes+"]"); got != want {
			t.Errorf("%s: problems at %q, want %q", routes, got, want)
		}
	}
}

func TestAHostsRouteThatCoversAStricterOneIsReported(t *testing.T) {
	const (
		admin = "{path: /api/admin/*, methods: [POST], service: a, require: [admin]}, "
		open  = "{host: h.test, path: /api/*, service: a}"
		again = ", {host: h.test, path: /api/admin/*, methods: [POST], service: a, require: [admin]}"
	)
	for _, c := range [][2]string{
		{admin + open, "routes[0]"},
		{admin + "{host: '*.test', path: /*, service: a}", "routes[0]"},
		{admin + "{host: [h.test, i.test], path: /*, service: a}" + again, "routes[0]"},
		{"{host: '*.test', path: /api/a, service: a, ip: {allow: [10.0.0.0/8]}}, " + open, "routes[0]"},
		{"{path: /api/internal, respond: {status: 403}}, " + open, "routes[0]"},
		{admin + open + again, ""},
		{admin + "{host: h.test, path: /*, service: b}", ""},
		{admin + "{host: h.test, path: /*, methods: [GET], service: a}", ""},
		{admin + "{host: h.test, path: /*, service: a, require: [admin, staff]}", ""},
		{"{host: '*.example', path: /api/a, service: a, require: [admin]}, " + open, ""},
	} {
		if got := problemPaths(t, "routes: ["+c[0]+"]"); got != c[1] {
			t.Errorf("%s: problems at %q, want %q", c[0], got, c[1])
		}
	}
}

func TestAddressListsWithoutEffectAreReported(t *testing.T) {
	for lists, want := range map[string]string{
		"allow: [10.0.0.0/8]":                      "",
		"allow: [10.1.0.0/16], deny: [10.0.0.0/8]": "",
		"allow: []":                                "routes[0].ip.allow",
		"allow: [10.0.0.0/8], deny: []":            "routes[0].ip.allow",
		"allow: [10.0.0.0/8], deny: [192.0.2.1]":   "routes[0].ip.allow",
		"allow: [10.0.0.0/8], deny: [10.1.0.0/16]": "routes[0].ip.deny",
	} {
		if got := problemPaths(t, "routes: [{path: /*, service: a, ip: {"+lists+"}}]"); got != want {
			t.Errorf("%s: problems at %q, want %q", lists, got, want)
		}
	}
}

func TestLargeRegularExpressionsAreRefused(t *testing.T) {
	const routes = "routes: [{path: /*, service: a, request: {path: {match: '%s', to: /}}}]\n"
	for _, c := range []struct{ text, want string }{
		{fmt.Sprintf(routes, "/.{1,999}"), ""},
		{fmt.Sprintf(routes, strings.Repeat(".{1,999}", 51)), "routes[0].request.path.match error"},
		{fmt.Sprintf(routes, strings.Repeat("a", 64<<10+1)), "routes[0].request.path.match error"},
		{fmt.Sprintf(routes, "/") + `logs: {redact: {patterns: {p: '\pL{999}\pL{999}'}}}`, "logs.redact.patterns.p error"},
	} {
		if got := problemPaths(t, c.text); got != c.want {
			t.Errorf("%.80s: problems at %q, want %q", c.text, got, c.want)
		}
	}
}
