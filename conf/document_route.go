package conf

import (
	"maps"
	"slices"
)

// Route sends the requests that it matches to a service.
//
// Besides the tags of all settings (see [Document]), each field has these:
//
//	role  whether and how the setting protects: none, or the names of [Role] constants. A field without it has all
//	      roles, so any difference in it counts as protection.
//	in    where it may be set: "file", or "file,policy" if a RoutePolicy may have it, too. Such a setting must not name
//	      a file or a service, because the author of a policy must reach nothing outside its namespace.
type Route struct {
	// Name in logs and metrics. Default: its methods, host and path.
	Name string `yaml:"name" role:"none" in:"file"`

	// /exact, /prefix/*, or with {segments}: /orgs/{org}/items/*.
	Path string `yaml:"path" role:"none" in:"file" need:"true"`

	// Host name, *.example.com for every name below, or a list of them. Absent: any.
	Hosts Hosts `yaml:"host" role:"none" in:"file" empty:"name a host, or remove the key for any host"`

	// Methods. Absent: any.
	Methods []string `yaml:"methods" role:"none" in:"file"`

	// Headers that must have these values; * means any value.
	Headers map[string]string `yaml:"headers" role:"none" in:"file"`

	// Only for these tenants. Needs auth required or optional.
	Tenants []string `yaml:"tenants" role:"identity" in:"file,policy"`

	// Only for tenants of these tiers.
	Tiers []string `yaml:"tiers" role:"identity" in:"file,policy"`

	// The service that gets the requests. Required, unless the route has redirect, respond or maintenance.
	Service string `yaml:"service" role:"destination" in:"file"`

	// Sends clients to another path or URL.
	Redirect *Redirect `yaml:"redirect" role:"traffic" in:"file"`

	// A fixed response.
	Respond *Respond `yaml:"respond" role:"traffic" in:"file"`

	// Returns 503 to everybody, as in maintenance: 30m. The service may stay in the route meanwhile.
	Maintained *Maintenance `yaml:"maintenance" role:"traffic" in:"file"`

	// Another service for some tenants or tiers.
	ServiceFor ServiceFor `yaml:"service_for" role:"destination" in:"file"`

	// Other services for a part of the callers, such as a new version. The assignment is sticky.
	Split []Split `yaml:"split" role:"destination" in:"file"`

	// Services that get a copy of each request, after the real one. Their responses are discarded, and no client waits
	// for them.
	Mirror []Mirror `yaml:"mirror" role:"traffic" in:"file"`

	// Prefix removed from the path; the service gets it in X-Forwarded-Prefix.
	Strip string `yaml:"strip" role:"destination" in:"file"`

	// Which of the service's own addresses in its responses are changed into those that clients use: redirects
	// (Location, Content-Location, Refresh) by host, scheme and strip; cookies (their Path) by strip.
	// Reason for the default: a client that follows a redirect must reach the service again.
	Rewrites []string `yaml:"rewrite_response" role:"none" in:"file" enum:"redirects|cookies" default:"[redirects]"`

	// Requests that did not come by HTTPS get a permanent redirect to it, as from a listener with redirect. For a
	// listener on which other routes serve plain requests.
	HTTPSOnly bool `yaml:"https_only" role:"transport" in:"file,policy" json:",omitempty"`

	// required: 401 without a valid credential; optional: a missing credential is accepted, an invalid one gets 401;
	// none: credentials are not checked. A route without a service and without conditions for callers has none.
	// Reason for the default: a route is open only by an explicit decision.
	Auth string `yaml:"auth" role:"access" in:"file,policy" enum:"required|optional|none" default:"required"`

	// Where a credential may be besides the header, because pages cannot set a header for a WebSocket or an
	// EventSource: subprotocol, query or cookie, with a name as in query:token, or without one for access_token.
	// Default: [subprotocol] with auth: required, else none.
	TokenFrom []string `yaml:"token_from" role:"identity" in:"file,policy"`

	// Permissions that the caller must have, all of them.
	Require []string `yaml:"require" role:"access,identity" in:"file,policy"`

	// The authorizer that is asked whether a request may pass.
	Authorizer string `yaml:"authorizer" role:"access" in:"file,policy" json:",omitempty"`

	// Rule in CEL that must be true, or the request gets 403. It knows tenant, tier, subject, permissions, claims,
	// request.method, request.host, request.path and request.headers.
	Allow string `yaml:"allow" role:"access" in:"file,policy" json:",omitempty" lines:"true"`

	// A further rate limit for this route.
	Limit *RouteLimit `yaml:"limit" role:"traffic" in:"file,policy"`

	// How much of the quota one request uses: a number, or where its response says it. 0 uses nothing, which holds for
	// routes without a service.
	// Reason for the default: one request counts as one.
	Cost Cost `yaml:"cost" role:"traffic" in:"file,policy" default:"1"`

	// The service is an MCP server: mcp: {} gives discovery, sessions, readable rejections and usage by tool. Absent:
	// requests are not read as MCP.
	MCP *MCP `yaml:"mcp" role:"access,identity,traffic" in:"file" json:",omitempty"`

	// How long the service may take to respond. Default: the service's timeout.request
	Timeout Duration `yaml:"timeout" role:"none" in:"file,policy" min:"1ms"`

	// When a failed request of this route is retried. It replaces the service's retry completely. Absent: as the
	// service says.
	Retry *Retry `yaml:"retry" role:"none" in:"file,policy"`

	// Address lists of this route. allow alone admits only its networks. Beside deny, it names the exceptions; no
	// other allow list admits an address that is denied here.
	IP IPLists `yaml:"ip" role:"access" in:"file,policy"`

	// Largest request body; larger ones get 413. Absent: any size.
	MaxBody Size `yaml:"max_body" role:"traffic" in:"file,policy" min:"1B"`

	// Headers set on the request to the service; an empty value removes one.
	SetHeaders map[string]string `yaml:"set_headers" role:"traffic" in:"file,policy"`

	// Changes to the request on its way to the service.
	Request *RequestChanges `yaml:"request" role:"traffic" in:"file"`

	// Changes to the service's response on its way to the client.
	Response *ResponseChanges `yaml:"response" role:"traffic" in:"file"`

	// Firewall settings of this route.
	WAF *RouteWAF `yaml:"waf" role:"traffic" in:"file,policy"`

	// What a request may look like. Absent: the top-level accept.
	Accept *Accept `yaml:"accept" role:"traffic" in:"file,policy"`

	// Cross-origin rules of this route, which replace the top-level ones completely. Absent: the top-level cors;
	// origins: [] for none.
	CORS *CORS `yaml:"cors" role:"traffic" in:"file,policy"`

	// Compression of this route's responses: on, off, or settings that replace the top-level ones completely. Absent:
	// the top-level compress.
	Compress *Compress `yaml:"compress" role:"none" in:"file,policy"`

	// Only in a RoutePolicy: the capacity of each Service behind its targets. A file has it at the service.
	Capacity *Capacity `yaml:"capacity" role:"none" in:"policy" json:",omitempty"`

	// Only in a RoutePolicy: the OpenAPI document of each Service behind its targets: auto, a path, or a mapping. A
	// file has it at the service.
	OpenAPI *PolicyOpenAPI `yaml:"openapi" role:"none" in:"policy" json:",omitempty"`

	Rule *Rule `json:"-" role:"none"` // nil: a route of the file

	SelfService bool `json:"-" role:"none"` // it is the route that self_service adds
}

// ServiceFor chooses another service by tenant, then by tier.
type ServiceFor struct {
	// Service by tenant.
	Tenants map[string]string `yaml:"tenants"`

	// Service by tier.
	Tiers map[string]string `yaml:"tiers"`
}

// Split sends a part of a route's requests to another service. Callers that service_for names are not affected.
type Split struct {
	// The service that gets them.
	Service string `yaml:"service" need:"true"`

	// Share of the callers: tenants, or subjects without a tenant, or anonymous browsers, which get a cookie. A larger
	// share keeps all callers of the smaller one. Absent: none.
	Weight Percent `yaml:"weight"`

	// Requests with these headers get the service, too, whoever sends them; * means any value.
	Headers map[string]string `yaml:"headers"`
}

// Services returns the names of all services that may get requests of the route.
func (r *Route) Services() []string {
	var names []string
	if r.Service != "" {
		names = append(names, r.Service)
	}
	for _, other := range []map[string]string{r.ServiceFor.Tenants, r.ServiceFor.Tiers} {
		names = slices.AppendSeq(names, maps.Values(other))
	}
	for _, s := range r.Split {
		names = append(names, s.Service)
	}
	if r.Rule != nil {
		for i := range r.Rule.Backends {
			names = append(names, r.Rule.Backends[i].Route.Services()...)
		}
	}
	return names
}

// Receivers is [Route.Services] with the services that get copies.
func (r *Route) Receivers() []string {
	names := r.Services()
	for _, m := range r.Mirror {
		names = append(names, m.Service)
	}
	return names
}
