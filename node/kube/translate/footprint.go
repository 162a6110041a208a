package translate

import (
	"slices"

	"sluice/conf"
	"sluice/node/kube/object"
)

// footprint is what one route has added to the state of a translation. With it, the route can be taken out again.
type footprint struct {
	key       object.Key
	created   string
	hostnames []string

	routes   int         // of the configuration
	bytes    int64       // of its namespace's budget, without backends
	attached []*listener // at which it has sites
	counted  []*listener // among whose attached routes it counts
	services []*service  // that it has looked for
	backends []*backend
	tlsUses  []tlsUse
	policies []policyUse
}

// policyUse is what a RoutePolicy does on one route.
type policyUse struct {
	policy   *routePolicy
	applies  bool   // one of its keys applies to some rule
	replaced string // the first of its keys that does not apply to some rule, and why
}

// useOf returns the entry for a policy, which it adds if necessary.
func (f *footprint) useOf(p *routePolicy) *policyUse {
	for i := range f.policies {
		if f.policies[i].policy == p {
			return &f.policies[i]
		}
	}
	f.policies = append(f.policies, policyUse{policy: p})
	return &f.policies[len(f.policies)-1]
}

// compareAge orders routes as [conf.GatewayRule.CompareAge] does.
func (f *footprint) compareAge(other *footprint) int {
	a := conf.GatewayRule{Created: f.created, GRPC: f.key.Kind == object.GRPCRoutes}
	b := conf.GatewayRule{Created: other.created, GRPC: other.key.Kind == object.GRPCRoutes}
	if order := a.CompareAge(&b); order != 0 {
		return order
	}
	return f.key.CompareNames(other.key)
}

// routesByAge is a set of routes, the oldest first.
type routesByAge []*footprint

func (l *routesByAge) add(f *footprint) {
	i, found := slices.BinarySearchFunc(*l, f, (*footprint).compareAge)
	if !found {
		*l = slices.Insert(*l, i, f)
	}
}

func (l *routesByAge) remove(f *footprint) {
	i, found := slices.BinarySearchFunc(*l, f, (*footprint).compareAge)
	if found {
		*l = slices.Delete(*l, i, i+1)
	}
}

// enter completes the entry of a route that has been translated.
func (t *translation) enter(f *footprint) {
	t.footprints[f.key] = f
	t.routeCount += f.routes
	for _, l := range f.counted {
		l.routes++
	}
	for _, use := range f.policies {
		if use.applies {
			use.policy.appliesOn++
		}
		if use.replaced != "" {
			use.policy.replacedOn.add(f)
		}
	}
}

// withdraw takes a route out. Its Services and backends stay, even without users: see [updater.dropUnused].
func (t *translation) withdraw(f *footprint) {
	delete(t.footprints, f.key)
	delete(t.statuses, f.key)
	t.routeCount -= f.routes
	t.budget.refund(f.key.Namespace, f.bytes)
	f.leaveSites()
	for _, l := range f.counted {
		l.routes--
	}
	for _, s := range f.services {
		s.users.remove(f)
	}
	for _, b := range f.backends {
		t.leaveBackend(b, f.key.Namespace)
	}
	for _, use := range f.tlsUses {
		use.service.tlsUsers[use.gateway]--
	}
	for _, use := range f.policies {
		if use.applies {
			use.policy.appliesOn--
		}
		use.policy.replacedOn.remove(f)
	}
}
