package proxy

import (
	"math"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"sluice/proxy/body"
	"sluice/proxy/router"
	"sluice/wire/h1"
)

// isPreflight reports whether r is a CORS preflight, which the browser sends on its own before the page's request.
func isPreflight(r *http.Request) bool {
	return r.Method == http.MethodOptions && len(r.Header["Origin"]) == 1 &&
		len(r.Header["Access-Control-Request-Method"]) == 1
}

// isPlainPreflight reports whether a preflight is as browsers send it. A request with a body or a credential is
// meant for the service, and is authenticated like any other.
func isPlainPreflight(r *http.Request) bool {
	return r.Header["Authorization"] == nil && r.Header["Cookie"] == nil && !body.Exists(r)
}

// matchPreflight finds out who answers a preflight. The request that it announces has another method, and another
// route may answer it; the CORS policy of that route decides. Without a policy, the preflight goes to the service,
// by the route for OPTIONS if there is one. The result is false if the request must be handled like any other.
func (g *Gateway) matchPreflight(req *request) bool {
	snap, h := req.snapshot, req.r.Header
	asked := router.PreflightRequest{Method: h["Access-Control-Request-Method"][0], Fields: h["Access-Control-Request-Headers"]}
	found := snap.router.MatchPreflight(req.origin.host, req.path, &asked, h, &req.match) == router.Found
	other := req.routeOfOtherReading(asked.Method)
	hasPolicy := slices.ContainsFunc(req.match.Candidates(), func(i int) bool { return snap.routes[i].cors != nil })
	otherHasPolicy := other != nil && other.cors != nil
	if found && (hasPolicy || otherHasPolicy) {
		req.otherRoute = other
		req.preflight, req.ownPreflight = true, true
		return true
	}
	if !found && req.corsOfOtherMethods() != nil {
		// The refusal of the request itself will say that it has no route, if the page may read that.
		req.preflight, req.ownPreflight = true, true
		return true
	}
	if !isPlainPreflight(req.r) {
		return false
	}
	options := snap.router.Match(req.origin.host, req.path, http.MethodOptions, h, &req.match) == router.Found
	if !options || !slices.Contains(snap.doc.Routes[req.match.Candidates()[0]].Methods, http.MethodOptions) {
		if found {
			snap.router.MatchPreflight(req.origin.host, req.path, &asked, h, &req.match)
		}
	}
	req.preflight = found || options
	req.cors = nil
	return req.preflight
}

// routeOfOtherReading returns the route to which some services' reading of the path would lead a request with this
// method, or nil.
func (req *request) routeOfOtherReading(method string) *route {
	snap, m := req.snapshot, req.match.Fresh()
	outcome := snap.router.Match(req.origin.host, req.path, snap.router.Method(method), req.r.Header, &m)
	other, _, ok := m.Other()
	if outcome != router.Ambiguous || !ok {
		return nil
	}
	return snap.routes[other]
}

// corsOfOtherMethods returns the policy for a request that no route takes. It is that of a route which takes the
// path with another method, or else the policy for all routes. nil: there is none.
func (req *request) corsOfOtherMethods() *cors {
	snap := req.snapshot
	for method := range strings.SplitSeq(req.match.Allow(), ", ") {
		m := req.match.Fresh()
		if method != "" && snap.router.Match(req.origin.host, req.path, method, req.r.Header, &m) == router.Found {
			return snap.routes[m.Candidates()[0]].cors
		}
	}
	return snap.cors
}

// servePreflight answers a preflight in the service's place. The route may depend on the tenant and on values of
// headers, which a preflight does not have. Then the policies of all candidates must allow the request, and that of the
// route for another reading of its path.
func (g *Gateway) servePreflight(req *request) *refusal {
	if !req.ownPreflight {
		return nil
	}
	var rules []*cors
	candidates := req.match.Candidates()
	for _, i := range candidates {
		if p := req.snapshot.routes[i].cors; !slices.Contains(rules, p) {
			rules = append(rules, p)
		}
	}
	if other := req.otherRoute; other != nil && !slices.Contains(rules, other.cors) {
		rules = append(rules, other.cors)
	}
	switch len(candidates) {
	case 0:
		rules = append(rules, req.corsOfOtherMethods())
	case 1:
		req.record.Route = req.snapshot.routes[candidates[0]].name
	}
	h := req.w.Header()
	if len(rules) == 1 {
		rules[0].servePreflight(h, req.r.Header)
	} else {
		servePreflight(rules, h, req.r.Header)
	}
	req.setResponseHeaders(h)
	req.respond(http.StatusNoContent, "cors")
	return responded
}

// passPreflight chooses the route by which a service gets a preflight. A preflight has no tenant, so this is the
// best route that is open to everybody, or else the best candidate.
func (g *Gateway) passPreflight(req *request) *refusal {
	i, ok := req.match.Select("", "")
	if !ok {
		i = req.match.Candidates()[0]
	}
	req.route = req.snapshot.routes[i].drawn()
	req.service = req.route.service
	req.stripCredentials()
	g.recordIdentity(req)
	return nil
}

// servePreflight sets the headers of the response to a preflight. An origin that is not allowed gets none, which
// makes the browser refuse.
func (c *cors) servePreflight(h, asked http.Header) {
	h["Vary"] = varyPreflight
	if !c.common(h, asked) {
		return
	}
	if c.methods == "*" { // with credentials, browsers take * for the name of a method
		h.Set("Access-Control-Allow-Methods", asked["Access-Control-Request-Method"][0])
	} else if c.methods != "" {
		h.Set("Access-Control-Allow-Methods", c.methods)
	}
	if c.filter && c.expose != "" {
		h.Set("Access-Control-Expose-Headers", c.expose)
	}
	if c.headers != "" {
		h.Set("Access-Control-Allow-Headers", c.headers)
	} else if want := asked["Access-Control-Request-Headers"]; len(want) > 0 && !c.noHeaders {
		h.Set("Access-Control-Allow-Headers", strings.Join(want, ", "))
	}
	h.Set("Access-Control-Max-Age", strconv.FormatInt(c.maxAge, 10))
}

// servePreflight allows the announced request if each of several policies does. It allows nothing else, because
// what only one policy allows does not apply to the routes of the others.
func servePreflight(rules []*cors, h, asked http.Header) {
	h["Vary"] = varyPreflight
	strictest := cors{any: true, credentials: true, maxAge: math.MaxInt64}
	for _, p := range rules {
		if p == nil || !p.allowsRequest(asked) {
			return
		}
		strictest.any = strictest.any && p.any
		strictest.credentials = strictest.credentials && p.credentials
		strictest.maxAge = min(strictest.maxAge, p.maxAge)
	}
	strictest.methods = asked["Access-Control-Request-Method"][0]
	strictest.exact = map[string]bool{strings.ToLower(asked["Origin"][0]): true}
	strictest.servePreflight(h, asked)
}

// varyPreflight lists the fields on which the response to a preflight depends, for caches.
var varyPreflight = []string{"Origin", "Access-Control-Request-Method", "Access-Control-Request-Headers"}

// allowsRequest reports whether a browser would send the announced request if c were the only policy (Fetch
// standard, §4.8).
func (c *cors) allowsRequest(asked http.Header) bool {
	method := asked["Access-Control-Request-Method"][0]
	simple := method == http.MethodGet || method == http.MethodHead || method == http.MethodPost
	listed := c.methods == "*" || slices.Contains(strings.Split(c.methods, ", "), method)
	allowsMethod := simple || listed
	if !allowsMethod || !c.allows(asked["Origin"][0]) {
		return false
	}
	for _, line := range asked["Access-Control-Request-Headers"] {
		for name := range strings.SplitSeq(line, ",") {
			name = strings.TrimSpace(name)
			unlisted := c.headers != "" && !h1.HasToken([]string{c.headers}, name)
			if c.noHeaders || unlisted {
				return false
			}
		}
	}
	return true
}
