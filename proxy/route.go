package proxy

import (
	"sluice/proxy/router"
)

// matchRoute finds the routes that could answer the request. Which of them does may depend on the caller.
func (g *Gateway) matchRoute(req *request) *refusal {
	if g.isForOtherDomain(req) {
		return refuse(codeMisdirected)
	}
	if isPreflight(req.r) && g.matchPreflight(req) {
		return nil
	}
	if req.snapshot.logins != nil && req.matchLogin() {
		return nil
	}
	switch req.findRoutes(req.origin.host, req.path, req.r.Method, req.r.Header) {
	case router.Found:
		req.cors = req.snapshot.routes[req.match.Candidates()[0]].cors
		return req.requireHTTPS()
	case router.Ambiguous:
		return refusedAmbiguous
	case router.MethodNotAllowed:
		req.w.Header().Set("Allow", req.match.Allow())
		req.cors = req.corsOfOtherMethods()
		return refusedMethod
	default:
		return refusedNoRoute
	}
}
