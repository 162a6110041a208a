package proxy

import (
	"fmt"
	"maps"
	"reflect"
	"slices"
	"sync"

	"sluice/conf"
	"sluice/internal/step"
	"sluice/proxy/caller"
	"sluice/proxy/upstream"
	"sluice/tenant/plan"
)

// A cluster may have tens of thousands of rules, of which some change every second. So a change of objects compiles
// only the objects that it names. Its routes are appended to the slices of the snapshot before it, whose requests never
// look beyond their own end, and the routes that they replace stay there until the next full compilation.

// minRemoved is how many removed routes a snapshot may keep besides a quarter of the others.
const minRemoved = 256

// ruleIndex indexes the rules in force for changes. All snapshots that come from one compilation share
// it. It is guarded by Gateway.policyMu.
type ruleIndex struct {
	compiler *compiler
	sources  map[string]span             // by [conf.GatewayRule.Source]
	effects  map[effect]int              // how many routes have each
	limits   map[string]*conf.RouteLimit // by the name of a route, also of a removed one
	removed  int
	spent    bool // a change has failed, and has left the fields above in any state
}

// span is a range of indexes of routes.
type span struct{ from, to int }

// effect is something that a route changes for others, or for the snapshot as a whole.
type effect struct{ kind, subject, value string }

// indexRules completes the snapshot of a full compilation for changes of its objects.
func (c *compiler) indexRules() {
	if c.doc.Kubernetes == nil {
		return
	}
	doc := *c.doc
	doc.Services = map[string]conf.Service{}
	for name, s := range c.doc.Services {
		if !s.Discovered {
			doc.Services[name] = s
		}
	}
	c.doc = &doc
	c.out.doc = &doc
	c.out.rules = &ruleIndex{
		compiler: c, sources: map[string]span{}, effects: map[effect]int{}, limits: map[string]*conf.RouteLimit{},
	}
	for i := range doc.Routes {
		c.out.rules.add(i, &doc.Routes[i])
	}
}

func (x *ruleIndex) add(i int, r *conf.Route) {
	// A faulty rule may be closed, and have no effects.
	isFaulty := r.GatewayRule != nil && x.compiler.faulty[r.GatewayRule.Namespace]
	if !isFaulty {
		for _, e := range x.compiler.effectsOf(r) {
			x.effects[e]++
		}
	}
	if r.GatewayRule == nil {
		return
	}
	if r.Limit != nil {
		x.limits[r.Name] = r.Limit
	}
	s, known := x.sources[r.GatewayRule.Source]
	if !known {
		s.from = i
	}
	x.sources[r.GatewayRule.Source] = span{s.from, i + 1}
}

// effectsOf returns the effects that a route has in a full compilation, besides the route itself.
func (c *compiler) effectsOf(r *conf.Route) (effects []effect) {
	if r.Authorizer != "" && len(c.doc.Authorizers[r.Authorizer].CopyHeaders) > 0 {
		for _, service := range r.Services() {
			effects = append(effects, effect{"reserved headers", service, r.Authorizer})
		}
	}
	if u := r.QuotaCost().Counts(); u.Name != "" {
		effects = append(effects, effect{"unit of quotas", "", fmt.Sprint(u)})
	}
	if u := r.LimitCost().Counts(); u.Name != "" {
		effects = append(effects, effect{"unit of a limit", r.Name, fmt.Sprint(u)})
	}
	if app := c.doc.Auth.LoginOf(r); app != "" && r.GatewayRule != nil && !r.RefusesEverybody() {
		for _, scope := range r.GatewayRule.Scopes {
			for _, host := range conf.OrAny(r.Hosts) {
				effects = append(effects, effect{"host of a log-in", app, scope + " " + host})
			}
		}
	}
	return effects
}

// settingsOfDiscovered returns the settings that a snapshot keeps for a service that its document lacks, or nil.
func (c *compiler) settingsOfDiscovered(s conf.Service) *conf.Service {
	if !s.Discovered {
		return nil
	}
	s.Upstreams = nil
	if !reflect.DeepEqual(&s, c.discovered) {
		c.discovered = &s
	}
	return c.discovered
}

// Change applies changes of the objects in force, at a cost that does not depend on the other objects. It returns false
// and changes nothing if they concern other routes, too. All objects must then be compiled and applied.
//
// It must not be called between a [Gateway.Compile] and the Apply of its result.
func (g *Gateway) Change(changes *conf.ObjectChanges) bool {
	g.policyMu.Lock()
	defer g.policyMu.Unlock()
	live := g.live()
	x := live.rules
	if x == nil || x.spent {
		return false
	}
	x.spent = true
	removed := x.forget(changes.Sources)
	tooManyRemoved := x.removed > minRemoved+(len(live.routes)-x.removed)/4
	if tooManyRemoved || x.concernsOthers(live, removed, changes) {
		return false
	}
	var next *snapshot
	compiled := false
	_ = step.Do("change", func() { // the compilation of all objects reports a bug
		next = x.compiler.extend(live, removed, changes)
		compiled = next != nil && g.extendSecurityPolicies(next)
	})
	if !compiled {
		return false
	}
	x.spent = false
	g.current.Store(next)
	var groups []*upstream.Service
	for name := range changes.Services {
		groups = append(groups, next.service(name).Service.Service)
	}
	g.deps.Upstreams.Change(groups, changes.RemovedServices)
	return true
}

// forget returns the indexes of the routes of sources, which count as removed from now on.
func (x *ruleIndex) forget(sources []string) (indexes []int) {
	for _, source := range sources {
		s := x.sources[source]
		delete(x.sources, source)
		for i := s.from; i < s.to; i++ {
			indexes = append(indexes, i)
		}
	}
	x.removed += len(indexes)
	return indexes
}

// concernsOthers reports whether a full compilation could change more than the routes and services that are named. It
// adds the new routes to the index.
func (x *ruleIndex) concernsOthers(live *snapshot, removed []int, changes *conf.ObjectChanges) bool {
	c := x.compiler
	for _, name := range slices.AppendSeq(slices.Clone(changes.RemovedServices), maps.Keys(changes.Services)) {
		before, after := live.service(name), changes.Services[name]
		wasSpecial := before != nil && (before.settings == nil || before.HasCapacity() || before.openAPI != nil)
		if wasSpecial || after.Capacity != nil || after.OpenAPI != nil {
			return true
		}
	}
	for i := range changes.Routes {
		r := &changes.Routes[i]
		isNew := func(e effect) bool { return x.effects[e] == 0 }
		if slices.ContainsFunc(c.effectsOf(r), isNew) || x.changesLimit(r) {
			return true
		}
		x.add(len(live.routes)+i, r)
	}
	for _, i := range removed {
		r := &live.doc.Routes[i]
		if c.faulty[r.GatewayRule.Namespace] { // its place may now be free for the faulty rule
			return true
		}
		for _, e := range c.effectsOf(r) {
			x.effects[e]--
			if x.effects[e] == 0 {
				return true
			}
		}
	}
	return false
}

// changesLimit reports whether a route has a limit that replaces another, and so needs a new revision of the limits.
func (x *ruleIndex) changesLimit(r *conf.Route) bool {
	before := x.limits[r.Name]
	return r.Limit != nil && before != nil && !reflect.DeepEqual(before, r.Limit)
}

// extend returns the snapshot after live, without the operators' policies for its new routes. It returns nil if these
// do not compile, or need another verifier.
func (c *compiler) extend(live *snapshot, removed []int, changes *conf.ObjectChanges) *snapshot {
	next := *live
	doc := *live.doc
	doc.Routes = append(doc.Routes, changes.Routes...)
	next.doc = &doc
	c.doc = &doc
	c.out = &next
	c.problems = nil
	c.limited = plan.NamesakesIn(changes.Routes)
	hadAllClaims, claims := c.deciders.ReadsClaims, len(c.transform.Claims)
	if len(changes.Services)+len(changes.RemovedServices) > 0 {
		c.services(changes.Services, changes.RemovedServices)
	}
	for i := len(live.routes); i < len(doc.Routes); i++ {
		rt := c.route(i, &doc.Routes[i])
		c.joinLogin(rt)
		c.addRoute(rt)
	}
	if c.problems.Err() != nil || c.deciders.ReadsClaims != hadAllClaims || len(c.transform.Claims) != claims {
		return nil
	}
	next.router = live.router.With(changes.Routes, removed)
	next.document = sync.OnceValue(next.documentWithoutRemoved)
	return &next
}

// joinLogin gives a new route the application that the routes with its hosts have already.
func (c *compiler) joinLogin(rt *route) {
	if rt.access.Mode != caller.Ignored {
		rt.useLogin(c.logins[c.doc.Auth.LoginOf(&c.doc.Routes[rt.index])])
	}
}

func (s *snapshot) documentWithoutRemoved() *conf.Document {
	doc := *s.doc
	doc.Routes = make([]conf.Route, 0, len(s.routes))
	for rt := range s.allRoutes {
		doc.Routes = append(doc.Routes, s.doc.Routes[rt.index])
	}
	return &doc
}

// discoveredServices returns the services of objects, with the upstreams that they have now.
func (s *snapshot) discoveredServices() map[string]conf.Service {
	all := map[string]conf.Service{}
	for name, compiled := range s.services.All() {
		if compiled.settings != nil {
			settings := *compiled.settings
			settings.Upstreams = compiled.Upstreams()
			all[name] = settings
		}
	}
	return all
}

// Objects returns the routes and services of the objects in force, the routes by their age.
func (g *Gateway) Objects() (routes []conf.Route, services map[string]conf.Service) {
	snap := g.live()
	var rules []*conf.Route
	for rt := range snap.allRoutes {
		if r := &snap.doc.Routes[rt.index]; r.GatewayRule != nil {
			rules = append(rules, r)
		}
	}
	slices.SortStableFunc(rules, func(a, b *conf.Route) int { return a.GatewayRule.CompareAge(b.GatewayRule) })
	routes = make([]conf.Route, len(rules))
	for i, r := range rules {
		routes[i] = *r
	}
	return routes, snap.discoveredServices()
}
