package conf

import (
	"cmp"
	"iter"
	"math"
)

// This file finds the routes from which another one takes requests, for the checks that reject a file. Unlike
// [precedence.wider], it has no bound, so that a file never loads only because it is large. It stays quick because a
// search sees only the routes that have the rule in question, and of their [variants] only those that may matter.

// among returns a precedence in which searches find only some of the routes.
func (p *precedence) among(wanted func(route int) bool) *precedence {
	part := p.emptyPart()
	for _, e := range p.ranked {
		if wanted(e.route) {
			part.byHost.add(e.host, e.path, e)
		}
	}
	return part
}

// pruned returns p with only the wanted routes for wildcards and for any host, in the same order.
func (p *precedence) pruned(wanted func(route int) bool) *precedence {
	part := p.emptyPart()
	for host, tree := range p.byHost {
		if isWideHost(host) {
			tree = tree.pruned(wanted)
		}
		part.byHost[host] = tree
	}
	return part
}

// isWideHost reports whether a canonical host stands for more than one name.
func isWideHost(host string) bool { return host == "" || host[0] == '*' }

// splitBy is [precedence.among] for each value of a setting.
func (p *precedence) splitBy(value func(*Route) string) map[string]*precedence {
	parts := map[string]*precedence{}
	for _, e := range p.ranked {
		key := value(&p.routes[e.route])
		if parts[key] == nil {
			parts[key] = p.emptyPart()
		}
		parts[key].byHost.add(e.host, e.path, e)
	}
	return parts
}

func (p *precedence) emptyPart() *precedence {
	return &precedence{routes: p.routes, entries: p.entries, byHost: pathTrees{}}
}

// overlap says which routes a search needs besides those that have every path of a route.
type overlap int

const (
	noOverlap       overlap = iota
	overlapSameHost         // also those with some of its paths, for the same host
	anyOverlap              // also those with some of its paths, for a wider host
)

// overlapping returns the entries for the host and the path of the requests, in the order of precedence.
func (p *precedence) overlapping(requests *requestSet, how overlap) []*variants {
	s := pathSearch{path: requests.path}
	if how != noOverlap {
		s.detours = math.MaxInt
	}
	s.walk(p.byHost[requests.host], 0, false)
	if how != anyOverlap {
		s.detours = 0
	}
	if requests.host != "" {
		p.walkHosts(&s, widerHost(requests.host), true)
	}
	return s.found
}

// taking says that a route serves requests which another one would serve without it.
type taking struct {
	own, other *routeEntry
	requests   requestSet
}

// isNarrower reports whether the other route has every path of the one that takes its requests.
func (t *taking) isNarrower() bool { return t.requests.path.Compare(t.own.path) == 0 }

// isByHost reports whether only its host lets a route win over one with a more specific path.
func (t *taking) isByHost() bool { return t.own.host != t.other.host && !t.isNarrower() }

// takings yields the ways in which route i takes requests from the wanted routes of a part. wanted must say the same
// about routes of one [routeKeys.kind].
func (c *comparison) takings(i int, part *precedence, how overlap, wanted func(route int) bool) iter.Seq[*taking] {
	p := c.order
	byKind := sieve{"kind", func(route int) any { return c.keys[route].kind }, wanted}
	return func(yield func(*taking) bool) {
		for _, own := range p.entries[i] {
			var last *routeEntry // it would serve all that is left of own, so later entries get nothing
			for _, list := range part.overlapping(&own.requestSet, how) {
				for other := range list.candidates(meeting(&own.requestSet, byKind)) {
					if last != nil && last.precedes(other) {
						break
					}
					if other.route == i || !wanted(other.route) || !own.precedes(other) || !other.admitsSome(&own.requestSet) {
						continue
					}
					t := &taking{own, other, own.intersect(&other.requestSet)}
					first := p.servingWithout(&t.requests, i)
					// With several hosts, the other route may have another entry that wins over own.
					takes := first != nil && first.route == other.route && own.precedes(first)
					if takes && !yield(t) {
						return
					}
					if last == nil {
						last = p.servingWithout(&own.requestSet, i)
					}
				}
			}
		}
	}
}

// everyWider is [precedence.wider] without a bound, for the routes of a part.
func (p *precedence) everyWider(i int, part *precedence, how overlap) iter.Seq[int] {
	return func(yield func(int) bool) {
		seen := map[int]bool{i: true}
		for _, own := range p.entries[i] {
			for other := range candidatesIn(part.overlapping(&own.requestSet, how), meeting(&own.requestSet)) {
				if seen[other.route] || !p.takesFrom(own, other) {
					continue
				}
				seen[other.route] = true
				if !yield(other.route) {
					return
				}
			}
		}
	}
}

// lastWider returns the last route of [precedence.everyWider] where one search tells it, and otherwise -1.
func (p *precedence) lastWider(i int) int {
	if len(p.entries[i]) != 1 {
		return -1
	}
	own := p.entries[i][0]
	last := p.servingWithout(&own.requestSet, i)
	if last == nil || len(p.entries[last.route]) != 1 || !own.precedes(last) {
		return -1
	}
	return last.route
}

// precedes reports whether the router prefers e for the requests that both entries match.
func (e *routeEntry) precedes(other *routeEntry) bool {
	byHost := HostPrecision(other.host) - HostPrecision(e.host)
	return cmp.Or(byHost, e.path.Compare(other.path), e.rank.Compare(other.rank)) < 0
}

// admitting yields the entries that match all of the requests, in the order of precedence.
func (p *precedence) admitting(requests *requestSet) iter.Seq[*routeEntry] {
	return func(yield func(*routeEntry) bool) {
		q := meeting(requests)
		q.whole = true
		for e := range candidatesIn(p.overlapping(requests, noOverlap), q) {
			if e.admitsAll(requests) && !yield(e) {
				return
			}
		}
	}
}

// servingWithout is [precedence.serving] for a file without one of its routes.
func (p *precedence) servingWithout(requests *requestSet, ignored int) *routeEntry {
	for e := range p.admitting(requests) {
		if e.route != ignored {
			return e
		}
	}
	return nil
}
