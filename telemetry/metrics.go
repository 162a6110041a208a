package telemetry

import (
	"cmp"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"
	"unicode/utf8"

	"sluice/telemetry/series"
)

// MetricsOptions bounds the number of series. Zero fields take the defaults.
type MetricsOptions struct {
	// MaxTenants is how many tenants have series of their own: the busiest ones. The others count as
	// other. Default: 1,000
	MaxTenants int
	// MaxNames bounds the number of routes, of services, of listeners and of limits, each over the life of
	// the process with all reloads. Default: 5,000
	MaxNames int
	// Version is the binary's version, for sluice_build_info. Default: that of the main module
	Version string
}

// maxTenantName is the longest tenant name that is used as a label, in bytes.
const maxTenantName = 256

// other is the label value for everything over a cap or outside a closed set; none is that for what does not
// apply.
const (
	other = "other"
	none  = "none"
)

// Metrics counts what this process does, and renders it for Prometheus. Rare events are plain counters. What
// needs several additions in every request is kept in cells.
//
// Handles such as [RouteMetrics] are looked up when a configuration is compiled, and kept in its snapshot.
// The same name gives the same handle, so counts continue across reloads. A request then needs only one call
// of [Metrics.Observe].
type Metrics struct {
	stripes *striper
	live    *Live
	places  places

	routes    *bounded[routeKey, RouteMetrics]
	perRoute  *bounded[string, routeCells]
	services  *bounded[string, ServiceMetrics]
	listeners *bounded[string, ListenerMetrics]
	tenants   *bounded[string, TenantMetrics]
	rejected  *bounded[string, rejectedTenant]
	limits    *bounded[string, LimitMetrics]
	failures  *counters

	waf        wafMetrics
	operations *bounded[operationKey, OperationMetrics]
	invalid    *counters
	outcomes   *counters
	unrouted   *RouteMetrics
	notChecks  cells            // the requests of unrouted that are no health checks
	auth       []*atomic.Uint64 // one for each of authMethods

	mu         sync.Mutex
	collectors []func(Emit)                 // guarded by mu
	plain      map[seriesKey]*atomic.Uint64 // guarded by mu
	timings    map[string]*cells            // guarded by mu
}

// NewMetrics returns metrics that have counted nothing.
func NewMetrics(o MetricsOptions) *Metrics { return newMetrics(o, defaultStriper()) }

func newMetrics(o MetricsOptions, stripes *striper) *Metrics {
	o.MaxTenants = cmp.Or(o.MaxTenants, 1000)
	o.MaxNames = cmp.Or(o.MaxNames, 5000)
	m := &Metrics{stripes: stripes, live: newLive(stripes.stripes)}
	m.plain, m.timings = map[seriesKey]*atomic.Uint64{}, map[string]*cells{}
	n := m.stripes.stripes
	m.perRoute = newBounded(o.MaxNames, other, m.capped("sluice_request_seconds"), func(route string) *routeCells {
		return &routeCells{route, newCells(n, routeSlots), m.live.route(route)}
	})
	overflow := routeKey{other, other}
	m.routes = newBounded(o.MaxNames, overflow, m.capped("sluice_requests_total"), func(k routeKey) *RouteMetrics {
		return &RouteMetrics{k, m.perRoute.get(k.route), newCells(n, len(methods)*len(classes))}
	})
	m.services = newBounded(o.MaxNames, other, m.capped("sluice_upstream_seconds"), func(name string) *ServiceMetrics {
		return &ServiceMetrics{
			name: name, cells: newCells(n, requestSeconds.slots()),
			retries: m.counter("sluice_retries_total", name),
			notKept: m.counter("sluice_retry_bodies_not_kept_total", name),
		}
	})
	m.listeners = newBounded(o.MaxNames, other, m.capped("sluice_overhead_seconds"),
		func(name string) *ListenerMetrics {
			return &ListenerMetrics{name, newCells(n, overheadSeconds.slots())}
		})
	capped := m.capped("sluice_tenant_requests_total")
	m.tenants = newBounded(o.MaxTenants, other, capped, func(name string) *TenantMetrics {
		t := m.newTenant(name)
		m.live.admit(t)
		return t
	})
	m.places.ballot.Store(newBallot())
	m.rejected = newBounded(o.MaxTenants, other, m.capped("sluice_tenant_rejections_total"),
		func(name string) *rejectedTenant { return &rejectedTenant{name: name} })
	m.places.rejectedBallot.Store(newBallot())
	m.limits = newBounded(o.MaxNames, other, m.capped("sluice_limit_decisions_total"), func(name string) *LimitMetrics {
		return &LimitMetrics{m.stripes, name, newCells(n, len(limitResults)*len(zones))}
	})
	m.failures = m.counters("sluice_auth_failures_total", maxAuthFailures)
	m.newWAF(n)
	m.newOperations(o.MaxNames)
	m.outcomes = m.counters("sluice_outcomes_total", o.MaxNames)
	m.unrouted = m.Route(none, none)
	m.notChecks = newCells(n, len(methods)*len(classes))
	for _, method := range authMethods {
		m.auth = append(m.auth, m.counter("sluice_auth_total", method))
	}
	build := ReadBuild(o.Version)
	m.Collect(func(emit Emit) {
		emit("sluice_build_info", 1, build.Version, cmp.Or(build.Commit, "unknown"), build.Go)
	})
	return m
}

type routeKey struct{ route, service string }

// RouteMetrics counts the requests of one route to one service.
type RouteMetrics struct {
	key      routeKey
	route    *routeCells // shared by the services of the route
	requests cells       // method × class
}

// routeCells is the part of a route's metrics that has no service label.
type routeCells struct {
	name  string
	cells cells // request_seconds, request_bytes, response_bytes
	live  *liveBlock
}

// Offsets of a route's histograms in its cells.
var (
	slotRequestSeconds = 0
	slotRequestBytes   = slotRequestSeconds + requestSeconds.slots()
	slotResponseBytes  = slotRequestBytes + bodyBytes.slots()
	routeSlots         = slotResponseBytes + bodyBytes.slots()
)

// ServiceMetrics counts the exchanges with one service.
type ServiceMetrics struct {
	name    string
	cells   cells // upstream_seconds
	retries *atomic.Uint64
	notKept *atomic.Uint64
}

// Retried counts a retry.
func (s *ServiceMetrics) Retried() { s.retries.Add(1) }

// BodyNotKept counts a request whose body is not kept for a retry, because the node's memory for that is in use.
func (s *ServiceMetrics) BodyNotKept() { s.notKept.Add(1) }

// ListenerMetrics measures the time that sluice adds to the requests of one listener.
type ListenerMetrics struct {
	name  string
	cells cells // overhead_seconds
}

// TenantMetrics counts the requests of one tenant.
type TenantMetrics struct {
	name  string
	cells cells // by class, and slotRejections

	live  atomic.Pointer[liveBlock]
	pairs atomic.Pointer[map[*routeCells]*liveBlock] // by route; replaced under Live's lock
	tier  atomic.Pointer[string]

	// Only reviews use the rest.
	rank
	rejections uint64
}

// slotRejections is where a tenant's cells count the status 429.
var slotRejections = len(classes)

// newTenant returns a handle without a live block.
func (m *Metrics) newTenant(name string) *TenantMetrics {
	t := &TenantMetrics{name: name, cells: newCells(m.stripes.stripes, slotRejections+1)}
	t.live.Store(m.live.otherTenants)
	t.pairs.Store(&map[*routeCells]*liveBlock{})
	return t
}

// LimitMetrics counts the decisions of one limit.
type LimitMetrics struct {
	stripes *striper
	name    string
	cells   cells // result × zone
}

// Decided counts a decision. The result is [LimitAdmit] or one of the constants beside it, the zone
// [ZoneGreen] or one beside it. An unknown result counts as other, an unknown zone as none.
func (m *LimitMetrics) Decided(result, zone string) {
	if !observing {
		return
	}
	i := indexOf(limitResults, result)*len(zones) + indexOf(zones, zone)
	m.cells.add(m.stripes.stripe(), i, 1)
}

// Route returns the handle of a route and the service that it forwards to. A route that chooses between
// services has one handle for each. Call it when compiling, not for each request.
func (m *Metrics) Route(route, service string) *RouteMetrics {
	return m.routes.get(routeKey{labelText(route), labelText(service)})
}

// Service returns the handle of a service.
func (m *Metrics) Service(name string) *ServiceMetrics { return m.services.get(labelText(name)) }

// Listener returns the handle of a listener, named by its address as configured.
func (m *Metrics) Listener(name string) *ListenerMetrics { return m.listeners.get(labelText(name)) }

// Limit returns the handle of a limit, by its id.
func (m *Metrics) Limit(id string) *LimitMetrics { return m.limits.get(labelText(id)) }

// labelText returns s as it is written as a label value, so that one series has one handle.
func labelText(s string) string { return strings.ToValidUTF8(s, "\uFFFD") }

func isLabel(tenant string) bool { return len(tenant) <= maxTenantName && utf8.ValidString(tenant) }

// Tenant returns the handle of a tenant. Tenants over the cap share one, as do names that are too long or not
// UTF-8. It takes no lock for a known tenant. Call it for each request, because a tenant may lose its place, and
// pass it only tenants of verified credentials.
func (m *Metrics) Tenant(name string) *TenantMetrics {
	if !observing {
		return m.tenants.overflow
	}
	if !isLabel(name) {
		m.tenants.capped.Add(1)
		return m.tenants.overflow
	}
	return m.tenants.get(name)
}

// Authenticated counts a request by how its caller was identified: [AuthJWT] or one of the constants beside
// it. It is one addition per request, for which a counter that the processors share costs less than choosing
// a stripe (doc.go).
func (m *Metrics) Authenticated(method string) {
	if !observing {
		return
	}
	m.auth[indexOf(authMethods, method)].Add(1)
}

// maxAuthFailures bounds the pairs of method and reason.
const maxAuthFailures = 64

// AuthFailed counts a refused credential. The reason comes from a closed set of words and never contains a
// part of the credential.
func (m *Metrics) AuthFailed(method, reason string) {
	m.failures.get(labels{labelText(method), labelText(reason)}).Add(1)
}

// Observation is what the metrics need of one finished request.
type Observation struct {
	Route    *RouteMetrics    // nil: no route matched
	Service  *ServiceMetrics  // nil: not forwarded
	Listener *ListenerMetrics // nil: none, as in tests
	Tenant   *TenantMetrics   // nil: no tenant
	TenantID string           // by which a tenant over the cap can earn a place
	Tier     *string          // of the tenant; nil: none. The text must not change

	HealthCheck bool // see [IsHealthCheck]

	Method   string
	Status   int           // as sent; 499 when the client left first
	Outcome  string        // see [OutcomeFailed]; "": the status tells all
	Duration time.Duration // from the head read to the last byte written; for a stream to the head of its response
	Upstream time.Duration // waiting for the service; not counted when Service is nil
	Overhead time.Duration // Duration less waiting for client and upstream
	BytesIn  int64         // request body
	BytesOut int64         // response body
}

// class returns the index of the request's status class. A tenant that has filled its own slots is no failure of the
// service, and must page nobody, so its 503 counts as 4xx.
func (o *Observation) class() int {
	if o.Outcome == OutcomeOwnQueue {
		return classIndex(http.StatusTooManyRequests)
	}
	return classIndex(o.Status)
}

// failedWith2xx reports whether the live series count the request as 5xx although its status is 2xx. Alerts and charts
// then see the failures of gRPC and MCP. The classes of Prometheus follow the status alone.
func (o *Observation) failedWith2xx() bool {
	return o.Outcome == OutcomeFailed && classIndex(o.Status) == series.Class2xx
}

// gaveUp reports whether the client left before the first byte of the response's body. A client that ends a stream or
// a download has had its answer, and one that a stop has cut off did not leave.
func (o *Observation) gaveUp() bool {
	const clientGone = 499
	return o.Status == clientGone && o.BytesOut == 0 && !o.HealthCheck && o.Outcome != OutcomeStopped
}

// Observe counts one finished request in all its families. It uses one stripe for all of them, takes no lock
// and allocates nothing; o may be on the stack.
func (m *Metrics) Observe(o *Observation) {
	if !observing {
		return
	}
	s := m.stripes.stripe()
	class := o.class()
	slot := methodIndex(o.Method)*len(classes) + class
	r := o.Route
	if r == nil {
		r = m.unrouted
		if !o.HealthCheck {
			m.notChecks.add(s, slot, 1)
		}
	}
	r.requests.add(s, slot, 1)
	if o.Outcome != "" {
		m.outcomes.get(labels{r.route.name, o.Outcome}).Add(1)
	}
	bucket := series.Index(o.Duration)
	c := &r.route.cells
	requestSeconds.observe(c, s, slotRequestSeconds, int64(o.Duration))
	bodyBytes.observe(c, s, slotRequestBytes, o.BytesIn)
	bodyBytes.observe(c, s, slotResponseBytes, o.BytesOut)
	if o.Service != nil {
		requestSeconds.observe(&o.Service.cells, s, 0, int64(o.Upstream))
	}
	if o.Listener != nil {
		overheadSeconds.observe(&o.Listener.cells, s, 0, int64(o.Overhead))
	}
	if o.gaveUp() {
		m.live.gaveUp.observe(s, bucket, class, o)
	}
	if o.Tenant == nil {
		block := r.route.live
		if o.HealthCheck {
			block = m.live.checks
		}
		block.observe(s, bucket, class, o)
		return
	}
	o.Tenant.cells.add(s, class, 1)
	weight := uint64(1)
	if o.Status == http.StatusTooManyRequests {
		o.Tenant.cells.add(s, slotRejections, 1)
		m.countRejection(o.TenantID)
		weight = rejectionWeight
	}
	if o.Tenant == m.tenants.overflow && o.TenantID != "" {
		m.places.ballot.Load().vote(o.TenantID, weight)
	}
	tenant := o.Tenant.live.Load()
	tenant.cells.add(s, liveSlots+statusIndex(o.Status), 1)
	if pair := m.live.pair(o.Tenant, r.route); pair != nil {
		pair.observe(s, bucket, class, o)
	} else {
		r.route.live.observe(s, bucket, class, o)
		tenant.observe(s, bucket, class, o)
	}
	o.Tenant.recordTier(o.Tier)
}

// The closed sets of label values. Values outside a set count as its last one.
var (
	methods      = []string{"GET", "HEAD", "POST", "PUT", "PATCH", "DELETE", "CONNECT", "OPTIONS", "TRACE", other}
	classes      = []string{"1xx", "2xx", "3xx", "4xx", "5xx", other}
	limitResults = []string{LimitAdmit, LimitRefuse, LimitShadow, LimitBypass, LimitExempt, other}
	zones        = []string{ZoneGreen, ZoneAmber, ZoneRed, none}
	authMethods  = []string{AuthJWT, AuthKey, AuthCertificate, AuthSession, AuthAuthorizer, AuthAnonymous, other}
)

func indexOf(set []string, s string) int {
	if i := slices.Index(set, s); i >= 0 {
		return i
	}
	return len(set) - 1
}

// methodIndex returns the index in methods, which are case-sensitive (RFC 9110 §9.1).
func methodIndex(m string) int { return indexOf(methods, m) }

func classIndex(status int) int {
	if c := status/100 - 1; status >= 100 && c < len(classes)-1 {
		return c
	}
	return len(classes) - 1
}
