package conf

import "strings"

// Service is a named group of instances that can serve the same requests.
type Service struct {
	// Base URLs.
	Upstreams []Upstream `yaml:"upstreams" need:"true" empty:"add one, such as \"http://127.0.0.1:8000\""`

	// auto: HTTP/1.1, or the protocol that TLS negotiates. h2c: HTTP/2 without TLS, for gRPC.
	Protocol string `yaml:"protocol" enum:"auto|h2c" default:"auto"`

	// Load balancing policy. hash sends requests with the same hash_on value to the same instance.
	// Reason for the default: a slow instance gets fewer requests automatically.
	Balance string `yaml:"balance" enum:"round_robin|least_request|two_choices|hash" default:"least_request"`

	// The key for balance: hash. One of tenant, subject, address, host, path, uri (path and query), header:NAME,
	// cookie:NAME or query:NAME. With a list, sluice uses the first key that the request has. If it has none, sluice
	// uses the client's address. Absent: tenant.
	HashOn OneOrMore `yaml:"hash_on"`

	// Sticky sessions: a cookie keeps a client at the instance that served it first. Write {}, the name of the cookie,
	// or a mapping. Absent: no cookie.
	Sticky *Sticky `yaml:"sticky"`

	// Host header that the instance gets. Default: the client's.
	Host string `yaml:"host"`

	// Add Via: 1.1 sluice to requests, as RFC 9110 requires of gateways.
	// Reason for the default: nginx and HAProxy send none, and an nginx upstream does not compress responses to such
	// requests unless gzip_proxied is set.
	Via bool `yaml:"via" default:"false"`

	// Timeouts for the instances.
	Timeout ServiceTimeouts `yaml:"timeout"`

	// Retries of failed requests.
	Retry Retry `yaml:"retry"`

	// Active health checks. Absent: none.
	Health *Health `yaml:"health"`

	// A simpler form of breaker, which does not compare instances. It ejects an instance after consecutive errors.
	// Absent: none.
	Eject *Eject `yaml:"eject"`

	// Circuit breaker of each instance, instead of eject. When the circuits of all instances are open, requests get 503
	// at once. Absent: none.
	Breaker *Breaker `yaml:"breaker"`

	// Maximum connections to each instance, including streams and WebSockets. More requests wait for a free one.
	// Absent: half of the open file limit.
	MaxConns int `yaml:"max_connections" min:"1"`

	// Number of requests that the service gets at once, from each tenant or in total. More requests wait in a queue.
	// A WebSocket or other stream stops counting once its response has begun. Absent: unlimited.
	Capacity *Capacity `yaml:"capacity"`

	// Maximum idle connections to each instance.
	// Reason for the default: a burst can reuse its connections; more would cost the instance memory.
	MaxIdle int `yaml:"max_idle" min:"1" default:"256"`

	// How the certificates of https instances are verified.
	TLS *UpstreamTLS `yaml:"tls"`

	// The service's OpenAPI document, against which requests are checked: auto, a path, a URL or a mapping.
	OpenAPI *OpenAPI `yaml:"openapi"`

	Discovered bool `json:"-"` // the upstreams are those of EndpointSlices, so there may be none
}

// Capacity is how much a service can do at once.
type Capacity struct {
	// Maximum requests in flight from each node to the service, over all its instances.
	Requests int `yaml:"requests" need:"true" or:"per_replica|per_tenant" short:"true" min:"1" max:"1000000"`

	// Requests that one instance can handle at once; use it instead of requests. sluice multiplies it by the number of
	// healthy instances, and divides the result among the live nodes.
	PerReplica int `yaml:"per_replica" min:"1" max:"1000000" json:",omitempty"`

	// Maximum requests in flight of each tenant or anonymous address, divided among the live nodes; use it instead of
	// requests. One operation gets three quarters of them. There is no total, so no tenant queues behind another. The
	// service does not see a disconnect before its response begins, so is_disconnected() stays false.
	PerTenant int `yaml:"per_tenant" min:"1" max:"1000000" json:",omitempty"`

	// How long a request waits in the queue before it gets 503, at most the route's timeout. Without per_tenant, the
	// first queued request of the tenant with the fewest requests in flight waits up to that timeout.
	// Reason for the default: an interactive client that waits longer has usually given up or tried again.
	Wait Duration `yaml:"wait" min:"1ms" max:"1h" default:"1s"`
}

// Upstream is one address of a service: a URL, or a URL with a weight.
type Upstream struct {
	// http:// or https:// with host, port and an optional path prefix; or unix:// with the path of a socket.
	URL string `yaml:"url" need:"true" short:"true"`

	// Share of the traffic relative to the others.
	Weight int `yaml:"weight" min:"1" max:"1000000" default:"1"`

	// Use this instance only when no other is available, or when a request has failed at all others.
	Backup bool `yaml:"backup"`
}

// ServiceTimeouts limits the stages of one exchange with an instance.
type ServiceTimeouts struct {
	// Timeout for connecting, TCP and TLS together. Absent: same as request, but 1s for TCP while another instance can
	// be tried.
	Connect Duration `yaml:"connect" min:"1ms"`

	// Time from the end of the request, including its body, to the end of the response's header. Default: the same as
	// request
	Header Duration `yaml:"header" min:"1ms"`

	// Timeout for the complete response header, over all attempts. The time spent sending the request body does not
	// count. The response body may take any time while data flows: see idle.
	// Reason for the default: as in nginx; long polls are designed to end sooner.
	Request Duration `yaml:"request" min:"1ms" default:"60s"`

	// Longest time without data during a body or a tunnel. The total time is unlimited.
	Idle Duration `yaml:"idle" min:"1ms" default:"60s"`

	// How long an idle connection to the instance may be reused. Set it below the service's own idle timeout. By
	// default it is one second less than the service's Keep-Alive header. Without that header it is 750ms.
	Keepalive Duration `yaml:"keepalive" min:"1ms"`
}

// Retry says when a failed try is repeated, on another instance if there is one.
type Retry struct {
	// Maximum attempts in total. Default: 2; 1 means no retry.
	// Reason for the default: the second try finds another instance; a third would add load to a service in trouble.
	Attempts int `yaml:"attempts" min:"1" max:"10" default:"2"`

	// Maximum retries, as a share of the requests to the service. Values above 20% count as 20%. Attempts that could
	// not connect do not count.
	// Reason for the default: a failing service must not get twice the load.
	Budget Percent `yaml:"budget" default:"20%"`

	// Delay before a retry at an instance that has already failed: exponential backoff with jitter, up to 1s. The
	// Retry-After of a 503 extends it up to 2s. A retry at another instance has no delay.
	Backoff Duration `yaml:"backoff" min:"1ms" max:"1s" default:"25ms"`

	// Failures that are retried. connect (nothing was sent) applies to every method. The others apply to idempotent
	// methods, if sluice still has the whole body.
	On []string `yaml:"on" enum:"connect|500|502|503|504|reset|timeout" default:"[connect, reset]"`
}

// Health is an active health check.
type Health struct {
	// Path that returns 2xx or 3xx when the instance is healthy. For a gRPC server, sluice uses the standard health
	// service.
	Path string `yaml:"path" default:"/health"`

	// Service name for a gRPC health check, such as shop.Cart. Absent: the whole server.
	GRPCService string `yaml:"grpc_service"`

	// Time between checks.
	// Reason for the default: an outage is noticed within ten seconds.
	Interval Duration `yaml:"interval" min:"100ms" default:"5s"`

	// Longest wait for the response to one check.
	Timeout Duration `yaml:"timeout" min:"1ms" default:"2s"`

	// Failures in a row that take the instance out of service.
	Unhealthy int `yaml:"unhealthy" min:"1" default:"2"`

	// Successes in a row that bring it back.
	Healthy int `yaml:"healthy" min:"1" default:"1"`
}

// Eject is another spelling of a [Breaker]: see [Service.CircuitBreaker].
type Eject struct {
	// Failures in a row (no connection, reset, timeout, 502, 503, 504) that eject an instance.
	Errors int `yaml:"errors" min:"1" default:"5"`

	// How long it stays ejected. The time doubles with each ejection, up to ten times this value.
	For Duration `yaml:"for" min:"1s" default:"30s"`

	// Largest share of the service's instances that may be ejected at once.
	// Reason for the default: the other half must carry the load.
	Max Percent `yaml:"max" default:"50%"`
}

// Breaker opens the circuit of an instance that fails, and closes it after good responses while it is half-open.
type Breaker struct {
	// Consecutive failures (no connection, reset, timeout, 5xx) that open an instance's circuit, unless the other
	// instances fail as often. The same number of consecutive successes closes it.
	Errors int `yaml:"errors" min:"1" default:"5"`

	// Failure rate that opens the circuit, unless the other instances fail as often.
	Failures Percent `yaml:"failures" default:"25%"`

	// Minimum requests to an instance in the window before the failure rate applies.
	Requests int `yaml:"requests" min:"1" default:"20"`

	// Window for the failure rate. An instance without any success in a whole window is taken out, even if it is the
	// last one. A 500 or a reset during an upload never takes out the last one.
	Window Duration `yaml:"window" min:"1s" max:"10m" default:"10s"`

	// How long a circuit stays open before it becomes half-open and admits a few requests. The time doubles whenever
	// one of these fails, up to ten times this value. It does not double while the circuits of all instances are open.
	// Reason for the default: a half-open circuit fails at most one request, so trying early is cheap.
	For Duration `yaml:"for" min:"100ms" default:"5s"`

	// EjectOnly marks a breaker that was written as eject. It counts neither a share of failures nor other
	// statuses than 502, 503 and 504.
	EjectOnly bool `json:"-"`

	// MaxOpen is the largest share of circuits that a breaker with EjectOnly opens.
	MaxOpen Percent `json:"-"`
}

// CircuitBreaker returns the breaker of the service in either spelling, or nil. The document keeps the spelling of the
// file, because its hash must be the same in all versions.
func (s *Service) CircuitBreaker() *Breaker {
	if s.Breaker != nil || s.Eject == nil {
		return s.Breaker
	}
	return &Breaker{Errors: s.Eject.Errors, For: s.Eject.For, EjectOnly: true, MaxOpen: s.Eject.Max}
}

// UpstreamTLS says how an https instance is verified.
type UpstreamTLS struct {
	// PEM file with the CAs to trust; reloaded when it changes. Default: the system's
	CA string `yaml:"ca" file:"true"`

	// PEM file with the certificate that sluice presents to the service, and its chain; reloaded when it changes.
	Cert string `yaml:"cert" file:"true"`

	// PEM file with the private key of cert.
	Key string `yaml:"key" file:"true"`

	// Name to verify and to send as SNI. Default: the URL's host
	ServerName string `yaml:"server_name"`

	// Also accept old servers, as nginx does: certificates with the name only in the common name, cipher suites with
	// RSA key exchange or CBC if the server has no others, and renegotiation. If ca is set, it defaults to true.
	Legacy bool `yaml:"legacy" default:"false"`

	// Accept any certificate. For tests only.
	InsecureSkipVerify bool `yaml:"insecure_skip_verify"`

	Backend BackendTLS `json:"-"` // zero for a service of the file
}

// OpenAPI is where a service's API description is.
type OpenAPI struct {
	// Path at which the service's instances serve the document, such as /api/v1/openapi.json, or its URL.
	// auto: /openapi.json, as FastAPI serves it.
	URL string `yaml:"url" short:"true"`

	// File with the document, instead of a URL, as JSON or YAML; read again when it is replaced.
	File string `yaml:"file" file:"true"`

	// Handling of a request that does not match the document. report logs it in the security log and forwards it.
	// enforce (or requests) also rejects it. off uses the document only for the names of operations.
	// Reason for the default: a document can lag behind its service, so check the reports before you enforce it.
	Validate string `yaml:"validate" enum:"off|report|enforce|requests" default:"report"`

	// Handling of a path or method that is not in the document. refuse reports it, and with enforce returns 404 or 405.
	// pass forwards the request without a report.
	// Reason for the default: an undocumented path may be exposed by mistake.
	Undocumented string `yaml:"undocumented" enum:"refuse|pass" default:"refuse"`

	// Form of a 422: problem (RFC 9457), or fastapi, in which detail is the list of errors. Absent: problem.
	Errors string `yaml:"errors" enum:"problem|fastapi"`

	// How often sluice checks whether the document has changed.
	Refresh Duration `yaml:"refresh" min:"1s" max:"24h" default:"30s"`
}

// Path returns the path at which the service's instances serve the document, or "" if it has a URL or a file.
func (o *OpenAPI) Path() string {
	switch {
	case o.URL == "auto":
		return "/openapi.json"
	case strings.HasPrefix(o.URL, "/"):
		return o.URL
	}
	return ""
}
