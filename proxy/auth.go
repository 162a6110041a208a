package proxy

import (
	"cmp"
	"slices"

	"sluice/proxy/caller"
	"sluice/proxy/reject"
)

// authorize identifies the caller, selects the route and the service, and checks whether the caller is banned.
func (req *request) authorize() *reject.Rejection {
	identify := (*request).identify
	if req.head.Preflight {
		identify = (*request).passPreflight
	}
	if rej := identify(req); rej != nil {
		return cmp.Or(req.bans.Unidentified(), rej)
	}
	if req.route.deciders.Asks(&req.head) {
		if rej := req.bans.StopSparing(); rej != nil {
			return rej
		}
	}
	var otherPaths []string
	if req.match.HasOtherPaths() {
		otherPaths = req.head.AppendPaths(nil, req.snapshot.router, req.route.index)[1:]
	}
	return req.bans.AfterAuth(req.route.name, req.route.index, otherPaths...)
}

// identify finds the caller, and by its tenant the final route.
func (req *request) identify() *reject.Rejection {
	who := &req.caller
	valid := who.Authenticate()
	if rej := req.bans.AfterCredential(); rej != nil {
		return rej
	}
	req.record.KeyID = who.KeyID()
	if !req.snapshot.callers.HasNamingRoutes() {
		req.useCandidate(req.match.Select(who.Proven()))
	} else if rej := req.selectWithAuthorizers(); rej != nil {
		return rej
	}
	var access, other *caller.Route
	if req.route != nil {
		access = req.route.access
	}
	if req.otherRoute != nil {
		other = req.otherRoute.access
	}
	switch {
	case valid && access == nil:
		return req.rejectWithoutRoute()
	case valid && !access.ByAuthorizer && who.HasSessionOfOtherLogin(access):
		if !who.SwitchLogin(access) {
			return req.sendLoginReply(who.OfferLogin(req.route.index))
		}
		req.route = nil
		req.quota.UseRoute(nil, nil)
		return req.identify() // only once, because the caller has switched
	}
	rej := who.Accept(access, other)
	if rej == nil {
		req.useService(req.chooseService())
		rej = who.Authorize(other)
	}
	switch {
	case rej == caller.Missing:
		return req.rejectAnonymous()
	case rej == nil && other != nil && req.bans.Closes(req.otherRoute.name, req.otherRoute.index):
		return reject.Ambiguous
	}
	return rej
}

// useCandidate sets the route with an index if ok.
func (req *request) useCandidate(index int, ok bool) {
	if ok {
		req.useRoute(req.snapshot.routes[index].drawn())
		req.cors = req.route.access.CORS
	}
}

// selectWithAuthorizers selects the first candidate that is for the caller, as that route knows the caller: by its own
// authorizer, or else by the credential that sluice has verified. So neither of the two opens the other's routes.
func (req *request) selectWithAuthorizers() *reject.Rejection {
	who, candidates := &req.caller, req.match.Candidates()
	tenant, tier := who.Proven()
	verified := who.Identity.Authenticated()
	ordinary := slices.IndexFunc(candidates, func(i int) bool {
		return !req.snapshot.routes[i].deciders.NamesCallers() && req.match.IsFor(i, tenant, tier)
	})
	for at, i := range candidates {
		if at == ordinary {
			req.decision = nil
			req.useCandidate(i, true)
			return nil
		}
		if !req.snapshot.routes[i].deciders.NamesCallers() {
			continue
		}
		req.useCandidate(i, true)
		if req.dry {
			return dependsOn("the authorizer " + req.snapshot.doc.Routes[i].Authorizer)
		}
		before := who.Forget()
		if selected, rej := req.askForName(i, verified && ordinary >= 0); selected || rej != nil {
			req.record.KeyID = ""
			return rej
		}
		*who = before
		req.route, req.record.Route = nil, ""
		req.quota.UseRoute(nil, nil)
	}
	return nil
}

// askForName lets the authorizer of the candidate with an index name the caller, and reports whether that route takes
// the request. hasOtherRoute says that a later one accepts the caller's verified credential, so 401 is no reason to end.
func (req *request) askForName(index int, hasOtherRoute bool) (selected bool, _ *reject.Rejection) {
	if rej := req.bans.StopSparing(); rej != nil {
		return false, rej
	}
	d, rej := req.route.deciders.Identify(req.decisionRequest())
	if rej != nil && hasOtherRoute && d.WantsCredential() {
		clear(req.response.Header())
		req.delay += d.Trace.Took
		return false, nil
	}
	if rej != nil {
		if banned := req.bans.Unidentified(); banned != nil { // before a denial is sent
			clear(req.response.Header())
			return false, banned
		}
	}
	if rej := req.applyDecision(d, rej); rej != nil {
		return false, rej
	}
	valid := req.caller.Name(d.Identity())
	tenant, tier := req.caller.Proven()
	return !valid || req.match.IsFor(index, tenant, tier), nil
}

// rejectAnonymous rejects a request without a credential, or sends its browser to a log-in.
func (req *request) rejectAnonymous() *reject.Rejection {
	var offered *reject.Rejection
	if reply := req.caller.OfferLogin(req.route.index); reply != nil {
		offered = req.sendLoginReply(reply)
	}
	if offered == responded {
		return responded
	}
	return req.caller.ExplainMissing(offered)
}

// rejectWithoutRoute rejects a request whose routes are all for other tenants or tiers. A browser may have one of those
// after a log-in.
func (req *request) rejectWithoutRoute() *reject.Rejection {
	if req.caller.Identity.Authenticated() {
		return noRoute
	}
	if req.mcpGuard() != nil {
		return caller.Missing
	}
	if reply := req.caller.OfferLogin(-1); reply != nil {
		return req.sendLoginReply(reply)
	}
	return noRoute
}
