package proxy

import (
	"cmp"
	"crypto/tls"
	"log/slog"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"sluice/auth"
	"sluice/conf"
	"sluice/internal/allowance"
	"sluice/limiter"
	"sluice/login"
	"sluice/proxy/firewall"
	"sluice/proxy/inflight"
	"sluice/proxy/upstream"
	"sluice/telemetry"
	"sluice/telemetry/lastseen"
	"sluice/telemetry/payload"
	"sluice/telemetry/trace"
	"sluice/telemetry/usage"
	"sluice/waf/bans"
	"sluice/waf/detector"
	"sluice/waf/event"
	"sluice/waf/geo"
	"sluice/waf/openapi"
)

// Deps are the components that the gateway uses. They outlive configurations. Only those that say what nil means
// are optional.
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
	Usage       *usage.Counter     // nil: usage is not counted
	Bans        *bans.Registry     // nil: only the bans of the configuration apply
	GeoIP       *geo.Files         // nil: waf.geo is refused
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

	// SelfService responds to a request whose path is relative to self_service.path. It may be nil without that setting.
	SelfService func(http.ResponseWriter, *http.Request, Customer)

	RuleSet *firewall.EarlyRuleSet // optional
}

// Gateway serves requests by the current configuration. It is safe for concurrent use.
type Gateway struct {
	deps              Deps
	current           atomic.Pointer[snapshot]
	policyMu          sync.Mutex // held to replace current
	policies          policies   // guarded by policyMu
	unusable          sync.Map   // of error, by policyID
	requests          sync.Pool  // of *request
	claims            auth.TenantClaims
	streams           streams
	sessionsReviewed  reviewBasis // by the last EndBarredSessions
	mirrors           *mirrors
	firewall          *firewall.Firewall
	tarpits           allowance.Counter // requests in a tarpit now
	compressors       allowance.Counter // responses that are being compressed
	repeatedBodies    allowance.Counter // bytes of the bodies that are kept for retries
	maxRepeatedBodies int64             // constant
	inFlight          inflight.Counts   // requests that count for limits with concurrent
	shares            shares
	queueWait         func(time.Duration) // records how long a request waited for its service
	stageNames        []string            // names of the pipeline's stages; constant
}

// New returns a gateway without a configuration. It cannot serve requests before the first Apply.
func New(deps Deps) *Gateway {
	deps.Log = cmp.Or(deps.Log, slog.New(slog.DiscardHandler))
	reports := firewall.Options{Metrics: deps.Metrics, SecurityLog: deps.SecurityLog, Log: deps.Log, Early: deps.RuleSet}
	if deps.AccessLog != nil {
		reports.Redactor = deps.AccessLog.Redactor()
	}
	return &Gateway{
		deps: deps, stageNames: stageNames(), mirrors: newMirrors(), firewall: firewall.New(reports),
		queueWait:         deps.Metrics.Timing("sluice_capacity_wait_seconds"),
		maxRepeatedBodies: maxRepeatedBodies(),
		requests:          sync.Pool{New: func() any { return newRequest() }},
	}
}

// Apply makes a revision the current one for new requests. Requests in flight, including tunnels, finish with the
// revision that they began with.
func (g *Gateway) Apply(r *Revision) {
	groups := make([]*upstream.Service, 0, r.snapshot.services.Len())
	for _, s := range r.snapshot.services.All() {
		groups = append(groups, s.Service)
	}
	g.deps.Keys.Use(r.snapshot.keySets()...)
	g.policyMu.Lock()
	if live := g.current.Load(); r.snapshot.differsOnlyInObjects(live) {
		r.snapshot.overrides = live.overrides
		r.snapshot.tiers, r.snapshot.defaultTier = live.tiers, live.defaultTier
		g.compileSecurityPolicies(r.snapshot)
	} else {
		g.compileOverrides(r.snapshot, live)
	}
	old := cmp.Or(g.current.Swap(r.snapshot), noSnapshot)
	g.policyMu.Unlock()
	old.firewall.CloseUnused(&r.snapshot.firewall)
	g.useCapacities(old)
	g.useSecurity(r.snapshot)
	g.useOpenAPI(r.snapshot)
	g.deps.Upstreams.Use(groups)
}

// listenerHandler is the handler of one listener.
type listenerHandler struct {
	gateway *Gateway
	address string
	closing atomic.Bool // responses say Connection: close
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

// AuthStats returns the state of the current verifier.
func (g *Gateway) AuthStats() []auth.IssuerStats { return g.current.Load().verifier.Stats() }
