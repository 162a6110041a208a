package conf

import (
	"slices"
	"strings"
)

// MCP makes a route that of a server of the Model Context Protocol. docs/guides/mcp.md has examples.
type MCP struct {
	// Rules for tools, by name. A name may end in *. Only the most specific rule applies. A tool without a rule has the
	// route's conditions and cost; "*": {deny: true} denies all such tools.
	Tools map[string]MCPRule `yaml:"tools"`

	// Rules for prompts, by name, like those for tools.
	Prompts map[string]MCPRule `yaml:"prompts"`

	// Rules for resources, by URI, like those for tools.
	Resources map[string]MCPRule `yaml:"resources"`

	// Audience of this route's tokens, or a list of them. It replaces the audiences in auth.issuers. Tokens for other
	// routes then get 401 here, and this route's tokens get 401 elsewhere, unless auth.issuers has their audience, too.
	// Absent: the audiences in auth.issuers.
	Audience OneOrMore `yaml:"audience"`

	// A permission of a bearer token counts only if it is also in the token's scope or scp claim. Auth0 lists all
	// permissions of the user, whichever of them the user has granted to the client. Write false if your permissions
	// are no scopes. Absent: true if the route or one of its rules has require, and an issuer has a permissions_claim
	// that ends in permissions.
	RequireScope bool `yaml:"require_scope" json:",omitempty"`

	// Extension methods that are also forwarded, at the route's cost. Other unknown methods are rejected. Absent: none.
	Methods []string `yaml:"methods"`

	// Rate limit for free messages: initialization, lists, notifications and streams. Default: 600 requests a minute
	// for each subject
	// Reason for the default: enough for a hundred new connections a minute.
	Limit *RouteLimit `yaml:"limit" default:"{requests: 600, per: 1m, by: subject}"`

	// Form of a rejection. result: status 200 with a text for the model. status: the HTTP status, such as 429.
	// Reason for the default: models see no status, and some clients disconnect after an HTTP error.
	Rejections string `yaml:"rejections" enum:"result|status" default:"result"`
}

// MCPRule has the conditions and the cost of a tool, a prompt or a resource.
type MCPRule struct {
	// How much of the quota one call uses. Absent: the route's cost.
	Cost *int64 `yaml:"cost" min:"0" max:"2147483647"`

	// An additional rate limit. Every forwarded call counts as one, even if it fails. All names that match the rule
	// share it.
	Limit *RouteLimit `yaml:"limit"`

	// Only for these tenants.
	Tenants []string `yaml:"tenants"`

	// Only for tenants of these tiers.
	Tiers []string `yaml:"tiers"`

	// Permissions that the caller must have, all of them.
	Require []string `yaml:"require"`

	// List the name even to callers that lack the required permissions, so that clients can ask for them when a call
	// needs them.
	StepUp bool `yaml:"step_up"`

	// Reject all calls.
	Deny bool `yaml:"deny"`
}

// Restricts reports whether the rule keeps some callers out.
func (r *MCPRule) Restricts() bool { return r.Deny || len(r.Tenants)+len(r.Tiers)+len(r.Require) > 0 }

// ruleTables returns the tables of rules by their keys.
func (m *MCP) ruleTables() map[string]map[string]MCPRule {
	return map[string]map[string]MCPRule{"tools": m.Tools, "prompts": m.Prompts, "resources": m.Resources}
}

// deriveMCP fills in the defaults of require_scope and of the limits, if the route has mcp.
func (d *Document) deriveMCP(path string, rt *Route) {
	m := rt.MCP
	if m == nil {
		return
	}
	if !d.given[path+".require_scope"] {
		m.RequireScope = d.mayExceedConsent(rt)
	}
	if m.Limit != nil {
		d.deriveLimit(path+".limit", &m.Limit.Limit)
	}
	for key, rules := range m.ruleTables() {
		for name, rule := range rules {
			if rule.Limit != nil {
				d.deriveLimit(keyPath(path+"."+key, name)+".limit", &rule.Limit.Limit)
			}
		}
	}
}

// mayExceedConsent reports whether an MCP route requires permissions that may come from a claim such as Auth0's, which
// does not show what the user has granted. The roles of Keycloak and Entra ID are no scopes, and are in other claims.
func (d *Document) mayExceedConsent(rt *Route) bool {
	requires := len(rt.Require) > 0
	for _, rules := range rt.MCP.ruleTables() {
		for _, rule := range rules {
			requires = requires || len(rule.Require) > 0
		}
	}
	isOfUser := func(claim string) bool { return strings.HasSuffix(claim, "permissions") } // also after a namespace
	ignoresConsent := func(is Issuer) bool { return slices.ContainsFunc(is.PermissionsClaim, isOfUser) }
	takesTokens := rt.Auth != "none" && !d.NamesCallers(rt.Authorizer)
	return requires && takesTokens && slices.ContainsFunc(d.Auth.Issuers, ignoresConsent)
}
