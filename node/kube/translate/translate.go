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
//  6. A result that [Result.Update] has changed equals a new translation of the same objects.
//
// # Sources
//
// The Gateway API's specification, v1.6, and its conformance suite.
package translate

import (
	"cmp"
	"fmt"
	"net/netip"
	"sync"

	"sluice/conf"
	"sluice/node/kube/object"
)

// Translator translates. It keeps what is expensive to parse from one translation to the next, and belongs to one
// goroutine.
type Translator struct {
	settings   *conf.Kubernetes
	namespace  string // of sluice's pods
	totalBytes int64  // for all namespaces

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
	Objects *conf.Objects // of the translation, without later updates; its user may take them away

	run             *translation
	routeCount      int
	controller      string
	onLoopback      bool // the ports of Gateways are, so sluice runs on a developer's machine and backends may, too
	store           *object.Store
	used            map[object.Key]bool     // objects that were looked for, found or not, except backends
	backendServices map[object.Key]*service // that routes have looked for
	unchecked       keySet                  // objects whose status may have to be written, except routes
	uncheckedRoutes keySet
	statuses        map[object.Key]any           // without times, and without what other controllers say
	services        map[object.Key]*serviceApply // of Gateways that must be written; nil: deleted

	budget    budget
	endpoints map[string]int    // by namespace
	truncated map[*backend]bool // that lack some of their endpoints
}

// translation is the state of one translation, which [Result.Update] continues.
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
	ports       map[string]int                // by namespace
	footprints  map[object.Key]*footprint     // of the routes that have a parent of sluice's
	policiesOf  map[object.Key][]*routePolicy // that name an object as their target
	tlsTargets  map[object.Key][]*tlsPolicy   // by BackendTLSPolicy
	newlyUsed   []object.Key                  // that have been added to used since the last update began
	spent       bool                          // an update has failed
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
	result := &Result{
		Objects:    &conf.Objects{Services: map[string]conf.Service{}},
		controller: t.settings.Controller, store: store, services: map[object.Key]*serviceApply{},
		used: map[object.Key]bool{}, backendServices: map[object.Key]*service{},
		statuses: map[object.Key]any{},
		budget: budget{
			namespaceBytes: namespaceBytes, totalBytes: t.totalBytes, used: map[string]int64{}, full: map[string]bool{},
		},
		endpoints: map[string]int{}, truncated: map[*backend]bool{},
	}
	run := &translation{
		Translator: t, Result: result,
		grants: map[string][]*object.ReferenceGrant{}, parents: map[object.Key]*parent{},
		tlsPolicies: map[object.Key][]*tlsPolicy{}, unreadTLS: map[string]object.Key{},
		bundles: map[string]bundle{}, ports: map[string]int{}, footprints: map[object.Key]*footprint{},
		policiesOf: map[object.Key][]*routePolicy{}, tlsTargets: map[object.Key][]*tlsPolicy{},
	}
	result.run = run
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
	for key := range t.tlsTargets {
		t.reportTLSPolicy(key)
	}
	t.configureServices(policies)
	for _, kind := range object.Kinds {
		for key := range t.store.All(kind) {
			t.Recheck(key)
		}
	}
}

// routes translates the routes of both kinds.
func (t *translation) routes() {
	var keys []object.Key
	for _, kind := range []*object.Kind{object.HTTPRoutes, object.GRPCRoutes} {
		for key := range t.store.All(kind) {
			keys = append(keys, key)
		}
	}
	all := t.newRoutes(keys)
	t.Objects.Routes = make([]conf.Route, 0, len(all))
	for _, r := range all {
		if r.attachToParents() {
			r.translateRules()
		}
	}
}

// RouteCount returns how many routes of the configuration the result has.
func (r *Result) RouteCount() int { return r.routeCount }

// isDeleted reports whether the deletion of an object waits.
func (t *translation) isDeleted(key object.Key) bool {
	o, waits := t.waiting[key]
	return waits && o == nil
}

// Trouble returns which limit a namespace has reached, or nil.
func (r *Result) Trouble() error {
	if namespace := r.budget.refused; namespace != "" {
		return fmt.Errorf("objects of the namespace %s are rejected, because they need more than %d KiB of memory",
			namespace, r.budget.namespaceBytes>>10)
	}
	for b := range r.truncated {
		return fmt.Errorf("%s uses only %d of its endpoints, because its namespace has more than %d",
			b.name, b.endpoints, maxNamespaceEndpoints)
	}
	return nil
}

// Uses reports whether the result depends on an object, or on its absence. For an EndpointSlice, ask for its Service.
func (r *Result) Uses(key object.Key) bool {
	return key.Kind.IsCustom() || r.used[key] || r.backendServices[key] != nil
}

// find returns an object that another one refers to, or nil.
func find[T object.Object](t *translation, key object.Key) T {
	if !t.used[key] {
		t.used[key] = true
		t.newlyUsed = append(t.newlyUsed, key)
	}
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
