package conf

import (
	"strings"
	"testing"
)

func TestASuggestedRouteHasTheAccessRulesAndNamesTheRest(t *testing.T) {
	for settings, want := range map[string]string{
		"require: [staff]":              "require: [staff]}`;",
		"allow: tier == tenant":         "allow: tier == tenant}`;",
		"ip: {allow: [10.0.0.0/8]}":     "allow: [10.0.0.0/8]}}`;",
		"cost: 2, timeout: 3s":          "required}` with the cost and timeout of routes[1];",
		`require: ["${UNSET:-hidden}"]`: "required}` with the require of routes[1];",
	} {
		d := parseText(t, `
services: {a: {upstreams: [http://a]}}
routes: [{path: /api/users/*, service: a, require: [], allow: "", ip: {}}, {path: /*, service: a, `+settings+"}]")
		got := d.ClosedByRoot(RootPair{Strict: 0, Lax: 1, Root: "/api", Stripper: -1, Path: "/users/*"}).Hint
		if !strings.Contains(got, want) {
			t.Errorf("%s: got %s, want %s", settings, got, want)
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
