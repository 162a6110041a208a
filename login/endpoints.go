package login

import (
	"cmp"
	"encoding/base64"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"path"
	"slices"
	"strings"
	"time"

	"sluice/auth"
	"sluice/login/oidc"
	"sluice/login/session"
	"sluice/telemetry"
)

// endpoints are the last segments of the paths that the gateway serves for an application, with their methods.
var endpoints = map[string][]string{
	"login":              {http.MethodGet, http.MethodHead},
	"callback":           {http.MethodGet},
	"session":            {http.MethodGet, http.MethodHead},
	"logout":             {http.MethodGet, http.MethodPost},
	"logged-out":         {http.MethodGet, http.MethodHead},
	"backchannel-logout": {http.MethodPost},
}

// passedOn are the parameters of login that go to the provider. None of them gives a person more rights.
var passedOn = []string{
	"organization", "invitation", "login_hint", "screen_hint", "domain_hint", "prompt", "ui_locales",
}

// Limits of what an attempt carries, in bytes. Providers limit the length of their URLs, and browsers that of a cookie.
const (
	maxParameter  = 256
	maxToInState  = 400
	maxToInCookie = 2800
)

// Endpoint returns the endpoint that a normalised path names, or "".
func (a *App) Endpoint(path string) string {
	rest, ok := strings.CutPrefix(path, a.conf.Path)
	if !ok {
		return ""
	}
	name, ok := strings.CutPrefix(rest, "/")
	if !ok || endpoints[name] == nil {
		return ""
	}
	return name
}

// Serve handles a request for an endpoint. admits is asked before a session begins; if it says no, the reply is nil.
func (a *App) Serve(r *Request, endpoint string, admits func(*auth.Identity) bool) *Reply {
	if methods := endpoints[endpoint]; !slices.Contains(methods, r.Method) {
		return &Reply{Kind: WrongMethod, Detail: strings.Join(methods, ", ")}
	}
	if r.prefetches() { // browsers discard an error, and ask again when the person follows the link
		return &Reply{Kind: Required, Detail: "This page cannot be fetched in advance."}
	}
	switch endpoint {
	case "login":
		return a.login(r)
	case "callback":
		return a.callback(r, admits)
	case "session":
		return a.describe(r)
	case "logout":
		return a.logout(r)
	case "backchannel-logout":
		return a.backchannelLogout(r)
	}
	return &Reply{
		Kind: Notice, Title: "You are logged out", Detail: "You can close this window.",
		URL: a.loginURL("", nil), LinkText: "Log in again",
	}
}

// target returns where a browser may go after the log-in: never to another host, or back into the log-in.
func (a *App) target(r *Request, to string) string {
	if rest, own := strings.CutPrefix(to, r.absolute("/")); own {
		to = "/" + rest
	}
	to = localPath(to)
	if u, err := url.Parse(to); err == nil && a.Endpoint(path.Clean(u.Path)) != "" {
		return "/"
	}
	return to
}

func (a *App) login(r *Request) *Reply {
	q := r.URL.Query()
	at := &Attempt{To: a.target(r, q.Get("return_to")), Parameters: url.Values{}}
	for _, name := range passedOn {
		if value := q.Get(name); value != "" {
			at.Parameters.Set(name, value)
		}
	}
	if x, _ := a.find(r, time.Now()); x != nil && len(at.Parameters) == 0 {
		return &Reply{Kind: Redirect, URL: at.To}
	}
	return a.begin(r, at)
}

// begin sends the browser to the provider.
func (a *App) begin(r *Request, at *Attempt) *Reply {
	for name := range at.Parameters {
		if len(at.Parameters.Get(name)) > maxParameter {
			return &Reply{Kind: Malformed, Detail: fmt.Sprintf("%s has more than %d bytes.", name, maxParameter)}
		}
	}
	key := BrowserKey(r.cookie(a.browserCookie))
	cookies := []*http.Cookie{r.newCookie(a.browserCookie, key, BrowserTime)}
	if long := at.setTarget(key, a.target(r, at.To)); long != "" {
		text := base64.RawURLEncoding.EncodeToString([]byte(long))
		cookies = append(cookies, r.newCookie(a.returnCookie, text, attemptTime))
	}
	request := at.Begin(r.Context(), a.service.Store, a.name, key, a.callbackURL(r))
	request.Parameters = a.parameters(r, at)
	address, err := a.provider.Authorize(r.Context(), request)
	if err != nil {
		a.warn("login_failed", "browsers cannot log in", err)
		if r.Context().Err() == nil {
			a.service.failed.Fail(fmt.Errorf("browsers cannot log in to %s: %w", a.name, err))
		}
		return a.failure(Unavailable, at, "The log-in service cannot be reached at the moment.", err)
	}
	return &Reply{Kind: Redirect, URL: address, Cookies: cookies}
}

// setTarget stores where the browser goes after the log-in. If that is too long for the state, the attempt has only the
// path, or "/". The whole target is returned then, if it fits into a cookie.
func (a *Attempt) setTarget(key, to string) (forCookie string) {
	a.To = to
	a.Long = ""
	if len(to) <= maxToInState {
		return ""
	}
	a.To, _, _ = strings.Cut(to, "?")
	if len(a.To) > maxToInState {
		a.To = "/"
	}
	if len(to) > maxToInCookie {
		return ""
	}
	a.Long = targetMAC(key, to)
	return to
}

// targetMAC binds the target in a cookie to the attempt that has set it.
func targetMAC(key, to string) string { return new(Attempt).derive(key, to)[:22] }

// longTarget returns the target in the browser's cookie, if it is that of the attempt.
func (a *App) longTarget(r *Request, at *Attempt, key string) (to string, ok bool) {
	if at.Long == "" {
		return "", false
	}
	long, _ := base64.RawURLEncoding.DecodeString(r.cookie(a.returnCookie))
	if at.Long != targetMAC(key, string(long)) {
		return "", false
	}
	return a.target(r, string(long)), true
}

func (a *App) callbackURL(r *Request) string { return r.absolute(a.conf.Path + "/callback") }

// parameters returns the further parameters of an attempt. The browser cannot replace those of the configuration.
func (a *App) parameters(r *Request, at *Attempt) url.Values {
	all := copyOf(at.Parameters)
	if strings.HasPrefix(r.Tenant, "org_") { // a tenant's domain logs in to its organization of Auth0
		all.Set("organization", r.Tenant)
	}
	for name, value := range a.conf.Parameters {
		all.Set(name, value)
	}
	return all
}

// failure returns a page from which the person can try again.
func (a *App) failure(kind Kind, at *Attempt, detail string, cause error) *Reply {
	with := copyOf(at.Parameters)
	with.Del("prompt") // none would fail again
	return &Reply{Kind: kind, Detail: detail, Cause: cause, URL: a.loginURL(at.To, with), LinkText: "Try again"}
}

// callback ends an attempt.
func (a *App) callback(r *Request, admits func(*auth.Identity) bool) *Reply {
	q, key := r.URL.Query(), r.cookie(a.browserCookie)
	at, err := ResumeAttempt(r.Context(), a.service.Store, a.name, key, q.Get("state"))
	var cookies []*http.Cookie
	if to, ok := a.longTarget(r, at, key); ok {
		at.To = to
		cookies = append(cookies, r.newCookie(a.returnCookie, "", 0))
	}
	former, g := a.find(r, time.Now())
	fail := func(detail string, cause error) *Reply {
		a.count("login_failed")
		return a.failure(Failed, at, detail, cause)
	}
	// A valid attempt with parameters, such as another organization, replaces a session that it has not begun itself.
	replacesFormer := former != nil && err == nil && len(at.Parameters) > 0 && g.Attempt != at.ID
	switch {
	case former != nil && !replacesFormer:
		// Another tab has logged in, or this is the back button. Providers revoke the tokens of a code that is used
		// again.
		return &Reply{Kind: Redirect, URL: cmp.Or(at.To, "/"), Cookies: cookies}
	case errors.Is(err, ErrNoAttempt):
		return fail("This address belongs to no log-in that is in progress. It may be an old bookmark.", err)
	case errors.Is(err, ErrTooLate):
		return fail("The log-in was begun too long ago.", err)
	case err != nil && key != "" && !at.Again:
		// Tabs that open together each get a key, and the browser keeps the last. The provider knows the person by now.
		at.Again = true
		return a.begin(r, at)
	case err != nil:
		return fail("Your browser did not send the cookie that the log-in needs. Allow cookies for this site, "+
			"and finish the log-in in the browser in which you begin it.", err)
	case q.Has("error"):
		said := fmt.Sprintf("%.300s", cmp.Or(q.Get("error_description"), q.Get("error")))
		cause := fmt.Errorf("the provider returns %.64q: %q", q.Get("error"), said)
		return fail("The log-in service says: "+said, cause)
	}

	c, id, err := a.redeem(r, at, key, q)
	if errors.Is(err, oidc.ErrGrantEnded) {
		return fail("This log-in has been used already, or has expired.", err)
	}
	if err != nil {
		a.warn("login_failed", "a browser's log-in has failed", err)
		return a.failure(Failed, at, "The response of the log-in service could not be used. If that happens again, "+
			"the cause is not on your side.", err)
	}
	if !admits(id) {
		return nil
	}
	_, cookie, err := a.service.Store.Begin(r.Context(), a.record(r, c, id), c)
	if err != nil {
		a.warn("login_failed", "a browser's session has not begun", err)
		return a.failure(Unavailable, at, "No session can begin at the moment.", err)
	}
	if former != nil {
		former.End(r.Context())
	}
	a.count("login")
	cookies = append(cookies, r.newCookie(a.sessionCookie, cookie, a.conf.MaxAge.Std()))
	return &Reply{Kind: Redirect, URL: at.To, Cookies: cookies}
}

func (a *App) redeem(r *Request, at *Attempt, key string, q url.Values) (*content, *auth.Identity, error) {
	if err := a.provider.CheckIssuer(r.Context(), q.Get("iss")); err != nil {
		return nil, nil, err
	}
	request := at.Request(key, a.callbackURL(r))
	request.Parameters = a.parameters(r, at)
	tokens, err := a.provider.Redeem(r.Context(), request, q.Get("code"))
	if err != nil {
		return nil, nil, err
	}
	c := &content{Client: a.client, Attempt: at.ID, Refresh: tokens.Refresh, ID: tokens.ID}
	id, err := a.accept(c, tokens)
	return c, id, err
}

// record returns what the nodes know about a new session.
func (a *App) record(r *Request, c *content, id *auth.Identity) session.Record {
	claims := auth.UnverifiedClaims(c.ID)
	rec := session.Record{
		App: a.name, Subject: id.Subject, Tenant: id.Tenant, Name: oidc.DisplayName(claims),
		Address: r.Client.String(), Agent: r.UserAgent(),
		Idle: a.conf.IdleTimeout.Std(), Until: time.Now().Add(a.conf.MaxAge.Std()),
	}
	rec.IssuerSubject, _ = claims["sub"].(string)
	rec.IssuerSession, _ = claims["sid"].(string)
	rec.Subject = cmp.Or(rec.Subject, rec.IssuerSubject)
	if c.Refresh == "" && a.conf.SendToken != "none" && c.Expires.Before(rec.Until) {
		rec.Until = c.Expires
		if a.count("login_without_refresh") == 1 {
			a.service.Log.Warn("the provider gives no refresh token, so sessions end with their first token; "+
				"allow the grant refresh_token and the scope offline_access there", telemetry.KeyName, a.name)
		}
	}
	return rec
}

// describe tells a page who is logged in. That does not count as use, so a page can watch for the end.
func (a *App) describe(r *Request) *Reply {
	x, g := a.find(r, time.Now())
	if x == nil {
		r.Page = false
		return a.Demand(r, "")
	}
	if r.Foreign && !r.navigates() {
		return &Reply{Kind: CrossSite}
	}
	claims, rec := auth.UnverifiedClaims(g.ID), x.Record()
	return &Reply{Kind: Data, JSON: map[string]any{
		"subject": g.Identity.Subject, "tenant": g.Identity.Tenant,
		"permissions": append([]string{}, g.Identity.Permissions...),
		"name":        claims["name"], "email": claims["email"], "picture": claims["picture"],
		"idle_until": rec.IdleUntil().Truncate(time.Second), "until": rec.Until.Truncate(time.Second),
		"logout_url": a.LogoutPath(),
	}}
}
