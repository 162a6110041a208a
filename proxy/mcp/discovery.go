package mcp

import (
	"errors"
	"slices"
	"strings"

	"sluice/conf"
	"sluice/internal/must"
	"sluice/proxy/inbound"
	"sluice/proxy/reject"
	"sluice/tenant/auth"
)

// MetadataPath precedes the path of a resource in the URL of its metadata (RFC 9728 §3.1).
const MetadataPath = "/.well-known/oauth-protected-resource"

// ResourcePath returns the path of the resource whose metadata has this path. ok is false if it is no such path.
func ResourcePath(path string) (resource string, ok bool) {
	resource, ok = strings.CutPrefix(path, MetadataPath)
	return resource, ok && (resource == "" || resource[0] == '/')
}

func (g *Guard) compileDiscovery(r *conf.Route, issuers []conf.Issuer) {
	if r.Auth == "none" {
		return
	}
	// Clients log in at the first issuer, so those with the route's audience come first.
	hasOtherAudience := func(is conf.Issuer) bool { return !slices.Contains(r.MCP.Audience, is.Audience) }
	preferred := slices.DeleteFunc(slices.Clone(issuers), hasOtherAudience)
	for _, is := range slices.Concat(preferred, issuers) {
		url := strings.Replace(is.Issuer, "{tenantid}", "organizations", 1) // where users of Entra ID choose theirs
		isURL := strings.HasPrefix(url, "https://") || strings.HasPrefix(url, "http://")
		if isURL && !slices.Contains(g.issuers, url) {
			g.issuers = append(g.issuers, url)
		}
	}
	// Lists hide a tool from a token without its permissions, so a client would never come to ask for them.
	g.scopes = scopesOf(r.Require, nil)
	for _, rules := range rulesOf(r.MCP) {
		for _, rule := range rules {
			if !rule.StepUp && !rule.Deny {
				g.scopes = scopesOf(g.scopes, rule.Require)
			}
		}
	}
}

// scopesOf returns the permissions of two lists that a client can ask for, sorted.
func scopesOf(some, others []string) []string {
	isNoScope := func(permission string) bool { // RFC 6749 §3.3
		isOdd := func(c rune) bool { return c <= ' ' || c > '~' || c == '"' || c == '\\' }
		return permission == "offline_access" || strings.ContainsFunc(permission, isOdd)
	}
	all := slices.DeleteFunc(slices.Concat(some, others), isNoScope)
	slices.Sort(all)
	return slices.Compact(all)
}

func scopeParameter(scopes []string) string {
	if len(scopes) == 0 {
		return ""
	}
	return `, scope="` + strings.Join(scopes, " ") + `"`
}

// Metadata returns the protected resource metadata (RFC 9728 §2) for a path of the route at the request's origin, or
// nil if the route takes no tokens. Clients compare the resource with the URL that they use.
func (g *Guard) Metadata(origin *inbound.Origin, path string) []byte {
	if g.issuers == nil {
		return nil
	}
	return must.JSON(struct {
		Resource string   `json:"resource"`
		Servers  []string `json:"authorization_servers"`
		Scopes   []string `json:"scopes_supported,omitempty"`
		Methods  []string `json:"bearer_methods_supported"`
	}{origin.Scheme + "://" + origin.Host + path, g.issuers, g.scopes, []string{"header"}})
}

// quoted escapes what a normalised path may have, and a quoted string may not.
var quoted = strings.NewReplacer(`"`, "%22", `\`, "%5C")

// withGrantedScopes returns the challenge of a rejection. One for missing permissions also names the scopes that the
// token has, because clients ask for exactly those of the challenge (MCP 2025-11-25, "Scope Challenge Handling").
func (x *Exchange) withGrantedScopes(rej *reject.Rejection) string {
	missing, ok := errors.AsType[*auth.Error](rej.Cause)
	if !ok || missing.Reason != auth.ReasonMissingScope {
		return rej.Challenge
	}
	return auth.Challenge(auth.Insufficient(scopesOf(missing.Scope, x.Caller.Identity.Scopes)))
}

// completeChallenge adds where to log in, and for which scopes unless the challenge has some.
func (g *Guard) completeChallenge(challenge string, head *inbound.Head) string {
	if g.issuers == nil {
		return challenge
	}
	if !strings.Contains(challenge, `, scope="`) {
		challenge += scopeParameter(g.scopes)
	}
	path := head.Path
	if path == "/" {
		path = ""
	}
	url := head.Origin.Scheme + "://" + head.Origin.Host + MetadataPath + path
	return challenge + `, resource_metadata="` + quoted.Replace(url) + `"`
}
