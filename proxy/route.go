package proxy

import (
	"fmt"
	"net/http"
	"slices"
	"strings"

	"sluice/conf"
	"sluice/internal/weburl"
	"sluice/proxy/mcp"
	"sluice/proxy/reject"
	"sluice/proxy/router"
)

// Rejections without any data of the request. They are shared, so that rejecting allocates nothing.
var (
	noRoute     = reject.New(reject.NoRoute)
	wrongMethod = reject.New(reject.MethodNotAllowed)
	pathTooLong = &reject.Rejection{
		Code: reject.TargetTooLong,
		Detail: "The path is too long for one with semicolons, encoded slashes or control characters, " +
			"which services read in different ways. Send such text in the query or the body.",
	}
)

// matchRoute finds the routes that could serve the request. Which of them does may depend on the caller.
func (req *request) matchRoute() *reject.Rejection {
	req.match.Banned = req.bans.HoldsBackRejection()
	rej := req.findCandidates()
	if rej == nil || rej == responded {
		return rej
	}
	if banned := req.bans.StopSparing(); banned != nil { // no credential is verified without a route
		clear(req.response.Header())
		return banned
	}
	return rej
}

func (req *request) findCandidates() *reject.Rejection {
	snap, head := req.snapshot, &req.head
	if snap.callers.IsMisdirected(head) {
		return reject.New(reject.Misdirected)
	}
	if strings.HasPrefix(head.Path, mcp.MetadataPath) && req.serveMCPMetadata() {
		return responded
	}
	if req.isPreflight() && req.matchPreflight() {
		req.keepMatchedFields()
		return nil
	}
	if req.caller.MatchLogin(snap.router) {
		req.record.Route = strings.Clone(head.Path)
		return nil
	}
	var outcome router.Outcome
	r := head.HTTP
	outcome, req.otherRoute = snap.findRoutes(head.Origin.Host, head.Path, r.Method, r.Header, &req.match)
	switch outcome {
	case router.Found:
		req.keepMatchedFields()
		req.cors = snap.routes[req.match.Candidates()[0]].access.CORS
		return req.requireHTTPS()
	case router.Ambiguous:
		return req.rejectAmbiguous()
	case router.MethodNotAllowed:
		req.response.Header().Set("Allow", req.match.Allow())
		req.cors = req.corsOfOtherMethods()
		return wrongMethod
	default:
		return noRoute
	}
}

// keepMatchedFields lets the service see the header fields by which the route was chosen, and no others in their place.
func (req *request) keepMatchedFields() {
	if names := req.match.Fields(); len(names) > 0 {
		req.head.KeepAsMatched(names)
	}
}

// rejectAmbiguous returns the rejection of a request with several routes. For the operator, its cause names them.
func (req *request) rejectAmbiguous() *reject.Rejection {
	if req.match.IsTooLong() {
		req.bans.NotePathTooLong()
		return pathTooLong
	}
	other, cause, ok := req.match.Other()
	if !ok {
		return reject.Ambiguous
	}
	reading := "another reading of the request"
	if cause == router.ByRoot {
		reading = "the same path with or without the root path of the service"
	}
	routes := req.snapshot.routes
	rej := *reject.Ambiguous
	rej.Cause = fmt.Errorf("the route %s matches, but %s has the route %s, with other rules",
		routes[req.match.Candidates()[0]].name, reading, routes[other].name)
	return &rej
}

// findRoutes finds the candidate routes of a request. Services read some requests in different ways. If the readings
// lead to two routes of which one has all rules of the other, that one applies, and the other is returned.
func (s *snapshot) findRoutes(host, path, method string, h http.Header, m *router.Match) (router.Outcome, *route) {
	outcome := s.router.Match(host, path, method, h, m)
	other, cause, ok := m.Other()
	if outcome != router.Ambiguous || !ok {
		return outcome, nil
	}
	found := m.Candidates()[0]
	own, others := &s.doc.Routes[found], &s.doc.Routes[other]
	switch {
	case takesOver(others, own, cause):
		m.Swap()
		return router.Found, s.routes[found]
	case covers(own, others, false), cause == router.ByRoot && others.AddsNothingTo(own):
		return router.Found, s.routes[other]
	}
	return router.Ambiguous, nil
}

// takesOver reports whether the route of another reading serves a request in place of its own route.
func takesOver(other, own *conf.Route, cause router.Cause) bool {
	if cause != router.ByRoot {
		return covers(other, own, cause == router.ByParameters)
	}
	// Rules and authorizers judge the client's path, and would not recognise an alias.
	judgesPath := other.Allow != "" || other.Authorizer != ""
	return other.Service != "" && !judgesPath && other.DoesAllOf(own)
}

// covers reports whether route a may serve a request of route b: it rejects whatever b rejects, and does the same
// with the rest. With elsewhere, it may send that to another service.
func covers(a, b *conf.Route, elsewhere bool) bool {
	needsOwnPattern := a.Request != nil && a.Path != b.Path // for its placeholders
	if a.Service == "" || needsOwnPattern {
		return false
	}
	lost := b.LostIn(a)
	if elsewhere && b.Service != "" {
		lost &^= conf.Destination
	}
	return lost == 0
}

// forwardedPath returns the path that the service gets, before strip: as the client wrote it, because signatures
// cover that, unless a service could read it as a path for which other rules hold. Then it is the normal form.
func (req *request) forwardedPath() string {
	normal, written := req.head.Path, req.head.WrittenPath
	if written == normal || written == "" || req.decision != nil { // the deciders have judged the normal form
		return normal
	}
	switch req.snapshot.router.Compare(req.head.Origin.Host, written, req.route.index) {
	case router.OtherMeaning:
		return normal
	case router.OtherSegments: // an OpenAPI document and bans have paths, too
		evadesDocument := req.service().openAPI.NeedsNormalPath(&req.rewrite)
		if evadesDocument || req.bans.BansPath(written) || req.evadesRulesUnresolved() {
			return normal
		}
	}
	return written
}

// evadesRulesUnresolved reports whether the path is banned at a service that resolves nothing, or has another route at
// such a service with a root.
func (req *request) evadesRulesUnresolved() bool {
	head, routes := &req.head, req.snapshot.router
	evades := func(path string) bool {
		rootless, hasRoot := routes.Rootless(req.route.index, path)
		if req.bans.BansPath(path) || (hasRoot && req.bans.BansPath(rootless)) {
			return true
		}
		m := req.match.Fresh()
		return routes.Match(head.Origin.Host, path, head.HTTP.Method, head.HTTP.Header, &m) == router.Ambiguous
	}
	path := weburl.Unresolved(head.WrittenPath, head.KeepsEncodedSlash)
	readings := weburl.Enumerator{Unresolved: true}
	return slices.ContainsFunc(readings.Once([]string{path}, weburl.ControlWays...), evades)
}
