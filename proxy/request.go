package proxy

import (
	"net/http"
	"net/netip"
	"time"

	"sluice/auth"
	"sluice/limiter"
	"sluice/proxy/body"
	"sluice/proxy/firewall"
	"sluice/proxy/inflight"
	"sluice/proxy/router"
	"sluice/proxy/transform"
	"sluice/proxy/upstream"
	"sluice/proxy/weblogin"
	"sluice/telemetry"
	"sluice/telemetry/payload"
	"sluice/telemetry/trace"
	"sluice/wire/coding"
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

	body body.Request // stages read ahead in it, and it is forwarded from there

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
	tierSource string         // of tier: one of the constants auth.TierFrom
	override   *override      // nil: no policy applies to the tenant
	key        *auth.Key      // nil: the credential is not an API key

	credential       auth.Credential    // as the request brought it
	tokenLocation    auth.TokenLocation // where it was, if not in the header
	tokenSubprotocol string             // the WebSocket subprotocol that was offered with it; "": none
	credentialKind   string             // AuthJWT, AuthKey or AuthCertificate, also if the credential is wrong
	service          *service
	serviceReason    string // why it is this one, if the route has several
	splitCookie      string // new, and not sent to the caller yet; "": none

	login *weblogin.State // nil: no route of the request accepts sessions

	// capture
	capture      *payload.Capture // nil: the payload is not logged
	captureAsked bool

	// rewrite, for the detector
	tokenRequest *copiedBody // nil: the request is not for a token endpoint

	// concurrency
	counted    [limiter.MaxCharges + 1]*inflight.Count // where the request counts as in flight
	numCounted int
	place      *inflight.Count // nil: it has no place at the service
	atReplica  *inflight.Count // nil: it does not count at an endpoint of the service
	queued     time.Duration   // time of waiting for the place
	unlimited  bool            // over a limit of requests in flight in shadow mode, so it takes nothing from the quotas

	// shield, then limit
	numCharges  int       // of those in storage
	limitsKnown bool      // the charges are known, even if there are none
	inTurns     bool      // some limit has a reserve or a correction
	metering    *metering // nil: the cost does not come from the response

	// validate
	operation *telemetry.OperationMetrics // nil: no document, or it does not mention the request

	// waf
	inspection     firewall.BodyInspection  // nil: the body is not inspected while it passes
	pendingVerdict *firewall.PendingVerdict // nil: the record is complete when the request ends

	decided *decided // decide; nil: the route has neither an authorizer nor a rule

	sent transform.Target // transform

	// rewrite, then forward
	out           upstream.Request
	tried         upstream.Tried
	stickTo       *upstream.Endpoint // for the client's sticky cookie; nil: it needs none
	upstreamWait  time.Duration      // time of waiting for upstreams, over all tries
	transferTime  time.Duration      // see waitedForOthers
	isStream      bool               // the response is or was a stream
	numTries      int
	repeatedBytes int64 // reserved for the copy of the body that a retry sends

	compressor *coding.Compressor // nil: the response is not compressed

	// what has been sent to the client
	wroteHead     bool
	wroteInterim  bool
	abort         bool  // the response cannot be completed: break the connection
	bytesOut      int64 // response body bytes
	bytesTunneled int64 // from the client, after 101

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
	loginStorage  weblogin.State
	placeholders  transform.Values
	clientCookies []string // the Cookie field with the gateway's own cookies; nil: it had none
	interruptFunc func()
	interimFunc   func(int, http.Header)

	// For the limits. Only the elements that numCharges counts are valid.
	charges  [limiter.MaxCharges]limiter.Charge
	limits   [limiter.MaxCharges]*rateLimit // the limit of each charge
	turns    [limiter.MaxCharges]turn       // with inTurns
	decision limiter.Decision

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
	if req.compressor != nil {
		req.handler.gateway.releaseCompressor(req.compressor)
	}
	if req.snapshot != nil && req.snapshot.logins != nil {
		req.loginStorage, req.clientCookies = weblogin.State{}, nil
	}
	if req.placeholders.HTTP != nil {
		req.placeholders = transform.Values{}
	}
	req.out.Release()
	req.body.Free()
	if req.repeatedBytes > 0 {
		req.handler.gateway.repeatedBodies.Release(req.repeatedBytes)
	}
	req.match.Reset()
	req.decision.Forget()
	req.in.Header, req.in.Trailer = nil, nil
	req.in.Status, req.in.BodyLength = 0, 0
	req.in.Tap = nil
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

// waitedForOthers returns the time that is neither the gateway's own nor the wait for the service: that of transferring
// bodies, at the pace of the client and the upstream, and that of authorizers.
func (req *request) waitedForOthers() time.Duration { return req.transferTime + req.body.Waited() }
