package conf

import (
	"maps"
	"slices"
)

// Limits, services and routes of the document; [Document] says what the tags mean.

// Limit is a number of requests per window, with an optional burst limit.
type Limit struct {
	Requests int64  `yaml:"requests" need:"true" or:"budget" min:"1" max:"2147483647" doc:"Requests per window."`
	Per      Period `yaml:"per" min:"1s" max:"366d" doc:"Length of the window; or day, week or month for a calendar window, whose count restarts at midnight, on Monday or on the 1st." default:"1h" why:"quotas are sold by the hour"`
	TimeZone string `yaml:"time_zone" json:",omitempty" doc:"Time zone in which a calendar day, week or month begins: a name of the IANA database, such as Europe/Berlin. Absent: UTC."`
	Window   string `yaml:"window" enum:"sliding|fixed" doc:"sliding: any trailing window holds at most the limit; fixed: the count restarts when the clock reaches a multiple of the window. A calendar window is always fixed." default:"sliding" why:"a fixed window admits twice the limit around its edge"`
	Burst    *Burst `yaml:"burst" doc:"How fast the quota may be used. Absent: at any speed."`

	Concurrent int64 `yaml:"concurrent" json:",omitempty" min:"1" max:"1000000" doc:"Most requests under way at once, at each node; further ones get 429. WebSockets and other streams no longer count once their response has begun. Absent: any number."`
}

// Burst is a rate with a tolerance: size requests at once, then rate.
type Burst struct {
	Rate Rate  `yaml:"rate" need:"true" doc:"Sustained rate, such as 50/s or 600/m."`
	Size int64 `yaml:"size" min:"1" max:"2147483647" doc:"Requests that may come at once. Default: one second of the rate, at least 1."`
}

// RouteLimit is a limit of one route, counted separately by By.
type RouteLimit struct {
	Limit `yaml:",inline"`
	By    string `yaml:"by" enum:"tenant|subject|address|route" doc:"What is counted separately: each tenant (an anonymous caller counts by address), each subject, each client address, or the route as a whole." default:"tenant" why:"one tenant must not use up another's share"`

	Budget Amount            `yaml:"budget" json:",omitempty" doc:"In place of requests: how much may be spent per window, in the unit of the cost."`
	Tiers  map[string]Amount `yaml:"tiers" json:",omitempty" doc:"Another budget, or number of requests, for tenants of these tiers."`
	Cost   *Cost             `yaml:"cost" json:",omitempty" doc:"What a request takes from this limit alone: a number, or where its answer says it. Absent: the route's cost."`
}

// Limits says which limits apply to whom.
type Limits struct {
	DefaultTier string `yaml:"default_tier" doc:"Tier of a tenant whose token names none, or one that does not exist." default:"standard" why:"the smallest tier"`
	Anonymous   *Limit `yaml:"anonymous" doc:"Limit of callers without a tenant, by client address. Default: 100 requests an hour" default:"{requests: 100}" why:"enough to try an API, too little to scrape it"`
	Address     *Limit `yaml:"address" doc:"Limit by client address, applied before credentials are checked. Absent: none."`
	Mode        string `yaml:"mode" enum:"enforce|shadow" doc:"enforce refuses requests above a limit; shadow only counts them." default:"enforce" why:"a limit that is not enforced protects nothing"`
	Durable     bool   `yaml:"durable" doc:"Whether a node without cluster and redis keeps on disk what tenants, subjects and routes have used, so that no quota restarts after a crash or a restart. A crash loses at most 1 % of a quota. With a cluster or redis, the other nodes or Redis keep the counts." default:"true" why:"otherwise a client that can crash a node would get new quotas; the cost is a disk sync for every 300th part of a quota, which many tenants share"`
	Partition   string `yaml:"partition" enum:"strict|available" doc:"What happens when nodes of a cluster fail or are cut off: available still serves callers that are below their quota, and meanwhile admits up to twice a limit in a window; strict never admits more than a limit, and refuses requests instead." default:"available" why:"a fault of the limiter must not refuse good traffic"`
	Key         Secret `yaml:"key" doc:"Key that hashes the names under which nodes count: the same on all nodes, at least 16 characters. With another key, all counts restart. Absent: derived from the cluster's first secret and kept in limits.key in the data directory; required when nodes share Redis without a cluster section."`
}

// Service is a named group of upstreams that can serve the same requests.
type Service struct {
	Upstreams []Upstream      `yaml:"upstreams" need:"true" empty:"add one, such as \"http://127.0.0.1:8000\"" doc:"Base URLs."`
	Protocol  string          `yaml:"protocol" enum:"auto|h2c" doc:"auto: HTTP/1.1, or what TLS negotiates; h2c: HTTP/2 without TLS, for gRPC." default:"auto" why:"nearly every service supports it"`
	Balance   string          `yaml:"balance" enum:"round_robin|least_request|two_choices|hash" doc:"How an upstream is chosen. hash keeps requests with the same hash_on at one upstream." default:"least_request" why:"a slow upstream gets fewer requests automatically"`
	HashOn    OneOrMore       `yaml:"hash_on" doc:"What balance: hash looks at: tenant, subject, address, host, path, uri (path and query), header:NAME, cookie:NAME or query:NAME. Of a list, the first that the request has counts; without any, the client's address. Absent: tenant."`
	Sticky    *Sticky         `yaml:"sticky" doc:"Sticky sessions: a cookie keeps a client at the upstream that answered it first. Write {}, the name of the cookie, or a mapping. Absent: no cookie."`
	Host      string          `yaml:"host" doc:"Host header that the upstream gets. Default: the client's."`
	Via       bool            `yaml:"via" doc:"Whether requests get Via: 1.1 sluice, as RFC 9110 requires of gateways. Some servers, such as nginx, do not compress responses to requests that have it, unless gzip_proxied says so." default:"false" why:"nginx and HAProxy send none, and nginx as a service does not compress for requests that have it"`
	Timeout   ServiceTimeouts `yaml:"timeout" doc:"How long the upstream may take."`
	Retry     Retry           `yaml:"retry" doc:"When a failed request is tried again."`
	Health    *Health         `yaml:"health" doc:"Active health checks. Absent: none."`
	Eject     *Eject          `yaml:"eject" doc:"When an upstream is taken out of service after errors. Absent: never."`
	Breaker   *Breaker        `yaml:"breaker" doc:"Circuit breaker of each upstream, in place of eject. When the circuits of all upstreams are open, requests get 503 at once. Absent: none."`
	MaxConns  int             `yaml:"max_connections" min:"1" doc:"Most connections to each upstream, including those of streams and WebSockets; further requests wait for one. Absent: half of the files that the process may have open."`
	Capacity  *Capacity       `yaml:"capacity" doc:"Requests that the service can work on at once. When there are more, they wait, and tenants get places in turn. Each node counts for itself. WebSockets and other streams no longer count once their response has begun. Absent: no bound."`
	MaxIdle   int             `yaml:"max_idle" min:"1" doc:"Most idle connections that are kept to each upstream." default:"256" why:"a burst can reuse its connections; more would cost the upstream memory"`
	TLS       *UpstreamTLS    `yaml:"tls" doc:"How the certificates of https upstreams are verified."`
	OpenAPI   *OpenAPI        `yaml:"openapi" doc:"The service's OpenAPI document, against which requests are checked: auto, or a URL, or a mapping."`

	Discovered bool `json:"-"` // the upstreams are those of EndpointSlices, so there may be none
}

// Capacity is how much a service can do at once.
type Capacity struct {
	Requests int      `yaml:"requests" need:"true" short:"true" min:"1" max:"1000000" doc:"Most requests at the service at once, over all its upstreams."`
	Wait     Duration `yaml:"wait" min:"1ms" max:"1h" doc:"How long a request waits for a place, before it gets 503. The first request of the tenant that has the fewest at the service waits up to the route's timeout." default:"1s" why:"an interactive client that waits longer has usually given up or tried again"`
}

// Upstream is one address of a service: a URL, or a URL with a weight.
type Upstream struct {
	URL    string `yaml:"url" need:"true" short:"true" doc:"http:// or https:// with host, port and an optional path prefix."`
	Weight int    `yaml:"weight" min:"1" max:"1000000" doc:"Share of the traffic relative to the others." default:"1" why:"equal shares"`
	Backup bool   `yaml:"backup" doc:"It gets requests only while no other upstream is available, and those that have failed at all others."`
}

// ServiceTimeouts limits the stages of one exchange with an upstream.
type ServiceTimeouts struct {
	Connect Duration `yaml:"connect" min:"1ms" doc:"Time to connect, TCP and TLS together. Absent: the same as request, but 1s for TCP while another upstream can be tried."`
	Header  Duration `yaml:"header" min:"1ms" doc:"Time from the end of the request, including its body, to the end of the response's header. Default: the same as request"`
	Request Duration `yaml:"request" min:"1ms" doc:"How long the service may take until the header of its response is complete, over all tries. Time in which the request's body is being sent does not count. What follows the header may last as long as data flows: see idle." default:"60s" why:"as long as nginx waits; long polls are made to end before that"`
	Idle    Duration `yaml:"idle" min:"1ms" doc:"Longest silence of either side during a body or a tunnel, which may itself last any time." default:"60s" why:"event streams usually send something more often than that"`

	Keepalive Duration `yaml:"keepalive" min:"1ms" doc:"How long an idle connection to the upstream may be reused. Set it below the time after which the service closes idle connections. Absent: one second less than its Keep-Alive header says; without that header 4s, and 750ms for requests that cannot be repeated, such as POST."`
}

// Retry says when a failed try is repeated, on another upstream if there is one.
type Retry struct {
	Attempts int      `yaml:"attempts" min:"1" max:"10" doc:"Most tries in total. Default: 2; 1 means no retry." default:"2" why:"the second try finds another upstream; a third would add load to a service in trouble"`
	Budget   Percent  `yaml:"budget" doc:"Most retries, as a share of the requests to the service; more than 20% counts as 20%. Tries that could not connect do not count." default:"20%" why:"a failing service must not get twice the load"`
	Backoff  Duration `yaml:"backoff" min:"1ms" max:"1s" doc:"Pause before a request goes to an upstream at which it has failed already. It doubles with each try, up to 1s, and varies at random; Retry-After of a 503 extends it up to 2s. Another upstream is tried at once." default:"25ms" why:"long enough for a worker to restart its event loop, too short to notice"`
	On       []string `yaml:"on" enum:"connect|500|502|503|504|reset|timeout" doc:"Which failures are retried: connect (nothing was sent) for every method, the others for idempotent methods whose body is still complete." default:"[connect, reset]" why:"in both cases the upstream has not answered"`
}

// Health is an active health check.
type Health struct {
	Path      string   `yaml:"path" doc:"Path that answers 2xx or 3xx when the upstream is healthy." default:"/health" why:"the usual path"`
	Interval  Duration `yaml:"interval" min:"100ms" doc:"Time between checks." default:"5s" why:"an outage is noticed within ten seconds"`
	Timeout   Duration `yaml:"timeout" min:"1ms" doc:"Longest wait for the answer to one check." default:"2s" why:"a healthy answer takes milliseconds"`
	Unhealthy int      `yaml:"unhealthy" min:"1" doc:"Failures in a row that take the upstream out of service." default:"2" why:"one lost packet is not an outage"`
	Healthy   int      `yaml:"healthy" min:"1" doc:"Successes in a row that bring it back." default:"1" why:"capacity comes back at once"`
}

// Eject is passive outlier detection.
type Eject struct {
	Errors int      `yaml:"errors" min:"1" doc:"Failures in a row (no connection, reset, timeout, 502, 503, 504) that eject an upstream." default:"5" why:"five failures in a row are not chance"`
	For    Duration `yaml:"for" min:"1s" doc:"How long it stays ejected. The time doubles with each ejection, up to ten times this value." default:"30s" why:"about the time of a restart"`
	Max    Percent  `yaml:"max" doc:"Largest share of the service's upstreams that may be ejected at once." default:"50%" why:"the other half must carry the load"`
}

// Breaker opens the circuit of an upstream that fails, and closes it after trial requests.
type Breaker struct {
	Errors   int      `yaml:"errors" min:"1" doc:"Failures in a row (no connection, reset, timeout, 5xx) that open the circuit of an upstream, unless the others fail as often. As many good answers in a row close it." default:"5" why:"five failures in a row are not chance"`
	Failures Percent  `yaml:"failures" doc:"Share of failed requests from which the circuit opens, unless the others fail as often." default:"25%" why:"an upstream that fails half of its requests is found within seconds"`
	Requests int      `yaml:"requests" min:"1" doc:"Fewest requests of an upstream in the window by which failures is judged." default:"20" why:"fewer say little about a share"`
	Window   Duration `yaml:"window" min:"1s" max:"10m" doc:"The time over which failures counts. An upstream that has not given one good answer for as long may lose its circuit even if it is the last." default:"10s" why:"long enough for a judgement, short enough to forget a hiccup"`
	For      Duration `yaml:"for" min:"100ms" doc:"How long a circuit is open before it admits trial requests. The time doubles each time that a trial fails, up to ten times this value, but not when the circuits of all upstreams are open." default:"5s" why:"a trial costs at most one request, so it may come soon"`
}

// UpstreamTLS says how an https upstream is verified.
type UpstreamTLS struct {
	CA                 string `yaml:"ca" file:"true" doc:"PEM file with the authorities to trust; reloaded when it changes. Default: the system's"`
	Cert               string `yaml:"cert" file:"true" doc:"PEM file with the certificate that sluice presents to the service, and its chain; reloaded when it changes."`
	Key                string `yaml:"key" file:"true" doc:"PEM file with the private key of cert."`
	ServerName         string `yaml:"server_name" doc:"Name to verify and to send as SNI. Default: the URL's host"`
	Legacy             bool   `yaml:"legacy" doc:"Also accept old servers, as nginx does: a certificate that has its name in the common name alone, cipher suites with RSA key exchange or CBC when the server has no others, and renegotiation. With ca it is true unless you set it." default:"false" why:"servers with a public certificate have not needed it for years"`
	InsecureSkipVerify bool   `yaml:"insecure_skip_verify" doc:"Accept any certificate. For tests only."`

	Backend BackendTLS `json:"-"` // zero for a service of the file
}

// OpenAPI is where a service's API description is.
type OpenAPI struct {
	URL          string   `yaml:"url" short:"true" doc:"URL of the document; auto: /openapi.json of the service's upstreams, as FastAPI serves it."`
	File         string   `yaml:"file" file:"true" doc:"File with the document, in place of a URL, as JSON or YAML; read again when it is replaced."`
	Validate     string   `yaml:"validate" enum:"off|report|enforce|requests" doc:"What happens to a request that does not match the document: report writes it to the security log and forwards it; enforce, or requests, also refuses it; off uses only the names of operations." default:"report" why:"a document may lag behind its service, so first read what would be refused"`
	Undocumented string   `yaml:"undocumented" enum:"refuse|pass" doc:"What enforce does with a path or method that is not in the document: refuse answers 404 or 405; pass forwards it." default:"refuse" why:"a path that nobody documented may be open by mistake"`
	Refresh      Duration `yaml:"refresh" min:"1s" max:"24h" doc:"How often sluice checks whether the document has changed." default:"30s" why:"the new document of a deployed service applies soon after"`
}

// Route sends the requests that it matches to a service.
type Route struct {
	Name       string            `yaml:"name" doc:"Name in logs and metrics. Default: its methods, host and path."`
	Path       string            `yaml:"path" need:"true" doc:"/exact, /prefix/*, or with {segments}: /orgs/{org}/items/*."`
	Hosts      Hosts             `yaml:"host" empty:"name a host, or remove the key for any host" doc:"Host name, *.example.com for every name below, or a list of them. Absent: any."`
	Methods    []string          `yaml:"methods" doc:"Methods. Absent: any."`
	Headers    map[string]string `yaml:"headers" doc:"Headers that must have these values; * means any value."`
	Tenants    []string          `yaml:"tenants" doc:"Only for these tenants. Needs auth required or optional."`
	Tiers      []string          `yaml:"tiers" doc:"Only for tenants of these tiers."`
	Service    string            `yaml:"service" doc:"The service that answers. Required, unless the route has redirect, respond or maintenance."`
	Redirect   *Redirect         `yaml:"redirect" doc:"Sends clients to another path or URL."`
	Respond    *Respond          `yaml:"respond" doc:"A fixed response."`
	Maintained *Maintenance      `yaml:"maintenance" doc:"Answers 503 to everybody, as in maintenance: 30m. The service may stay in the route meanwhile."`
	ServiceFor ServiceFor        `yaml:"service_for" doc:"Another service for some tenants or tiers."`
	Split      []Split           `yaml:"split" doc:"Other services for a part of the callers, such as a new version. A caller stays at its service."`
	Mirror     []Mirror          `yaml:"mirror" doc:"Services that get a copy of each request, after the real one. Their answers are discarded, and no client waits for them."`
	Strip      string            `yaml:"strip" doc:"Prefix removed from the path; the service gets it in X-Forwarded-Prefix."`
	Rewrites   []string          `yaml:"rewrite_response" enum:"redirects|cookies" doc:"Which of the service's own addresses in its responses are changed into those that clients use: redirects (Location, Content-Location, Refresh) by host, scheme and strip; cookies (their Path) by strip." default:"[redirects]" why:"a client that follows a redirect must reach the service again"`
	HTTPSOnly  bool              `yaml:"https_only" json:",omitempty" doc:"Requests that did not come by HTTPS get a permanent redirect to it, as from a listener with redirect. For a listener on which other routes answer plain requests."`
	Auth       string            `yaml:"auth" enum:"required|optional|none" doc:"required: 401 without a valid credential; optional: a missing credential is accepted, an invalid one gets 401; none: credentials are not checked. A route without a service and without conditions for callers has none." default:"required" why:"a route is open only by an explicit decision"`
	TokenFrom  []string          `yaml:"token_from" doc:"Where a credential may be besides the header, because pages cannot set a header for a WebSocket or an EventSource: subprotocol, query or cookie, with a name as in query:token, or without one for access_token. Default: [subprotocol] with auth: required, else none."`
	Require    []string          `yaml:"require" doc:"Permissions that the caller must have, all of them."`
	Authorizer string            `yaml:"authorizer" json:",omitempty" doc:"The authorizer that is asked whether a request may pass."`
	Allow      string            `yaml:"allow" json:",omitempty" lines:"true" doc:"Rule in CEL that must be true, or the request gets 403. It knows tenant, tier, subject, permissions, claims, request.method, request.host, request.path and request.headers."`
	Limit      *RouteLimit       `yaml:"limit" doc:"A further limit for this route."`
	Cost       Cost              `yaml:"cost" doc:"How much of the quota one request uses: a number, or where its answer says it. 0 uses nothing, which holds for routes without a service." default:"1" why:"one request counts as one"`
	Timeout    Duration          `yaml:"timeout" min:"1ms" doc:"How long the service may take to answer. Default: the service's timeout.request"`
	Retry      *Retry            `yaml:"retry" doc:"When a failed request of this route is tried again. It replaces the service's retry completely. Absent: as the service says."`
	IP         IPLists           `yaml:"ip" doc:"Address lists of this route. Only the route's own allow list admits an address that is denied; to admit only some networks, deny 0.0.0.0/0 and ::/0."`
	MaxBody    Size              `yaml:"max_body" min:"1B" doc:"Largest request body; larger ones get 413. Absent: any size."`
	SetHeaders map[string]string `yaml:"set_headers" doc:"Headers set on the request to the service; an empty value removes one."`
	Request    *RequestChanges   `yaml:"request" doc:"Changes to the request on its way to the service."`
	Response   *ResponseChanges  `yaml:"response" doc:"Changes to the service's answer on its way to the client."`
	WAF        *RouteWAF         `yaml:"waf" doc:"Firewall settings of this route."`
	Accept     *Accept           `yaml:"accept" doc:"What a request may look like. Absent: the top-level accept."`
	CORS       *CORS             `yaml:"cors" doc:"Cross-origin rules of this route, which replace the top-level ones completely. Absent: the top-level cors; origins: [] for none."`
	Compress   *Compress         `yaml:"compress" doc:"Compression of this route's responses: on, off, or settings that replace the top-level ones completely. Absent: the top-level compress."`

	Rule *Rule `json:"-"` // nil: a route of the file
}

// Compress says which responses are compressed.
type Compress struct {
	Mode    string   `yaml:"mode" short:"true" enum:"on|off" doc:"on: with gzip or zstd, as the client accepts; off: not at all." default:"on" why:"whoever writes the section wants it"`
	Types   []string `yaml:"types" doc:"Media types that are compressed, such as application/json or text/*. application/json includes types that end with +json, and application/xml those with +xml." default:"[text/*, application/json, application/xml, application/javascript, application/wasm]" why:"other common types are compressed already"`
	MinSize Size     `yaml:"min_size" min:"1B" doc:"Smallest response that is compressed; one whose size is not known before its end is compressed, too." default:"1KiB" why:"a smaller response fits in one packet either way"`
}

// Accept says what requests may look like, whoever sends them.
type Accept struct {
	ContentTypes []string `yaml:"content_types" doc:"Media types that a body may have, such as application/json or image/*. Bodies with another type or without one get 415. Absent: any."`
	URL          Size     `yaml:"url" min:"16B" max:"1MiB" doc:"Longest request-target, path and query together; longer ones get 414. Absent: what the listener's max_header allows."`
	Header       Size     `yaml:"header" min:"64B" max:"16MiB" doc:"Largest size of the names and values of all header fields together; larger ones get 431. Absent: the listener's max_header."`
	Arguments    int      `yaml:"arguments" min:"1" max:"100000" doc:"Most arguments in the query; more get 400. Absent: any number."`
	Depth        int      `yaml:"depth" min:"1" max:"512" doc:"Deepest nesting of a JSON body; deeper ones get 400. For this check the body is held in memory, up to waf.limits.body. Absent: any."`
	Encoding     string   `yaml:"encoding" enum:"utf8|any" doc:"utf8: a query or JSON body that is not UTF-8 gets 400, and so does a query with a malformed escape or an encoded control character; any: no check." default:"utf8" why:"services interpret other bytes in different ways"`
}

// ServiceFor chooses another service by tenant, then by tier.
type ServiceFor struct {
	Tenants map[string]string `yaml:"tenants" doc:"Service by tenant."`
	Tiers   map[string]string `yaml:"tiers" doc:"Service by tier."`
}

// Split sends a part of a route's requests to another service. Callers that service_for names are not affected.
type Split struct {
	Service string            `yaml:"service" need:"true" doc:"The service that gets them."`
	Weight  Percent           `yaml:"weight" doc:"Share of the callers: tenants, or subjects without a tenant, or anonymous browsers, which get a cookie. A larger share keeps all callers of the smaller one. Absent: none."`
	Headers map[string]string `yaml:"headers" doc:"Requests with these headers get the service, too, whoever sends them; * means any value."`
}

// Services returns the names of all services that may get requests of the route.
func (r *Route) Services() []string {
	var names []string
	if r.Service != "" {
		names = append(names, r.Service)
	}
	for _, other := range []map[string]string{r.ServiceFor.Tenants, r.ServiceFor.Tiers} {
		names = slices.AppendSeq(names, maps.Values(other))
	}
	for _, s := range r.Split {
		names = append(names, s.Service)
	}
	if r.Rule != nil {
		for i := range r.Rule.Backends {
			names = append(names, r.Rule.Backends[i].Route.Services()...)
		}
	}
	return names
}

// Receivers is [Route.Services] with the services that get copies.
func (r *Route) Receivers() []string {
	names := r.Services()
	for _, m := range r.Mirror {
		names = append(names, m.Service)
	}
	return names
}

// CORS says what browsers on other origins may do.
type CORS struct {
	Origins     []string `yaml:"origins" need:"true" doc:"Exact origins, https://*.example.com for every name below, or * alone without credentials."`
	Methods     []string `yaml:"methods" doc:"Methods." default:"[GET, HEAD, POST, PUT, PATCH, DELETE]" why:"what APIs use"`
	Headers     []string `yaml:"headers" doc:"Request headers; * means all, including Authorization. Default: those that the browser asks for."`
	Expose      []string `yaml:"expose" doc:"Response headers that scripts may read." default:"[X-RateLimit-Limit, X-RateLimit-Remaining, X-RateLimit-Reset, RateLimit, RateLimit-Policy, Retry-After, X-Request-ID]" why:"scripts need them to slow down and to report faults"`
	Credentials bool     `yaml:"credentials" doc:"Whether cookies and credentials may be sent."`
	MaxAge      Duration `yaml:"max_age" doc:"How long a browser caches these answers." default:"10m" why:"the most that some browsers allow"`

	Filter bool `json:"-"` // of an HTTPRoute: no headers means none, and preflights name the exposed headers, too
}

// Headers are the security headers on responses.
type Headers struct {
	Preset string            `yaml:"preset" enum:"api|none" doc:"api: HSTS (on TLS), nosniff, frame-ancestors none, no-referrer, no camera, microphone, geolocation, payment or usb, and no Server header." default:"none" why:"services' responses are not changed"`
	Set    map[string]string `yaml:"set" doc:"Headers to set; an empty value removes one."`
}
