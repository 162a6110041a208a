package admin

import (
	"cmp"
	"crypto/subtle"
	"net/http"
	"strings"
	"time"

	"sluice/node/admin/api"
	"sluice/tenant/login"
	"sluice/tenant/login/session"
)

// Sessions configures how operators sign in to the admin UI, and for how long.
type Sessions struct {
	Store        *session.Store // also holds the sessions of end users
	Idle, MaxAge time.Duration
	Provider     Provider // nil: operators sign in only with a token
}

const (
	defaultMaxAge = 12 * time.Hour
	idleHeader    = "X-Sluice-Idle"
	// sessionCookie is the prefix of the cookie's name. The id of the cluster's session secret follows it, because a
	// browser may reach several clusters under one host name.
	sessionCookie = login.SessionCookie + "."
)

// grant is the encrypted content of an operator's session, or of a one-time login link.
type grant struct {
	Operator api.Operator `json:"operator"`
	// Source says what vouched for the operator: the digest of the bootstrap token, or the provider's issuer.
	Source []byte `json:"source"`
	Logout string `json:"logout,omitempty"` // where to end the session at the provider
}

// operatorSession is the session of a call.
type operatorSession struct {
	*session.Session
	grant
	cookie string // its name
}

// sourceOf returns the current source of an operator's login: the digest of the bootstrap token, or the provider's
// issuer. Sessions and links end when it changes.
func (s *Server) sourceOf(by api.Operator) []byte {
	if by.Method == api.MethodToken {
		return s.token[:]
	}
	if p := s.deps.Sessions.Provider; p != nil {
		return []byte(p.Issuer())
	}
	return nil
}

// findGrant returns the valid session or login link whose secret is text, or nil.
func (s *Server) findGrant(r *http.Request, kind, text string) *operatorSession {
	x := &operatorSession{Session: s.deps.Sessions.Store.Find(r.Context(), kind, text, time.Now())}
	if x.Session == nil || !x.Read(x.Record(), &x.grant) {
		return nil
	}
	isGrant := x.Operator.Method != "" // false for the approval of a CLI login, which is stored as a link, too
	if !isGrant || subtle.ConstantTimeCompare(x.Source, s.sourceOf(x.Operator)) != 1 {
		return nil
	}
	return x
}

// maxSessionCookies is how many cookies of a request are tried. Each may cost a request to the other nodes.
const maxSessionCookies = 8

// sessionOf returns the valid session in a request's cookies, or nil. Its operator may have no role.
func (s *Server) sessionOf(r *http.Request) *operatorSession {
	tried := 0
	for _, cookie := range r.Cookies() {
		if !strings.HasPrefix(strings.TrimPrefix(cookie.Name, login.SecurePrefix), sessionCookie) {
			continue
		}
		if x := s.findGrant(r, session.Operators, cookie.Value); x != nil {
			x.cookie = cookie.Name
			return x
		}
		tried++
		if tried == maxSessionCookies {
			break
		}
	}
	return nil
}

// beginGrant stores a session or link that lasts at most as long as the operator's token.
func (s *Server) beginGrant(
	c *api.Call, kind string, g grant, idle, lasts time.Duration,
) (*operatorSession, string, error) {
	by, until := g.Operator, time.Now().Add(lasts).Truncate(time.Second)
	if !by.Expires.IsZero() && by.Expires.Before(until) {
		until = by.Expires
	}
	g.Source = s.sourceOf(by)
	x, text, err := s.deps.Sessions.Store.Begin(c.R.Context(), session.Record{
		App: kind, Subject: by.Name, Name: displayName(by), Role: by.Role.String(),
		Address: c.From.String(), Agent: c.R.UserAgent(), Idle: idle, Until: until,
	}, g)
	if err != nil {
		return nil, "", api.Unauthenticated("The token has expired.")
	}
	return &operatorSession{Session: x, grant: g}, text, nil
}

// beginSession gives the browser a session in place of the one that it has.
func (s *Server) beginSession(c *api.Call, g grant) (*operatorSession, error) {
	o := &s.deps.Sessions
	x, text, err := s.beginGrant(c, session.Operators, g, cmp.Or(o.Idle, time.Hour), cmp.Or(o.MaxAge, defaultMaxAge))
	if err != nil {
		return nil, err
	}
	s.endSession(c)
	setCookie(c, sessionCookie+session.SecretOf(text), text, time.Until(x.Record().Until))
	return x, nil
}

// endSession ends the browser's session on every node, and returns it, or nil.
func (s *Server) endSession(c *api.Call) *operatorSession {
	x := s.sessionOf(c.R)
	if x != nil {
		x.End(c.R.Context())
		name, secure := strings.CutPrefix(x.cookie, login.SecurePrefix)
		http.SetCookie(c.W, login.Cookie(name, "", secure, http.SameSiteStrictMode, 0))
	}
	return x
}

// setCookie sets a cookie that scripts cannot read and other sites' pages do not send.
func setCookie(c *api.Call, name, value string, age time.Duration) {
	http.SetCookie(c.W, login.Cookie(name, value, origin(c.R).Scheme == "https", http.SameSiteStrictMode, age))
}

// resumeSession identifies the caller by the session's cookie.
//
// SameSite=Strict stops the cookie for other sites, but not for other ports of this host. So calls that change
// something must come from a page of this listener.
func (s *Server) resumeSession(c *api.Call) error {
	x := s.sessionOf(c.R)
	if x == nil || x.Operator.Role == api.RoleNone {
		return api.Unauthenticated("An operator's bearer token, or a session of the admin UI, is required.")
	}
	if err := sameOrigin(c.R); err != nil {
		return err
	}
	if c.R.Header.Get(idleHeader) != "true" {
		x.Touch(time.Now())
	}
	c.By, c.Session = x.Operator, x.Session
	return nil
}

func sameOrigin(r *http.Request) error {
	if new(http.CrossOriginProtection).Check(r) != nil {
		return api.CrossOrigin("A page of another origin made this call with the operator's session. " +
			"A proxy in front of this listener must pass on the Host header.")
	}
	return nil
}
