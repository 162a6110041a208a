package proxy

import (
	"cmp"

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
	return req.bans.AfterAuth(req.route.name, req.route.index)
}

// identify finds the caller, and by its tenant the final route.
func (req *request) identify() *reject.Rejection {
	who := &req.caller
	valid := who.Authenticate()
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
		req.receipt.UseRoute(nil, nil, false)
		return req.identify() // only once, because the caller has switched
	}
	rej := who.Accept(access, other)
	if rej == nil {
		req.useService(req.route.services.Choose(&who.Caller, req.head.HTTP.Header, req.dry))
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
	who := &req.caller
	for _, i := range req.match.Candidates() {
		if !req.snapshot.routes[i].deciders.NamesCallers() {
			if tenant, tier := who.Proven(); req.match.IsFor(i, tenant, tier) {
				req.decision = nil
				req.useCandidate(i, true)
				return nil
			}
			continue
		}
		req.useCandidate(i, true)
		if req.dry {
			return dependsOn("the authorizer " + req.snapshot.doc.Routes[i].Authorizer)
		}
		verified := who.Forget()
		d, rej := req.route.deciders.Identify(req.decisionRequest())
		if rej != nil {
			if banned := req.bans.Unidentified(); banned != nil { // before a denial is sent
				clear(req.response.Header())
				return banned
			}
		}
		if rej := req.applyDecision(d, rej); rej != nil {
			return rej
		}
		valid := who.Name(d.Identity())
		if tenant, tier := who.Proven(); !valid || req.match.IsFor(i, tenant, tier) {
			req.record.KeyID = ""
			return nil
		}
		*who = verified
		req.route, req.record.Route = nil, ""
		req.receipt.UseRoute(nil, nil, false)
	}
	return nil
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
