package caller

import (
	"net/http"
	"net/url"
	"time"

	"sluice/proxy/cors"
	"sluice/proxy/reject"
	"sluice/proxy/router"
	"sluice/proxy/weblogin"
	"sluice/tenant/auth"
	"sluice/tenant/login"
)

// MatchLogin reports whether the request is for an endpoint of an application's log-in.
func (x *Identification) MatchLogin(routes *router.Router) bool {
	if x.rules.Logins == nil {
		return false
	}
	apps, endpoint := x.rules.Logins.FindEndpoint(routes, x.match.Scope, x.head.Origin.Host, x.head.Path)
	if apps == nil {
		return false
	}
	x.beginLogin(apps[0]).ExpectEndpoint(endpoint, apps)
	return true
}

// ServeLogin handles the request for the endpoint that MatchLogin has found. policy is the CORS policy for all routes.
// admits decides whether a person who has logged in gets a session; if not, the result is nil.
func (x *Identification) ServeLogin(
	routes *router.Router, policy *cors.Policy, admits func(*auth.Identity) bool,
) *login.Reply {
	x.Login.Request.Page = reject.PrefersHTML(x.head.Field("Accept"))
	x.Login.Request.Foreign = x.isFromOtherSite(policy.Lists)
	return x.Login.Serve(func(target string) *login.App { return x.loginAt(routes, target) }, admits)
}

// loginAt returns the application of another path at the request's host, or nil.
func (x *Identification) loginAt(routes *router.Router, target string) *login.App {
	u, err := url.Parse(target)
	if err != nil {
		return nil
	}
	m := router.Match{Scope: x.match.Scope}
	routes.Match(x.head.Origin.Host, u.EscapedPath(), http.MethodGet, nil, &m)
	for _, i := range m.Candidates() {
		if app := x.rules.Routes[i].Login; app != nil {
			return app.App
		}
	}
	return nil
}

// OfferLogin returns the reply that sends a caller without a credential to a log-in, or nil if there is none. selected
// is the index of the selected route, or -1. Without an application of its own, that of a route counts that was passed
// over because it is for certain tenants or tiers.
func (x *Identification) OfferLogin(selected int) *login.Reply {
	var app *weblogin.App
	if x.route != nil {
		app = x.route.Login
	}
	for _, i := range x.match.Candidates() {
		if app != nil || i == selected {
			break
		}
		app = x.rules.Routes[i].Login
	}
	if app == nil {
		return nil
	}
	r := x.browserRequest(app)
	if x.assumed != nil && r.Page { // a real log-in would call the provider
		return &login.Reply{Kind: login.Redirect}
	}
	return app.Demand(r, x.PublicTarget(x.head.Path))
}

// rejectUnrenewed rejects a request whose session has no valid tokens, because the provider fails.
func (x *Identification) rejectUnrenewed() *reject.Rejection {
	app := x.Login.App
	rej := rejectCredential(x.failure)
	rej.Retry = max(rej.Retry, app.Pause(time.Now()))
	rej.Link = reject.Link{URL: app.LoginURL(x.browserRequest(app), x.PublicTarget(x.head.Path)), Text: "Log in again"}
	return rej
}

// browserRequest returns the request as an application needs it to begin a log-in.
func (x *Identification) browserRequest(app *weblogin.App) *login.Request {
	r := &x.beginLogin(app).Request
	r.Page = reject.PrefersHTML(x.head.Field("Accept"))
	r.Overlaps = x.rules.Logins.Overlaps(app, x.match.Scope, x.head.Origin.Host)
	r.Request = x.withOwnCookies()
	return r
}

// RejectionOf returns the rejection for a reply that is a failure. It sets further fields of the response in h.
func RejectionOf(reply *login.Reply, h http.Header) *reject.Rejection {
	rej := &reject.Rejection{
		Detail: reply.Detail, Cause: reply.Cause, Link: reject.Link{URL: reply.URL, Text: reply.LinkText},
	}
	switch reply.Kind {
	case login.Required:
		rej.Code, rej.Challenge = reject.Unauthenticated, auth.Challenge(nil)
	case login.Failed:
		rej.Code = reject.LoginFailed
	case login.Unavailable:
		rej.Code, rej.Retry = reject.AuthUnavailable, max(reply.Retry, 5*time.Second)
	case login.CrossSite:
		return rejectCredential(errForeignPage)
	case login.Malformed:
		rej.Code = reject.BadRequest
	case login.WrongMethod:
		h["Allow"] = []string{reply.Detail}
		return reject.New(reject.MethodNotAllowed)
	}
	return rej
}

// NextStep returns the link on the page of a rejection. A person who is logged in with the wrong account needs a way
// out. explanationURL may be empty.
func (x *Identification) NextStep(rej *reject.Rejection, explanationURL string) reject.Link {
	status, knowsPerson := rej.Code.Status, x.Login.KnowsPerson()
	mayBeWrongAccount := status == http.StatusForbidden && knowsPerson
	switch {
	case rej.Link.URL != "":
	case explanationURL != "" && !mayBeWrongAccount:
		return reject.Link{URL: explanationURL, Text: "Why did this happen?"}
	case status < http.StatusInternalServerError && knowsPerson:
		return reject.Link{URL: x.Login.App.WayOut(), Text: "Log out"}
	}
	return rej.Link
}
