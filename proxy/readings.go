package proxy

import (
	"net/http"
	"slices"
	"strings"

	"sluice/conf"
	"sluice/proxy/router"
)

// Services read some requests in different ways. This file keeps invariant 7 of the package for them.

// refusedAmbiguous refuses a request that a service could read as another one, for which other rules apply.
var refusedAmbiguous = &refusal{
	code: codeBadRequest,
	detail: "Some services would read this request as one for which other rules hold here: " +
		"leave path parameters (;…) and encoded slashes out, and send the method itself rather than in a header. " +
		"The setting encoded_slash of the listener decides about slashes.",
}

// findRoutes finds the candidate routes of a request. If its readings lead to two routes of which one has all rules
// of the other, that one applies, and req.otherRoute is the other.
func (req *request) findRoutes(host, path, method string, h http.Header) router.Outcome {
	snap, m := req.snapshot, &req.match
	outcome := snap.router.Match(host, path, method, h, m)
	other, byParameters, ok := m.Other()
	if outcome != router.Ambiguous || !ok {
		return outcome
	}
	found := m.Candidates()[0]
	switch routes := snap.doc.Routes; {
	case covers(&routes[other], &routes[found], byParameters):
		m.Swap()
		req.otherRoute = snap.routes[found]
	case covers(&routes[found], &routes[other], false):
		req.otherRoute = snap.routes[other]
	default:
		return router.Ambiguous
	}
	return router.Found
}

// covers reports whether route a may serve a request of route b: it refuses whatever b refuses, and does the same
// with the rest. With elsewhere, it may send that to another service.
func covers(a, b *conf.Route, elsewhere bool) bool {
	if a.Service == "" || a.Request != nil { // placeholders belong to a's pattern
		return false
	}
	lost := b.LostIn(a)
	if elsewhere && b.Service != "" {
		lost &^= conf.Destination
	}
	return lost == 0
}

// checkOtherRoute refuses a caller whom operators keep from the route of another reading, by an address list, a ban
// or the routes of a key.
func (req *request) checkOtherRoute() *refusal {
	other := req.otherRoute
	if other == nil {
		return nil
	}
	if req.snapshot.security.routes[other.index].addressLists.Denied(req.origin.client) {
		return refusedAmbiguous
	}
	if req.key != nil && !req.key.AllowsRoute(other.name, other.path) {
		return refusedAmbiguous
	}
	id := req.banIdentity(&req.banCheck.bans)
	id.Route = other.name
	if refuses(req.banCheck.bans.AfterAuth(&id, req.start)) {
		return refusedAmbiguous
	}
	return nil
}

// forwardedPath returns the path that the service gets, before strip: as the client wrote it, because signatures
// cover that, unless a service could read it as a path for which other rules hold. Then it is the normal form.
func (req *request) forwardedPath() string {
	written := req.writtenPath
	if written == req.path || written == "" || req.decided != nil { // the deciders have judged the normal form
		return req.path
	}
	switch req.snapshot.router.Compare(req.origin.host, written, req.route.index) {
	case router.OtherMeaning:
		return req.path
	case router.OtherSegments: // an OpenAPI document and bans have paths, too
		if rules := req.service.openAPI; rules != nil && rules.refuses {
			return req.path
		}
		ban := req.snapshot.addressBan(&req.banCheck.bans, req.origin.client, written, req.record.UserAgent, req.start)
		if ban != nil {
			return req.path
		}
	}
	return written
}

// reading is a method and a normalised path as which some services read a request.
type reading struct{ method, path string }

// maxReadings bounds the readings about which an authorizer is asked for one request.
const maxReadings = 8

// readings appends all readings of the request to list, its own first. ok is false if they are too many, or one of them
// is no valid path.
func (req *request) readings(list []reading) (_ []reading, ok bool) {
	list = append(list, reading{req.r.Method, req.path})
	add := func(r reading) {
		if len(list) <= maxReadings && !slices.Contains(list, r) {
			list = append(list, r)
		}
	}
	if strings.ContainsAny(req.path, "%;") {
		for i := 0; i < len(list); i++ { // also those that this loop adds
			for _, read := range router.Readings(req.match.AsWritten) {
				add(reading{req.r.Method, read(list[i].path)})
			}
			slash := strings.ReplaceAll(list[i].path, "%2F", "/")
			if !req.match.AsWritten && slash != list[i].path {
				slash, _ = router.Normalize(slash) // for services to which a backslash is none
				add(reading{req.r.Method, slash})
			}
		}
	}
	paths := len(list)
	for method := range req.snapshot.router.Overrides(req.r.Method, req.r.Header) {
		for i := range paths {
			add(reading{method, list[i].path})
		}
	}
	invalid := slices.ContainsFunc(list, func(r reading) bool { return r.path == "" })
	return list, len(list) <= maxReadings && !invalid
}
