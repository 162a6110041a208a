package login

import (
	"slices"

	"sluice/tenant/auth"
)

// Overlap is the applications that have the same endpoints at a host, such as one for all hosts and one for this host.
// The one that names the host most precisely is first. Mostly there is only one.
type Overlap []*App

// Choose returns the index of the application that a request for an endpoint is meant for. owner returns the application
// of the route for a path with its query, or nil.
func (o Overlap) Choose(r *Request, endpoint string, owner func(target string) *App) int {
	if len(o) == 1 {
		return 0
	}
	q := r.URL.Query()
	isMeant := func(a *App) bool { return a.hasCookie(r) }
	switch endpoint {
	case "login":
		wanted := owner(o[0].target(r, q.Get("return_to")))
		isMeant = func(a *App) bool { return a == wanted }
	case "callback":
		isMeant = func(a *App) bool {
			return a.service.Store.Open(r.Context(), statePurpose+a.name, q.Get("state"), new(Attempt))
		}
	}
	return max(slices.IndexFunc(o, isMeant), 0)
}

// Serve is [App.Serve] of the chosen application. A log-out holds for the others, too, because neither the person nor
// the provider can tell them apart.
func (o Overlap) Serve(r *Request, chosen *App, endpoint string, admits func(*auth.Identity) bool) *Reply {
	reply := chosen.Serve(r, endpoint, admits)
	for _, other := range o {
		if other == chosen {
			continue
		}
		switch endpoint {
		case "logout":
			loggedOut := reply.Kind == Redirect || reply.Kind == Data
			if loggedOut && other.hasCookie(r) {
				other.endSession(r, false)
				reply.Cookies = append(reply.Cookies, other.cookieAfterLogout(r, other.conf.Logout == "issuer"))
			}
		case "backchannel-logout", "frontchannel-logout":
			theirs := other.Serve(r, endpoint, admits)
			if reply.Kind == Malformed {
				reply = theirs
			}
		}
	}
	return reply
}

// hasCookie reports whether the browser may have a session of the application.
func (a *App) hasCookie(r *Request) bool {
	cookie := r.cookie(a.sessionCookie)
	return cookie != "" && cookie != loggedOutCookie
}
