package mcp

import (
	"cmp"
	"errors"
	"maps"
	"slices"

	"sluice/conf"
	"sluice/proxy/cors"
	"sluice/proxy/quota"
)

// Guard is the compiled setting mcp of a route. It is safe for concurrent use.
type Guard struct {
	node       *Node
	tables     [numKinds]table
	extensions map[string]*method
	free       *quota.Route // of the messages that are no calls
	plain      *quota.Route // of the calls of extensions
	maxBody    int
	cors       *cors.Policy // nil: the service checks the origin
	byStatus   bool         // rejections keep their HTTP status
	names      *knownNames

	require []string // of the route
	scopes  []string // that a client asks for when it first logs in
	issuers []string // none: the route takes no tokens
}

// ForDryRun returns a copy of the guard that shares no state with real requests. It cannot open a session.
func (g *Guard) ForDryRun() *Guard {
	dry := *g
	dry.node = new(Node)
	return &dry
}

// Options are the parts of the gateway on which a guard builds.
type Options struct {
	Node     *Node
	Issuers  []conf.Issuer
	Limits   *quota.Limits
	Quota    *quota.Route // of the route
	CORS     *cors.Policy // of the route; nil: none
	Previous *Guard       // of the route with this name; nil: none
}

// Compile compiles the guard of a route that has the setting mcp.
func Compile(r *conf.Route, o Options) (*Guard, error) {
	g := &Guard{
		node: o.Node, plain: o.Quota, cors: o.CORS, names: new(knownNames), extensions: map[string]*method{},
		maxBody: cmp.Or(int(r.MaxBody), defaultMaxBody), byStatus: r.MCP.Rejections == "status", require: r.Require,
	}
	if o.Previous != nil {
		g.names = o.Previous.names
	}
	for _, name := range r.MCP.Methods {
		g.extensions[name] = &method{name: name, call: true, extension: true}
	}
	g.compileDiscovery(r, o.Issuers)

	var err error
	g.free, err = o.Limits.CompileMessage(o.Quota, r, quota.Message{
		Free: true, Limit: r.MCP.Limit, LimitName: "mcp", Words: "free MCP messages",
	})
	for k, rules := range rulesOf(r.MCP) {
		err = errors.Join(err, g.tables[k].compile(kind(k), rules, r, &o))
	}
	return g, err
}

func rulesOf(m *conf.MCP) [numKinds]map[string]conf.MCPRule {
	return [...]map[string]conf.MCPRule{tool: m.Tools, prompt: m.Prompts, resource: m.Resources}
}

func (t *table) compile(k kind, rules map[string]conf.MCPRule, r *conf.Route, o *Options) error {
	t.kind, t.unlisted = k, &rule{quota: o.Quota}
	word := kinds[k].word
	for _, pattern := range slices.Sorted(maps.Keys(rules)) {
		settings := rules[pattern]
		counted, err := o.Limits.CompileMessage(o.Quota, r, quota.Message{
			Cost:  *cmp.Or(settings.Cost, &r.Cost.Each),
			Limit: settings.Limit, LimitName: word + ":" + pattern, Words: "the " + word + " " + pattern,
		})
		if err != nil {
			return err
		}
		t.add(&rule{MCPRule: settings, pattern: pattern, quota: counted})
	}
	return nil
}

// restricts reports whether some list differs from caller to caller.
func (g *Guard) restricts() bool {
	return g.tables[tool].restricts || g.tables[prompt].restricts || g.tables[resource].restricts
}
