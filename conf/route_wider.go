package conf

import (
	"iter"
	"slices"
)

// WiderRoutes returns, for each of the routes, the indexes of those that would serve some of its requests without it.
// That includes variants by host, method, header, tenant and tier. A route whose path only overlaps, as /{org}/users
// does with /admin/*, counts if it has the same service. Routes of Kubernetes objects are left out.
func WiderRoutes(routes []Route) [][]int {
	order := newPrecedence(routes)
	wider := make([][]int, len(routes))
	for i := range routes {
		wider[i] = order.allWider(i)
	}
	return wider
}

// These keep the time linear in a file whose routes all overlap. Up to 512 entries, each is compared with all others.
// They may hide advice or the reason for an exception, but no error: see [comparison.takings].
const (
	maxComparisons = 512 * 512
	minBreadth     = 32
)

// precedence applies the order of routes to sets of requests.
type precedence struct {
	routes  []Route
	entries [][]*routeEntry // by route
	ranked  []*routeEntry   // all entries, in the order of their ranks
	byHost  pathTrees
	breadth int // bounds the variants and the detours of [precedence.search]
}

func newPrecedence(routes []Route) *precedence {
	p := &precedence{routes: routes, entries: make([][]*routeEntry, len(routes)), byHost: pathTrees{}}
	for i := range routes {
		if routes[i].GatewayRule == nil {
			p.entries[i] = entriesOf(&routes[i], i)
		}
	}
	p.ranked = slices.Concat(p.entries...)
	slices.SortFunc(p.ranked, func(a, b *routeEntry) int { return a.rank.Compare(b.rank) })
	for _, e := range p.ranked {
		p.byHost.add(e.host, e.path, e)
	}
	p.breadth = max(minBreadth, maxComparisons/max(len(p.ranked), 1))
	return p
}

// wider yields the wider routes of route i, each as often as it is found and still wanted. See [WiderRoutes].
func (p *precedence) wider(i int, wanted func(route int) bool) iter.Seq[int] {
	return func(yield func(int) bool) {
		for _, own := range p.entries[i] {
			for _, other := range p.search(&own.requestSet) {
				isWider := other.route != i && wanted(other.route) && p.takesFrom(own, other)
				if isWider && !yield(other.route) {
					return
				}
			}
		}
	}
}

// allWider returns each wider route of route i once.
func (p *precedence) allWider(i int) (routes []int) {
	isNew := func(route int) bool { return !slices.Contains(routes, route) }
	for route := range p.wider(i, isNew) {
		routes = append(routes, route)
	}
	return routes
}

// coversAll reports whether every request of route i matches one of its wider routes.
func (p *precedence) coversAll(wider []int, i int) bool {
	isCovered := func(own *routeEntry) bool {
		for e := range p.admitting(&own.requestSet) {
			if slices.Contains(wider, e.route) {
				return true
			}
		}
		return false
	}
	return !slices.ContainsFunc(p.entries[i], func(own *routeEntry) bool { return !isCovered(own) })
}

// isServedToAnybody reports whether the wider routes take all tenants and tiers to the service of route i. That spares
// asking widensAudience about each variant.
func (p *precedence) isServedToAnybody(i int) bool {
	service := p.routes[i].Service
	leadsElsewhere := func(e *routeEntry) bool {
		return len(e.tenants)+len(e.tiers) == 0 && p.routes[e.route].Service != service
	}
	for _, own := range p.entries[i] {
		ofAnybody := own.requestSet
		ofAnybody.tenants, ofAnybody.tiers = nil, nil
		if p.serviceOf(&ofAnybody, i) != service || slices.ContainsFunc(p.search(&ofAnybody), leadsElsewhere) {
			return false
		}
	}
	return true
}

// widensAudience reports whether route i takes requests from a wider route with which no other tenant or tier would
// reach the service.
func (p *precedence) widensAudience(i, wider int) bool {
	for _, own := range p.entries[i] {
		for _, other := range p.search(&own.requestSet) {
			if other.route != wider || !p.takesFrom(own, other) {
				continue
			}
			ofAnybody := own.intersect(&other.requestSet)
			ofAnybody.tenants, ofAnybody.tiers = nil, nil
			if p.serviceOf(&ofAnybody, i) != p.routes[i].Service {
				return true
			}
		}
	}
	return false
}

// serviceOf returns the service of the first entry that matches all of the requests if one route is ignored, or "".
func (p *precedence) serviceOf(requests *requestSet, ignored int) string {
	if e := p.servingWithout(requests, ignored); e != nil {
		return p.routes[e.route].Service
	}
	return ""
}

// takesFrom reports whether other, which a search for own has found, would serve some requests in place of own.
func (p *precedence) takesFrom(own, other *routeEntry) bool {
	isVariant := own.host == other.host && own.path.Compare(other.path) == 0
	if isVariant && other.rank.Compare(own.rank) < 0 {
		return false
	}
	if !other.admitsSome(&own.requestSet) {
		return false
	}
	both := own.intersect(&other.requestSet)
	onlyOverlaps := both.path.Compare(own.path) != 0
	if onlyOverlaps && p.routes[own.route].Service != p.routes[other.route].Service {
		return false
	}
	return p.servingWithout(&both, own.route) == other
}

// search returns the widest entries for the host and the path of the requests, in the order of precedence.
func (p *precedence) search(requests *requestSet) []*routeEntry {
	s := pathSearch{path: requests.path, detours: p.breadth}
	p.walkHosts(&s, requests.host, false)
	return widest(s.found, p.breadth)
}

// walkHosts runs a search in the tree of a host, and then in those of its wider hosts. later is that of
// [pathSearch.walk] for the first tree.
func (p *precedence) walkHosts(s *pathSearch, host string, later bool) {
	s.walk(p.byHost[host], 0, later)
	for host != "" {
		host = widerHost(host)
		s.walk(p.byHost[host], 0, true)
	}
}
