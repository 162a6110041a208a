package weblogin

import (
	"strconv"
	"time"

	"sluice/tenant/auth"
	"sluice/tenant/login"
	"sluice/tenant/login/session"
)

// State is the part of a request that belongs to the log-in of an application.
type State struct {
	App      *App
	Endpoint string // "": the request is for a route
	Request  login.Request
	Switched bool // App was chosen by the route that the session of another application has selected

	overlap Apps             // all that have the endpoint
	session *session.Session // nil: none
	grant   *login.Grant
	known   bool // the browser is logged in, here or at the provider
}

// ExpectEndpoint notes that the request is for an endpoint that these applications have.
func (s *State) ExpectEndpoint(endpoint string, apps Apps) { s.Endpoint, s.overlap = endpoint, apps }

// IsForOwnSession reports whether the endpoint only shows or ends the session that the browser has.
func (s *State) IsForOwnSession() bool { return s.Endpoint == "session" || s.Endpoint == "logout" }

// Serve handles the request for an endpoint: see [login.Overlap] for owner, and [login.App.Serve] for admits.
func (s *State) Serve(owner func(target string) *login.App, admits func(*auth.Identity) bool) *login.Reply {
	overlap := make(login.Overlap, len(s.overlap))
	for i, app := range s.overlap {
		overlap[i] = app.App
	}
	s.App = s.overlap[overlap.Choose(&s.Request, s.Endpoint, owner)]
	return overlap.Serve(&s.Request, s.App.App, s.Endpoint, func(id *auth.Identity) bool {
		s.known = true
		return admits(id)
	})
}

// KnowsPerson reports whether the request has a session, or has just logged in at the provider. s may be nil.
func (s *State) KnowsPerson() bool { return s != nil && s.known }

// Resume returns the identity of the request's session, or nil if it has none. The error is an [*auth.Error].
func (s *State) Resume(now time.Time) (*auth.Identity, error) {
	found, grant, err := s.App.Identify(&s.Request, now)
	s.session, s.grant = found, grant
	s.known = found != nil
	if err != nil {
		return nil, &auth.Error{
			Code: auth.CodeUnavailable, Reason: "not_renewed", Cause: err,
			Description: "The log-in service cannot renew your session at the moment",
		}
	}
	if found == nil {
		return nil, nil
	}
	return grant.Identity, nil
}

// HasSession reports whether Resume has found a session. s may be nil.
func (s *State) HasSession() bool { return s != nil && s.session != nil }

// GrantID identifies the request's session with its present tokens, or is "" without a session. s may be nil.
func (s *State) GrantID() string {
	if !s.HasSession() {
		return ""
	}
	return s.session.Record().ID + " " + strconv.FormatUint(s.grant.Version(), 10)
}

// Authorization returns the value of that field for the service, or nil if the application passes no token on. The
// request must have a session.
func (s *State) Authorization() []string {
	if s.grant.Authorization == nil {
		return nil
	}
	return s.grant.Authorization[:1:1] // other requests share it
}

// Review checks the session of an open stream again. It returns its present identity, or nil if it has ended, and when
// to check next. Any goroutine may call it.
func (s *State) Review(now time.Time) (id *auth.Identity, until time.Time) {
	grant, until := s.App.Keep(s.session, now)
	if grant == nil {
		return nil, until
	}
	return grant.Identity, until
}
