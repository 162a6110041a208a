package conf

import (
	"strings"
	"testing"
)

func loadMCP(routes string) (*Document, Problems) {
	text := `
auth: {issuers: [{issuer: "https://id.example/", audience: api}]}
tiers: {standard: {requests: 10}, pro: {requests: 100}}
services: {tools: {upstreams: ["http://127.0.0.1:1"]}}
routes: [{path: /mcp, service: tools, ` + routes + `}]`
	return LoadText("sluice.yaml", []byte(text), func(string) (string, bool) { return "", false })
}

func TestMistakesInMCPAreNamedWhereTheyStand(t *testing.T) {
	for route, path := range map[string]string{
		`mcp: {tools: {"a*b": {}}}`:                               `.mcp.tools["a*b"]`,
		`mcp: {tools: {"*": {deny: true}, a: {tiers: [gold]}}}`:   ".mcp.tools.a.tiers[0]",
		`mcp: {tools: {a: {cost: 20}}}`:                           ".mcp.tools.a.cost",
		`mcp: {tools: {a: {step_up: true}}}`:                      ".mcp.tools.a.step_up",
		`mcp: {prompts: {a: {limit: {budget: 5}}}}`:               ".mcp.prompts.a.limit.budget",
		`mcp: {resources: {a: {require: [read]}}}, auth: none`:    ".mcp.resources.a.require",
		`mcp: {audience: a}, auth: none`:                          ".mcp.audience",
		`mcp: {methods: [Tools/Call]}`:                            ".mcp.methods[0]",
		`mcp: {}, cost: {from: bytes}`:                            ".mcp",
		`mcp: {}, request: {method: PUT}`:                         ".request",
		`mcp: {audience: a}}, {path: /*, service: tools, cost: 1`: ".path",
	} {
		d, problems := loadMCP(route)
		if d != nil || len(problems) != 1 || problems[0].Path != "routes[0]"+path {
			t.Errorf("%s: %v, want one error at %s", route, problems, path)
		}
	}
}

func TestMCPWarnsOfProtectionThatDoesNotApply(t *testing.T) {
	const api = `}, {path: /api/*, service: tools`
	const closed = `mcp: {tools: {"*": {deny: true}, `
	for route, path := range map[string]string{
		closed + `"delete_*": {require: [w]}, delete_all: {cost: 2}}}`:     "routes[0].mcp.tools.delete_all",
		closed + `"delete_*": {require: [w]}, delete_all: {require: []}}}`: "",
		closed + `a: {cost: 20, tiers: [pro]}}}`:                           "",
		`mcp: {}`:                                                          "",
		`mcp: {}` + api:                                                    "routes[0].mcp",
		`mcp: {audience: api}` + api:                                       "",
	} {
		d, problems := loadMCP(route)
		var got string
		for _, p := range problems {
			got += p.Path
		}
		if d == nil || got != path {
			t.Errorf("%s: %v, want a warning at %q", route, problems, path)
		}
	}
}

func TestMCPAdvisesAgainstWaysAroundARule(t *testing.T) {
	const tools = "routes[0].mcp.tools"
	for _, c := range []struct{ claim, route, want string }{
		{"permissions", `mcp: {}, require: [r]`, ""},
		{"scope", `mcp: {tools: {a: {require: [r]}, b: {deny: true}}}`, tools},
		{"scope", `mcp: {tools: {a: {tenants: [acme]}, "*": {cost: 2}}}`, tools},
		{"scope", `mcp: {tools: {a: {deny: true}, "*": {deny: true}}}`, ""},
		{"scope", `mcp: {tools: {a: {deny: true}, "*": {deny: false}}}`, ""},
		{"scope", `mcp: {tools: {"*": {require: [r]}}}`, ""},
		{"scope", `mcp: {tools: {a: {cost: 2}}, prompts: {a: {deny: true}}}`, ""},
	} {
		text := `
auth: {issuers: [{issuer: "https://id.example/", audience: api, permissions_claim: ` + c.claim + `}]}
services: {tools: {upstreams: ["http://127.0.0.1:1"]}}
routes: [{path: /mcp, service: tools, ` + c.route + `}]`
		d, problems := LoadText("sluice.yaml", []byte(text), func(string) (string, bool) { return "", false })
		var got []string
		for _, p := range problems {
			got = append(got, p.Path)
			if !p.Advisory || p.Line != 4 {
				t.Errorf("%s: %+v, want an advisory warning in line 4", c.route, p)
			}
		}
		if d == nil || strings.Join(got, " ") != c.want {
			t.Errorf("%s, %s: %v, want a warning at %q", c.claim, c.route, problems, c.want)
		}
	}
}

func TestMCPRequiresTheScopeWherePermissionsDoNotShowConsent(t *testing.T) {
	for _, c := range []struct {
		claim, route string
		want         bool
	}{
		{"permissions", `mcp: {}, require: [r]`, true},
		{"permissions", `mcp: {tools: {"*": {require: [r]}}}, auth: optional`, true},
		{"permissions", `mcp: {resources: {a: {require: [r]}}}`, true},
		{`[roles, "https://acme.example/permissions"]`, `mcp: {prompts: {a: {require: [r]}}}`, true},
		{"permissions", `mcp: {require_scope: false}, require: [r]`, false},
		{"permissions", `mcp: {}`, false},
		{"permissions", `mcp: {}, require: [r], authorizer: names`, false},
		{"scope", `mcp: {}, require: [r]`, false},
		{"realm_access.roles", `mcp: {}, require: [r]`, false},
		{"[scp, roles]", `mcp: {}, require: [r]`, false},
		{"[scp, roles]", `mcp: {require_scope: true}, require: [r]`, true},
	} {
		text := `
auth: {issuers: [{issuer: "https://id.example/", audience: api, permissions_claim: ` + c.claim + `}]}
services: {tools: {upstreams: ["http://127.0.0.1:1"]}}
authorizers: {names: {service: tools, protocol: forward_auth, path: /check, copy_headers: [X-Tenant-ID]}}
routes: [{path: /mcp, service: tools, ` + c.route + `}]`
		d, problems := Parse("sluice.yaml", []byte(text), nil)
		if d == nil || d.Routes[0].MCP.RequireScope != c.want {
			t.Errorf("%s, %s: %v, want require_scope: %t", c.claim, c.route, problems, c.want)
		}
		roundTrip(t, c.route, []byte(text))
	}
}
