package proxy

import (
	"cmp"
	"context"
	"crypto/tls"
	"log/slog"
	"maps"
	"net/http"
	"sync"
	"sync/atomic"

	"sluice/conf"
	"sluice/internal/memory"
	"sluice/limiter"
	"sluice/proxy/ban"
	"sluice/proxy/caller"
	"sluice/proxy/firewall"
	"sluice/proxy/forward"
	"sluice/proxy/mcp"
	"sluice/proxy/quota"
	"sluice/proxy/stream"
	"sluice/proxy/upstream"
	"sluice/telemetry"
	"sluice/telemetry/lastseen"
	"sluice/telemetry/outage"
	"sluice/telemetry/payload"
	"sluice/telemetry/trace"
	"sluice/telemetry/usage"
	"sluice/tenant/auth"
	"sluice/tenant/hits"
	"sluice/tenant/login"
	"sluice/waf/bans"
	"sluice/waf/detector"
	"sluice/waf/event"
	"sluice/waf/geo"
	"sluice/waf/openapi"
)

// Deps are the components that the gateway uses. They outlive configurations. Only those whose comment
// mentions nil are optional.
type Deps struct {
	Limiter     *limiter.Limiter
	Keys        *auth.KeyStore
	Logins      *login.Service // may be nil without auth.logins
	Upstreams   *upstream.Registry
	Metrics     *telemetry.Metrics
	AccessLog   *telemetry.AccessLog
	Payloads    *payload.Recorder
	Traces      *trace.Memory // nil: no request traces are kept
	Tracer      *trace.Tracer // nil: no spans
	Health      *telemetry.Health
	LastSeen    *lastseen.Tenants  // nil: they are not remembered
	Customers   *outage.Watch      // nil: they are not counted
	Usage       *usage.Counter     // nil: usage is not counted
	Bans        *bans.Registry     // nil: only the bans of the configuration apply
	GeoIP       *geo.Files         // nil: waf.geo is an error
	Detector    *detector.Detector // nil: clients are not watched
	SecurityLog *event.Log         // nil: there is no security log
	OpenAPI     *openapi.Library   // nil: services' OpenAPI documents are not used
	// UpstreamTLS makes the TLS configuration for fetching documents from services. nil: the default one.
	UpstreamTLS func(c conf.UpstreamTLS, host string) (*tls.Config, error)
	// Challenge returns the response to an ACME CA that asks for this token, or false. nil: there are none.
	Challenge func(token string) (string, bool)
	Domains   *auth.Domains // of tenants; nil: none
	Log       *slog.Logger
	// LimitsRevision numbers the limits of a document. While nodes have different limits, the higher number is the
	// later one. nil: all have the same.
	LimitsRevision func(*conf.Document) uint64

	// SelfService responds to a request whose path is relative to self_service.path. It may be nil without that
	// setting.
	SelfService func(http.ResponseWriter, *http.Request, Customer)

	Hits    *hits.Record       // nil: hits are not recorded
	Shadows *quota.ShadowQueue // nil: shadow limits are not charged

	MCP *mcp.Node // may be nil without routes that have mcp

	RuleSet *firewall.EarlyRuleSet // optional
}

// Gateway serves requests by the current configuration. It is safe for concurrent use.
type Gateway struct {
	deps     Deps
	current  atomic.Pointer[snapshot]
	policyMu sync.Mutex // held to replace current
	policies policies   // guarded by policyMu
	unusable sync.Map   // of error, by policyID
	requests sync.Pool  // of *request
	backlog  backlog

	// The state of features that outlives configurations.
	bans     ban.Node
	claims   auth.TenantClaims
	firewall *firewall.Firewall
	quotas   quota.Node

	removedTiers sync.Map // the names of tiers that were removed, while the tokens of some tenant name them

	forwarding *forward.Node
	shares     shares
	memory     memory.Budget
	streams    stream.Registry

	sessionsReviewed stream.Rules // by the last EndBarredSessions
	stageNames       []string     // names of the pipeline's stages; constant
}

// New returns a gateway without a configuration. It cannot serve requests before the first Apply.
func New(deps Deps) *Gateway {
	deps.Log = cmp.Or(deps.Log, slog.New(slog.DiscardHandler))
	reports := firewall.Options{
		Metrics: deps.Metrics, SecurityLog: deps.SecurityLog, Log: deps.Log, Early: deps.RuleSet,
	}
	if deps.AccessLog != nil {
		reports.Redactor = deps.AccessLog.Redactor()
	}
	g := &Gateway{
		deps: deps, stageNames: stageNames(),
		requests: sync.Pool{New: func() any { return &request{storage: new(storage)} }},
		bans: ban.Node{
			Bans: deps.Bans, GeoIP: deps.GeoIP, Detector: deps.Detector, SecurityLog: deps.SecurityLog,
		},
		firewall: firewall.New(reports),
		quotas: quota.Node{
			Limiter: deps.Limiter, Metrics: deps.Metrics, Usage: deps.Usage, Log: deps.Log,
			Hits: deps.Hits, Shadows: deps.Shadows,
		},
		forwarding: forward.NewNode(deps.Metrics, deps.Log),
	}
	g.streams.Current = g.currentRules
	stripes, stripe := deps.Metrics.Stripes()
	g.backlog.batches, g.backlog.stripe = make([]batch, stripes), stripe
	return g
}

// SettlePostponed is [quota.Node.SettlePostponed].
func (g *Gateway) SettlePostponed(ctx context.Context) error { return g.quotas.SettlePostponed(ctx) }

// Apply makes a revision the current one for new requests. Requests in flight, including tunnels, finish with the
// revision that they began with. If a bug keeps the policies from being compiled for it, nothing changes.
func (g *Gateway) Apply(r *Revision) conf.Problems {
	g.policyMu.Lock()
	old := g.live()
	failure := r.snapshot.doc.Step("apply", func() {
		g.carryPolicies(r.snapshot, g.current.Load())
		g.memory.SetMaxSize(RequestMemory(r.snapshot.doc))
		g.deps.Keys.Use(r.snapshot.callers.KeySets()...)
		g.current.Store(r.snapshot)
	})
	g.policyMu.Unlock()
	if failure != nil {
		return failure
	}
	groups := make([]*upstream.Service, 0, r.snapshot.services.Len())
	for _, s := range r.snapshot.services.All() {
		groups = append(groups, s.Service.Service)
	}
	old.firewall.CloseUnused(&r.snapshot.firewall)
	g.useCapacities(old)
	r.snapshot.bans.Use()
	g.useOpenAPI(r.snapshot)
	g.deps.Upstreams.Use(groups)
	return nil
}

// listenerHandler is the handler of one listener.
type listenerHandler struct {
	gateway *Gateway
	address string
	closing atomic.Bool // responses have Connection: close
	cut     atomic.Bool // a drain has closed the connections of the requests in flight

	handshakes *handshakes // of the listener; nil in a dry run
}

// listenerHandler returns the handler of the listener with this address in the configuration.
func (g *Gateway) listenerHandler(address string) *listenerHandler {
	return &listenerHandler{gateway: g, address: address}
}

// live returns the current snapshot, or an empty one before the first Apply.
func (g *Gateway) live() *snapshot { return cmp.Or(g.current.Load(), noSnapshot) }

var noSnapshot = new(snapshot)

// Document returns the current configuration, or nil before the first Apply. It lacks the services of Kubernetes.
func (g *Gateway) Document() *conf.Document {
	snap := g.live()
	if snap.document == nil {
		return snap.doc
	}
	return snap.document()
}

// RoutesInOrder returns the current configuration, and the indexes of its routes in order of precedence. Routes with
// other indexes have been removed.
func (g *Gateway) RoutesInOrder() (*conf.Document, []int) {
	snap := g.current.Load()
	if snap == nil {
		return new(conf.Document), nil
	}
	doc := *snap.doc
	doc.Services = snap.discoveredServices()
	maps.Copy(doc.Services, snap.doc.Services)
	return &doc, snap.router.Order("", "")
}

// AdmitsVisitors reports whether a route may serve requests that have a tenant only by their domain.
func (g *Gateway) AdmitsVisitors(route string) bool {
	if g.deps.Domains.Empty() {
		return false
	}
	for rt := range g.live().allRoutes {
		if rt.name == route {
			return rt.access.VisitorsAsTenant && rt.access.Mode != caller.Required
		}
	}
	return true
}

// Routes returns the paths of the current routes, by name.
func (g *Gateway) Routes() map[string]string {
	names := map[string]string{}
	for rt := range g.live().allRoutes {
		names[rt.name] = rt.path
	}
	return names
}

// AuthStats returns the state of the current verifier.
func (g *Gateway) AuthStats() []auth.IssuerStats { return g.current.Load().callers.Verifier.Stats() }

// currentRules returns the rules that admit callers at this moment, and how many sessions have ended so far.
func (g *Gateway) currentRules() (_ stream.Rules, sessionEnds uint64) {
	snap := g.live()
	if g.deps.Logins != nil {
		sessionEnds = g.deps.Logins.Store.Ends()
	}
	return stream.Rules{Callers: &snap.callers, Bans: snap.bans.View()}, sessionEnds
}

// Streams returns the open streams.
func (g *Gateway) Streams() *stream.Registry { return &g.streams }

// EndMirrors waits briefly for the copies in flight, and ends the rest. No request may be in flight.
func (g *Gateway) EndMirrors() { g.forwarding.EndMirrors() }
