package draft

import (
	"slices"
	"strings"

	"sluice/conf"
)

// Index finds the path patterns that may overlap another one, in a time that does not grow with the number of those
// that do not. Patterns are numbered in the order in which they are added. The zero value is empty.
type Index struct {
	root  indexNode
	count int
}

// indexNode stands for the segments that lead to it.
type indexNode struct {
	children map[string]*indexNode // by the next segment, or anySegment
	exact    []int                 // patterns that end here
	below    []int                 // patterns that go on with *
}

const anySegment = "{}"

// Add adds the next pattern.
func (x *Index) Add(pattern string) {
	x.root.add(pattern, x.count)
	x.count++
}

func (n *indexNode) add(pattern string, number int) {
	for segment := range strings.SplitSeq(pattern, "/") {
		if segment == "*" {
			n.below = append(n.below, number)
			return
		}
		if isParameter(segment) {
			segment = anySegment
		}
		if n.children[segment] == nil {
			Put(&n.children, segment, &indexNode{})
		}
		n = n.children[segment]
	}
	n.exact = append(n.exact, number)
}

// Near returns, in ascending order, the numbers of all patterns that overlap this one, and perhaps of a few more.
func (x *Index) Near(pattern string) []int {
	found := x.root.collect(nil, strings.Split(pattern, "/"))
	slices.Sort(found)
	return found
}

func (n *indexNode) collect(found []int, segments []string) []int {
	if n == nil {
		return found
	}
	found = append(found, n.below...)
	switch {
	case len(segments) == 0:
		return append(found, n.exact...)
	case segments[0] == "*":
		found = append(found, n.exact...)
		for _, child := range n.children {
			found = child.collect(found, segments)
		}
	case isParameter(segments[0]):
		for _, child := range n.children {
			found = child.collect(found, segments[1:])
		}
	default:
		found = n.children[segments[0]].collect(found, segments[1:])
		found = n.children[anySegment].collect(found, segments[1:])
	}
	return found
}

// routeList is a list of routes with an [Index] by their hosts and their paths.
type routeList struct {
	routes []*Route
	all    Index
	byHost map[string]*indexNode // those for a wildcard or for all hosts are at ""
}

// exactHost returns the host of a route, or "" if it has several.
func exactHost(r *conf.Route) string {
	if host := r.Hosts.First(); !strings.HasPrefix(host, "*") {
		return host
	}
	return ""
}

func (l *routeList) add(e *Route) {
	l.routes = append(l.routes, e)
	host := exactHost(&e.Value)
	if l.byHost[host] == nil {
		Put(&l.byHost, host, &indexNode{})
	}
	l.byHost[host].add(e.Value.Path, l.all.count)
	l.all.Add(e.Value.Path)
}

// numbers returns, in ascending order, the numbers of the routes that may overlap r.
func (l *routeList) numbers(r *conf.Route) []int {
	host := exactHost(r)
	if host == "" {
		return l.all.Near(r.Path)
	}
	segments := strings.Split(r.Path, "/")
	found := l.byHost[host].collect(nil, segments)
	found = l.byHost[""].collect(found, segments)
	slices.Sort(found)
	return found
}

func listOf(routes []*Route) *routeList {
	l := &routeList{}
	for _, e := range routes {
		l.add(e)
	}
	return l
}

// near returns the routes that may overlap r, in their order.
func (l *routeList) near(r *conf.Route) []*Route { return l.between(r, 0, len(l.routes)) }

// after is near for the routes after the one with the index i.
func (l *routeList) after(r *conf.Route, i int) []*Route { return l.between(r, i+1, len(l.routes)) }

// before is near for the routes before the one with the index i.
func (l *routeList) before(r *conf.Route, i int) []*Route { return l.between(r, 0, i) }

func (l *routeList) between(r *conf.Route, start, end int) (found []*Route) {
	for _, i := range l.numbers(r) {
		if start <= i && i < end {
			found = append(found, l.routes[i])
		}
	}
	return found
}
