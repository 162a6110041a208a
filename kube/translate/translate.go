// Package translate turns objects of the Gateway API into listeners, routes and services of the configuration, and
// says what their status should be. It has no clock and no network, and the same objects give the same result on every
// node.
//
//	GatewayClass ─ Gateway ─ ListenerSet ──▶ listeners ─┐                      ┌─▶ conf.Objects
//	                  └─ its Service: ports, address    ├─ attach ─ rules ─────┤
//	HTTPRoute, GRPCRoute ───────────────────────────────┘    RoutePolicy       └─▶ status, Services
//	                                                         Service, BackendTLSPolicy, EndpointSlice
//
// # Invariants
//
//  1. A fault of an object shows in its status, and changes only the listeners and rules that depend on it.
//  2. Whatever the objects say, the result compiles.
//  3. An object reaches into another namespace only with a ReferenceGrant, and never to a file or a variable.
//  4. A rule whose filter, backend or protection cannot be applied answers 500. It is never served without them.
//  5. What a namespace asks for is counted before it is built, and takes nothing from the limits of another one.
//
// # Sources
//
// The Gateway API's specification, v1.6, and its conformance suite.
package translate

import (
	"cmp"
	"fmt"
	"net/netip"
	"slices"
	"sync"

	"sluice/conf"
	"sluice/kube/object"
)

// Translator translates. It keeps what is expensive to parse from one translation to the next, and belongs to one
// goroutine.
type Translator struct {
	settings   *conf.Kubernetes
	namespace  string // of sluice's pods
	totalBytes int64  // for all namespaces

	lastRoutes, lastBackends int // sizes of the last result, which the next one will be near

	file         *conf.Document // against which policies were checked
	policies     memo[string, checked]
	combined     memo[[3]string, []byte] // by key and values
	sizes        memo[string, int]       // of regular expressions
	expressions  memo[string, expression]
	certificates memo[*object.Secret, *keyPair]
}

// New returns a translator for an installation in a namespace. Its results need at most about totalBytes in a node.
func New(settings *conf.Kubernetes, namespace string, totalBytes int64) *Translator {
	return &Translator{settings: settings, namespace: namespace, totalBytes: totalBytes}
}

// Result is a translation.
type Result struct {
	Objects *conf.Objects

	controller string
	onLoopback bool // the ports of Gateways are, so sluice runs on a developer's machine and backends may, too
	store      *object.Store
	used       map[object.Key]bool          // objects that were looked for, found or not
	backends   map[object.Key][]*backend    // by Service
	statuses   map[object.Key]any           // without times, and without what other controllers say
	services   map[object.Key]*serviceApply // of Gateways that must be written; nil: deleted

	budget    budget
	endpoints map[string]int    // by namespace
	truncated map[*backend]bool // that lack some of their endpoints
}

// translation is one run.
type translation struct {
	*Translator
	*Result
	waiting  map[object.Key]object.Object
	unopened map[string]string

	grants      map[string][]*object.ReferenceGrant // by namespace
	gateways    []*gateway
	parents     map[object.Key]*parent
	tlsPolicies map[object.Key][]*tlsPolicy // by Service
	unreadTLS   map[string]object.Key       // a BackendTLSPolicy that cannot be read, by namespace
	served      *policySet                  // of the store
	next        *policySet                  // with the changes that wait; the same if none does
	bundles     map[string]bundle
	ports       map[string]int // by namespace
	known       map[backendKey]*backend
	defaults    struct {
		service conf.Service
		mirror  conf.Mirror
	}
}

// Translate translates the objects in the store for the configuration in a file. The result refers to the store.
//
// waiting has changes that are not in the store yet, with nil for a deleted object. Only what they close applies: a
// stricter policy, a revoked grant, a deleted route. unopened says why this node could not open addresses of earlier
// results.
func (t *Translator) Translate(
	store *object.Store, waiting map[object.Key]object.Object, file *conf.Document, unopened map[string]string,
) *Result {
	if t.file != file {
		t.file = file
		t.policies = memo[string, checked]{}
	}
	// If all namespaces together need too much, the largest ones get less.
	for limit := int64(t.settings.NamespaceMemory); ; limit /= 2 {
		run := t.begin(store, limit)
		run.waiting = waiting
		run.unopened = unopened
		run.translate()
		if !run.budget.exhausted {
			t.lastRoutes, t.lastBackends = len(run.Objects.Routes), len(run.known)
			return run.Result
		}
	}
}

// begin begins a translation in which each namespace may need so many bytes.
func (t *Translator) begin(store *object.Store, namespaceBytes int64) *translation {
	t.policies.turn()
	t.combined.turn()
	t.sizes.turn()
	t.expressions.turn()
	t.certificates.turn()
	size := t.lastBackends
	run := &translation{
		Translator: t,
		Result: &Result{
			Objects: &conf.Objects{
				Routes:   make([]conf.Route, 0, t.lastRoutes+t.lastRoutes/8),
				Services: make(map[string]conf.Service, size),
			},
			controller: t.settings.Controller, store: store, services: map[object.Key]*serviceApply{},
			used: make(map[object.Key]bool, size), backends: make(map[object.Key][]*backend, size),
			statuses:  make(map[object.Key]any, size),
			budget:    budget{namespaceBytes: namespaceBytes, totalBytes: t.totalBytes, used: map[string]int64{}},
			endpoints: map[string]int{}, truncated: map[*backend]bool{},
		},
		grants: map[string][]*object.ReferenceGrant{}, parents: map[object.Key]*parent{},
		tlsPolicies: map[object.Key][]*tlsPolicy{}, unreadTLS: map[string]object.Key{},
		bundles: map[string]bundle{}, ports: map[string]int{},
		known: make(map[backendKey]*backend, size),
	}
	bind, _ := netip.ParseAddr(t.settings.Bind) // absent: every address
	run.onLoopback = bind.IsLoopback()
	run.defaults.service = conf.Defaults[conf.Service]()
	run.defaults.mirror = conf.Defaults[conf.Mirror]()
	return run
}

func (t *translation) translate() {
	for key, grant := range t.store.All(object.ReferenceGrants) {
		if !t.isDeleted(key) {
			t.grants[key.Namespace] = append(t.grants[key.Namespace], grant.(*object.ReferenceGrant))
		}
	}
	t.readGateways()
	t.expose()
	t.readTLSPolicies()
	policies := t.readRoutePolicies()
	t.routes()
	for _, g := range t.gateways {
		t.reportGateway(g)
	}
	for _, p := range policies {
		t.reportRoutePolicy(p)
	}
	t.configureServices(policies)
}

// routes translates the routes of both kinds by their age, which decides between equal matches.
func (t *translation) routes() {
	type route struct {
		*object.Route
		kind *object.Kind
	}
	var all []route
	for _, kind := range []*object.Kind{object.HTTPRoutes, object.GRPCRoutes} {
		for _, o := range t.store.All(kind) {
			all = append(all, route{o.(*object.Route), kind})
		}
	}
	// Times have whole seconds. Within one, the HTTPRoute counts as older, so that it keeps its site.
	slices.SortFunc(all, func(a, b route) int {
		return cmp.Or(cmp.Compare(a.Created, b.Created), cmp.Compare(b.kind.Name, a.kind.Name), object.ByAge(a, b))
	})
	for _, r := range all {
		t.route(r.kind, r.Route)
	}
}

// isDeleted reports whether the deletion of an object waits.
func (t *translation) isDeleted(key object.Key) bool {
	o, waits := t.waiting[key]
	return waits && o == nil
}

// Trouble returns which limit a namespace has reached, or nil.
func (r *Result) Trouble() error {
	if namespace := r.budget.refused; namespace != "" {
		return fmt.Errorf("objects of the namespace %s are refused, because they need more than %d KiB of memory",
			namespace, r.budget.namespaceBytes>>10)
	}
	for b := range r.truncated {
		return fmt.Errorf("%s uses only %d of its endpoints, because its namespace has more than %d",
			b.name, b.endpoints, maxNamespaceEndpoints)
	}
	return nil
}

// Uses reports whether the result depends on an object, or on its absence. For an EndpointSlice, ask for its Service.
func (r *Result) Uses(key object.Key) bool { return key.Kind.IsCustom() || r.used[key] }

// find returns an object that another one refers to, or nil.
func find[T object.Object](t *translation, key object.Key) T {
	t.used[key] = true
	o, _ := t.store.Get(key).(T)
	return o
}

// permitted returns nil if an object may refer to another one.
func (t *translation) permitted(from, to object.Key) *fault {
	if from.Namespace == to.Namespace {
		return nil
	}
	for _, grant := range t.grants[to.Namespace] {
		var fromNamed, toNamed bool
		for _, f := range grant.Spec.From {
			if f.Group == object.GatewayGroup && f.Kind == from.Kind.Name && f.Namespace == from.Namespace {
				fromNamed = true
			}
		}
		for _, g := range grant.Spec.To {
			if g.Group == "" && g.Kind == to.Kind.Name && cmp.Or(g.Name, to.Name) == to.Name {
				toNamed = true
			}
		}
		if fromNamed && toNamed {
			return nil
		}
	}
	return faultf("RefNotPermitted", "no ReferenceGrant in %s lets a %s of %s refer to %s",
		to.Namespace, from.Kind.Name, from.Namespace, to)
}

// admits reports whether an object of a namespace may attach to one of the namespace own.
func (t *translation) admits(from object.From, own, namespace string) bool {
	switch from.From {
	case "All":
		return true
	case "Same":
		return namespace == own
	case "Selector":
		n := find[*object.Namespace](t, object.Key{Kind: object.Namespaces, Name: namespace})
		return n != nil && n.Unread == "" && from.Selector.Matches(n.Labels)
	}
	return false
}

// fault is why a condition does not hold. The reason is a word of the specification.
type fault struct{ reason, message string }

func faultf(reason, format string, args ...any) *fault {
	return &fault{reason, fmt.Sprintf(format, args...)}
}

// memo keeps results for as long as each translation asks for them.
type memo[K comparable, V any] struct{ before, now map[K]func() (V, error) }

// turn begins a translation.
func (m *memo[K, V]) turn() {
	m.before = m.now
	m.now = make(map[K]func() (V, error), len(m.before))
}

func (m *memo[K, V]) get(key K, compute func() (V, error)) (V, error) {
	if m.now[key] == nil {
		m.now[key] = m.before[key]
	}
	if m.now[key] == nil {
		m.now[key] = sync.OnceValues(compute)
	}
	return m.now[key]()
}
