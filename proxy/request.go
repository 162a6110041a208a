package proxy

import (
	"net/http"
	"net/netip"
	"time"

	"sluice/auth"
	"sluice/limiter"
	"sluice/proxy/inflight"
	"sluice/proxy/router"
	"sluice/proxy/upstream"
	"sluice/telemetry"
	"sluice/telemetry/payload"
	"sluice/telemetry/trace"
)

// request is the state of one request in the gateway. Every stage gets a pointer to it. It belongs to the
// goroutine that serves the request, and is reused after that has left ServeHTTP, so nothing may keep it. Fields
// are grouped by the stage that writes them.
type request struct {
	// Set by begin, constant afterwards.
	w        http.ResponseWriter
	wire     wire // w; nil if the server is another one
	r        *http.Request
	handler  *listenerHandler
	snapshot *snapshot // loaded once, so that a request sees one configuration
	listener *listenerSettings
	start    time.Time
	now      limiter.Instant

	// client
	origin       clientOrigin
	namedClient  netip.Addr // the client that the headers name, if record.Misfit says that they are not believed
	path         string     // normalised, still escaped
	writtenPath  string     // as the client sent it
	traceContext telemetry.TraceContext
	clientTrace  bool             // the client's trace is continued
	parent       telemetry.SpanID // the client's span
	spansWanted  bool             // spans of stages are wanted
	stageEnds    [maxStages]time.Duration
	stagesDone   int

	// ban
	banCheck banCheck

	// route, then auth
	cors      *cors // of all routes, then of the first candidate, then of the route; nil: none
	preflight bool  // a CORS preflight, which has no credential

	ownPreflight bool // the gateway answers the preflight, not the service

	match      router.Match
	route      *route
	otherRoute *route         // that of another reading of the request, whose rules route has; nil: none
	identity   *auth.Identity // nil: anonymous
	tenant     string         // "": none
	tier       *tier          // nil: no tenant
	override   *override      // nil: no policy applies to the tenant
	key        *auth.Key      // nil: the credential is not an API key

	credential       auth.Credential    // as the request brought it
	tokenLocation    auth.TokenLocation // where it was, if not in the header
	tokenSubprotocol string             // the WebSocket subprotocol that was offered with it; "": none
	credentialKind   string             // AuthJWT, AuthKey or AuthCertificate, also if the credential is wrong
	service          *service
	serviceReason    string // why it is this one, if the route has several
	splitCookie      string // new, and not sent to the caller yet; "": none

	// capture
	capture      *payload.Capture // nil: the payload is not logged
	captureAsked bool

	// concurrency
	counted    [limiter.MaxCharges + 1]*inflight.Count // where the request counts as under way
	numCounted int
	place      *inflight.Count // nil: it has no place at the service
	queued     time.Duration   // time of waiting for the place
	unlimited  bool            // over a limit of requests under way in shadow mode, so it takes nothing from the quotas

	// shield, then limit
	charges     [limiter.MaxCharges]limiter.Charge
	limits      [limiter.MaxCharges]*rateLimit // the limit of each charge
	numCharges  int
	limitsKnown bool // the charges are known, even if there are none
	decision    limiter.Decision

	// validate
	operation *telemetry.OperationMetrics // nil: no document, or it does not mention the request

	// waf
	buffered bufferedBody // the part of the body that was read

	sent sentRequest // transform

	// rewrite, then forward
	body         countedBody
	out          upstream.Request
	in           upstream.Response
	tried        upstream.Tried
	stickTo      *upstream.Endpoint // for the client's sticky cookie; nil: it needs none
	upstreamWait time.Duration      // time of waiting for upstreams, over all tries
	transferTime time.Duration      // time of transferring bodies, at the pace of the client and the upstream
	isStream     bool               // the answer is or was a stream
	tries        [maxTracedTries]trace.Try
	numTries     int

	packer *packer // nil: the answer is not compressed

	// what has been sent to the client
	wroteHead    bool
	wroteInterim bool
	abort        bool  // the answer cannot be completed: break the connection
	bytesOut     int64 // response body bytes

	record telemetry.Record

	// Storage, kept from one request to the next.
	setFields     []upstream.Field // empty; used as out.Set
	chargeTraces  [limiter.MaxCharges]trace.Charge
	headerValues  headerValues
	scratch       [512]byte
	interruptFunc func()
	interimFunc   func(int, http.Header)
}

// newRequest makes a request state with the storage that it keeps.
func newRequest() *request {
	req := &request{setFields: make([]upstream.Field, 0, 16)}
	req.interruptFunc = req.interruptBody
	req.interimFunc = req.passInterim
	return req
}

// reset clears everything but the storage, so that a pooled request state keeps no request and no retired snapshot
// alive.
func (req *request) reset() {
	if req.out.Set != nil {
		clear(req.out.Set)
		req.setFields = req.out.Set[:0]
	}
	if req.packer != nil {
		req.releasePacker()
	}
	req.out.Release()
	req.match.Reset()
	req.tried.Reset()
	req.headerValues.reset()
	clear(req.charges[:])
	clear(req.limits[:])
	req.w, req.r, req.handler, req.snapshot, req.listener = nil, nil, nil, nil, nil
	req.start, req.now = time.Time{}, limiter.Instant{}
	req.origin, req.path, req.traceContext, req.clientTrace = clientOrigin{}, "", telemetry.TraceContext{}, false
	req.banCheck, req.wire, req.writtenPath, req.otherRoute = banCheck{}, nil, "", nil
	req.cors, req.preflight, req.ownPreflight = nil, false, false
	req.route, req.identity, req.tenant, req.tier, req.service = nil, nil, "", nil, nil
	req.serviceReason, req.splitCookie, req.stickTo = "", "", nil
	req.override, req.key, req.credentialKind = nil, nil, ""
	req.credential, req.tokenLocation, req.tokenSubprotocol = auth.Credential{}, auth.LocationNone, ""
	req.capture, req.captureAsked = nil, false
	req.numCharges, req.limitsKnown, req.decision = 0, false, limiter.Decision{}
	req.queued, req.unlimited = 0, false
	req.body = countedBody{}
	req.buffered.release()
	req.operation, req.sent = nil, sentRequest{}
	req.in.Header, req.in.Trailer, req.in.Status, req.in.BodyLength = nil, nil, 0, 0
	req.upstreamWait, req.transferTime, req.bytesOut, req.isStream = 0, 0, 0, false
	clear(req.tries[:req.numTries])
	clear(req.chargeTraces[:])
	req.numTries, req.stagesDone, req.spansWanted, req.parent = 0, 0, false, telemetry.SpanID{}
	req.wroteHead, req.wroteInterim, req.abort = false, false, false
	req.record = telemetry.Record{}
}

// tierName returns the name of the tenant's tier, "" without a tenant.
func (req *request) tierName() string {
	if req.tier == nil {
		return ""
	}
	return req.tier.name
}

// interruptBody interrupts a read of the request's body that waits for the client, because the exchange with the
// upstream is over.
func (req *request) interruptBody() {
	// A server that does not support this waits for the client, within its own time-outs.
	_ = http.NewResponseController(req.w).SetReadDeadline(time.Unix(1, 0))
}
