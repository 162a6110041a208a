package login

import (
	"cmp"
	"context"
	"io"
	"net/http"
	"net/url"
	"slices"
	"time"

	"sluice/conf"
	"sluice/tenant/auth"
	"sluice/tenant/login/oidc"
	"sluice/tenant/login/session"
)

const (
	// providerTime is how long a log-out waits for each request to the provider.
	providerTime = 3 * time.Second

	// loggedOutCookie takes the place of a session's cookie when the session at the provider has not ended with it. The
	// next log-in then asks who is there.
	loggedOutCookie = "out"
	loggedOutTime   = 30 * 24 * time.Hour
)

func (a *App) logoutPath() string { return a.conf.Path + "/logout" }

// WayOut returns the address of a log-out after which the person can log in with another account.
func (a *App) WayOut() string {
	if a.conf.Logout == "issuer" {
		return a.logoutPath()
	}
	return a.logoutPath() + "?prompt=" + oidc.PromptLogin
}

// logout ends the session here, whether or not the provider responds.
func (a *App) logout(r *Request) *Reply {
	script := !r.Page && (r.Method == http.MethodPost || r.Header.Get("Sec-Fetch-Dest") == "empty")
	if r.Foreign || r.embeds() { // an image in a comment must not log its readers out
		if !r.Page {
			return &Reply{Kind: CrossSite}
		}
		return &Reply{
			Kind: Notice, Title: "Do you want to log out?", Detail: "Another site has sent you here.",
			URL: a.logoutPath(), LinkText: "Log out",
		}
	}
	atIssuer := a.conf.Logout == "issuer"
	hint := a.endSession(r, atIssuer && !a.idIsBearer && !script) // a script can read the response
	after, own := r.absolute(a.conf.AfterLogout), r.absolute(a.conf.Path+"/logged-out")
	var provider string
	if atIssuer {
		provider = a.provider.LogoutURL(r.Context(), hint, after, own)
	}
	wantsPrompt := atIssuer || oidc.HasPrompt(r.URL.Query(), oidc.PromptLogin)
	next := cmp.Or(provider, after, own)
	cookie := a.cookieAfterLogout(r, wantsPrompt && provider == "")
	reply := &Reply{Kind: Redirect, URL: next, Cookies: []*http.Cookie{cookie}}
	if script {
		reply.Kind = Data
		reply.JSON = map[string]string{"url": next}
	}
	return reply
}

// cookieAfterLogout removes the session's cookie, or replaces it by one that makes the next log-in prompt.
func (a *App) cookieAfterLogout(r *Request, prompt bool) *http.Cookie {
	if prompt {
		return r.newCookie(a.sessionCookie, loggedOutCookie, loggedOutTime)
	}
	return r.newCookie(a.sessionCookie, "", 0)
}

// endSession ends the sessions of the browser. It returns an ID token for the provider's log-out if that is wanted and
// there is one.
func (a *App) endSession(r *Request, wantsHint bool) (hint string) {
	ctx, store := r.Context(), a.service.Store
	x, c := a.open(r, time.Time{}) // also one that has been idle for too long: it is still logged in at the provider
	if x == nil {
		return ""
	}
	own := x.Record()
	others := slices.DeleteFunc(store.OfPerson(a.name, own.Subject), func(other *session.Record) bool {
		return other.Ended || other.ID == own.ID || !isSameBrowser(own, other)
	})
	store.End(ctx, append(others, own))
	a.count("logout")
	if wantsHint {
		hint = a.hint(ctx, c)
	}
	a.revoke(ctx, c.Refresh)
	return hint
}

// isSameBrowser reports whether two sessions of a person are in one browser, which has a cookie for each host. If the
// provider does not name its session, the user agent has to do.
func isSameBrowser(a, b *session.Record) bool {
	if a.IssuerSession != "" && b.IssuerSession != "" {
		return a.IssuerSession == b.IssuerSession
	}
	onOtherHost := a.Host != "" && b.Host != "" && a.Host != b.Host
	return onOtherHost && a.Agent == b.Agent
}

// hint returns an ID token that the provider's log-out accepts, or "". It may replace the refresh token in c.
func (a *App) hint(ctx context.Context, c *content) string {
	if time.Until(expiryOf(c.ID)) > providerTime || !a.provider.NeedsValidHint(ctx) {
		return c.ID
	}
	if c.Refresh == "" || a.Pause(time.Now()) > 0 {
		return ""
	}
	ctx, cancel := context.WithTimeout(ctx, providerTime)
	defer cancel()
	t, err := a.provider.Refresh(ctx, c.Refresh)
	if err != nil {
		a.obey(err)
		return "" // the next log-in prompts instead
	}
	c.Refresh = cmp.Or(t.Refresh, c.Refresh)
	return t.ID
}

// revoke gives a refresh token back, unless the session at the provider is to stay: Keycloak ends it with the token.
func (a *App) revoke(ctx context.Context, token string) {
	if token == "" || a.conf.Logout != "issuer" {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, providerTime)
	defer cancel()
	if err := a.provider.Revoke(ctx, token); err != nil {
		a.warn("revocation_failed", "a refresh token was not revoked", err)
	}
}

// backchannelLogout ends the sessions that the provider names (OpenID Connect Back-Channel Logout 1.0 §2.5).
func (a *App) backchannelLogout(r *Request) *Reply {
	if r.form == nil {
		body, _ := io.ReadAll(io.LimitReader(r.Body, auth.MaxToken)) // a token that is cut off has no valid signature
		r.form, _ = url.ParseQuery(string(body))
	}
	l, err := a.idTokens.VerifyLogout(r.form.Get("logout_token"), time.Now())
	if auth.Reason(err) == auth.ReasonKeysUnavailable {
		return &Reply{Kind: Unavailable, Cause: err}
	}
	if err != nil {
		return &Reply{Kind: Malformed, Detail: "The form has no valid logout_token.", Cause: err}
	}
	store := a.service.Store
	store.CatchUp(r.Context())
	named := store.List(func(x *session.Record) bool { return x.App == a.name && isLoggedOutBy(x, l) })
	store.End(r.Context(), named)
	a.count("backchannel_logout")
	return &Reply{Kind: Data, JSON: struct{}{}}
}

// isLoggedOutBy reports whether a logout token names a session, by its sid or else by its sub.
func isLoggedOutBy(x *session.Record, l auth.Logout) bool {
	if l.Subject != "" && x.IssuerSubject != l.Subject {
		return false
	}
	if l.Session != "" && x.IssuerSession != "" {
		return x.IssuerSession == l.Session
	}
	// A token that is sent again must not end a later session. iat is cut to seconds, and clocks differ.
	return l.Subject != "" && x.Began.Before(l.Issued.Add(5*time.Second))
}

// frontchannelLogout ends the sessions that the provider names in a frame of its log-out page (OpenID Connect
// Front-Channel Logout 1.0 §2). Browsers send no cookie from there, so sid is the only proof. Entra ID leaves iss out.
func (a *App) frontchannelLogout(r *Request) *Reply {
	q := r.URL.Query()
	if q.Get("sid") == "" {
		return &Reply{Kind: Malformed, Detail: "The parameter sid is missing. Have the provider send it."}
	}
	issuer := conf.Issuer{Issuer: a.conf.Issuer}
	if q.Has("iss") && !issuer.Names(q.Get("iss")) {
		return &Reply{Kind: Malformed, Detail: "The parameter iss names another provider."}
	}
	store := a.service.Store
	if named := store.OfIssuerSession(a.name, q.Get("sid")); len(named) > 0 {
		store.End(r.Context(), named)
		a.count("frontchannel_logout")
	}
	return &Reply{Kind: Data, JSON: struct{}{}}
}
