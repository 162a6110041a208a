package admin

import (
	"cmp"
	"context"
	"net/http"
	"net/url"
	"time"

	"sluice/conf"
	"sluice/node/admin/api"
	"sluice/telemetry"
	"sluice/tenant/login"
	"sluice/tenant/login/oidc"
	"sluice/tenant/login/session"
)

// Provider runs the OpenID Connect authorization code flow with the operators' identity provider.
type Provider interface {
	Issuer() string
	// Authorize returns the URL at which the operator logs in.
	Authorize(context.Context, *oidc.Request) (string, error)
	// Redeem exchanges the code with which the provider sent the operator back. logout is the URL at which the
	// operator can end the session at the provider, or empty. Its errors are shown to the operator.
	Redeem(ctx context.Context, r *oidc.Request, code string) (by api.Operator, logout string, err error)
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
	KeyPrefix string            `json:"key_prefix,omitempty"`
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

func (s *Server) sessionInfo(c *api.Call) sessionResponse {
	a := sessionResponse{Login: loginMethods{Token: true}}
	if p := s.deps.Sessions.Provider; p != nil {
		a.Login.OIDC = &oidcMethod{p.Issuer()}
	}
	if c.By.Role != api.RoleNone {
		a.Operator = &operatorResponse{c.By.Name, displayName(c.By), c.By.Role.String(), c.By.Method}
		if keys := s.deps.Config().Auth.APIKeys; keys != nil {
			a.KeyPrefix = keys.Prefix
		}
	}
	if c.Session != nil {
		r := c.Session.Record()
		a.IdleUntil, a.Until = new(r.IdleUntil().Truncate(time.Second)), new(r.Until)
	} else if !c.By.Expires.IsZero() {
		a.Until = &c.By.Expires
	}
	return a
}

// whoAmI also responds without credentials, because it is the first call of the page.
func (s *Server) whoAmI(c *api.Call) error {
	if err := s.login(c); err != nil && c.R.Header.Get("Authorization") != "" {
		return err
	}
	return c.OK(s.sessionInfo(c))
}

// fromOwnPage refuses calls of other sites' pages, which could sign their visitor in as another operator.
func fromOwnPage(h api.Handler) api.Handler {
	return func(c *api.Call) error {
		if err := sameOrigin(c.R); err != nil {
			return err
		}
		return h(c)
	}
}

// signIn begins a session from a bearer token, a one-time login link, or an OpenID Connect authorization code.
func (s *Server) signIn(c *api.Call, body struct{ Token, Link, Code, State string }) error {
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
		return api.BadMember("#", "Give a token, a link, or the code and state of the provider's log-in.")
	}
	if err != nil {
		return err
	}
	by := g.Operator
	var x *operatorSession
	if by.Role != api.RoleNone || g.Logout != "" { // without a role, a session is only for signing out at the provider
		if x, err = s.beginSession(c, g); err != nil {
			return err
		}
	}
	if by.Role == api.RoleNone {
		s.deps.Log.Warn("an operator without a role signed in",
			telemetry.KeyClient, c.From.String(), telemetry.KeyName, by.Name)
		c.By = by // for the audit log
		return api.RoleMissing(displayName(by) + " is known to the provider, but has none of the roles viewer, " +
			"operator and admin here; see admin.oidc.roles_claim.")
	}
	c.By, c.Session = by, x.Session
	c.SetSubject("session", "")
	if by.Display != "" && by.Display != by.Name {
		c.RecordChange("session", "", nil, api.SignedIn{Display: by.Display})
	}
	return c.OK(s.sessionInfo(c))
}

// displayName returns the operator's name for people.
func displayName(by api.Operator) string { return cmp.Or(by.Display, by.Name) }

// signOut ends the session on every node. If the operator has logged in at the provider, it returns where to end the
// session there. It does not depend on the provider, which may be down.
func (s *Server) signOut(c *api.Call) error {
	x := cmp.Or(s.endSession(c), s.endTerminalSession(c))
	if x == nil {
		return c.NoContent()
	}
	c.By = x.Operator
	c.SetSubject("session", "")
	if x.Logout == "" {
		return c.NoContent()
	}
	return c.OK(map[string]string{"url": x.Logout})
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

var errNoProvider = api.Conflict("The configuration has no identity provider for operators (admin.oidc). " +
	"Sign in with the token.")

// browserKey returns the value of the cookie that binds OpenID Connect logins to this browser, or "".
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
func (s *Server) authorize(c *api.Call) error {
	o, ctx := &s.deps.Sessions, c.R.Context()
	if o.Provider == nil {
		return errNoProvider
	}
	key, back := login.BrowserKey(browserKey(c.R)), origin(c.R).String()+signInPath
	address, err := o.Provider.Authorize(ctx, new(login.Attempt).Begin(ctx, o.Store, session.Operators, key, back))
	if err != nil {
		s.deps.Log.Warn("the identity provider of operators cannot be reached", telemetry.KeyError, err)
		return api.Unavailable(api.AsSentence(err) + " The bootstrap token works.")
	}
	setCookie(c, login.BrowserCookie, key, login.BrowserTime)
	return c.OK(map[string]string{"url": address})
}

func (s *Server) redeem(c *api.Call, state, code string) (g grant, err error) {
	o := &s.deps.Sessions
	ctx := c.R.Context()
	key := browserKey(c.R)
	if o.Provider == nil {
		return g, errNoProvider
	}
	a, err := login.ResumeAttempt(ctx, o.Store, session.Operators, key, state)
	if err != nil {
		return g, api.Unauthenticated("This log-in was not begun in this browser, or too long ago. Sign in again.")
	}
	g.Operator, g.Logout, err = o.Provider.Redeem(ctx, a.Request(key, origin(c.R).String()+signInPath), code)
	if err != nil {
		s.loginFailed(c, err)
		return g, api.Unauthenticated("The provider's log-in did not succeed: " + api.AsSentence(err))
	}
	return g, nil
}

// makeLink makes a one-time login link for the caller, for example from a command line to a browser. A session
// cannot make one, because it could extend itself with it.
func (s *Server) makeLink(c *api.Call) error {
	if c.Session != nil {
		return api.Conflict("A login link can be created only with a token, not from a browser session.")
	}
	var body struct{ For string }
	if err := c.Decode(&body); err != nil {
		return err
	}
	lasts := linkTime
	if body.For != "" {
		d, err := conf.ParseDuration(body.For)
		if err != nil || d.Std() <= 0 || d.Std() > maxLinkTime {
			return api.BadMember("#/for", "Is not a duration up to 24h.")
		}
		lasts = d.Std()
	}
	l, text, err := s.beginGrant(c, session.Links, grant{Operator: c.By}, 0, lasts)
	if err != nil {
		return err
	}
	c.SetSubject("session", "")
	// The link is after #, so the browser sends it to no server and it is in no log.
	path := signInPath + "#link=" + text
	return c.Respond(http.StatusCreated, map[string]any{"path": path, "until": l.Record().Until})
}

// useLink redeems a one-time login link, and returns its operator. Only the first attempt in the cluster succeeds.
func (s *Server) useLink(c *api.Call, text string) (api.Operator, error) {
	l := s.findGrant(c.R, session.Links, text)
	if l == nil || !l.TryLock(c.R.Context(), 1, session.NewHolder()) {
		return api.Operator{}, api.Unauthenticated("This link has been used, or is too old. " +
			"Make another one: sluice ui")
	}
	l.End(c.R.Context())
	return l.Operator, nil
}
