package login

import (
	"cmp"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"time"

	"sluice/telemetry"
	"sluice/tenant/auth"
	"sluice/tenant/login/oidc"
	"sluice/tenant/login/session"
)

// callback ends an attempt.
func (a *App) callback(r *Request, admits func(*auth.Identity) bool) *Reply {
	q, key := r.URL.Query(), r.cookie(a.browserCookie)
	at, err := ResumeAttempt(r.Context(), a.service.Store, a.name, key, q.Get("state"))
	var cookies []*http.Cookie
	if to, ok := a.longTarget(r, at, key); ok {
		at.To = to
		cookies = append(cookies, r.newCookie(a.returnCookie, "", 0))
	}
	arrived := &Reply{Kind: Redirect, URL: cmp.Or(at.To, "/"), Cookies: cookies}
	former, c := a.open(r, time.Now())
	// A valid attempt for something else, such as another organization, replaces a session that it has not begun.
	wantsOther := len(at.Parameters) > 0 || at.Replaces
	replacesFormer := former != nil && err == nil && wantsOther && c.Attempt != at.ID
	switch {
	case former != nil && !replacesFormer:
		// Another tab has logged in, or this is the back button. Providers revoke the tokens of a code that is used
		// again.
		return arrived
	case errors.Is(err, ErrNoAttempt):
		return a.fail(at, "This address belongs to no log-in that is in progress. It may be an old bookmark.", err)
	case errors.Is(err, ErrTooLate):
		return a.fail(at, "The log-in was begun too long ago.", err)
	case err != nil && key != "" && !at.Again:
		// Tabs that open together each get a key, and the browser keeps the last. The provider knows the person by now.
		at.Again = true
		return a.begin(r, at)
	case err != nil:
		return a.fail(at, "Your browser did not send the cookie that the log-in needs. Allow cookies for this site, "+
			"and finish the log-in in the browser in which you begin it.", err)
	case q.Has("error") && at.Consent && former != nil:
		a.noteNoRefreshToken()
		return arrived // with the session that has begun before the consent was asked for
	case q.Has("error"):
		return a.rejected(at, q)
	}

	s, err := a.redeem(r, at, key, q)
	if err != nil {
		return a.notRedeemed(at, err)
	}
	if reply := a.demandAuthentication(r, at, s); reply != nil {
		return reply
	}
	if !admits(s.identity) {
		return nil
	}
	_, cookie, err := a.service.Store.Begin(r.Context(), s.record, &s.content)
	if err != nil {
		a.warn("login_failed", "a browser's session has not begun", err)
		return a.failure(Unavailable, at, "No session can begin at the moment.", err)
	}
	if former != nil {
		former.End(r.Context())
	}
	if !at.Consent {
		a.count("login")
	}
	reply := arrived
	if a.endsWithToken(&s.content) {
		reply = cmp.Or(a.demandConsent(r, at), arrived)
	}
	reply.Cookies = append(reply.Cookies, r.newCookie(a.sessionCookie, cookie, a.conf.MaxAge.Std()))
	return reply
}

// fail counts a failed log-in, and returns its page.
func (a *App) fail(at *Attempt, detail string, cause error) *Reply {
	a.count("login_failed")
	return a.failure(Failed, at, detail, cause)
}

// rejected returns the page for the provider's error response.
func (a *App) rejected(at *Attempt, q url.Values) *Reply {
	code := q.Get("error")
	said := fmt.Sprintf("%.300s", cmp.Or(q.Get("error_description"), code))
	cause := fmt.Errorf("the provider returns %.64q: %q", code, said)
	reply := a.fail(at, "The log-in service says: "+said, cause)
	if oidc.IsTemporary(code) || oidc.HasPrompt(at.Parameters, oidc.PromptNone) {
		return reply
	}
	return a.offerOtherAccount(reply, at)
}

// notRedeemed returns the page for a code that has brought no usable tokens.
func (a *App) notRedeemed(at *Attempt, err error) *Reply {
	if errors.Is(err, oidc.ErrGrantEnded) {
		return a.fail(at, "This log-in has been used already, or has expired.", err)
	}
	if errors.Is(err, errSessionExpired) {
		return a.offerOtherAccount(a.fail(at, "Your session at your organization has ended.", err), at)
	}
	a.warn("login_failed", "a browser's log-in has failed", err)
	if outage, ok := errors.AsType[*oidc.Outage](err); ok {
		a.obey(err)
		reply := a.failure(Unavailable, at, "The log-in service cannot finish the log-in at the moment.", err)
		reply.Retry = outage.Pause
		return reply
	}
	reply := a.failure(Failed, at, "The response of the log-in service could not be used. If that happens again, "+
		"the cause is not on your side.", err)
	return a.offerOtherAccount(reply, at)
}

// offerOtherAccount makes the link of a failure ask who is there. The provider has its own session, and would otherwise
// return the same account again without a question.
func (a *App) offerOtherAccount(failure *Reply, at *Attempt) *Reply {
	with := copyOf(at.Parameters)
	with.Set("prompt", oidc.PromptLogin)
	with.Del("login_hint")
	failure.URL = a.loginURL(at.To, with)
	failure.LinkText = "Try again, or use another account"
	return failure
}

// newSession is the result of a log-in at the provider.
type newSession struct {
	record   session.Record
	content  content
	identity *auth.Identity
	claims   map[string]any // of the ID token
}

func (a *App) redeem(r *Request, at *Attempt, key string, q url.Values) (*newSession, error) {
	if err := a.provider.CheckIssuer(r.Context(), q.Get("iss")); err != nil {
		return nil, err
	}
	request := at.Request(key, a.callbackURL(r))
	request.Parameters = a.parameters(r, at)
	tokens, err := a.provider.Redeem(r.Context(), request, q.Get("code"))
	if err != nil {
		return nil, err
	}
	s := &newSession{
		content: content{Client: a.client, Attempt: at.ID, Refresh: tokens.Refresh, ID: tokens.ID},
		claims:  auth.UnverifiedClaims(tokens.ID),
	}
	s.identity, err = a.accept(&s.content, tokens)
	if err != nil {
		return nil, err
	}
	s.content.Profile, err = a.provider.Profile(r.Context(), tokens)
	if err != nil {
		a.warn("userinfo_failed", "a session lacks the person's name or e-mail address", err)
	}
	s.record = a.record(r, s)
	return s, a.applySessionExpiry(&s.record, s.claims)
}

// record returns what the nodes know about a new session.
func (a *App) record(r *Request, s *newSession) session.Record {
	rec := session.Record{
		App: a.name, Tenant: s.identity.Tenant, Name: s.content.Profile.DisplayName(),
		Host: r.Host, Address: r.Client.String(), Agent: r.UserAgent(),
		Idle: a.conf.IdleTimeout.Std(), Until: time.Now().Add(a.conf.MaxAge.Std()),
	}
	rec.IssuerSubject, _ = s.claims["sub"].(string)
	rec.IssuerSession, _ = s.claims["sid"].(string)
	rec.Subject = cmp.Or(s.identity.Subject, rec.IssuerSubject)
	if a.endsWithToken(&s.content) && s.content.Expires.Before(rec.Until) {
		rec.Until = s.content.Expires
	}
	return rec
}

// endsWithToken reports whether a session ends before its max_age because it has no refresh token.
func (a *App) endsWithToken(c *content) bool {
	return c.Refresh == "" && a.conf.SendToken != "none" && time.Until(c.Expires) < a.conf.MaxAge.Std()
}

// demandConsent sends the browser to the provider once more, if a consent may bring the refresh token that is missing.
// Otherwise it returns nil. Asking every provider at once would show a page to people who need none.
func (a *App) demandConsent(r *Request, at *Attempt) *Reply {
	asked := a.parameters(r, at)
	mayAsk := !oidc.HasPrompt(asked, oidc.PromptConsent) && !oidc.HasPrompt(asked, oidc.PromptNone)
	if !mayAsk || !a.provider.ConsentMayHelp(r.Context()) {
		a.noteNoRefreshToken()
		return nil
	}
	next := at.followUp()
	next.Consent = true
	return a.begin(r, next)
}

func (a *App) noteNoRefreshToken() {
	if a.count("login_without_refresh") == 1 {
		a.service.Log.Warn("the provider gives no refresh token, so sessions end with their first token; "+
			"allow the grant refresh_token and the scope offline_access there", telemetry.KeyName, a.name)
	}
}

// errSessionExpired ends a session, or keeps it from beginning.
var errSessionExpired = errors.New("the time in the claim session_expiry has passed")

// maxSessionExpiry is in the year 2286. A greater value is in milliseconds by mistake.
const maxSessionExpiry = 1e10

// applySessionExpiry ends a session no later than the person's own organization allows. Auth0 passes that on from an
// enterprise connection, in Unix seconds (IPSIE SL1). A later ID token never extends a session.
func (a *App) applySessionExpiry(rec *session.Record, claims map[string]any) error {
	claim := claims["session_expiry"]
	if claim == nil {
		return nil
	}
	seconds, ok := claim.(float64)
	if !ok || seconds >= maxSessionExpiry {
		err := fmt.Errorf("the claim session_expiry of %s is %.40q, which is no time in Unix seconds",
			a.name, fmt.Sprint(claim))
		a.warn("expiry_ignored", "a session may outlast that at the person's organization", err)
		a.service.failed.Fail(err)
		return nil
	}
	end := time.Unix(int64(max(seconds, 0)), 0).UTC()
	if !time.Now().Before(end) {
		return errSessionExpired
	}
	if end.Before(rec.Until) {
		rec.Until = end
	}
	return nil
}
