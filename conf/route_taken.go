package conf

import (
	"cmp"
	"iter"
	"math"
)

// This file finds the routes from which another one takes requests, for the checks that reject a file. Unlike
// [precedence.wider], it has no bound, so that a file never loads only because it is large. It stays quick because a
// search sees only the routes that have the rule in question.

// among returns a precedence in which searches find only some of the routes.
func (p *precedence) among(wanted func(route int) bool) *precedence {
	part := &precedence{routes: p.routes, entries: p.entries, byHost: pathTrees{}, breadth: math.MaxInt}
	for _, e := range p.ranked {
		if wanted(e.route) {
			part.byHost.add(e.host, e.path, e)
		}
	}
	return part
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

// takings yields the ways in which route i takes requests from the wanted routes of a part.
func (p *precedence) takings(i int, part *precedence, wanted func(route int) bool) iter.Seq[*taking] {
	return func(yield func(*taking) bool) {
		for _, own := range p.entries[i] {
			var last *routeEntry // it would serve all that is left of own, so later entries get nothing
			for _, other := range part.search(&own.requestSet, math.MaxInt) {
				if other.route == i || !wanted(other.route) || !own.precedes(other) || !other.admitsSome(&own.requestSet) {
					continue
				}
				if last != nil && last.precedes(other) {
					continue
				}
				t := &taking{own, other, own.intersect(&other.requestSet)}
				first := p.servingWithout(&t.requests, i)
				if first != nil && first.route == other.route && !yield(t) {
					return
				}
				if last == nil {
					last = p.servingWithout(&own.requestSet, i)
				}
			}
		}
	}
}

// precedes reports whether the router prefers e for the requests that both entries match.
func (e *routeEntry) precedes(other *routeEntry) bool {
	byHost := HostPrecision(other.host) - HostPrecision(e.host)
	return cmp.Or(byHost, e.path.Compare(other.path), e.rank.Compare(other.rank)) < 0
}

// covering returns all entries whose host and path match all of the requests, in the order of precedence.
func (p *precedence) covering(requests *requestSet) []*routeEntry {
	s := pathSearch{path: requests.path, variants: math.MaxInt}
	p.walkHosts(&s, requests.host)
	return s.found
}

// servingWithout is [precedence.serving] for a file without one of its routes.
func (p *precedence) servingWithout(requests *requestSet, ignored int) *routeEntry {
	for _, e := range p.covering(requests) {
		if e.route != ignored && e.admitsAll(requests) {
			return e
		}
	}
	return nil
}
