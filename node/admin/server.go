package admin

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"io"
	"log/slog"
	"net/http"
	"strings"
	"sync/atomic"
	"time"

	"sluice/conf"
	"sluice/node/admin/api"
	"sluice/telemetry"
	"sluice/tenant/store"
)

// Deps are the dependencies of the listener itself. All are required except Operators.
type Deps struct {
	Groups  []api.Group // each has its own dependencies
	Tenants TenantResolver

	Token     conf.Secret
	Operators Operators // nil: only the bootstrap token is accepted
	Sessions  Sessions  // of the admin UI
	TLS       bool      // clients on other machines must use TLS
	// Config returns the configuration, of which the section admin is read. Every request calls it, also probes.
	Config func() *conf.Document

	Store   *store.Store
	Audit   api.Audit
	Metrics io.WriterTo
	Health  *telemetry.Health
	// CatchUp makes logs, explanations and metrics include all requests that have ended. It may block briefly.
	CatchUp func()
	Log     *slog.Logger
}

// TenantResolver replaces the names of tenants in a call by their ids, before the handler reads them. It may block.
type TenantResolver interface {
	ResolveAddress(*api.Call) error // resolves the names in the URL's path and query
	ResolveBody(c *api.Call, body []byte) ([]byte, error)
}

// Server responds to the requests to the private listener. It is an http.Handler and safe for concurrent use.
type Server struct {
	deps     Deps
	env      api.Env
	token    [sha256.Size]byte
	mux      *http.ServeMux
	routes   map[string]api.Role // who may use them, by pattern; RoleNone: everybody
	throttle *loginThrottle
	refusals *loginThrottle // bounds the entries in the audit log about callers who are not signed in
	failures atomic.Uint64

	endStreams context.CancelFunc
}

// New returns the handler.
func New(deps Deps) *Server {
	s := &Server{
		deps: deps, token: sha256.Sum256([]byte(deps.Token.Reveal())), mux: http.NewServeMux(),
		throttle: newLoginThrottle(time.Now), refusals: newLoginThrottle(time.Now), routes: map[string]api.Role{},
	}
	s.env = api.Env{
		Document: api.AdminDocument, Store: deps.Store, Audit: deps.Audit, Log: deps.Log,
		ResolveBody: deps.Tenants.ResolveBody, StillAuthorized: s.stillAuthorized,
	}
	s.env.Streaming, s.endStreams = context.WithCancel(context.Background())
	s.addRoutes(s.route)
	for _, group := range deps.Groups {
		group.AddRoutes(s.route)
	}
	s.mux.HandleFunc("/", func(w http.ResponseWriter, r *http.Request) {
		api.RefuseUnrouted(w, r, s.mux, "The admin listener has no such path.")
	})
	return s
}

func (s *Server) route(pattern string, needed api.Role, h api.Handler) {
	s.routes[pattern] = needed
	s.mux.Handle(pattern, s.serve(pattern, needed, h))
}

// ServeHTTP responds to one request.
func (s *Server) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	api.SetSecurityHeaders(w.Header())
	switch {
	case !isProbe(r.URL.Path) && !s.allowsHost(r.Host):
		api.UnknownHost("The admin listener does not respond to the name "+api.Shorten(r.Host)+
			": use the machine's address, or add the name to admin.hosts of the configuration.").Write(w, r, "")
	case s.needsTLS(r):
		api.TLSRequired("Other machines must call the admin listener with TLS: use https://"+api.Shorten(r.Host)+".").
			Write(w, r, "")
	case isProbe(r.URL.Path):
		s.mux.ServeHTTP(w, r)
	default:
		s.deps.CatchUp()
		s.mux.ServeHTTP(w, r)
	}
}

// Collect emits the server's metrics. Pass it to [telemetry.Metrics.Collect].
func (s *Server) Collect(emit telemetry.Emit) {
	emit("sluice_admin_login_failures_total", float64(s.failures.Load()))
}

// EndStreams ends streams that have no end of their own, such as a log that is followed. Pass it to
// [http.Server.RegisterOnShutdown].
func (s *Server) EndStreams() { s.endStreams() }

// serve passes a request through login, check of the role, handler and audit log, in this order.
func (s *Server) serve(pattern string, needed api.Role, h api.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		now := time.Now()
		c := s.env.NewCall(w, r, pattern)
		c.From = s.addressOf(r)
		c.RequestID = r.Header.Get("X-Request-Id")
		if !telemetry.ValidRequestID(c.RequestID) {
			c.RequestID = telemetry.NewRequestID(now)
		}
		w.Header().Set("X-Request-Id", c.RequestID)
		if c.Mutates() {
			c.Entry.Reason = c.Query("reason")
		}
		err := s.admit(c, needed)
		if err == nil {
			err = c.Once(h)
		}
		if err != nil {
			c.WriteError(err)
		}
		if c.By.Role != api.RoleNone && c.Mutates() && !c.DryRun {
			if err != nil && c.Entry.Kind == "" {
				c.SetSubject(intendedSubject(c))
			}
			c.Record(now)
		} else if c.Mutates() {
			s.auditRefusal(c, now, err)
		}
	})
}

func (s *Server) admit(c *api.Call, needed api.Role) error {
	if needed == api.RoleNone {
		return nil
	}
	if err := s.login(c); err != nil {
		return err
	}
	if c.By.Role < needed {
		return api.Forbidden(c.By, needed)
	}
	if !strings.HasPrefix(c.R.URL.Path, "/api/") { // profiles: their tools know the parameters
		return nil
	}
	c.DryRun = c.Mutates() && api.IsTrue(c.Query("dry_run"))
	if err := c.CheckQuery(); err != nil {
		return err
	}
	if !c.Mutates() { // many responses come from the node's memory, which follows the database
		s.deps.Store.AwaitOwnChanges(c.R.Context())
	}
	return s.deps.Tenants.ResolveAddress(c)
}

// auditRefusal records a call that was rejected before its operator was known, if it looks like an attack: a cross-site
// change, or a sign-in with an invalid link, token or code, or without a role. Strangers can cause these, so they are
// throttled by address.
func (s *Server) auditRefusal(c *api.Call, now time.Time, err error) {
	refused, ok := errors.AsType[*api.Error](err)
	signIn := c.Pattern == "POST /api/v1/session" && (api.HasStatus(err, http.StatusUnauthorized) || c.By.Name != "")
	suspicious := ok && (signIn || refused.Word == "cross-origin")
	if !suspicious || s.refusals.wait(c.From) > 0 {
		return
	}
	s.refusals.failed(c.From)
	c.By.Name = cmp.Or(c.By.Name, "unknown")
	c.Entry = store.Entry{Reason: "rejected: " + refused.Detail}
	if signIn {
		c.SetSubject("session", "")
	} else {
		page := cmp.Or(c.R.Header.Get("Origin"), "another site")
		c.Entry.Reason = "rejected: it came from a page of " + api.Shorten(page)
		if x := s.sessionOf(c.R); x != nil {
			c.By = x.Operator
			c.SetSubject(intendedSubject(c))
		}
	}
	c.Record(now)
}
