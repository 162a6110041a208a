package login

import (
	"encoding/base64"
	"fmt"
	"net/http"
	"net/url"
	"path"
	"slices"
	"strconv"
	"strings"
	"time"

	"sluice/tenant/auth"
	"sluice/tenant/login/oidc"
)

// endpoints are the last segments of the paths that the gateway serves for an application, with their methods.
var endpoints = map[string][]string{
	"login":               {http.MethodGet, http.MethodHead},
	"callback":            {http.MethodGet},
	"session":             {http.MethodGet, http.MethodHead},
	"logout":              {http.MethodGet, http.MethodPost},
	"logged-out":          {http.MethodGet, http.MethodHead},
	"backchannel-logout":  {http.MethodPost},
	"frontchannel-logout": {http.MethodGet},
}

// passedOn are the parameters of login that go to the provider. None of them gives a person more rights.
var passedOn = []string{
	"organization", "invitation", "login_hint", "screen_hint", "domain_hint", "prompt", "ui_locales",
	// These choose a customer's own provider: at Auth0, Okta, Keycloak, dex and Cognito.
	"connection", "idp", "kc_idp_hint", "connector_id", "identity_provider",
}

// Limits of what an attempt carries, in bytes. Providers limit the length of their URLs, and browsers that of a cookie.
const (
	maxParameter  = 256
	maxToInState  = 400
	maxToInCookie = 2800
)

// Path returns the prefix of the endpoints.
func (a *App) Path() string { return a.conf.Path }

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
	case "frontchannel-logout":
		return a.frontchannelLogout(r)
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
	if u, err := url.Parse(pathOf(to)); err == nil && a.Endpoint(path.Clean(u.Path)) != "" {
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
	if len(at.Parameters) > 0 {
		return a.begin(r, at)
	}
	x, _, err := a.Identify(r, time.Now())
	if x != nil {
		return &Reply{Kind: Redirect, URL: at.To}
	}
	at.Replaces = err != nil // a session whose tokens are not renewed
	return a.begin(r, at)
}

// begin sends the browser to the provider.
func (a *App) begin(r *Request, at *Attempt) *Reply {
	for name := range at.Parameters {
		if len(at.Parameters.Get(name)) > maxParameter {
			return &Reply{Kind: Malformed, Detail: fmt.Sprintf("%s has more than %d bytes.", name, maxParameter)}
		}
	}
	isFirstRound := !at.Again && !at.Replaces
	if isFirstRound && r.cookie(a.sessionCookie) == loggedOutCookie && !oidc.HasPrompt(at.Parameters, oidc.PromptNone) {
		at.Parameters = copyOf(at.Parameters)
		oidc.AddPrompt(at.Parameters, oidc.PromptLogin)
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
	if len(to) > maxToInCookie {
		to, _, _ = strings.Cut(to, "#")
	}
	a.To = to
	a.Long = ""
	if len(to) <= maxToInState {
		return ""
	}
	a.To = pathOf(to)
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

// parameters returns the further parameters of an attempt. The browser cannot replace those of the configuration,
// but it can ask for a new authentication.
func (a *App) parameters(r *Request, at *Attempt) url.Values {
	all := copyOf(at.Parameters)
	if strings.HasPrefix(r.Tenant, "org_") { // a tenant's domain logs in to its organization of Auth0
		all.Set("organization", r.Tenant)
	}
	for name, value := range a.conf.Parameters {
		all.Set(name, value)
	}
	if oidc.HasPrompt(at.Parameters, oidc.PromptLogin) {
		oidc.AddPrompt(all, oidc.PromptLogin)
	}
	if at.Consent {
		oidc.AddPrompt(all, oidc.PromptConsent)
	}
	if at.Since != 0 {
		age := max(time.Now().Unix()-at.Since, 0)
		if configured, err := strconv.ParseInt(all.Get("max_age"), 10, 64); err == nil {
			age = min(age, configured)
		}
		all.Set("max_age", strconv.FormatInt(age, 10))
	}
	return all
}

// failure returns a page from which the person can try again.
func (a *App) failure(kind Kind, at *Attempt, detail string, cause error) *Reply {
	with := copyOf(at.Parameters)
	with.Del("prompt") // none would fail again
	return &Reply{Kind: kind, Detail: detail, Cause: cause, URL: a.loginURL(at.To, with), LinkText: "Try again"}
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
	rec, c := x.Record(), new(content)
	x.Read(rec, c) // a session that ends at this moment has no profile
	profile := oidc.ProfileOf(auth.UnverifiedClaims(c.ID)).Or(c.Profile)
	return &Reply{Kind: Data, JSON: map[string]any{
		"subject": g.Identity.Subject, "tenant": g.Identity.Tenant,
		"permissions": append([]string{}, g.Identity.Permissions...),
		"name":        orNull(profile.Name), "email": orNull(profile.Email), "picture": orNull(profile.Picture),
		"idle_until": rec.IdleUntil().Truncate(time.Second), "until": rec.Until.Truncate(time.Second),
		"logout_url": a.logoutPath(),
	}}
}

func orNull(text string) any {
	if text == "" {
		return nil
	}
	return text
}
