package proxy

import (
	"net/http"
	"slices"
	"strings"

	"sluice/proxy/cors"
	"sluice/proxy/reject"
	"sluice/proxy/router"
	"sluice/proxy/split"
)

// isPreflight reports whether the request is a CORS preflight. One that overrides its method may run any handler.
func (req *request) isPreflight() bool {
	head := &req.head
	return cors.IsPreflight(head.HTTP) && !router.HasOverride(head.HTTP.Header, head.Layout)
}

// matchPreflight finds out who answers a preflight. The request that it announces has another method, and another
// route may answer it; the CORS policy of that route decides. Without a policy, the preflight goes to the service,
// by the route for OPTIONS if there is one. The result is false if the request must be handled like any other.
func (req *request) matchPreflight() bool {
	snap, h := req.snapshot, req.head.HTTP.Header
	host, path := req.head.Origin.Host, req.head.Path
	asked := router.PreflightRequest{
		Method: h["Access-Control-Request-Method"][0], Fields: h["Access-Control-Request-Headers"],
	}
	found := snap.router.MatchPreflight(host, path, &asked, h, &req.match) == router.Found
	other := req.routeOfOtherReading(asked.Method)
	hasPolicy := slices.ContainsFunc(req.match.Candidates(), func(i int) bool {
		return snap.routes[i].access.CORS != nil
	})
	otherHasPolicy := other != nil && other.access.CORS != nil
	if found && (hasPolicy || otherHasPolicy) {
		req.otherRoute = other
		req.head.Preflight, req.ownPreflight = true, true
		return true
	}
	if !found && req.corsOfOtherMethods() != nil {
		// The rejection of the request itself will be a 404 or 405, which the page may then read.
		req.head.Preflight, req.ownPreflight = true, true
		return true
	}
	if !cors.IsPlainPreflight(req.head.HTTP) {
		return false
	}
	m := req.match.Fresh()
	if announced, _ := snap.findRoutes(host, path, snap.router.Method(asked.Method), h, &m); announced == router.Ambiguous {
		return false // no service would get that request, so none gets its preflight
	}
	options := snap.router.Match(host, path, http.MethodOptions, h, &req.match) == router.Found
	if !options || !slices.Contains(snap.doc.Routes[req.match.Candidates()[0]].Methods, http.MethodOptions) {
		if found {
			snap.router.MatchPreflight(host, path, &asked, h, &req.match)
		}
	}
	req.head.Preflight = found || options
	req.cors = nil
	return req.head.Preflight
}

// routeOfOtherReading returns the route to which some services' reading of the path would lead a request with this
// method, or nil.
func (req *request) routeOfOtherReading(method string) *route {
	snap, m := req.snapshot, req.match.Fresh()
	head := &req.head
	outcome := snap.router.Match(head.Origin.Host, head.Path, snap.router.Method(method), head.HTTP.Header, &m)
	other, _, ok := m.Other()
	if outcome != router.Ambiguous || !ok {
		return nil
	}
	return snap.routes[other]
}

// corsOfOtherMethods returns the policy for a request that no route takes. It is that of a route which takes the
// path with another method, or else the policy for all routes. nil: there is none.
func (req *request) corsOfOtherMethods() *cors.Policy {
	snap, head := req.snapshot, &req.head
	for method := range strings.SplitSeq(req.match.Allow(), ", ") {
		m := req.match.Fresh()
		outcome := snap.router.Match(head.Origin.Host, head.Path, method, head.HTTP.Header, &m)
		if method != "" && outcome == router.Found {
			return snap.routes[m.Candidates()[0]].access.CORS
		}
	}
	return snap.cors
}

// servePreflight answers a preflight in the service's place. The route may depend on the tenant and on values of
// headers, which a preflight does not have. Then the policies of all candidates must allow the request, and that of
// the route for another reading of its path.
func (req *request) servePreflight() *reject.Rejection {
	if !req.ownPreflight {
		return nil
	}
	var rules []*cors.Policy
	candidates := req.match.Candidates()
	for _, i := range candidates {
		if p := req.snapshot.routes[i].access.CORS; !slices.Contains(rules, p) {
			rules = append(rules, p)
		}
	}
	if other := req.otherRoute; other != nil && !slices.Contains(rules, other.access.CORS) {
		rules = append(rules, other.access.CORS)
	}
	switch len(candidates) {
	case 0:
		rules = append(rules, req.corsOfOtherMethods())
	case 1:
		req.record.Route = req.snapshot.routes[candidates[0]].name
	}
	req.record.Error = cors.AnswerPreflight(rules, req.response.Header(), req.head.HTTP.Header)
	req.sendHead(http.StatusNoContent, "cors")
	return responded
}

// passPreflight chooses the route by which a service gets a preflight. A preflight has no tenant, so this is the
// best route that is open to everybody, or else the best candidate.
func (req *request) passPreflight() *reject.Rejection {
	i, ok := req.match.Select("", "")
	if !ok {
		i = req.match.Candidates()[0]
	}
	req.useRoute(req.snapshot.routes[i].drawn())
	req.onlyAsPreflight = !req.passesAsOptions()
	req.caller.AcceptPreflight(req.route.access)
	req.useService(split.Choice[*service]{Service: req.route.service})
	return nil
}

// passesAsOptions reports whether a preflight would also reach the service of its route as an ordinary request.
func (req *request) passesAsOptions() bool {
	snap, head := req.snapshot, &req.head
	m := req.match.Fresh()
	found := snap.router.Match(head.Origin.Host, head.Path, http.MethodOptions, head.HTTP.Header, &m) == router.Found
	index, _ := m.Select("", "")
	if !found || index != req.route.index || m.HasOtherPaths() {
		return false
	}
	r := &snap.doc.Routes[req.route.index]
	return !isProtected(r) && r.EnforcedLimit() == nil && r.Maintained == nil && r.MCP == nil && !r.HTTPSOnly
}

// findCORSOfRejection finds the CORS policy for a rejection, which may come before the route is known.
func (req *request) findCORSOfRejection() {
	head := &req.head
	origin := head.Field("Origin")
	if len(origin) != 1 || head.Path == "" || head.Preflight {
		return
	}
	rt := req.route
	if rt == nil {
		if len(req.match.Candidates()) == 0 {
			req.snapshot.router.Match(head.Origin.Host, head.Path, head.HTTP.Method, head.HTTP.Header, &req.match)
		}
		if c := req.match.Candidates(); len(c) > 0 {
			rt = req.snapshot.routes[c[0]]
			req.cors = rt.access.CORS
		}
	}
	if rt != nil && rt.service != nil && req.cors == nil {
		rt.service.learnedCORS.SetHeaders(origin[0], req.response.Header())
	}
}

// setCORS sets the headers that let a page read the response, or learns them from the service's response.
func (req *request) setCORS(h http.Header) {
	if req.ownPreflight {
		return
	}
	if req.cors != nil {
		req.cors.SetHeaders(h, req.head.HTTP.Header)
		return
	}
	status := req.exchange.In.Status
	answered := status != 0 && status < http.StatusInternalServerError
	if origin := req.head.Field("Origin"); answered && len(origin) == 1 {
		req.service().learnedCORS.Learn(origin[0], h, req.head.Preflight)
	}
}

// noteServicePreflight records why a browser will stop after the service's response to its preflight, which has the
// final header h.
func (req *request) noteServicePreflight(h http.Header) {
	status := req.exchange.In.Status
	if req.head.Preflight && status != 0 && status < http.StatusInternalServerError && req.record.Error == "" {
		req.record.Error = cors.Objection(status, h, req.head.HTTP.Header)
	}
}
