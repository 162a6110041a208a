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
	"sluice/wire/h1"
)

// request is the state of one request in the gateway. Every stage gets a pointer to it. It belongs to the
// goroutine that serves the request, and is reused after that has left ServeHTTP, so nothing may keep it. Fields
// are grouped by the stage that writes them.
type request struct {
	// Set by begin, constant afterwards.
	w        http.ResponseWriter
	wire     wire // w; nil if the server is another one
	r        *http.Request
	layout   *h1.Layout // of r; nil without wire
	handler  *listenerHandler
	snapshot *snapshot // loaded once, so that a request sees one configuration
	listener *listenerSettings
	start    time.Time
	now      limiter.Instant

	// client
	conn         *clientConn // nil without wire
	origin       clientOrigin
	namedClient  netip.Addr // the client that the headers name, if record.ProxyMismatch says that they are not believed
	path         string     // normalised, still escaped
	writtenPath  string     // as the client sent it
	traceContext telemetry.TraceContext
	clientTrace  bool             // the client's trace is continued
	parent       telemetry.SpanID // the client's span
	spansWanted  bool             // spans of stages are wanted
	stagesDone   int

	// ban
	banCheck banCheck

	// route, then auth
	cors      *cors // of all routes, then of the first candidate, then of the route; nil: none
	preflight bool  // a CORS preflight, which has no credential

	ownPreflight bool // the gateway answers the preflight, not the service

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

	visit *visit // nil: no route of the request accepts sessions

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
	metering    *metering // nil: the cost does not come from the answer

	// validate
	operation *telemetry.OperationMetrics // nil: no document, or it does not mention the request

	// waf
	buffered bufferedBody // the part of the body that was read

	decided *decided // decide; nil: the route has neither an authorizer nor a rule

	sent sentRequest // transform

	// rewrite, then forward
	body         countedBody
	out          upstream.Request
	tried        upstream.Tried
	stickTo      *upstream.Endpoint // for the client's sticky cookie; nil: it needs none
	upstreamWait time.Duration      // time of waiting for upstreams, over all tries
	transferTime time.Duration      // time of transferring bodies, at the pace of the client and the upstream
	isStream     bool               // the answer is or was a stream
	numTries     int

	packer *packer // nil: the answer is not compressed

	// what has been sent to the client
	wroteHead    bool
	wroteInterim bool
	abort        bool  // the answer cannot be completed: break the connection
	bytesOut     int64 // response body bytes

	record telemetry.Record

	headerValues headerValues

	*storage
}

// storage is all that a pooled request keeps for the next one. Its parts clear themselves before each use.
type storage struct {
	match         router.Match
	in            upstream.Response
	setFields     []upstream.Field // empty; used as out.Set
	scratch       [512]byte
	visitStorage  visit
	clientCookies []string // the Cookie field with the gateway's own cookies; nil: it had none
	interruptFunc func()
	interimFunc   func(int, http.Header)

	// For the request trace. Only the elements that stagesDone, numTries and numCharges count are valid.
	stageEnds    [maxStages]time.Duration
	tries        [maxTracedTries]trace.Try
	chargeTraces [limiter.MaxCharges]trace.Charge
}

// newRequest makes a request state with its storage.
func newRequest() *request {
	req := &request{storage: &storage{setFields: make([]upstream.Field, 0, 16)}}
	req.interruptFunc = req.interruptBody
	req.interimFunc = req.passInterim
	return req
}

// reset returns what the request has borrowed, and overwrites everything but the storage. So no field can carry one
// tenant's data into another's request, or keep a retired snapshot alive.
func (req *request) reset() {
	if req.out.Set != nil {
		clear(req.out.Set)
		req.setFields = req.out.Set[:0]
	}
	if req.packer != nil {
		req.releasePacker()
	}
	if req.snapshot != nil && req.snapshot.logins != nil {
		req.visitStorage, req.clientCookies = visit{}, nil
	}
	req.out.Release()
	req.buffered.free()
	req.match.Reset()
	req.in.Header, req.in.Trailer, req.in.Status, req.in.BodyLength, req.in.Tap = nil, nil, 0, 0, nil
	*req = request{storage: req.storage}
}

// field returns the values of a field of the client's request. name is canonical.
func (req *request) field(name string) []string { return req.layout.Values(req.r.Header, name) }

// setClientField changes the client's request, as if the client had sent a field so. Nothing else may add one.
func (req *request) setClientField(name string, values []string) {
	req.layout.Set(req.r.Header, name, values)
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
