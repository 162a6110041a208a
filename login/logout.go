package login

import (
	"cmp"
	"context"
	"io"
	"net/http"
	"net/url"
	"time"

	"sluice/auth"
	"sluice/login/session"
)

// revocationTime is how long a log-out waits for the provider.
const revocationTime = 3 * time.Second

// LogoutPath returns the path that logs out.
func (a *App) LogoutPath() string { return a.conf.Path + "/logout" }

// logout ends the session here, whether or not the provider responds.
func (a *App) logout(r *Request) *Reply {
	script := !r.Page && (r.Method == http.MethodPost || r.Header.Get("Sec-Fetch-Dest") == "empty")
	if r.Foreign || r.embeds() { // an image in a comment must not log its readers out
		if !r.Page {
			return &Reply{Kind: CrossSite}
		}
		return &Reply{
			Kind: Notice, Title: "Do you want to log out?", Detail: "Another site has sent you here.",
			URL: a.LogoutPath(), LinkText: "Log out",
		}
	}
	var hint string
	if x, g := a.find(r, time.Now()); x != nil {
		x.End(r.Context())
		a.count("logout")
		if !a.idIsBearer {
			hint = g.ID
		}
		a.revoke(r.Context(), g.Refresh)
	}
	after, own := r.absolute(a.conf.AfterLogout), r.absolute(a.conf.Path+"/logged-out")
	next := cmp.Or(after, own)
	if a.conf.Logout == "issuer" {
		if script { // it can read the response
			hint = ""
		}
		next = cmp.Or(a.provider.LogoutURL(r.Context(), hint, after, own), next)
	}
	reply := &Reply{Kind: Redirect, URL: next, Cookies: []*http.Cookie{r.newCookie(a.sessionCookie, "", 0)}}
	if script {
		reply.Kind = Data
		reply.JSON = map[string]string{"url": next}
	}
	return reply
}

// revoke gives a refresh token back, unless the session at the provider is to stay: Keycloak ends it with the token.
func (a *App) revoke(ctx context.Context, token string) {
	if token == "" || a.conf.Logout != "issuer" {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, revocationTime)
	defer cancel()
	if err := a.provider.Revoke(ctx, token); err != nil {
		a.warn("revocation_failed", "a refresh token was not revoked", err)
	}
}

// backchannelLogout ends the sessions that the provider names (OpenID Connect Back-Channel Logout 1.0 §2.5).
func (a *App) backchannelLogout(r *Request) *Reply {
	body, _ := io.ReadAll(io.LimitReader(r.Body, auth.MaxToken)) // a token that is cut off has no valid signature
	form, _ := url.ParseQuery(string(body))
	l, err := a.idTokens.VerifyLogout(form.Get("logout_token"), time.Now())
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
