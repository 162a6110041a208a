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
//
// # Sources
//
// The Gateway API's specification, v1.6, and its conformance suite.
package translate

import (
	"cmp"
	"fmt"
	"regexp"
	"sync"

	"sluice/conf"
	"sluice/kube/object"
)

// Translator translates. It keeps what is expensive to parse from one translation to the next, and belongs to one
// goroutine.
type Translator struct {
	settings  *conf.Kubernetes
	namespace string // of sluice's pods

	lastRoutes, lastBackends int // sizes of the last result, which the next one will be near

	file         *conf.Document // against which policies were checked
	policies     memo[string, conf.Route]
	expressions  memo[string, *regexp.Regexp]
	certificates memo[*object.Secret, *keyPair]
}

// New returns a translator for an installation in a namespace.
func New(settings *conf.Kubernetes, namespace string) *Translator {
	return &Translator{settings: settings, namespace: namespace}
}

// Result is a translation.
type Result struct {
	Objects *conf.Objects

	controller string
	store      *object.Store
	used       map[object.Key]bool          // objects that were looked for, found or not
	backends   map[object.Key][]*backend    // by Service
	statuses   map[object.Key]any           // without times, and without what other controllers say
	services   map[object.Key]*serviceApply // of Gateways that must be written; nil: deleted
}

// translation is one run.
type translation struct {
	*Translator
	*Result
	unopened map[string]string

	grants      map[string][]*object.ReferenceGrant // by namespace
	gateways    []*gateway
	parents     map[object.Key]*parent
	tlsPolicies map[object.Key][]*tlsPolicy // by Service
	targets     map[target][]*routePolicy
	known       map[backendKey]*backend
	defaults    struct {
		service conf.Service
		mirror  conf.Mirror
	}
}

// Translate translates the objects in the store for the configuration in a file. unopened says why this node could
// not open addresses of earlier results. The result refers to the store.
func (t *Translator) Translate(store *object.Store, file *conf.Document, unopened map[string]string) *Result {
	if t.file != file {
		t.file, t.policies = file, memo[string, conf.Route]{}
	}
	t.policies.turn()
	t.expressions.turn()
	t.certificates.turn()
	size := t.lastBackends
	run := &translation{
		Translator: t, unopened: unopened,
		Result: &Result{
			Objects: &conf.Objects{
				Routes:   make([]conf.Route, 0, t.lastRoutes+t.lastRoutes/8),
				Services: make(map[string]conf.Service, size),
			},
			controller: t.settings.Controller, store: store, services: map[object.Key]*serviceApply{},
			used: make(map[object.Key]bool, size), backends: make(map[object.Key][]*backend, size),
			statuses: make(map[object.Key]any, size),
		},
		grants: map[string][]*object.ReferenceGrant{}, parents: map[object.Key]*parent{},
		tlsPolicies: map[object.Key][]*tlsPolicy{}, targets: map[target][]*routePolicy{},
		known: make(map[backendKey]*backend, size),
	}
	run.defaults.service = conf.Defaults[conf.Service]()
	run.defaults.mirror = conf.Defaults[conf.Mirror]()
	for key, grant := range store.All(object.ReferenceGrants) {
		run.grants[key.Namespace] = append(run.grants[key.Namespace], grant.(*object.ReferenceGrant))
	}
	run.readGateways()
	run.expose()
	run.readTLSPolicies()
	policies := run.readRoutePolicies()
	for _, kind := range []*object.Kind{object.GRPCRoutes, object.HTTPRoutes} {
		for _, r := range object.Sorted[*object.Route](store, kind) {
			run.route(kind, r)
		}
	}
	for _, g := range run.gateways {
		run.reportGateway(g)
	}
	for _, p := range policies {
		run.reportRoutePolicy(p)
	}
	t.lastRoutes, t.lastBackends = len(run.Objects.Routes), len(run.known)
	return run.Result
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
		return n != nil && from.Selector.Matches(n.Labels)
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
