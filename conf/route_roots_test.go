package conf

import (
	"strings"
	"testing"
)

func TestAPrefixIsOnlyStrippedUnlessItCanReachAServiceInAnotherWay(t *testing.T) {
	const start = `
services: {a: {upstreams: [http://a], openapi: auto}, b: {upstreams: [http://b]}}
routes: [{path: /api/*, service: a, strip: /api`
	for rest, want := range map[string]int{
		"":                                            1,
		"}, {path: /*, service: b":                    1,
		"}, {path: /health, service: a":               1,
		"}, {path: /api, redirect: /docs":             1,
		"}, {path: /api/admin/*, service: a":          0,
		"}, {path: /*, service: a":                    0,
		", service_for: {tenants: {acme: b}}":         0,
		", split: [{service: b, weight: 5%}]":         0,
		", set_headers: {SCRIPT_NAME: /api}":          0,
		", request: {headers: {set: {X-Root: /api}}}": 0,
	} {
		if got := parseText(t, start+rest+"}]").StrippedPrefixes()["a"]; len(got) != want {
			t.Errorf("%q: got %q, want %d", rest, got, want)
		}
	}
}

func TestWarningsAboutRootsShowNoVariable(t *testing.T) {
	d := parseText(t, `
services: {a: {upstreams: [http://a]}}
routes: [{path: "/api/${UNSET:-hidden}", service: a}, {path: /*, service: a, auth: none}]`)
	pair := RootPair{Strict: 0, Lax: 1, Root: "/api", Stripper: -1, Path: "/hidden"}
	opened, _ := d.OpenedByRoot(pair)
	if got := d.ClosedByRoot(pair).Error() + opened.Error(); strings.Contains(got, "hidden") {
		t.Errorf("got %s", got)
	}
}
