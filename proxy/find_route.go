package proxy

import (
	"cmp"
	"maps"
	"net/http"
	"time"

	"sluice/conf"
	"sluice/proxy/caller"
	"sluice/proxy/reject"
	"sluice/proxy/router"
	"sluice/tenant/auth"
)

// RouteQuery describes a request that was not sent, and its caller.
type RouteQuery struct {
	Method, Host, Path string // the path escaped, without a query
	Query              string
	Header             http.Header
	Tenant, Tier       string // the tier of the credential
}

// RouteCheck is the result of one route for a request.
type RouteCheck struct {
	Index  int      // in the configuration
	Misses []string // conditions of the route that the request does not meet
}

// RouteResult is how a request would be routed.
type RouteResult struct {
	Document *conf.Document
	Path     string // normalised, as it is matched
	Tier     string // that applies to the caller
	Status   int    // of a rejection because of the route; 0: a route answers
	Reason   string // of the rejection
	Index    int    // of the route; -1: none
	Service  string
	Because  string       // why it is this service, if the route has several
	Verdicts []RouteCheck // of all routes, in order of precedence
}

// FindRoute finds the route that would serve a request, as the pipeline does, and the conditions of the others that it
// does not meet.
func (g *Gateway) FindRoute(q *RouteQuery) RouteResult {
	snap := g.current.Load()
	out := RouteResult{Document: new(conf.Document), Index: -1}
	if snap == nil {
		return out.rejected(http.StatusServiceUnavailable, "No configuration is in force yet.")
	}
	out.Document = snap.doc
	path, err := router.Normalize(q.Path)
	if err != nil {
		return out.rejected(http.StatusBadRequest, "The path is malformed: "+err.Error()+".")
	}
	out.Path = path
	method := snap.router.Method(q.Method)
	m := &router.Match{Scope: snap.scopeFor(q.Host, path, method, q.Header, q.Query), Query: q.Query}
	outcome, _ := snap.findRoutes(q.Host, path, method, q.Header, m)
	var id *auth.Identity
	if outcome == router.Found && q.Tenant != "" && snap.callers.WantsIdentity(m.Candidates()) {
		now := time.Now()
		age := auth.Age{IssuedSec: now.Unix(), VerifiedNS: now.UnixNano()} // of a token that is issued at this moment
		id = &auth.Identity{Tenant: q.Tenant, Tier: q.Tier, Age: age, Method: auth.MethodJWT}
	}
	id, visitor, foreign := snap.callers.AdmitAtDomain(q.Host, id)
	who := snap.callers.Resolve(id)
	out.Tier = who.Tier
	tenant, tier := who.Proven()
	for _, i := range snap.router.Order(q.Host, method) {
		misses := snap.router.FailedConditions(i, q.Host, path, method, q.Header, m, tenant, tier)
		out.Verdicts = append(out.Verdicts, RouteCheck{i, misses})
	}
	switch outcome {
	case router.Ambiguous:
		return out.rejected(http.StatusBadRequest, reject.Ambiguous.Detail)
	case router.MethodNotAllowed:
		other := "There are routes for this path, but for other methods: " + m.Allow() + "."
		return out.rejected(http.StatusMethodNotAllowed, other)
	case router.NotFound:
		return out.rejected(http.StatusNotFound, "No route has this host, path and header.")
	}
	i, ok := m.Select(tenant, tier)
	if !ok {
		return out.rejected(http.StatusNotFound, "The routes for this request are for other tenants or tiers.")
	}
	rt := snap.routes[i]
	if rt.access.Mode == caller.Ignored {
		who = snap.callers.Resolve(visitor)
	} else if foreign != nil {
		return out.rejected(http.StatusForbidden, "The host is a domain of the tenant "+visitor.Tenant+".")
	}
	choice := rt.services.Choose(&who, q.Header, true)
	out.Index = i
	out.Service, out.Because = choice.Service.Name(), choice.Reason
	switch admitted := rt.access.Admits(tenant, tier); {
	case rt.access.Mode == caller.Required && who.Identity.Anonymous():
		return out.rejected(http.StatusUnauthorized, "The route requires a credential; name a tenant to test with one.")
	case !admitted && tenant == "":
		const reason = "The route is for some tenants or tiers; name a tenant to test with."
		return out.rejected(http.StatusUnauthorized, reason)
	case !admitted:
		return out.rejected(http.StatusForbidden, caller.OtherAudience.Detail)
	}
	if m := snap.doc.Routes[i].Maintained; m != nil {
		out.Service, out.Because = "", ""
		return out.rejected(http.StatusServiceUnavailable, cmp.Or(m.Message, "The route is under maintenance."))
	}
	return out
}

// rejected returns the result for a request that its route, or the lack of one, would reject.
func (r RouteResult) rejected(status int, reason string) RouteResult {
	r.Status, r.Reason = status, reason
	return r
}

// RoutesInOrder returns the current configuration, and the indexes of its routes in order of precedence. Routes with
// other indexes have been removed.
func (g *Gateway) RoutesInOrder() (*conf.Document, []int) {
	snap := g.current.Load()
	if snap == nil {
		return new(conf.Document), nil
	}
	doc := *snap.doc
	doc.Services = snap.discoveredServices()
	maps.Copy(doc.Services, snap.doc.Services)
	return &doc, snap.router.Order("", "")
}

// Routes returns the paths of the current routes, by name.
func (g *Gateway) Routes() map[string]string {
	names := map[string]string{}
	for rt := range g.live().allRoutes() {
		names[rt.name] = rt.path
	}
	return names
}
