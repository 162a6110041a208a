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
	var access, other *caller.Route
	if i, ok := req.match.Select(who.Proven()); ok {
		req.useRoute(req.snapshot.routes[i].drawn())
		req.cors, access = req.route.access.CORS, req.route.access
	}
	if req.otherRoute != nil {
		other = req.otherRoute.access
	}
	switch {
	case valid && access == nil:
		return req.rejectWithoutRoute()
	case valid && who.HasSessionOfOtherLogin(access):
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
