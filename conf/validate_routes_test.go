package conf

import (
	"slices"
	"strings"
	"testing"
)

// routeErrors returns the errors of a file with these routes.
func routeErrors(t *testing.T, routes ...Route) Problems {
	t.Helper()
	for i := range routes {
		routes[i].Service = "s"
	}
	text, err := marshal(Part(Document{Routes: routes}))
	if err != nil {
		t.Fatal(err)
	}
	const rest = "auth: {api_keys: {}}\ntiers: {standard: {requests: 1}, x: {requests: 1}, s: {requests: 1}, p: {requests: 1}}\n"
	_, problems := Parse("f", append(text, rest+oneService...), nil)
	return slices.DeleteFunc(problems, func(p Problem) bool { return p.Severity != SeverityError })
}

// The router relies on these checks.
func TestWrongConditionsAreRefused(t *testing.T) {
	for _, tt := range []struct {
		route Route
		key   string
	}{
		{Route{Path: ""}, "path"},
		{Route{Path: "a"}, "path"},
		{Route{Path: "/a//b"}, "path"},
		{Route{Path: "/a/../b"}, "path"},
		{Route{Path: "/%2E/b"}, "path"},
		{Route{Path: "/*/b"}, "path"},
		{Route{Path: "/a*"}, "path"},
		{Route{Path: "/a{b}"}, "path"},
		{Route{Path: "/{}"}, "path"},
		{Route{Path: "/{a-b}"}, "path"},
		{Route{Path: "/{a"}, "path"},
		{Route{Path: "/{1}"}, "path"},
		{Route{Path: "/{a}/{a}"}, "path"},
		{Route{Path: "/%4"}, "path"},
		{Route{Path: "/%00"}, "path"},
		{Route{Path: "/a?b"}, "path"},
		{Route{Path: "/" + strings.Repeat("a", 300)}, "path"},
		{Route{Path: strings.Repeat("/a", 65)}, "path"},
		{Route{Path: "/{a}/{b}/{c}/{d}/{e}/{f}/{g}/{h}/{i}/{j}/{k}/{l}/{m}/{n}/{o}/{p}/*"}, "path"},
		{Route{Path: "/", Hosts: Hosts{"a.com:80"}}, "host"},
		{Route{Path: "/", Hosts: Hosts{"*.*.com"}}, "host"},
		{Route{Path: "/", Hosts: Hosts{"a..com"}}, "host"},
		{Route{Path: "/", Hosts: Hosts{"*."}}, "host"},
		{Route{Path: "/", Hosts: Hosts{"[1.2.3]"}}, "host"},
		{Route{Path: "/", Hosts: Hosts{strings.Repeat("a.", 150) + "com"}}, "host"},
		{Route{Path: "/", Methods: []string{"get"}}, "methods"},
		{Route{Path: "/", Methods: []string{"GE T"}}, "methods"},
		{Route{Path: "/", Methods: []string{""}}, "methods"},
		{Route{Path: "/", Headers: map[string]string{"a b": ""}}, "headers"},
		{Route{Path: "/", Headers: map[string]string{"host": "x"}}, "headers"},
		{Route{Path: "/", Headers: map[string]string{"x-a": "1", "X-A": "2"}}, "headers"},
		{Route{Path: "/", Tenants: []string{""}}, "tenants"},
		{Route{Path: "/", Tiers: []string{"a", ""}}, "tiers"},
		{Route{Path: "/a%7f"}, "path"},
	} {
		if got := routeErrors(t, Route{Path: "/ok"}, tt.route); len(got) == 0 || !strings.HasPrefix(got[0].Path, "routes[1]."+tt.key) {
			t.Errorf("%+v: %v; want an error in %s", tt.route, got, tt.key)
		}
		if slices.Contains([]string{"host", "path", "methods"}, tt.key) && tt.route.CheckConditions() == nil {
			t.Errorf("%+v is accepted when it is not from a file", tt.route)
		}
	}
	if r := (Route{Path: "/", Hosts: Hosts{"bücher.example"}}); r.CheckConditions() == nil {
		t.Error("an international name is accepted, although only the decoder converts it")
	}
}

func TestRoutesThatNoRequestTellsApartAreRefused(t *testing.T) {
	for _, tt := range []struct {
		a, b Route
		same bool
	}{
		{Route{Path: "/", Hosts: Hosts{"a", "b"}}, Route{Path: "/", Hosts: Hosts{"b"}}, true},
		{Route{Path: "/", Hosts: Hosts{"*"}}, Route{Path: "/"}, true},
		{Route{Path: "/a"}, Route{Path: "/a"}, true},
		{Route{Path: "/{a}"}, Route{Path: "/{b}"}, true},
		{Route{Path: "/a", Hosts: Hosts{"[::1]"}}, Route{Path: "/a", Hosts: Hosts{"[0::1]"}}, true},
		{Route{Path: "/@"}, Route{Path: "/%40"}, true},
		{Route{Path: "/a", Methods: []string{"GET", "PUT"}}, Route{Path: "/a", Methods: []string{"POST", "GET"}}, true},
		{Route{Path: "/a", Tenants: []string{"x", "y"}}, Route{Path: "/a", Tenants: []string{"y", "z"}}, true},
		{Route{Path: "/a", Headers: map[string]string{"x": "1"}}, Route{Path: "/a", Headers: map[string]string{"X": "1"}}, true},

		{Route{Path: "/a"}, Route{Path: "/a/"}, false},
		{Route{Path: "/a"}, Route{Path: "/a", Hosts: Hosts{"x"}}, false},
		{Route{Path: "/a"}, Route{Path: "/a", Methods: []string{"GET"}}, false},
		{Route{Path: "/a", Methods: []string{"HEAD"}}, Route{Path: "/a", Methods: []string{"GET"}}, false},
		{Route{Path: "/a", Tenants: []string{"x"}}, Route{Path: "/a", Tenants: []string{"y"}}, false},
		{Route{Path: "/a", Tenants: []string{"x"}}, Route{Path: "/a", Tiers: []string{"x"}}, false},
		{Route{Path: "/a", Tenants: []string{"x"}, Tiers: []string{"s"}}, Route{Path: "/a", Tenants: []string{"x"}, Tiers: []string{"p"}}, false},
		{Route{Path: "/a", Headers: map[string]string{"x": "1"}}, Route{Path: "/a", Headers: map[string]string{"x": "*"}}, false},
		{Route{Path: "/a/b"}, Route{Path: "/a%2Fb"}, false},
		{Route{Path: "/*"}, Route{Path: "/%2A"}, false},
	} {
		got := routeErrors(t, tt.a, tt.b)
		if len(got) > 0 != tt.same || tt.same && (got[0].Path != "routes[1].path" || !strings.Contains(got[0].Message, "same requests")) {
			t.Errorf("%+v and %+v: %v, want refused %t", tt.a, tt.b, got, tt.same)
		}
	}
}

func TestRoutesThatAreSpeltDifferentlyMayDifferInAuth(t *testing.T) {
	const start = "services: {a: {upstreams: ['http://127.0.0.1:1']}}\n" +
		"auth: {issuers: [{issuer: 'https://i.example/', audience: x}]}\n" +
		"routes:\n- {host: '[::1]', path: /@, service: a, tenants: [acme]}\n"
	for second, accepted := range map[string]bool{
		"host: '[::1]', path: /%40": true, "host: '[0::1]', path: /@": true, "host: '[::1]', path: /@": false,
	} {
		text := start + "- {" + second + ", service: a, auth: none}\n"
		_, problems := Parse("sluice.yaml", []byte(text), func(string) (string, bool) { return "", false })
		if err := problems.Err(); (err == nil) != accepted {
			t.Errorf("%s: %v, want accepted: %t", second, err, accepted)
		}
	}
}
