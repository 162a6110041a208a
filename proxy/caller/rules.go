package caller

import (
	"net/http"
	"slices"
	"strings"
	"time"

	"sluice/conf"
	"sluice/proxy/cors"
	"sluice/proxy/weblogin"
	"sluice/telemetry"
	"sluice/tenant/auth"
)

// Rules are the compiled settings by which callers are identified. They do not change once a request sees them.
type Rules struct {
	Verifier *auth.Verifier
	Logins   weblogin.Apps // nil: browsers do not log in
	Routes   []*Route      // by the router's indexes
	Directory

	Providers auth.Providers // by which the makers of API keys are named

	audiences map[string]*auth.Verifier // of the routes with audiences of their own; nil: none has

	domains *auth.Domains // nil: none
	metrics *telemetry.Metrics

	keyHeader        string // canonical; "": no API keys
	keyPrefix        string // "": no API keys
	hasIssuers       bool
	namedBy          []string      // where the authorizers that name callers take credentials from; nil: no route has one
	tokensInRequests bool          // some route takes tokens from queries or cookies
	tokenParameters  []string      // of queries, in which some route takes tokens
	keepExpired      bool          // streams continue after their token has expired
	leeway           time.Duration // the largest of all issuers
}

// NewRules returns the rules of a configuration, without its verifier, applications and routes.
func NewRules(settings *conf.Auth, domains *auth.Domains, metrics *telemetry.Metrics) Rules {
	r := Rules{
		Providers: auth.ProvidersOf(settings), domains: domains, metrics: metrics,
		hasIssuers: len(settings.Issuers) > 0, keepExpired: settings.ExpiredStreams == "keep",
	}
	if k := settings.APIKeys; k != nil {
		r.keyHeader, r.keyPrefix = http.CanonicalHeaderKey(k.Header), k.Prefix
	}
	for _, issuer := range settings.Issuers {
		r.leeway = max(r.leeway, issuer.Leeway.Std())
	}
	return r
}

// KeyHeader returns the canonical name of the field for API keys, or "" if there are none.
func (r *Rules) KeyHeader() string { return r.keyHeader }

// HasNamingRoutes reports whether the authorizer of some route names the caller.
func (r *Rules) HasNamingRoutes() bool { return r.namedBy != nil }

// KeySets returns the key sets that verify tokens.
func (r *Rules) KeySets() []string {
	urls := append(r.Verifier.KeySets(), r.Logins.KeySets()...)
	slices.Sort(urls)
	return slices.Compact(urls)
}

// PublicPath returns a path without the secrets of API keys.
func (r *Rules) PublicPath(path string) string {
	if r.keyPrefix == "" {
		return path
	}
	return auth.WithoutSecrets(path, r.keyPrefix)
}

// PublicQuery returns a query without API keys and without the parameters in which any route accepts a credential.
func (r *Rules) PublicQuery(query string) string {
	return auth.WithoutPairs(query, '&', func(name, value string) bool {
		return r.containsKey(value) || slices.Contains(r.tokenParameters, name)
	})
}

// wantsIdentity reports whether any of the routes with these indexes looks at credentials.
func (r *Rules) wantsIdentity(indexes []int) bool {
	return slices.ContainsFunc(indexes, func(i int) bool { return r.Routes[i].Mode != Ignored })
}

// Mode is how a route treats credentials.
type Mode uint8

// Modes of routes.
const (
	Required Mode = iota // the zero value denies
	Optional
	Ignored
)

// Route has the conditions of one route for its callers.
type Route struct {
	Mode  Mode
	Login *weblogin.App // whose sessions count; nil: none
	CORS  *cors.Policy  // nil: none

	// VisitorsAsTenant says that a caller without an identity has the tenant whose domain the host is.
	VisitorsAsTenant bool

	// ByAuthorizer says that the route's authorizer names the caller. Mode is then Ignored.
	ByAuthorizer bool
	needsName    bool // it must name one

	name, path      string
	audience        string              // see audienceOf
	locations       auth.TokenLocations // where credentials may be, besides the header
	require         []string
	requiresScope   bool        // a token's permissions count only within its scope
	insufficient    *auth.Error // rejects a caller without require
	tenants, tiers  []string    // that a rule of the Gateway API admits; none: all
	selfServicePath string      // "": the route is not that of self-service
}

// CompileRoute compiles the conditions of a route that has a CORS policy, or nil. The caller adds it to Routes.
func (r *Rules) CompileRoute(doc *conf.Document, settings *conf.Route, policy *cors.Policy) *Route {
	rt := &Route{
		VisitorsAsTenant: settings.Visitors == conf.VisitorsAsTenant,

		CORS: policy, name: settings.Name, path: settings.Path, audience: audienceOf(settings),
		locations: tokenLocations(settings), require: settings.Require,
		requiresScope: settings.MCP != nil && settings.MCP.RequireScope,
	}
	switch {
	case settings.RefusesEverybody():
		rt.Mode, rt.require = Ignored, nil
	case doc.NamesCallers(settings.Authorizer):
		rt.Mode, rt.ByAuthorizer = Ignored, true
		rt.needsName = settings.Auth != "none" && settings.Auth != "optional"
		r.addNamedBy(doc.Authorizers[settings.Authorizer].Credential)
	case settings.Auth == "none":
		rt.Mode = Ignored
	case settings.Auth == "optional":
		rt.Mode = Optional
	}
	if len(rt.require) > 0 {
		rt.insufficient = auth.Insufficient(rt.require)
	}
	if settings.GatewayRule != nil { // the router chooses no route of the file that is for others
		rt.tenants, rt.tiers = settings.Tenants, settings.Tiers
	}
	if settings.SelfService {
		rt.selfServicePath = doc.SelfService.Path
	}
	r.tokensInRequests = r.tokensInRequests || len(rt.locations.Query)+len(rt.locations.Cookies) > 0
	for _, name := range rt.locations.Query {
		if !slices.Contains(r.tokenParameters, name) {
			r.tokenParameters = append(slices.Clip(r.tokenParameters), name) // earlier rules share the list
		}
	}
	return rt
}

// admits reports whether the route is for a tenant and its tier.
func (r *Route) admits(tenant, tier string) bool {
	isAmong := func(names []string, name string) bool { return len(names) == 0 || slices.Contains(names, name) }
	return isAmong(r.tenants, tenant) && isAmong(r.tiers, tier)
}

// tokenLocations returns where a route accepts credentials besides the header. If a route requires a credential, a
// WebSocket may always have it in a subprotocol, because only the page's own script can put it there.
func tokenLocations(r *conf.Route) (p auth.TokenLocations) {
	p.Subprotocol = r.TokenFrom == nil && (r.Auth == "" || r.Auth == "required")
	for _, at := range r.TokenFrom {
		kind, name, named := strings.Cut(at, ":")
		if !named {
			name = "access_token" // as in RFC 6750 §2.3
		}
		switch kind {
		case "subprotocol":
			p.Subprotocol = true
		case "query":
			p.Query = append(p.Query, name)
		case "cookie":
			p.Cookies = append(p.Cookies, name)
		}
	}
	return p
}
