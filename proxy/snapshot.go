package proxy

import (
	"sluice/conf"
	"sluice/internal/problem"
	"sluice/internal/shardmap"
	"sluice/proxy/ban"
	"sluice/proxy/caller"
	"sluice/proxy/cors"
	"sluice/proxy/decide"
	"sluice/proxy/firewall"
	"sluice/proxy/forward"
	"sluice/proxy/inbound"
	"sluice/proxy/mcp"
	"sluice/proxy/quota"
	"sluice/proxy/reject"
	"sluice/proxy/response"
	"sluice/proxy/rewrite"
	"sluice/proxy/router"
	"sluice/proxy/sentfile"
	"sluice/proxy/split"
	"sluice/proxy/validate"
	"sluice/proxy/weblogin"
	"sluice/telemetry"
	"sluice/tenant/auth"
)

// snapshot is one compiled configuration. It is immutable. A request loads it once and sees one configuration
// until its end, while the next one may already serve others. State that lives longer (connections, key sets, buckets,
// counters) is in registries that the snapshot refers to.
type snapshot struct {
	doc      *conf.Document // with removed routes, and without discovered services: see Gateway.Document
	document func() *conf.Document
	rules    *ruleIndex // nil: objects cannot be changed

	listeners   map[string]*listenerSettings // by address
	router      *router.Router
	routes      []*route // by the router's indexes, also removed ones: see allRoutes
	services    shardmap.Map[*service]
	scaling     []*service // those whose capacity follows their endpoints
	authorizers map[string]*decide.Authorizer

	bans     ban.Rules
	callers  caller.Rules
	limits   quota.Limits
	firewall firewall.Rules
	security security

	cors       *cors.Policy // for routes that have no policy of their own; nil: none
	headers    response.Headers
	errorPages reject.Pages
	errorForm  *problem.Form                     // nil: errors are problem documents
	files      map[string]*sentfile.File[[]byte] // of fixed responses, by path
}

// allRoutes yields the routes that have not been removed.
func (s *snapshot) allRoutes(yield func(*route) bool) {
	for i, rt := range s.routes {
		if s.router.Has(i) && !yield(rt) {
			return
		}
	}
}

// quotaRoutes yields the limits and costs of allRoutes.
func (s *snapshot) quotaRoutes(yield func(*quota.Route) bool) {
	for rt := range s.allRoutes {
		if !yield(rt.quota) {
			return
		}
	}
}

// findRoute returns the first route that is wanted, or nil.
func (s *snapshot) findRoute(wanted func(*route) bool) *route {
	for rt := range s.allRoutes {
		if wanted(rt) {
			return rt
		}
	}
	return nil
}

// service returns the service with a name, or nil.
func (s *snapshot) service(name string) *service {
	found, _ := s.services.Get(name)
	return found
}

// listenerSettings are the settings for the requests of one listener.
type listenerSettings struct {
	redirect      bool
	port, tlsPort string // of this listener, and of the one that redirects lead to
	servesHTTPS   bool   // requests that came to a trusted proxy by https are not redirected
	proxies       inbound.Trust
	mismatches    *inbound.MismatchDetector
	encodedSlash  string // same_route, reject or keep
	metrics       *telemetry.ListenerMetrics
	gateway       *gatewayPort // nil: a listener of the file

	asksCertificate bool                   // clients are asked for certificates
	certificate     auth.CertificateFields // that name the caller; zero: certificates are no credentials
}

// route is one compiled route, with a part for each feature.
type route struct {
	index       int // in snapshot.routes
	name        string
	path        string // as the configuration has it
	httpsOnly   bool
	selfService bool
	queues      bool  // its requests take slots of a service's capacity
	maxBody     int64 // -1: no limit

	access      *caller.Route
	accept      *validate.Accept // nil: anything
	deciders    *decide.Route    // nil: none
	mcp         *mcp.Guard       // nil: the service is no MCP server
	quota       *quota.Route
	rewrite     *rewrite.Route
	forward     *forward.Route
	compression *response.Compression // nil: responses are not compressed

	direct   directResponse // nil: a service responds
	service  *service       // nil: only direct
	services split.Rules[*service]
	backends []backend // of a rule with several; nil: none
	metrics  routeMetrics
}

// isNamed reports whether name is the name or the path of the route.
func (r *route) isNamed(name string) bool { return r.name == name || r.path == name }

// useLogin lets the sessions of an application count for a route that is being compiled.
func (r *route) useLogin(app *weblogin.App) {
	r.access.Login = app
	for _, b := range r.backends {
		b.route.access.Login = app
	}
}

// routeMetrics has the metrics of a route for each of its services, of which most have one.
type routeMetrics []serviceOfRoute

type serviceOfRoute struct {
	service *service // nil: the route responds itself
	metrics *telemetry.RouteMetrics
}

// of returns the metrics for a service, or nil if the route does not have it.
func (m routeMetrics) of(s *service) *telemetry.RouteMetrics {
	for i := range m {
		if m[i].service == s {
			return m[i].metrics
		}
	}
	return nil
}

// service is one compiled service, with a part for each feature.
type service struct {
	*forward.Service
	settings    *conf.Service      // of a discovered service, without upstreams; nil: the file has it
	openAPI     *validate.Document // nil: none
	learnedCORS *cors.Learned
}

// Name returns the name of the service, "" for none.
func (s *service) Name() string {
	if s == nil {
		return ""
	}
	return s.Service.Name()
}
