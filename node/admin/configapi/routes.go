package configapi

import (
	"cmp"
	"context"
	"net/http"
	"net/netip"
	"net/url"
	"strings"

	"sluice/node/admin/api"
	"sluice/tenant/auth"
	"sluice/tenant/store"
)

// Routing gives access to routes, services and their endpoints.
type Routing interface {
	Routes() []Route // in order of precedence
	// Which returns the route that would serve a request, and which conditions the others miss.
	Which(*RouteQuery) RouteMatch
	// Services returns the services of the configuration, with the state of their endpoints on each node that responds.
	Services(context.Context) (all []Service, nodes, missing []string)
}

// Route is a route of the current configuration.
type Route struct {
	Name       string            `json:"name"`
	Location   string            `json:"place"`          // file and line in the configuration
	Host       string            `json:"host,omitempty"` // with commas between several
	Path       string            `json:"path"`
	Methods    []string          `json:"methods,omitempty"`
	Headers    map[string]string `json:"headers,omitempty"`
	Tenants    []string          `json:"tenants,omitempty"`
	Tiers      []string          `json:"tiers,omitempty"`
	Service    string            `json:"service"`
	ServiceFor *ServiceFor       `json:"service_for,omitempty"`
	Split      []Split           `json:"split,omitempty"`
	Mirrors    []string          `json:"mirrors,omitempty"` // services that get copies
	Answer     *DirectResponse   `json:"answer,omitempty"`  // absent: a service responds
	HTTPSOnly  bool              `json:"https_only,omitempty"`
	Auth       string            `json:"auth"`
	Require    []string          `json:"require,omitempty"` // permissions
	Authorizer string            `json:"authorizer,omitempty"`
	Rule       string            `json:"rule,omitempty"` // the route's "allow" expression, with variables not expanded
	MCP        bool              `json:"mcp,omitempty"`
	Limit      *RouteLimit       `json:"limit,omitempty"`
	Cost       int64             `json:"cost"`
	CostFrom   string            `json:"cost_from,omitempty"`
	TimeoutMS  float64           `json:"timeout_ms"`
	MaxBody    int64             `json:"max_body_bytes,omitempty"`
	Strip      string            `json:"strip,omitempty"`
	Firewall   string            `json:"firewall"` // off, detect or block
	Origins    []string          `json:"cors_origins,omitempty"`
	Deny       []netip.Prefix    `json:"deny,omitempty"`
	Allow      []netip.Prefix    `json:"allow,omitempty"`

	RequestChanges  []string `json:"request_changes,omitempty"`  // the changed parts, such as path or body
	ResponseChanges []string `json:"response_changes,omitempty"` // likewise
	Compress        bool     `json:"compress,omitempty"`
}

// DirectResponse is what the gateway returns in place of a service.
type DirectResponse struct {
	Kind       string  `json:"kind"` // redirect, respond or maintenance, as in the configuration
	Status     int     `json:"status"`
	To         string  `json:"to,omitempty"` // target of a redirect, with its placeholders
	RetryAfter float64 `json:"retry_after_seconds,omitempty"`
}

// ServiceFor maps tenants and tiers to the services that get their requests instead of the route's own service.
type ServiceFor struct {
	Tenants map[string]string `json:"tenants,omitempty"`
	Tiers   map[string]string `json:"tiers,omitempty"`
}

// Split is another service for a part of the callers.
type Split struct {
	Service string            `json:"service"`
	Share   float64           `json:"share"` // 0 to 1
	Headers map[string]string `json:"headers,omitempty"`
}

// RouteLimit is a route's own limit.
type RouteLimit struct {
	store.Limit
	By   string `json:"by"`
	Mode string `json:"mode,omitempty"`
	Unit string `json:"unit,omitempty"`
}

// RouteQuery describes a request for a test of routing.
type RouteQuery struct {
	Method, Host, Path string // the path is escaped and has no query
	Query              string
	Header             http.Header
	Tenant, Tier       string // the tier in the credential
	Permissions        []string
}

// RouteMatch is the result of such a test.
type RouteMatch struct {
	Path          string          `json:"path"`           // after normalisation
	Tier          string          `json:"tier,omitempty"` // that applies to the caller
	Route         string          `json:"route,omitempty"`
	Service       string          `json:"service,omitempty"`
	ServiceReason string          `json:"service_reason,omitempty"` // if the route has several services
	Answer        *DirectResponse `json:"answer,omitempty"`         // of a route without a service
	Status        int             `json:"status,omitempty"`         // of the refusal; absent: the route serves it
	Reason        string          `json:"reason,omitempty"`         // for the refusal, or why the result is open
	Items         []RouteVerdict  `json:"items"`                    // all routes, in order of precedence
}

// RouteVerdict says how one route matches the request.
type RouteVerdict struct {
	Route    string   `json:"route"`
	Location string   `json:"place"`
	Misses   []string `json:"misses"` // the conditions that the request does not meet; none: the route matches
}

func (g *Group) matchRoute(c *api.Call) error {
	q, err := ParseRouteQuery(c.R.URL.Query())
	if err != nil {
		return err
	}
	return c.OK(g.Routing.Which(q))
}

// ParseRouteQuery reads the parameters of a test of routing.
func ParseRouteQuery(given url.Values) (*RouteQuery, error) {
	var faults api.Faults
	q := &RouteQuery{
		Method: cmp.Or(strings.TrimSpace(given.Get("method")), http.MethodGet),
		Header: http.Header{}, Tenant: given.Get("tenant"), Tier: given.Get("tier"), Permissions: given["permission"],
	}
	// People may paste a URL, a path, or a host with a path.
	text := strings.TrimSpace(given.Get("url"))
	if !strings.HasPrefix(text, "/") && !strings.Contains(text, "://") {
		text = "http://" + text
	}
	if u, err := url.Parse(text); given.Get("url") == "" || err != nil {
		faults.Parameter("url", "is not a URL: write https://api.example.com/items/7, or the path alone")
	} else {
		q.Host = u.Host
		q.Path = cmp.Or(u.EscapedPath(), "/")
		q.Query = u.RawQuery
	}
	if strings.ContainsAny(q.Method, " \t/") {
		faults.Parameter("method", "is not a method")
	}
	if q.Tenant != "" && !auth.ValidTenant(q.Tenant) {
		faults.Parameter("tenant", "is nothing that a credential can name")
	}
	for _, line := range given["header"] {
		name, value, ok := strings.Cut(line, ":")
		if !ok || strings.TrimSpace(name) == "" {
			faults.Parameter("header", "is not a header: write Name: value")
			continue
		}
		q.Header.Add(strings.TrimSpace(name), strings.TrimSpace(value))
	}
	return q, faults.Err()
}
