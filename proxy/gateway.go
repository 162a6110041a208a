package proxy

import (
	"crypto/tls"
	"fmt"
	"log/slog"
	"net/http"
	"runtime/debug"
	"sync"
	"sync/atomic"
	"time"

	"sluice/auth"
	"sluice/conf"
	"sluice/limiter"
	"sluice/login"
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
	// Challenge returns the answer to an ACME authority that asks for this token, or false. nil: there are none.
	Challenge func(token string) (string, bool)
	Domains   *auth.Domains // of tenants; nil: none
	Log       *slog.Logger
	// LimitsRevision numbers the limits of a document. While nodes have different limits, the higher number is the
	// later one. nil: all have the same.
	LimitsRevision func(*conf.Document) uint64

	RuleSet *EarlyRuleSet // optional
}

// Gateway serves requests by the current configuration. It is safe for concurrent use.
type Gateway struct {
	deps              Deps
	current           atomic.Pointer[snapshot]
	policyMu          sync.Mutex // held to replace current
	policies          policies   // guarded by policyMu
	requests          sync.Pool  // of *request
	streams           streams
	sessionsReviewed  reviewBasis // by the last EndBarredSessions
	mirrors           *mirrors
	tarpits           atomic.Int64 // requests in a tarpit now
	undeclaredProxies undeclaredProxies
	keptRequests      keptRequests
	asyncInspections  sync.WaitGroup      // inspections that run beside their requests
	underWay          inflight.Counts     // requests that count for limits with concurrent
	queueWait         func(time.Duration) // records how long a request waited for its service
	heldBytes         atomic.Int64        // bytes of answers that are held for inspection
	packers           atomic.Int64        // answers that are being compressed
	stageNames        []string            // names of the pipeline's stages; constant
}

// New returns a gateway without a configuration. It cannot serve requests before the first Apply.
func New(deps Deps) *Gateway {
	if deps.Log == nil {
		deps.Log = slog.New(slog.DiscardHandler)
	}
	return &Gateway{
		deps: deps, stageNames: stageNames(), mirrors: newMirrors(),
		queueWait: deps.Metrics.Timing("sluice_capacity_wait_seconds"),
		requests:  sync.Pool{New: func() any { return newRequest() }},
	}
}

// Apply makes a revision the current one for new requests. Requests under way, including tunnels, finish with the
// revision that they began with.
func (g *Gateway) Apply(r *Revision) {
	groups := make([]*upstream.Service, 0, len(r.snapshot.services))
	for _, s := range r.snapshot.services {
		groups = append(groups, s.Service)
	}
	g.deps.Keys.Use(r.snapshot.keySets()...)
	g.policyMu.Lock()
	if live := g.current.Load(); r.snapshot.differsOnlyInObjects(live) {
		r.snapshot.overrides, r.snapshot.tiers, r.snapshot.defaultTier = live.overrides, live.tiers, live.defaultTier
		g.compileSecurityPolicies(r.snapshot)
	} else {
		g.compileOverrides(r.snapshot, live)
	}
	old := g.current.Swap(r.snapshot)
	g.policyMu.Unlock()
	old.closeUnusedRuleSets(r.snapshot)
	r.snapshot.useCapacities(old)
	g.useSecurity(r.snapshot)
	g.useOpenAPI(r.snapshot)
	g.deps.Upstreams.Use(groups)
}

// listenerHandler is the handler of one listener.
type listenerHandler struct {
	gateway *Gateway
	address string
	closing atomic.Bool // answers say Connection: close
}

// Handler returns the handler of the listener with this address in the
// configuration.
func (g *Gateway) Handler(address string) http.Handler { return g.listenerHandler(address) }

func (g *Gateway) listenerHandler(address string) *listenerHandler {
	return &listenerHandler{gateway: g, address: address}
}

// begin prepares the state and the record of a request.
func (g *Gateway) begin(l *listenerHandler, w http.ResponseWriter, r *http.Request) *request {
	req := g.requests.Get().(*request)
	req.w, req.r, req.handler = w, r, l
	req.wire, _ = w.(wire)
	req.snapshot = g.current.Load()
	req.cors = req.snapshot.cors
	req.listener = req.snapshot.listeners[l.address]
	req.start = time.Now()
	req.now = limiter.At(req.start)
	rec := &req.record
	rec.Time = req.start
	rec.Method = telemetry.MethodName(r.Method)
	rec.Protocol = r.Proto
	if r.TLS != nil {
		rec.TLS = tlsName(r.TLS.Version)
	}
	rec.UserAgent = single(r.Header["User-Agent"])
	if id := single(r.Header["X-Request-Id"]); telemetry.ValidRequestID(id) {
		rec.RequestID = id
	} else {
		rec.RequestID = telemetry.NewRequestID(req.start)
	}
	return req
}

func tlsName(version uint16) string {
	switch version {
	case 0x0303:
		return "TLS 1.2"
	case 0x0304:
		return "TLS 1.3"
	}
	return "unknown"
}

// end completes the record, writes the access line and the metrics, and returns the request state to the pool. It
// recovers from a panic in a stage, so that this ends only the one request.
func (g *Gateway) end(req *request) {
	if cause := recover(); cause != nil {
		g.recoverFrom(req, cause)
	}
	req.endUnderWay()
	rec := &req.record
	rec.Duration = time.Since(req.start)
	rec.Wait = req.upstreamWait
	rec.Overhead = max(0, rec.Duration-req.upstreamWait-req.transferTime)
	rec.BytesIn, rec.BytesOut = req.body.read, req.bytesOut
	if req.limitsKnown && rec.LimitResult != "" {
		rec.Cost = req.route.cost.tokens
	}
	if req.metering != nil {
		g.settleCost(req)
	}
	req.listener.misfits.observe(req, g.deps.Log)
	if !g.recordLater(req) {
		g.deps.AccessLog.Write(rec)
		g.feedDetector(req)
		g.storeTrace(req)
	}
	g.endCapture(req)

	if req.tenant != "" && g.deps.LastSeen != nil && req.identity != nil {
		g.deps.LastSeen.Note(req.tenant, req.identity.Tier, req.start, rec.Status == http.StatusTooManyRequests)
	}
	o := g.observation(req)
	g.deps.Metrics.Observe(&o)
	if req.operation != nil {
		req.operation.Observe(rec.Status, req.servedTime())
	}
	if g.deps.Usage != nil && req.route != nil {
		g.countUsage(req)
	}
	abort := req.abort
	req.reset()
	g.requests.Put(req)
	if abort {
		// The server breaks the connection off, which is the only way left to show that the answer is incomplete.
		panic(http.ErrAbortHandler)
	}
}

// observation returns what the metrics count of a finished request.
func (g *Gateway) observation(req *request) telemetry.Observation {
	rec := &req.record
	o := telemetry.Observation{
		Listener: req.listener.metrics,
		Method:   rec.Method, Status: rec.Status,
		Duration: req.servedTime(), Upstream: rec.Wait, Overhead: rec.Overhead,
		BytesIn: rec.BytesIn, BytesOut: rec.BytesOut,
	}
	if req.route != nil {
		service := req.service
		if service == nil { // refused before it was chosen
			service = req.route.service
		}
		o.Route = req.route.metrics[service]
		if rec.Attempts > 0 {
			o.Service = req.service.metrics
		}
	}
	if req.tenant != "" {
		o.Tenant = g.deps.Metrics.Tenant(req.tenant)
		if req.tier != nil {
			o.Tier = &req.tier.name
		}
	}
	return o
}

// recoverFrom turns a panic into a 500 where that is still possible.
func (g *Gateway) recoverFrom(req *request, cause any) {
	if cause != http.ErrAbortHandler { //nolint:errorlint // the value itself is what is thrown
		g.deps.Log.Error("panic while serving a request", telemetry.KeyRequestID, req.record.RequestID,
			telemetry.KeyError, fmt.Sprint(cause), "stack", string(debug.Stack()))
	}
	req.in.Close()
	req.abort = req.wroteHead || cause == http.ErrAbortHandler
	if !req.abort {
		clear(req.w.Header())
		g.refuse(req, refuseCause(codeInternal, fmt.Errorf("panic: %v", cause)))
		return
	}
	req.record.Error = fmt.Sprintf("panic: %v", cause)
}

// Document returns the current configuration, or nil before the first Apply.
func (g *Gateway) Document() *conf.Document {
	if snap := g.current.Load(); snap != nil {
		return snap.doc
	}
	return nil
}

// AuthStats returns the state of the current verifier.
func (g *Gateway) AuthStats() auth.Stats { return g.current.Load().verifier.Stats() }
