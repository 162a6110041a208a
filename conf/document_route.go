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

	// Host name, *.example.com for all subdomains, or a list of them. Absent: any.
	Hosts Hosts `yaml:"host" role:"none" in:"file" empty:"name a host, or remove the key for any host"`

	// Methods. Absent: any.
	Methods []string `yaml:"methods" role:"none" in:"file"`

	// Headers that must have these values; * means any value.
	Headers map[string]string `yaml:"headers" role:"none" in:"file"`

	// Only for these tenants. Needs auth required or optional.
	Tenants []string `yaml:"tenants" role:"identity" in:"file,policy" optout:"[]"`

	// Only for tenants of these tiers.
	Tiers []string `yaml:"tiers" role:"identity" in:"file,policy" optout:"[]"`

	// The service that gets the requests. Required, unless the route has redirect, respond or maintenance.
	Service string `yaml:"service" role:"destination" in:"file"`

	// Redirect clients to another path or URL.
	Redirect *Redirect `yaml:"redirect" role:"traffic" in:"file"`

	// A fixed response.
	Respond *Respond `yaml:"respond" role:"traffic" in:"file"`

	// Return 503 to all callers, as in maintenance: 30m. The route can keep its service meanwhile.
	Maintained *Maintenance `yaml:"maintenance" role:"traffic" in:"file" optout:"none"`

	// Another service for some tenants or tiers.
	ServiceFor ServiceFor `yaml:"service_for" role:"destination" in:"file" optout:"{}"`

	// Send a share of the callers to other services, such as a canary. The assignment is sticky.
	Split []Split `yaml:"split" role:"destination" in:"file"`

	// Services that get a copy of each request, after the real one. Their responses are discarded, and no client waits
	// for them.
	Mirror []Mirror `yaml:"mirror" role:"traffic" in:"file"`

	// Prefix removed from the path; the service gets it in X-Forwarded-Prefix.
	Strip string `yaml:"strip" role:"destination" in:"file"`

	// Rewrite the service's own addresses in responses to the public ones. redirects changes host, scheme and stripped
	// prefix in Location, Content-Location and Refresh. cookies adds the stripped prefix to a cookie's Path.
	Rewrites []string `yaml:"rewrite_response" role:"none" in:"file" enum:"redirects|cookies" default:"[redirects]"`

	// Redirect plain HTTP requests permanently to HTTPS. Use it if other routes on the listener serve plain HTTP;
	// otherwise set the listener's redirect.
	HTTPSOnly bool `yaml:"https_only" role:"transport" in:"file,policy" json:",omitempty" optout:"false"`

	// required: a request without a valid credential gets 401. optional: a missing credential is accepted, an invalid
	// one gets 401. none: credentials are not checked. A route without a service and without conditions for callers
	// defaults to none.
	Auth string `yaml:"auth" role:"access" in:"file,policy" enum:"required|optional|none" default:"required"`

	// Who a caller without a credential is at a tenant's domain. anonymous: the same as at any host. tenant: the request
	// counts for that tenant's quota and usage, and with auth: none the service gets its id, as a storefront needs.
	// Anybody can send such a request. Absent: anonymous.
	Visitors string `yaml:"visitors" role:"traffic" in:"file" json:",omitempty" enum:"anonymous|tenant"`

	// Other places for the credential, because browsers cannot set a header on a WebSocket or an EventSource:
	// subprotocol, query or cookie. Add a name as in query:token; without one, the name is access_token. Default:
	// [subprotocol] with auth: required, else none.
	TokenFrom []string `yaml:"token_from" role:"identity" in:"file,policy"`

	// Permissions that the caller must have, all of them.
	Require []string `yaml:"require" role:"access,identity" in:"file,policy" optout:"[]"`

	// Name of the authorizer that must allow each request.
	Authorizer string `yaml:"authorizer" role:"access" in:"file,policy" json:",omitempty" optout:"''"`

	// CEL rule that must be true, or the request gets 403. It can use tenant, tier, subject, permissions, claims,
	// request.method, request.host, request.path and request.headers.
	Allow string `yaml:"allow" role:"access" in:"file,policy" json:",omitempty" lines:"true" optout:"''"`

	// Paths of stricter routes that this route serves on purpose without their access rules, as the error names them. It
	// changes no request. Imports write it where the source serves such paths.
	Opens []string `yaml:"opens" role:"none" in:"file" json:"-"`

	// An additional rate limit for this route.
	Limit *RouteLimit `yaml:"limit" role:"traffic" in:"file,policy" optout:"none"`

	// How much of the quota one request uses: a number, or a mapping that reads the cost from the response. 0 is free,
	// and is the default for routes without a service.
	Cost Cost `yaml:"cost" role:"traffic" in:"file,policy" default:"1" optout:"1"`

	// Treat the service as an MCP server. mcp: {} enables discovery, sessions, readable rejections and usage by tool.
	// Absent: none.
	MCP *MCP `yaml:"mcp" role:"access,identity,traffic" in:"file" json:",omitempty" optout:"none"`

	// How long the service may take to respond. Default: the service's timeout.request
	Timeout Duration `yaml:"timeout" role:"none" in:"file,policy" min:"1ms"`

	// With false, requests take no slot of the service's capacity, and never wait for one. Write it for uploads, long
	// polls and handlers that must see a disconnect. Default: true
	Queue *bool `yaml:"queue" role:"none" in:"file" json:",omitempty"`

	// Retry settings that replace the service's completely. Absent: the service's retry.
	Retry *Retry `yaml:"retry" role:"none" in:"file,policy"`

	// IP allow and deny lists of this route. With only allow, all other addresses are rejected. With deny, allow lists
	// the exceptions. No other allow list overrides this deny.
	IP IPLists `yaml:"ip" role:"access" in:"file,policy" optout:"{}"`

	// Largest request body; larger ones get 413. Absent: any size.
	MaxBody Size `yaml:"max_body" role:"traffic" in:"file,policy" min:"1B"`

	// Headers set on the request to the service; an empty value removes one.
	SetHeaders map[string]string `yaml:"set_headers" role:"traffic" in:"file,policy" optout:"{}"`

	// Changes to the request on its way to the service.
	Request *RequestChanges `yaml:"request" role:"traffic" in:"file" optout:"{}"`

	// Changes to the service's response on its way to the client.
	Response *ResponseChanges `yaml:"response" role:"traffic" in:"file" optout:"{}"`

	// Firewall settings of this route.
	WAF *RouteWAF `yaml:"waf" role:"traffic" in:"file,policy" optout:"{}"`

	// Limits on the content type, size and encoding of requests. Absent: the top-level accept.
	Accept *Accept `yaml:"accept" role:"traffic" in:"file,policy"`

	// CORS rules that replace the top-level ones completely. origins: [] allows no origin. Absent: the top-level cors.
	CORS *CORS `yaml:"cors" role:"traffic" in:"file,policy"`

	// Compression of this route's responses: on, off, or settings that replace the top-level ones completely. Absent:
	// the top-level compress.
	Compress *Compress `yaml:"compress" role:"none" in:"file,policy"`

	// Only in a RoutePolicy: the capacity of each Service behind its targets. In a file, set it on the service.
	Capacity *Capacity `yaml:"capacity" role:"none" in:"policy" json:",omitempty"`

	// Only in a RoutePolicy: the OpenAPI document of each Service behind its targets: auto, a path, or a mapping. In a
	// file, set it on the service.
	OpenAPI *PolicyOpenAPI `yaml:"openapi" role:"none" in:"policy" json:",omitempty"`

	GatewayRule *GatewayRule `json:"-" role:"none"` // nil: a route of the file

	SelfService bool `json:"-" role:"none"` // it is the route that self_service adds
}

// VisitorsAsTenant is the value of [Route.Visitors] that gives the visitors of a domain its tenant.
const VisitorsAsTenant = "tenant"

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

	// Share of the callers. They are assigned by tenant, by subject if they have no tenant, and by a cookie if they are
	// anonymous browsers. Raising the share keeps the callers that are already assigned. Absent: none.
	Weight Percent `yaml:"weight"`

	// Requests with these headers also go to the service, from any caller. * matches any value.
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
	if r.GatewayRule != nil {
		for i := range r.GatewayRule.Backends {
			names = append(names, r.GatewayRule.Backends[i].Route.Services()...)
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
