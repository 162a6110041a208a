package access

import (
	"cmp"
	"math/rand/v2"
	"slices"
	"strconv"

	"sluice/test/generated/access/model"
	"sluice/test/internal/kubetest"
)

// The platform team runs a Gateway for all. The team lab has one of its own, too.
const (
	platform = "infra"
	lab      = "lab"
)

var (
	namespaces    = []string{platform, "shop", lab}
	gatewayOwners = []string{platform, lab}
	backends      = []string{"infra/web", "infra/api", "shop/web", "shop/api", "lab/web", "lab/api"}
	oddBackends   = []string{model.TLSByPolicy, model.TLSByPort, model.LoopbackName}
	objectNames   = []string{"web", "api", "docs"} // the same in all namespaces
)

// generateCluster returns a case with objects of Kubernetes, and changes by one team.
func generateCluster(seed uint64) scenario {
	d := dice{rand.New(rand.NewPCG(seed, 1))}
	s := scenario{World: model.World{File: d.file()}, Callers: d.callers()}
	s.Objects = []model.Object{d.gateway(platform), d.gateway(lab)}
	for range 2 + d.IntN(3) {
		s.World = model.After(s.World, model.Change{Apply: d.routeObject(s.World, d.team())})
	}
	for range 1 + d.IntN(4) {
		s.World = model.After(s.World, model.Change{Apply: d.policy(pick(d, s.Objects...))})
	}
	team := d.team()
	for range 1 + d.IntN(2) {
		s.Changes = append(s.Changes, d.changes(model.After(s.World, s.Changes...), team)...)
	}
	if d.chance(12) {
		s.Trouble = &kubetest.Trouble{
			Resource: resources[pick(d, model.RoutePolicy, model.RoutePolicy, model.HTTPRoute, model.Gateway)],
			Fault:    pick(d, kubetest.Failed, kubetest.Expired, kubetest.Ended, kubetest.Late),
		}
		if d.chance(30) {
			s.Changes = append(s.Changes, model.Change{File: &s.File})
		}
	}
	routes := slices.Clone(s.Objects)
	for _, c := range s.Changes {
		if c.Apply != nil {
			routes = append(routes, *c.Apply, *c.Apply)
		}
	}
	routes = slices.DeleteFunc(routes, func(o model.Object) bool { return o.Rules == nil })
	for range requestsOfCase {
		s.Requests = append(s.Requests, d.requestFor(pick(d, routes...)))
	}
	return s
}

func (d dice) team() string { return pick(d, "shop", "shop", lab, lab, platform) }

// age returns a time of creation. Some are equal, so that the names decide.
func (d dice) age() int { return 1 + d.IntN(20) }

func (d dice) gateway(namespace string) model.Object {
	g := model.Object{Kind: model.Gateway, Namespace: namespace, Name: gatewayName}
	g.Listeners = []model.Listener{{Name: "l0", Private: namespace == lab}, {Name: "l1", TLS: true}}
	for i := range d.IntN(3) {
		l := model.Listener{Name: "l" + strconv.Itoa(2+i), Hostname: pick(d, hostPatterns...), TLS: d.chance(50)}
		l.Private = d.chance(25)
		l.Broken = l.TLS && d.chance(50)
		if !clashes(l, g.Listeners) {
			g.Listeners = append(g.Listeners, l)
		}
	}
	if namespace == lab && d.chance(5) {
		g.IdlePorts = 30
	}
	return g
}

func clashes(l model.Listener, others []model.Listener) bool {
	return slices.ContainsFunc(others, func(o model.Listener) bool {
		return o.Hostname == l.Hostname && o.TLS == l.TLS
	})
}

func (d dice) routeObject(w model.World, namespace string) *model.Object {
	o := &model.Object{Kind: model.HTTPRoute, Namespace: namespace, Name: pick(d, objectNames...), Created: d.age()}
	parent := model.Ref{Kind: model.Gateway, Namespace: platform, Name: gatewayName}
	if d.chance(10) {
		parent.Section = "l" + strconv.Itoa(d.IntN(3))
	}
	o.Parents = []model.Ref{parent}
	if namespace == lab && d.chance(60) {
		own := model.Ref{Kind: model.Gateway, Namespace: lab, Name: gatewayName}
		o.Parents = pick(d, []model.Ref{own}, []model.Ref{own, parent})
	}
	for range 1 + d.IntN(2) {
		if hostname := pick(d, hostPatterns...); hostname != "" && !slices.Contains(o.Hostnames, hostname) {
			o.Hostnames = append(o.Hostnames, hostname)
		}
	}
	if d.chance(12) {
		o.Kind = model.GRPCRoute
		o.Hostnames = pick(d, w.Objects...).Hostnames
		o.Rules = []model.Rule{{Name: "r0", Backend: d.backend(namespace)}}
		return o
	}
	for i := range 1 + d.IntN(3) {
		rule := model.Rule{Name: "r" + strconv.Itoa(i), Path: pick(d, pathPatterns...), Backend: d.backend(namespace)}
		rule.Beta = d.chance(10)
		if d.chance(15) {
			rule.Method = pick(d, methods...)
		}
		o.Rules = append(o.Rules, rule)
	}
	return o
}

func (d dice) backend(namespace string) string {
	if d.chance(10) {
		return pick(d, slices.Concat(backends, oddBackends, oddBackends)...)
	}
	return namespace + "/" + pick(d, "web", "web", "api")
}

// policy returns a policy for an object, or for one of its sections. For a policy it returns a rival.
func (d dice) policy(target model.Object) *model.Object {
	p := &model.Object{
		Kind: model.RoutePolicy, Namespace: target.Namespace, Name: "p" + strconv.Itoa(d.IntN(10)), Created: d.age(),
		Targets: target.Targets, Defaults: d.policyGuard(), Misspelt: d.chance(4),
	}
	if p.Targets == nil {
		ref := model.Ref{Kind: target.Kind, Name: target.Name}
		switch {
		case d.chance(55):
		case target.Kind == model.Gateway:
			ref.Section = "l" + strconv.Itoa(d.IntN(3))
		default:
			ref.Section = "r" + strconv.Itoa(d.IntN(2))
		}
		p.Targets = []model.Ref{ref}
	}
	if d.chance(5) { // the same names mean nothing in another namespace
		p.Namespace = d.team()
	}
	if d.chance(25) {
		p.Defaults.Cost = 1000
	}
	if *overrides && d.chance(25) {
		p.Overrides = d.policyGuard()
		p.Overrides.TokenFrom = nil // the manual does not say whether it then implies auth
	}
	return p
}

// policyGuard returns the keys of a policy. Without auth of its own, one whose rule reads the caller would be invalid.
func (d dice) policyGuard() *model.Guard {
	g := d.guard()
	if g.Allow != "" {
		g.Auth = cmp.Or(g.Auth, "required")
	}
	return &g
}

// changes returns one piece of work of a team, in the order that keeps a route closed or in any other.
func (d dice) changes(w model.World, team string) []model.Change {
	own := slices.DeleteFunc(slices.Clone(w.Objects), func(o model.Object) bool { return o.Namespace != team })
	if len(own) == 0 || d.chance(50) {
		route := d.routeObject(w, team)
		policy := d.policy(*route)
		policy.Namespace = team
		changes := []model.Change{{Apply: policy}, {Apply: route}}
		if d.chance(15) {
			slices.Reverse(changes)
		}
		return changes
	}
	o := pick(d, own...)
	switch {
	case o.Kind == model.Gateway:
		return []model.Change{{Apply: new(d.gateway(team))}}
	case o.Kind == model.RoutePolicy && d.chance(70):
		o.Defaults = d.policyGuard()
		return []model.Change{{Apply: &o}}
	}
	changes := []model.Change{{Delete: new(model.RefOf(o))}}
	for _, p := range own {
		if p.Kind == model.RoutePolicy && p.Targets[0].Kind == o.Kind && p.Targets[0].Name == o.Name {
			changes = append(changes, model.Change{Delete: new(model.RefOf(p))})
		}
	}
	return changes
}

func (d dice) requestFor(route model.Object) model.Request {
	rule := pick(d, route.Rules...)
	host := ""
	if route.Hostnames != nil {
		host = pick(d, route.Hostnames...)
	}
	r := d.request(host, rule.Path, []string{cmp.Or(rule.Method, pick(d, methods...))}, rule.Beta)
	r.Gateway = pick(d, route.Parents...).Namespace
	r.TLS = !r.Plain && d.chance(25)
	r.Preflight = false
	if d.chance(8) {
		r.Gateway = pick(d, gatewayOwners...)
	}
	if d.chance(8) {
		r.Path = loginPaths[model.Shop] + "/session"
	}
	return r
}
