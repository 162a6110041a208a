package admin

import (
	"context"
	"crypto/sha256"
	"io"
	"log/slog"
	"net/http"
	"net/netip"
	"strings"
	"sync/atomic"
	"time"

	"sluice/conf"
	"sluice/telemetry"
	"sluice/telemetry/trace"
	"sluice/tenant/store"
	"sluice/waf/bans"
)

// Deps are the functions and interfaces that connect admin to the rest of the process. All are required except
// Operators.
type Deps struct {
	Shared
	Token          conf.Secret
	InForce        func() *conf.Document
	File           func() *conf.Document // InForce without the rules of Kubernetes, which is cheaper; nil: InForce
	Gateway        Gateway
	TLS            bool      // other machines must use it
	Operators      Operators // nil: only the bootstrap token is accepted
	Sessions       Sessions  // of the admin UI
	Audit          Audit
	Metrics        io.WriterTo
	Health         *telemetry.Health
	Status         func() any                             // sent as JSON; must not block
	Config         func() []byte                          // the effective configuration, redacted
	Reload         func(context.Context) (Reloaded, bool) // false: refused, and the old one still applies
	Cluster        Cluster
	ActiveCaptures func() []Capture // including those of the configuration
	Bans           *bans.Registry
	ClusterBans    ClusterBans
	Store          *store.Store
	CheckLimit     func(conf.Limit) error // joins all faults of a limit
	Live           Live
	Nodes          func(context.Context) []Node // every node of the cluster
	Tenancy        Tenancy
	Routing        Routing
	Alerts         Alerts
	TestNotices    func(context.Context, *conf.Notices) error // sends a sample to the receiver
	Domains        Domains
	Usage          UsageReports            // nil: usage is off
	UsageExports   UsageExports            // likewise
	LogFile        func(log string) string // the file of one of LogNames; "": none
	LogNodes       func() []LogNode        // this node, and the others of its cluster
	// EndGeneration tells the draining process of a generation to end its streams now; false: no such process drains.
	EndGeneration func(generation int) (Drained, bool, error)
	// Explain returns how a request came to its response; nil: no node knows the request.
	Explain func(ctx context.Context, requestID string) (x *trace.Explanation, missing []string, err error)
	// Replay inspects a refused request again; nil: no node has it.
	Replay func(ctx context.Context, requestID string) *Replay
	// DryRun has the firewall inspect a request without sending it. An error says why it cannot.
	DryRun        func(FirewallRequest) (FirewallVerdict, error)
	FirewallRules func() []FirewallRule // by their ids; the list belongs to the caller
	Log           *slog.Logger
}

// Gateway is the request pipeline. All methods are safe for concurrent use.
type Gateway interface {
	Routes() map[string]string      // the current ones: names with their paths
	KeysUsed() map[string]time.Time // when each was last used on this node
	FileBans() []*bans.Entry        // those of the current configuration
	GeoIP(netip.Addr) (country, asn string)
	// CheckExclusion reports an error when the firewall has no such rule, or no rule with the tag.
	CheckExclusion(rule int, tag string) error
	// CatchUp makes logs, explanations and metrics include all requests that have ended. It may block briefly.
	CatchUp()
}

// Server responds to the requests to the private listener. It is an http.Handler and safe for concurrent use.
type Server struct {
	deps     Deps
	token    [sha256.Size]byte
	mux      *http.ServeMux
	routes   map[string]Role // who may use them, by pattern; RoleNone: everybody
	throttle *loginThrottle
	refusals *loginThrottle // bounds the entries in the audit log about callers who are not signed in
	live     liveFeed
	failures atomic.Uint64

	streaming  context.Context // for streams, which have no end of their own
	endStreams context.CancelFunc
}

// New returns the handler.
func New(deps Deps) *Server {
	s := &Server{
		deps: deps, token: sha256.Sum256([]byte(deps.Token.Reveal())), mux: http.NewServeMux(),
		throttle: newLoginThrottle(time.Now), refusals: newLoginThrottle(time.Now), routes: map[string]Role{},
	}
	s.streaming, s.endStreams = context.WithCancel(context.Background())
	s.nodeRoutes()
	s.operatorRoutes()
	s.tenantRoutes()
	s.securityRoutes()
	s.trafficRoutes()
	s.mux.HandleFunc("/", s.unrouted)
	return s
}

// public, viewer, operator and admin add a route for everybody, or for operators with at least that role.
// pattern is a pattern of http.ServeMux with a method.
func (s *Server) public(pattern string, h handler)   { s.route(pattern, RoleNone, h) }
func (s *Server) viewer(pattern string, h handler)   { s.route(pattern, RoleViewer, h) }
func (s *Server) operator(pattern string, h handler) { s.route(pattern, RoleOperator, h) }
func (s *Server) admin(pattern string, h handler)    { s.route(pattern, RoleAdmin, h) }

func (s *Server) route(pattern string, needed Role, h handler) {
	s.routes[pattern] = needed
	s.mux.Handle(pattern, s.serve(pattern, needed, h))
}

// plain turns a handler of net/http into one of this package.
func plain(h http.HandlerFunc) handler {
	return func(c *call) error {
		h(c.w, c.r)
		return nil
	}
}

// ServeHTTP responds to one request.
func (s *Server) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	setSecurityHeaders(w.Header())
	switch {
	case !isProbe(r.URL.Path) && !s.allowsHost(r.Host):
		unknownHost("The admin listener does not respond to the name "+shorten(r.Host)+
			": use the machine's address, or add the name to admin.hosts of the configuration.").write(w, r, "")
	case s.needsTLS(r):
		tlsRequired("Other machines must call the admin listener with TLS: use https://"+shorten(r.Host)+".").
			write(w, r, "")
	case isProbe(r.URL.Path):
		s.mux.ServeHTTP(w, r)
	default:
		s.deps.Gateway.CatchUp()
		s.mux.ServeHTTP(w, r)
	}
}

func setSecurityHeaders(h http.Header) {
	h.Set("X-Content-Type-Options", "nosniff")
	h.Set("Cache-Control", "no-store")
	h.Set("Content-Security-Policy", "default-src 'none'; frame-ancestors 'none'")
	h.Set("Referrer-Policy", "no-referrer")
}

// Collect emits the server's metrics. Pass it to [telemetry.Metrics.Collect].
func (s *Server) Collect(emit telemetry.Emit) {
	emit("sluice_admin_login_failures_total", float64(s.failures.Load()))
}

// unrouted responds to requests without a route.
func (s *Server) unrouted(w http.ResponseWriter, r *http.Request) {
	refuseUnrouted(w, r, s.mux, "The admin listener has no such path.")
}

// refuseUnrouted responds with 405 if mux has the path for other methods, and otherwise with 404 and the detail.
func refuseUnrouted(w http.ResponseWriter, r *http.Request, mux *http.ServeMux, detail string) {
	var allowed []string
	for _, method := range methods {
		other := &http.Request{Method: strings.ToUpper(method), URL: r.URL, Host: r.Host}
		if _, pattern := mux.Handler(other); pattern != "/" {
			allowed = append(allowed, other.Method)
		}
	}
	if len(allowed) == 0 {
		absent(detail).write(w, r, "")
		return
	}
	w.Header().Set("Allow", strings.Join(allowed, ", "))
	wrongMethod("The path exists, but not for this method; see the Allow header.").write(w, r, "")
}

// toPage sends a browser to the admin UI. A script gets an error that it can read.
func toPage(w http.ResponseWriter, r *http.Request) {
	if strings.Contains(r.Header.Get("Accept"), "text/html") {
		http.Redirect(w, r, "/ui/", http.StatusFound)
		return
	}
	absent("The admin UI is at /ui/, the API's reference at /api/v1/reference.").write(w, r, "")
}

// EndStreams ends streams that have no end of their own, such as a log that is followed. Pass it to
// [http.Server.RegisterOnShutdown].
func (s *Server) EndStreams() { s.endStreams() }
