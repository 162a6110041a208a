package telemetry

import (
	"net/netip"
	"time"
)

// Record is the data of one request for the access log. It belongs to the request: [AccessLog.Write] copies
// what it needs before it returns. So a record may be pooled, and its strings may point into the request's
// buffers.
//
// A field marked optional is left out of the line when it has its zero value. Strings that are too long are
// cut and end in "…", so that the line fits [MaxLine].
type Record struct {
	Time      time.Time // when the request's head was complete
	RequestID string    // ≤ 128 bytes, see [ValidRequestID]
	ServiceID string    // upstream_request_id: the service's own id of the request, if it differs; optional
	TraceID   TraceID   // optional
	SpanID    SpanID    // optional: the gateway's span of the request

	Client        netip.Addr    // client_ip: the client's address, behind trusted proxies
	Peer          netip.Addr    // peer_ip: the address at the other end of the socket; left out when it is the client's
	ProxyMismatch ProxyMismatch // of the proxy in front; not in the line
	Protocol      string        // HTTP/1.1, HTTP/1.0 or HTTP/2.0
	TLS           string        // optional: TLS 1.2 or TLS 1.3
	Method        string        // see [MethodName]
	Host          string
	Path          string // as received, without the query
	Route         string // optional; empty when no route matched
	Operation     string // optional: from the service's OpenAPI document, such as GET /items/{id}; or an MCP message
	Service       string // optional: not forwarded
	Upstream      string // optional: not forwarded
	Address       string // upstream_address: the address used, of those that the upstream's name has; optional
	Attempts      int    // optional: tries at upstreams

	Status   int           // what the client was sent; 499 when it left first
	Origin   string        // "upstream", or the stage that responded
	Outcome  string        // optional: what the status does not tell, see [OutcomeFailed]
	Duration time.Duration // duration_ms: from Time to the end of the response
	Wait     time.Duration // upstream_ms: waiting for the upstream's header, all tries; optional
	Overhead time.Duration // overhead_ms: Duration less waiting for client and upstream
	BytesIn  int64         // request body
	BytesOut int64         // response body

	Tenant       string // optional
	TenantSource string // optional: claim, key, header, certificate or domain
	Tier         string // optional
	Subject      string // optional
	Auth         string // optional: an Auth constant
	KeyID        string // optional: the public part of an API key

	// RejectedKeyID is the id in an API key that was not accepted. Anybody can send any id, so it is only for
	// operators to read: nothing may be counted, banned or shown to a tenant by it.
	RejectedKeyID string

	Limit       string // optional: id of the limit that decided; when empty, the next six are left out, too
	LimitKey    string // optional: the API key that made that of the request, if the limit is its limit
	LimitResult string // see LimitAdmit
	Zone        string // see ZoneGreen
	LimitSize   int64  // optional: the size of that limit, if it has rejected the request because it was used up
	Remaining   int64  // what is left of that limit
	Cost        int64  // what the request takes from its quotas; optional
	Decimals    uint8  // LimitSize and Remaining are in so many decimal places of the limit's unit
	EndedBy     string // who ended a stream, see [EndedByClient]; optional

	Amount    float64 // what the response has cost, in Unit
	Unit      string  // optional: the route's cost comes from the response; when empty, the others here are left out
	Held      float64 // what was held for the request before its response, in Unit; optional
	Estimated bool    // the response did not say all of Amount; optional

	WAF         *WAFRecord // optional: what the firewall found in the request
	WAFResponse *WAFRecord // waf_response; optional: what it found in the response

	UserAgent string // optional
	Error     string // optional: the private cause of a refusal or of a failed try
}

// IsHealthCheck reports whether the request with this Origin and Path was a health check that the gateway answered
// itself. A client cannot choose the origin, so no request that was forwarded or rejected passes for a health check.
func IsHealthCheck(origin, path string) bool {
	return origin == "endpoint" && (path == "/healthz" || path == "/readyz" || path == "*")
}
