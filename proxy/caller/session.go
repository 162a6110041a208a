package caller

import (
	"net/http"
	"strings"

	"sluice/proxy/weblogin"
	"sluice/proxy/wire/header"
	"sluice/tenant/auth"
	"sluice/tenant/login"
)

// beginLogin makes the request one of an application.
func (x *Identification) beginLogin(app *weblogin.App) *weblogin.State {
	o := &x.head.Origin
	x.Login = x.loginStorage
	*x.Login = weblogin.State{App: app, Request: login.Request{
		Request: x.head.HTTP, Scheme: o.Scheme, Host: o.Host, Client: o.Client, Tenant: x.rules.TenantOfDomain(o.Host),
	}}
	return x.Login
}

// resumeSession identifies a request without a credential by its session, if a candidate route accepts one.
func (x *Identification) resumeSession() (*auth.Identity, error) {
	if x.Login != nil && x.Login.Switched {
		return x.Login.Resume(x.head.Start)
	}
	for _, i := range x.match.Candidates() {
		app := x.rules.Routes[i].Login
		if app == nil {
			continue
		}
		state := x.beginLogin(app)
		id, err := state.Resume(x.head.Start)
		if err != nil || state.HasSession() {
			return id, err
		}
	}
	return nil, nil
}

// HasSessionOfOtherLogin reports whether the tenant of one application's session has selected a route of another.
func (x *Identification) HasSessionOfOtherLogin(rt *Route) bool {
	return x.Login.HasSession() && !x.Login.Switched && rt.Login != nil && rt.Login != x.Login.App
}

// SwitchLogin forgets the caller, and makes the next Authenticate use the application of a route. It reports whether
// the browser has a session there.
func (x *Identification) SwitchLogin(rt *Route) bool {
	x.forget()
	state := x.beginLogin(rt.Login)
	state.Switched = true
	id, err := state.Resume(x.head.Start)
	if id == nil && err == nil {
		x.route = rt
		x.StripCredentials()
		return false
	}
	return true
}

// useSession lets the session count for the selected route, and gives the service its token. Other sites may read, as a
// link does. The browser keeps the response from their scripts, except on a WebSocket.
func (x *Identification) useSession(rt, other *Route) error {
	state := x.Login
	if !state.HasSession() {
		return nil
	}
	otherRejects := other != nil && other.Mode != Ignored && other.Login != state.App
	if rt.Login != state.App || otherRejects {
		return errTokenLocation
	}
	method := x.head.HTTP.Method
	safeMethod := method == http.MethodGet || method == http.MethodHead || method == http.MethodOptions
	onlyReads := safeMethod && x.head.Field("Upgrade") == nil && !x.callsSelfService(rt)
	if !onlyReads && x.isFromOtherSite(rt.CORS.Lists) {
		return errForeignPage
	}
	if token := state.Authorization(); token != nil {
		x.head.SetField("Authorization", token)
		x.head.KeepEndToEnd("Authorization")
	}
	return nil
}

// callsSelfService reports whether the request is for self-service and does more than open its page. Other sites may
// link to the page, but may not even read the API with a session.
func (x *Identification) callsSelfService(rt *Route) bool {
	if rt.selfServicePath == "" {
		return false
	}
	isPage := strings.TrimSuffix(x.head.Path, "/") == rt.selfServicePath
	return !isPage || header.Single(x.head.Field("Sec-Fetch-Dest")) != "document"
}

// isFromOtherSite reports whether a page has sent the request that may not act for the visitor. A form of the host's
// own page has the origin null under Referrer-Policy: no-referrer. No wildcard counts, because the sibling
// domains of a platform are those of its customers.
func (x *Identification) isFromOtherSite(trusts func(origin string) bool) bool {
	return header.Single(x.head.Field("Sec-Fetch-Site")) != "same-origin" && x.head.IsFromOtherPage(trusts)
}

// HasSession reports whether the request has a session that counts for its route.
func (x *Identification) HasSession() bool {
	return x.Login.HasSession() && x.route != nil && x.route.Login == x.Login.App
}
