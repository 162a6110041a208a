package admin

import (
	"cmp"
	"context"
	"net/http"
	"net/url"
	"time"

	"sluice/conf"
	"sluice/telemetry"
	"sluice/tenant/login"
	"sluice/tenant/login/oidc"
	"sluice/tenant/login/session"
)

// Provider is the login of the operators' identity provider.
type Provider interface {
	Issuer() string
	// Authorize returns the URL at which the operator logs in.
	Authorize(context.Context, *oidc.Request) (string, error)
	// Redeem exchanges the code with which the provider sent the operator back. logout is the URL at which the
	// operator can end the session at the provider, or empty. Its errors are shown to the operator.
	Redeem(ctx context.Context, r *oidc.Request, code string) (by Operator, logout string, err error)
}

const (
	signInPath  = "/ui/signin"
	linkTime    = 5 * time.Minute
	maxLinkTime = 24 * time.Hour
)

// sessionResponse says who is signed in, and how operators can sign in.
type sessionResponse struct {
	Operator  *operatorResponse `json:"operator,omitempty"`
	IdleUntil *time.Time        `json:"idle_until,omitempty"`
	Until     *time.Time        `json:"until,omitempty"`
	Login     loginMethods      `json:"login"`
}

type operatorResponse struct {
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

func (s *Server) sessionInfo(c *call) sessionResponse {
	a := sessionResponse{Login: loginMethods{Token: true}}
	if p := s.deps.Sessions.Provider; p != nil {
		a.Login.OIDC = &oidcMethod{p.Issuer()}
	}
	if c.by.Role != RoleNone {
		a.Operator = &operatorResponse{c.by.Name, displayName(c.by), c.by.Role.String(), c.by.Method}
	}
	if c.session != nil {
		r := c.session.Record()
		a.IdleUntil, a.Until = new(r.IdleUntil().Truncate(time.Second)), new(r.Until)
	} else if !c.by.Expires.IsZero() {
		a.Until = &c.by.Expires
	}
	return a
}

// whoAmI also responds without credentials, because it is the first call of the page.
func (s *Server) whoAmI(c *call) error {
	if err := s.login(c); err != nil && c.r.Header.Get("Authorization") != "" {
		return err
	}
	return c.ok(s.sessionInfo(c))
}

// fromOwnPage refuses calls of other sites' pages, which could sign their visitor in as another operator.
func fromOwnPage(h handler) handler {
	return func(c *call) error {
		if err := sameOrigin(c.r); err != nil {
			return err
		}
		return h(c)
	}
}

// signIn begins a session in one of three ways.
func (s *Server) signIn(c *call, body struct{ Token, Link, Code, State string }) error {
	var g grant
	var err error
	switch {
	case body.Token != "":
		g.Operator, err = s.verifyToken(c, body.Token)
	case body.Link != "":
		g.Operator, err = s.useLink(c, body.Link)
	case body.Code != "" && body.State != "":
		g, err = s.redeem(c, body.State, body.Code)
	default:
		return badMember("#", "Give a token, a link, or the code and state of the provider's log-in.")
	}
	if err != nil {
		return err
	}
	by := g.Operator
	var x *operatorSession
	if by.Role != RoleNone || g.Logout != "" { // a person without a role gets one only to sign out at the provider
		if x, err = s.beginSession(c, g); err != nil {
			return err
		}
	}
	if by.Role == RoleNone {
		s.deps.Log.Warn("an operator without a role signed in",
			telemetry.KeyClient, c.from.String(), telemetry.KeyName, by.Name)
		return roleMissing(displayName(by) + " is known to the provider, but has none of the roles viewer, operator " +
			"and admin here; see admin.oidc.roles_claim.")
	}
	c.by, c.session = by, x
	c.setSubject("session", "")
	if by.Display != "" && by.Display != by.Name {
		c.recordChange("session", "", nil, signedIn{by.Display})
	}
	return c.ok(s.sessionInfo(c))
}

// displayName returns the operator's name for people.
func displayName(by Operator) string { return cmp.Or(by.Display, by.Name) }

// signOut ends the session on every node. If the operator has logged in at the provider, it returns where to end the
// session there. It does not depend on the provider, which may be down.
func (s *Server) signOut(c *call) error {
	x := cmp.Or(s.endSession(c), s.endTerminalSession(c))
	if x == nil {
		return c.noContent()
	}
	c.by = x.Operator
	c.setSubject("session", "")
	if x.Logout == "" {
		return c.noContent()
	}
	return c.ok(map[string]string{"url": x.Logout})
}

// origin returns the origin of the page in the operator's browser. Behind a proxy that terminates TLS, only the
// browser knows it.
func origin(r *http.Request) *url.URL {
	u, err := url.Parse(r.Header.Get("Origin"))
	if err == nil && u.Host != "" && (u.Scheme == "https" || u.Scheme == "http") {
		return &url.URL{Scheme: u.Scheme, Host: u.Host}
	}
	u = &url.URL{Scheme: "http", Host: r.Host}
	if r.TLS != nil {
		u.Scheme = "https"
	}
	return u
}

var errNoProvider = conflict("The configuration has no identity provider for operators (admin.oidc). " +
	"Sign in with the token.")

// browserKey returns the key to which the browser's log-ins are bound, or "".
func browserKey(r *http.Request) string {
	name := login.BrowserCookie
	if origin(r).Scheme == "https" {
		name = login.SecurePrefix + name
	}
	if cookie, err := r.Cookie(name); err == nil {
		return cookie.Value
	}
	return ""
}

// authorize begins a login at the provider. The provider sends the operator back to the page and not to the
// API, because a browser does not send a strict cookie with a redirect from another site, but does with a call
// of the page.
func (s *Server) authorize(c *call) error {
	o, ctx := &s.deps.Sessions, c.r.Context()
	if o.Provider == nil {
		return errNoProvider
	}
	key, back := login.BrowserKey(browserKey(c.r)), origin(c.r).String()+signInPath
	address, err := o.Provider.Authorize(ctx, new(login.Attempt).Begin(ctx, o.Store, session.Operators, key, back))
	if err != nil {
		s.deps.Log.Warn("the identity provider of operators cannot be reached", telemetry.KeyError, err)
		return unavailable(asSentence(err) + " The bootstrap token works.")
	}
	c.setCookie(login.BrowserCookie, key, login.BrowserTime)
	return c.ok(map[string]string{"url": address})
}

func (s *Server) redeem(c *call, state, code string) (g grant, err error) {
	o := &s.deps.Sessions
	ctx := c.r.Context()
	key := browserKey(c.r)
	if o.Provider == nil {
		return g, errNoProvider
	}
	a, err := login.ResumeAttempt(ctx, o.Store, session.Operators, key, state)
	if err != nil {
		return g, unauthenticated("This log-in was not begun in this browser, or too long ago. Sign in again.")
	}
	g.Operator, g.Logout, err = o.Provider.Redeem(ctx, a.Request(key, origin(c.r).String()+signInPath), code)
	if err != nil {
		s.loginFailed(c, err)
		return g, unauthenticated("The provider's log-in did not succeed: " + asSentence(err))
	}
	return g, nil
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
			return badMember("#/for", "Is not a duration up to 24h.")
		}
		lasts = d.Std()
	}
	l, text, err := s.beginGrant(c, session.Links, grant{Operator: c.by}, 0, lasts)
	if err != nil {
		return err
	}
	c.setSubject("session", "")
	// The link is after #, so the browser sends it to no server and it is in no log.
	return c.respond(http.StatusCreated, map[string]any{"path": signInPath + "#link=" + text, "until": l.Record().Until})
}

// useLink returns the operator of a link to the first who asks, at whichever node.
func (s *Server) useLink(c *call, text string) (Operator, error) {
	l := s.findGrant(c.r, session.Links, text)
	if l == nil || !l.TryLock(c.r.Context(), 1, session.NewHolder()) {
		return Operator{}, unauthenticated("This link has been used, or is too old. Make another one: sluice ui")
	}
	l.End(c.r.Context())
	return l.Operator, nil
}
