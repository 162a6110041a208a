package admin

import (
	"cmp"
	"context"
	"crypto/subtle"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"sync"
	"time"

	"sluice/conf"
	"sluice/telemetry"
)

// Sessions configures how operators sign in to the web page, and for how long.
type Sessions struct {
	// Secrets encrypt the state that browsers keep. The first one encrypts; all can decrypt. A session is valid
	// on every node with one of them. Absent: the bootstrap token.
	Secrets      []conf.Secret
	Idle, MaxAge time.Duration
	Ended        Ended    // nil: known only in this process
	Provider     Provider // nil: operators sign in only with a token
}

// Ended has the sessions that operators ended and the links that were used, on all nodes. Both methods are safe
// for concurrent use.
type Ended interface {
	End(id string, until time.Time) error // until: when it would expire anyway
	Has(id string) bool
}

// Provider is the login of an identity provider: OpenID Connect with authorization code and PKCE.
type Provider interface {
	Issuer() string
	// Authorize returns the URL at which the operator logs in.
	Authorize(ctx context.Context, a *Attempt) (string, error)
	// Redeem exchanges the code with which the provider sent the operator back. logout is the URL at which the
	// operator can end the session at the provider, or empty. Its errors are shown to the operator.
	Redeem(ctx context.Context, a *Attempt, code string) (by Operator, logout string, err error)
}

// Attempt is an unfinished login. The browser keeps it in encrypted form.
type Attempt struct {
	State    string    `json:"state"`
	Nonce    string    `json:"nonce"`
	Verifier string    `json:"verifier"` // of PKCE
	Redirect string    `json:"redirect"` // URL to which the provider sends the operator back
	Until    time.Time `json:"until"`
}

const (
	signInPath   = "/ui/signin"
	attemptTime  = 15 * time.Minute // enough to type a password and find the second factor
	linkTime     = 5 * time.Minute
	maxLinkTime  = 24 * time.Hour
	renewAfter   = time.Minute // activity extends a session at most this often
	idleHeader   = "X-Sluice-Idle"
	sessionPath  = "/api/v1/session"
	logoutCookie = "sluice-logout" // where to end the session at the provider
	securePrefix = "__Host-"       // browsers accept this prefix only over TLS, and never from a sibling domain
)

// session is the state that a signed-in browser keeps, encrypted, in a cookie.
type session struct {
	ID       string    `json:"id"`
	Operator Operator  `json:"operator"`
	Token    []byte    `json:"token,omitempty"` // digest of the bootstrap token with which it began
	Began    time.Time `json:"began"`
	Seen     time.Time `json:"seen"`
	Secure   bool      `json:"secure,omitempty"`
}

// loginLink is a link with which the operator who made it can sign in once.
type loginLink struct {
	ID       string    `json:"id"`
	Operator Operator  `json:"operator"`
	Token    []byte    `json:"token,omitempty"`
	Until    time.Time `json:"until"`
}

// sessions signs operators in and out.
type sessions struct {
	Sessions
	seals *seals
	token []byte // digest of the bootstrap token
	cross *http.CrossOriginProtection
	now   func() time.Time
	once  sync.Mutex // held while a link is used
}

func newSessions(o Sessions, token conf.Secret, digest []byte) *sessions {
	if len(o.Secrets) == 0 {
		o.Secrets = []conf.Secret{token}
	}
	if o.Idle == 0 {
		o.Idle = time.Hour
	}
	if o.MaxAge == 0 {
		o.MaxAge = 12 * time.Hour
	}
	if o.Ended == nil {
		o.Ended = new(localEnded)
	}
	return &sessions{Sessions: o, seals: newSeals(o.Secrets), token: digest, cross: http.NewCrossOriginProtection(), now: time.Now}
}

// localEnded is an [Ended] for one process.
type localEnded struct{ sync.Map }

func (e *localEnded) End(id string, until time.Time) error { e.Store(id, until); return nil }
func (e *localEnded) Has(id string) bool                   { _, has := e.Load(id); return has }

// endTimes returns when the session ends without further activity, and when it ends at the latest.
func (x *sessions) endTimes(s *session) (idle, last time.Time) {
	last = s.Began.Add(x.MaxAge)
	if idle = s.Seen.Add(x.Idle); idle.After(last) {
		idle = last
	}
	return idle, last
}

// tokenHolds reports whether a session or link that began with a token is still valid. Changing the bootstrap
// token ends all sessions and links that began with it.
func (x *sessions) tokenHolds(by Operator, token []byte) bool {
	return by.Method != MethodToken || subtle.ConstantTimeCompare(token, x.token) == 1
}

// fromRequest returns the valid session in a request's cookies, or nil.
func (x *sessions) fromRequest(r *http.Request) *session {
	for _, cookie := range r.Cookies() {
		s := new(session)
		if !slices.Contains(x.seals.names, strings.TrimPrefix(cookie.Name, securePrefix)) ||
			!x.seals.open(sealSession, cookie.Value, s) || !x.isActive(s) {
			continue
		}
		return s
	}
	return nil
}

// isActive reports whether the session is still valid.
func (x *sessions) isActive(s *session) bool {
	idle, _ := x.endTimes(s)
	return x.now().Before(idle) && x.tokenHolds(s.Operator, s.Token) && !x.Ended.Has(s.ID)
}

// cookie returns a cookie that scripts cannot read and other sites' pages do not send.
func (x *sessions) cookie(name, value, path string, secure bool, age time.Duration) *http.Cookie {
	c := &http.Cookie{
		Name: name, Value: value, Path: path, Secure: secure, HttpOnly: true, SameSite: http.SameSiteStrictMode,
		MaxAge: int(age.Seconds()),
	}
	if value == "" {
		c.MaxAge = -1
	}
	if secure && path == "/" {
		c.Name = securePrefix + name
	}
	return c
}

// setCookie sends the session to the browser.
func (x *sessions) setCookie(w http.ResponseWriter, s *session) {
	_, last := x.endTimes(s)
	http.SetCookie(w, x.cookie(x.seals.names[0], x.seals.seal(sealSession, s), "/", s.Secure, last.Sub(x.now())))
}

// resumeSession identifies the caller by the session's cookie.
//
// SameSite=Strict stops the cookie for other sites, but not for other ports of this host. So calls that change
// something must come from a page of this listener.
func (s *Server) resumeSession(c *call) error {
	x := s.sessions.fromRequest(c.r)
	if x == nil {
		return unauthenticated("An operator's bearer token, or a session of the web page, is required.")
	}
	if err := s.sameOrigin(c.r); err != nil {
		return err
	}
	if now := s.sessions.now(); c.r.Header.Get(idleHeader) != "true" && now.Sub(x.Seen) > renewAfter {
		x.Seen = now
		s.sessions.setCookie(c.w, x)
	}
	c.by, c.session = x.Operator, x
	return nil
}

func (s *Server) sameOrigin(r *http.Request) error {
	if err := s.sessions.cross.Check(r); err != nil {
		return &APIError{
			Status: http.StatusForbidden, Word: "cross-origin", Title: "Another site's page",
			Detail: "A page of another origin made this call with the operator's session. A proxy in front of this listener must pass on the Host header.",
		}
	}
	return nil
}

// sessionRoutes adds the calls to sign in and out, and to see who is signed in.
func (s *Server) sessionRoutes() {
	s.public("GET /api/v1/session", s.whoAmI)
	s.public("POST /api/v1/session", s.signIn)
	s.public("DELETE /api/v1/session", s.signOut)
	s.public("POST /api/v1/session:authorize", s.authorize)
	s.viewer("POST /api/v1/session:link", s.makeLink)
}

// sessionAnswer says who is signed in, and how operators can sign in.
type sessionAnswer struct {
	Operator  *operatorAnswer `json:"operator,omitempty"`
	IdleUntil *time.Time      `json:"idle_until,omitempty"`
	Until     *time.Time      `json:"until,omitempty"`
	Login     loginMethods    `json:"login"`
}

type operatorAnswer struct {
	Name    string `json:"name"`
	Display string `json:"display_name"`
	Role    string `json:"role"`
	Method  string `json:"method"`
}

type loginMethods struct {
	Token bool        `json:"token"`
	OIDC  *oidcMethod `json:"oidc,omitempty"`
}

type oidcMethod struct {
	Issuer string `json:"issuer"`
}

func (s *Server) sessionInfo(c *call) sessionAnswer {
	a := sessionAnswer{Login: loginMethods{Token: true}}
	if p := s.sessions.Provider; p != nil {
		a.Login.OIDC = &oidcMethod{p.Issuer()}
	}
	if c.by.Role != RoleNone {
		a.Operator = &operatorAnswer{c.by.Name, displayName(c.by), c.by.Role.String(), c.by.Method}
	}
	if c.session != nil {
		idle, last := s.sessions.endTimes(c.session)
		idle, last = idle.UTC().Truncate(time.Second), last.UTC().Truncate(time.Second)
		a.IdleUntil, a.Until = &idle, &last
	}
	return a
}

// whoAmI also answers without credentials, because it is the first call of the page.
func (s *Server) whoAmI(c *call) error {
	if c.r.Header.Get("Authorization") != "" || s.sessions.fromRequest(c.r) != nil {
		if err := s.login(c); err != nil {
			return err
		}
	}
	return c.ok(s.sessionInfo(c))
}

// signIn begins a session in one of three ways.
func (s *Server) signIn(c *call) error {
	if err := s.sameOrigin(c.r); err != nil { // otherwise another site could sign its visitor in as another operator
		return err
	}
	var body struct{ Token, Link, Code, State string }
	if err := c.decode(&body); err != nil {
		return err
	}
	var by Operator
	var err error
	switch {
	case body.Token != "":
		by, err = s.verifyToken(c, body.Token)
	case body.Link != "":
		by, err = s.useLink(body.Link)
	case body.Code != "" && body.State != "":
		by, err = s.redeem(c, body.State, body.Code)
	default:
		return invalid(Fault{Pointer: "#", Detail: "Give a token, a link, or the code and state of the provider's log-in."})
	}
	if err != nil {
		return err
	}
	if by.Role == RoleNone {
		s.deps.Log.Warn("an operator without a role signed in", telemetry.KeyClient, c.from.String(), telemetry.KeyName, by.Name)
		return &APIError{
			Status: http.StatusForbidden, Word: "forbidden", Title: "Role missing",
			Detail: fmt.Sprintf("%s is known to the provider, but has none of the roles viewer, operator and admin here; see admin.oidc.roles_claim.", displayName(by)),
		}
	}
	now := s.sessions.now()
	x := &session{ID: newSessionID(), Operator: by, Began: now, Seen: now, Secure: origin(c.r).Scheme == "https"}
	if by.Method == MethodToken {
		x.Token = s.sessions.token
	}
	s.sessions.setCookie(c.w, x)
	c.by, c.session = by, x
	c.setSubject("session", "")
	if by.Display != "" && by.Display != by.Name {
		c.recordChange("session", "", nil, signedIn{by.Display})
	}
	return c.ok(s.sessionInfo(c))
}

// displayName returns the operator's name for people.
func displayName(by Operator) string { return cmp.Or(by.Display, by.Name) }

// signOut ends the session on every node. If the operator has logged in at the provider, it answers where to end the
// session there. It does not depend on the provider, which may be down.
func (s *Server) signOut(c *call) error {
	if err := s.sameOrigin(c.r); err != nil {
		return err
	}
	if x := s.sessions.fromRequest(c.r); x != nil {
		c.by = x.Operator
		c.setSubject("session", "")
		_, last := s.sessions.endTimes(x)
		if err := s.sessions.Ended.End(x.ID, last); err != nil {
			s.deps.Log.Warn("a session was not ended", telemetry.KeyError, err)
			return unavailable("The session could not be ended on all nodes just now; try again.")
		}
		http.SetCookie(c.w, s.sessions.cookie(s.sessions.seals.names[0], "", "/", x.Secure, 0))
	}
	var logout string
	if cookie, err := c.r.Cookie(logoutCookie); err != nil || !s.sessions.seals.open(sealLogout, cookie.Value, &logout) {
		return c.noContent()
	}
	http.SetCookie(c.w, s.sessions.cookie(logoutCookie, "", sessionPath, origin(c.r).Scheme == "https", 0))
	return c.ok(map[string]string{"url": logout})
}

// origin returns the origin of the page in the operator's browser. Behind a proxy that terminates TLS, only the
// browser knows it.
func origin(r *http.Request) *url.URL {
	if u, err := url.Parse(r.Header.Get("Origin")); err == nil && u.Host != "" && (u.Scheme == "https" || u.Scheme == "http") {
		return &url.URL{Scheme: u.Scheme, Host: u.Host}
	}
	u := &url.URL{Scheme: "http", Host: r.Host}
	if r.TLS != nil {
		u.Scheme = "https"
	}
	return u
}

func (s *Server) noProvider() error {
	return conflict("The configuration has no identity provider for operators (admin.oidc). Sign in with the token.")
}

// attemptCookie names the cookie of an attempt, because two tabs may log in at once.
func (x *sessions) attemptCookie(state string) string {
	return "sluice-login-" + state[:min(8, len(state))]
}

// authorize begins a login at the provider. The provider sends the operator back to the page and not to the
// API, because a browser does not send a strict cookie with a redirect from another site, but does with a call
// of the page.
func (s *Server) authorize(c *call) error {
	if err := s.sameOrigin(c.r); err != nil {
		return err
	}
	if s.sessions.Provider == nil {
		return s.noProvider()
	}
	at := origin(c.r)
	at.Path = signInPath
	a := &Attempt{
		State: newSessionID(), Nonce: newSessionID(), Verifier: newSessionID() + newSessionID(), Redirect: at.String(),
		Until: s.sessions.now().Add(attemptTime),
	}
	address, err := s.sessions.Provider.Authorize(c.r.Context(), a)
	if err != nil {
		s.deps.Log.Warn("the identity provider of operators cannot be reached", telemetry.KeyError, err)
		return unavailable(asSentence(err) + " The bootstrap token works.")
	}
	http.SetCookie(c.w, s.sessions.cookie(s.sessions.attemptCookie(a.State), s.sessions.seals.seal(sealAttempt, a), sessionPath, at.Scheme == "https", attemptTime))
	return c.ok(map[string]string{"url": address})
}

func (s *Server) redeem(c *call, state, code string) (Operator, error) {
	if s.sessions.Provider == nil {
		return Operator{}, s.noProvider()
	}
	name := s.sessions.attemptCookie(state)
	a := new(Attempt)
	cookie, err := c.r.Cookie(name)
	if err != nil || !s.sessions.seals.open(sealAttempt, cookie.Value, a) || s.sessions.now().After(a.Until) ||
		subtle.ConstantTimeCompare([]byte(a.State), []byte(state)) != 1 {
		return Operator{}, unauthenticated("This log-in was not begun in this browser, or too long ago. Sign in again.")
	}
	secure := strings.HasPrefix(a.Redirect, "https:")
	http.SetCookie(c.w, s.sessions.cookie(name, "", sessionPath, secure, 0))
	by, logout, err := s.sessions.Provider.Redeem(c.r.Context(), a, code)
	if err != nil {
		s.failures.Add(1)
		s.deps.Log.Warn("admin login failed", telemetry.KeyClient, c.from.String(), telemetry.KeyError, err.Error())
		return Operator{}, unauthenticated("The provider's log-in did not succeed: " + asSentence(err))
	}
	if logout != "" {
		http.SetCookie(c.w, s.sessions.cookie(logoutCookie, s.sessions.seals.seal(sealLogout, logout), sessionPath, secure, s.sessions.MaxAge))
	}
	return by, nil
}

// makeLink makes a one-time login link for the caller, for example from a command line to a browser. A session
// cannot make one, because it could extend itself with it.
func (s *Server) makeLink(c *call) error {
	if c.session != nil {
		return conflict("Only a token can make a link, not a session.")
	}
	var body struct{ For string }
	if err := c.decode(&body); err != nil {
		return err
	}
	lasts := linkTime
	if body.For != "" {
		d, err := conf.ParseDuration(body.For)
		if err != nil || d.Std() <= 0 || d.Std() > maxLinkTime {
			return invalid(Fault{Pointer: "#/for", Detail: "Is not a duration up to 24h."})
		}
		lasts = d.Std()
	}
	l := loginLink{ID: newSessionID(), Operator: c.by, Until: s.sessions.now().Add(lasts).UTC().Truncate(time.Second)}
	if c.by.Method == MethodToken {
		l.Token = s.sessions.token
	}
	c.setSubject("session", "")
	return c.answer(http.StatusCreated, map[string]any{
		// The link is after #, so the browser sends it to no server and it is in no log.
		"path": signInPath + "#link=" + s.sessions.seals.seal(sealLink, l), "until": l.Until,
	})
}

func (s *Server) useLink(text string) (Operator, error) {
	s.sessions.once.Lock()
	defer s.sessions.once.Unlock()
	l := new(loginLink)
	if !s.sessions.seals.open(sealLink, text, l) || !s.sessions.tokenHolds(l.Operator, l.Token) || !s.sessions.now().Before(l.Until) || s.sessions.Ended.Has(l.ID) {
		return Operator{}, unauthenticated("This link has been used, or is too old. Make another one: sluice ui")
	}
	if err := s.sessions.Ended.End(l.ID, l.Until); err != nil {
		return Operator{}, unavailable("The link cannot be used now. Try again.")
	}
	return l.Operator, nil
}
