package conf

import (
	"maps"
	"reflect"
	"slices"
	"testing"
)

func TestEveryRouteSettingDeclaresItsRoleAndPlace(t *testing.T) {
	for f := range reflect.TypeFor[Route]().Fields() {
		if role := f.Tag.Get("role"); parseRole(role) == AllRoles {
			t.Errorf("Route.%s has the tag role:%q; say whether it protects", f.Name, role)
		}
		if in := f.Tag.Get("in"); f.Tag.Get("yaml") != "" && in != "file" && in != "file,policy" && in != "policy" {
			t.Errorf(`Route.%s has the tag in:%q, want "file", "policy" or "file,policy"`, f.Name, in)
		}
	}
	for key := range orderedSettings {
		if !slices.Contains(RouteKeys(AllRoles), key) {
			t.Errorf("orderedSettings has %s, which is no setting with a role", key)
		}
	}
}

func TestAnUndeclaredSettingProtectsAndIsNotForPolicies(t *testing.T) {
	type forgotten struct {
		Missing  bool `yaml:"missing"`
		Misspelt bool `yaml:"misspelt" role:"none,acess" in:"polciy"`
	}
	for _, s := range declaredSettings(reflect.TypeFor[forgotten]()) {
		if s.role != AllRoles || s.inPolicy {
			t.Errorf("%+v, want all roles and no place in a policy", s)
		}
	}
}

func TestNoSettingOfAPolicyNamesAFileOrAService(t *testing.T) {
	var check func(path string, f field)
	check = func(path string, f field) {
		if f.file != "" || f.key == "service" {
			t.Errorf("%s reaches outside the namespace of a policy", path)
		}
		for _, child := range fieldsOf(innermost(f.typ)) {
			check(path+"."+child.key, child)
		}
	}
	for _, key := range PolicyKeys {
		f, _ := fieldOf(reflect.TypeFor[Route](), key)
		check(key, f)
	}
}

func TestWhatIsLostInAnotherRoute(t *testing.T) {
	read := func(settings string) *Route {
		r := newReport("route")
		route := new(Route)
		root := parseSyntax(r, "route", []byte("{path: /, "+settings+"}"), maxNodes)
		newDecoder(r, newSources("route"), nil).section(root, reflect.ValueOf(route).Elem(), "routes[0]")
		if err := r.finish().Err(); err != nil {
			t.Fatalf("%s: %v", settings, err)
		}
		return route
	}
	const onlyPrivate = "ip: {deny: [0.0.0.0/0], allow: [10.0.0.0/8]}"
	for _, c := range []struct {
		first, second string
		lost, reverse Role // of first in second, and of second in first
	}{
		{"name: a, host: a, methods: [GET], timeout: 1s, retry: {}, compress: on", "", 0, 0},
		{"auth: required", "auth: optional", Access, 0},
		{"auth: optional", "auth: none", Identity, 0},
		{"require: [a, b]", "require: [b]", Access | Identity, 0},
		{"require: [a, b]", "require: [b, a]", 0, 0},
		{"authorizer: a", "", Access, 0},
		{"authorizer: a", "authorizer: b", Access, Access},
		{"allow: 'false'", "", Access, 0},
		{"ip: {deny: [10.0.0.0/8]}", "", Access, 0},
		{"ip: {allow: [10.0.0.0/8]}", "", 0, Traffic},
		{"ip: {deny: [0.0.0.0/0], allow: [10.1.0.0/16]}", onlyPrivate, Access, Traffic},
		{"https_only: true", "", Transport, 0},
		{"tenants: [a]", "", Identity, Identity},
		{"limit: {requests: 1}", "", Traffic, 0},
		{"limit: {requests: 1}", "limit: {requests: 2}", Traffic, Traffic},
		{"max_body: 1KiB", "", Traffic, 0},
		{"max_body: 1KiB", "max_body: 2KiB", Traffic, 0},
		{"auth: none", "auth: none, visitors: tenant", Traffic, 0},
		{"auth: none", "auth: none, visitors: anonymous", 0, 0},
		{"auth: required", "auth: required, visitors: tenant", 0, 0},
		{"cost: 2", "cost: 1", Traffic, 0},
		{"cost: {from: bytes, each: 2}", "cost: 1", Traffic, Traffic},
		{"waf: {mode: off}", "", Traffic, Traffic},
		{"service: a, strip: /a", "service: b", Destination, Destination},
	} {
		first, second := read(c.first), read(c.second)
		if lost, reverse := first.LostIn(second), second.LostIn(first); lost != c.lost || reverse != c.reverse {
			t.Errorf("{%s} and {%s}: lost %05b and %05b, want %05b and %05b",
				c.first, c.second, lost, reverse, c.lost, c.reverse)
		}
	}
}

// A setting that decides who reaches a service, and that one of these lists lacks, is lost without a word.
func TestEachListHasTheSettingsThatKeepCallersOut(t *testing.T) {
	const (
		opensOpenly   = "its default is the strictest value, so only a route that writes it can open anything"
		onlyAddsPlace = "a route without it accepts credentials from fewer places"
		selects       = "it only selects a route; hasAudienceOf and audienceKeys compare it"
		noOrder       = "no value is stricter than another, so each difference counts as a loss"
		ofOneService  = "it describes the tools of one service"
	)
	for _, list := range []struct {
		name   string
		keys   []string
		exempt map[string]string // with the reason
	}{
		{"comparedFields", keysWhere(func(field) bool { return true }).names(), map[string]string{
			"auth": opensOpenly, "token_from": onlyAddsPlace,
		}},
		{"anyServiceKeys", anyServiceKeys.names(), map[string]string{
			"auth": opensOpenly, "token_from": onlyAddsPlace, "tenants": selects, "tiers": selects, "mcp": ofOneService,
		}},
		{"separatingKeys", separatingKeys, map[string]string{
			"mcp": "it is too long for a suggested line, so the hint names it instead",
		}},
		{"orderedSettings", slices.Collect(maps.Keys(orderedSettings)), map[string]string{
			"tenants": selects, "tiers": selects, "token_from": noOrder, "mcp": noOrder,
		}},
	} {
		guarding := RouteKeys(Access | Identity | Transport)
		for _, key := range guarding {
			if !slices.Contains(list.keys, key) && list.exempt[key] == "" {
				t.Errorf("%s lacks %s: add it, or exempt it here with a reason", list.name, key)
			}
		}
		for key := range list.exempt {
			if slices.Contains(list.keys, key) || !slices.Contains(guarding, key) {
				t.Errorf("%s needs no exemption from %s", key, list.name)
			}
		}
	}
}
