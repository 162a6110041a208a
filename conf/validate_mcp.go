package conf

import (
	"slices"
	"strings"
)

// mcp checks the routes of MCP servers.
func (v *validator) mcp() {
	var index *routeIndex
	for i := range v.doc.Routes {
		rt, route := &v.doc.Routes[i], indexPath("routes", i)
		path := route + ".mcp"
		if rt.MCP == nil || v.broken(route) || v.broken(path) {
			continue
		}
		if index == nil {
			index = newRouteIndex(v.doc.Routes)
		}
		v.mcpRoute(route, rt)
		v.mcpOtherSpelling(route, rt, index)
		v.mcpAudience(path, rt)
		v.mcpUnlistedTools(path+".tools", rt.MCP.Tools)
		v.mcpLimit(path+".limit", rt.MCP.Limit)
		v.mcpMethods(path+".methods", rt.MCP.Methods)
		for key, rules := range rt.MCP.ruleTables() {
			for at, name := range members(path+"."+key, rules) {
				v.mcpRule(at, name, rules[name], rt)
				v.mcpCoveredRule(at, name, rules)
			}
		}
	}
}

// mcpRoute rejects the settings of a route that do not go with mcp.
func (v *validator) mcpRoute(path string, rt *Route) {
	if rt.Service == "" && rt.Maintained == nil {
		v.errorf(path+".mcp", "add service, or remove mcp", "the route has no MCP server")
	}
	if rt.MeteredCost().From != "" {
		v.errorf(path+".mcp", "write a number as the cost, here or for each tool",
			"the cost of an MCP call cannot come from its response")
	}
	if changes := rt.Request; changes != nil && (changes.Body != nil || changes.Method != "") {
		v.errorf(path+".request", "remove request.body and request.method",
			"the MCP server would get another message than the one that was checked")
	}
}

// mcpOtherSpelling rejects a path whose form with or without a trailing slash reaches the same service unchecked.
// Most servers take both for their endpoint, or redirect from one to the other.
func (v *validator) mcpOtherSpelling(path string, rt *Route, index *routeIndex) {
	if !strings.HasPrefix(rt.Path, "/") || strings.HasSuffix(rt.Path, "*") || v.broken(path+".path") {
		return
	}
	spelling, hadSlash := strings.CutSuffix(samplePath(rt.Path), "/")
	if !hadSlash {
		spelling += "/"
	}
	unchecked := func(other *Route) bool { return other.MCP == nil && other.Service == rt.Service }
	if i := index.inPlaceOf(rt, spelling, unchecked); i >= 0 && spelling != "" {
		v.errorf(path+".path", "write "+strings.TrimSuffix(rt.Path, "/")+"/*",
			"%s sends %s to the same service without the checks of mcp", v.routeAt(i, path+".path"), spelling)
	}
}

func (v *validator) mcpAudience(path string, rt *Route) {
	audiences, hasIssuers := rt.MCP.Audience, len(v.doc.Auth.Issuers) > 0
	v.unique(path+".audience", audiences, same)
	takesTokens := func(r Route) bool { return r.MCP == nil && !r.SelfService && r.Auth != "none" }
	switch {
	case v.doc.NamesCallers(rt.Authorizer):
		if len(audiences) > 0 || rt.MCP.RequireScope {
			v.errorf(path, "remove audience and require_scope", "the authorizer names the caller, so no token is verified")
		}
	case len(audiences) > 0 && rt.Auth == "none":
		v.errorf(path+".audience", "write auth: required or auth: optional, or remove this",
			"with auth: none credentials are not looked at")
	case len(audiences) > 0 && !hasIssuers && !v.broken("auth.issuers"):
		v.errorf(path+".audience", "add auth.issuers, or remove this", "no issuer is trusted")
	case len(audiences) == 0 && hasIssuers && rt.Auth != "none" && slices.ContainsFunc(v.doc.Routes, takesTokens):
		v.warnf(path, "add audience: the URL of this MCP server, or the issuer's audience to share its tokens",
			"tokens for the other routes open this MCP server, and the reverse")
	}
}

// mcpUnlistedTools warns when some tools are restricted, and nothing says who may call those without a rule.
func (v *validator) mcpUnlistedTools(path string, tools map[string]MCPRule) {
	unlisted := tools["*"]
	if unlisted.Restricts() || v.given(keyPath(path, "*")+".deny") {
		return
	}
	for _, rule := range tools {
		if rule.Restricts() {
			v.advisef(path, `add "*": {deny: true}, or deny: false if no tool runs other tools`,
				"unless you deny the tools without a rule, one like FastMCP's call_tool can run the restricted ones")
			return
		}
	}
}

func (v *validator) mcpMethods(path string, methods []string) {
	v.unique(path, methods, same)
	for at, method := range v.texts(path, methods) {
		family, _, _ := strings.Cut(strings.ToLower(method), "/")
		if slices.Contains([]string{"tools", "prompts", "resources"}, family) {
			v.invalid(at, method, "is no method of an extension", "write a rule in "+family)
		}
	}
}

// mcpLimit checks a limit that counts messages. l may be nil.
func (v *validator) mcpLimit(path string, l *RouteLimit) {
	if l == nil || v.broken(path) {
		return
	}
	v.limit(path, &l.Limit)
	for _, key := range []string{"budget", "cost"} {
		if v.given(path + "." + key) {
			v.errorf(path+"."+key, "write requests", "this limit counts each message as one")
		}
	}
	if l.Mode == ModeShadow {
		v.errorf(path+".mode", "remove it", "only the limits of tiers and routes have a shadow mode")
	}
	v.limitKey(path+".by", l.By, false)
	if len(l.Tiers) > 0 && l.By != "tenant" && l.By != "subject" {
		v.errorf(path+".tiers", "write by: tenant or by: subject", "tenants of several tiers share a limit by %s", l.By)
	}
	for at, tier := range members(path+".tiers", l.Tiers) {
		v.reference(at, tier, "tier", sortedKeys(v.doc.Tiers))
		v.budget(at, l.Tiers[tier], &Cost{Each: 1})
	}
}

func (v *validator) mcpRule(path, name string, rule MCPRule, rt *Route) {
	if name == "" || strings.Contains(strings.TrimSuffix(name, "*"), "*") {
		v.keyErrorf(path, "write a name, or its beginning as in delete_*", "a * may stand only at the end of a name")
	}
	for at, tier := range v.texts(path+".tiers", rule.Tiers) {
		v.reference(at, tier, "tier", sortedKeys(v.doc.Tiers))
	}
	for key, list := range rule.conditions() {
		v.unique(path+"."+key, list, same)
		if len(list) > 0 && rt.Auth == "none" {
			v.errorf(path+"."+key, "write auth: required or auth: optional, or remove this",
				"with auth: none the caller is not known")
		}
	}
	if rule.StepUp && len(rule.Require) == 0 {
		v.errorf(path+".step_up", "add require, or remove this", "there is no permission to ask for")
	}
	if rule.Cost != nil {
		call := *rt
		call.Cost = Cost{Each: *rule.Cost}
		if len(rule.Tiers) > 0 {
			call.Tiers = rule.Tiers
		}
		v.fixedCost(path, &call)
	}
	v.mcpLimit(path+".limit", rule.Limit)
	for _, tier := range sortedKeys(v.doc.Tiers) {
		if rule.Limit != nil && len(v.doc.Tiers[tier].enforced()) >= MaxTierLimits {
			v.errorf(path+".limit", "remove this limit, or one of the tier",
				"the tier %s has %d limits, which leaves no room for another", tier, MaxTierLimits)
		}
	}
}

func (r *MCPRule) conditions() map[string][]string {
	return map[string][]string{"tenants": r.Tenants, "tiers": r.Tiers, "require": r.Require}
}

// mcpCoveredRule warns when a rule takes names from a pattern, and lacks a kind of condition that the pattern has.
func (v *validator) mcpCoveredRule(path, name string, rules map[string]MCPRule) {
	own := rules[name]
	for _, pattern := range sortedKeys(rules) {
		prefix, isPattern := strings.CutSuffix(pattern, "*")
		if !isPattern || pattern == name || !strings.HasPrefix(name, prefix) || own.Deny {
			continue
		}
		wider := rules[pattern]
		for key, list := range wider.conditions() {
			if len(list) > 0 && !v.given(path+"."+key) {
				v.warnf(path, "repeat "+key+" here, or write "+key+": []",
					"only the most specific rule applies, so %s of %q does not", key, pattern)
			}
		}
	}
}
