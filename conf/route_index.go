package conf

import (
	"math"
	"slices"
	"strings"

	"sluice/internal/weburl"
)

// routeIndex finds the routes of a document by their paths, for checks that ask which route would serve a request.
// Unlike [precedence], it only tries sample paths, ranks a route by its first host, and leaves variants in the order of
// the file. It has to stay so, because its results decide whether a released file loads.
type routeIndex struct {
	routes []Route
	paths  pathTree
	below  map[string]bool // the shapes that longer ones begin with
	users  map[string]int  // how many routes name a service
}

func newRouteIndex(routes []Route) *routeIndex {
	x := &routeIndex{routes: routes, below: map[string]bool{}, users: map[string]int{}}
	order := make([]int, len(routes))
	for i := range routes {
		order[i] = i
		x.users[routes[i].Service]++
	}
	slices.SortStableFunc(order, x.compareHosts)
	for _, i := range order {
		x.add(i)
	}
	return x
}

// compareHosts is negative if the first host of route a is more precise than that of route b.
func (r *routeIndex) compareHosts(a, b int) int {
	return HostPrecision(r.routes[b].Hosts.First()) - HostPrecision(r.routes[a].Hosts.First())
}

// add lets route i be found by the path that it has now.
func (r *routeIndex) add(i int) {
	shape := decodedShape(r.routes[i].Path)
	if !strings.HasPrefix(shape, "/") {
		return
	}
	e := &routeEntry{route: i}
	r.paths.add(PathPattern{Segments: segmentsOf(shape)}, e) // a * at the end may have been the literal %2A
	if stem, wide := strings.CutSuffix(shape, "/*"); wide {
		r.paths.add(PathPattern{Segments: segmentsOf(stem), Rest: true}, e)
	}
	for at := range len(shape) - 1 {
		if shape[at] == '/' {
			r.below[shape[:at]] = true
		}
	}
}

func decodedShape(path string) string { return weburl.DecodePath(PathShape(path)) }

// segmentsOf splits a decoded shape. Unlike in [SplitPath], an encoded slash has become a separator.
func segmentsOf(shape string) (segments []Segment) {
	for _, text := range strings.Split(shape, "/")[1:] {
		segment := Segment{Text: text}
		if text == "{}" {
			segment = anySegment
		}
		segments = append(segments, segment)
	}
	return segments
}

// matching returns the lists of the routes whose patterns match a path, the most specific first.
func (r *routeIndex) matching(path string) []*variants {
	return r.paths.covering(PathPattern{Segments: segmentsOf(decodedShape(path))})
}

// moreOpen returns a route that serves requests for path in place of rt and protects them less, or -1.
func (r *routeIndex) moreOpen(rt *Route, path string) int {
	return r.inPlaceOf(rt, path, func(other *Route) bool { return protectsMore(rt, other) })
}

// inPlaceOf returns the first wanted route among those that serve requests for path if rt does not, or -1.
func (r *routeIndex) inPlaceOf(rt *Route, path string, wanted func(*Route) bool) int {
	var rivals []int
	for _, e := range widest(r.matching(path), math.MaxInt) {
		if areRivals(rt, &r.routes[e.route]) {
			rivals = append(rivals, e.route)
		}
	}
	return r.firstOf(rivals, rt, wanted)
}

// areRivals reports whether other is another route that shares a host and a method with rt.
func areRivals(rt, other *Route) bool {
	return other != rt && shareHost(other.Hosts, rt.Hosts) && shareMethod(rt.Methods, other.Methods)
}

// isForEverybody reports whether r has no condition on headers or callers.
func (r *Route) isForEverybody() bool { return len(r.Headers)+len(r.Tenants)+len(r.Tiers) == 0 }

// firstOf is [routeIndex.inPlaceOf] for rivals of rt in the order of their paths. It sorts them.
func (r *routeIndex) firstOf(rivals []int, rt *Route, wanted func(*Route) bool) int {
	slices.SortStableFunc(rivals, r.compareHosts)
	covering := "" // the host and path of a route that takes all of these requests
	for _, i := range rivals {
		other := &r.routes[i]
		place := other.Hosts.First() + PathShape(other.Path)
		switch {
		case covering != "" && place != covering: // those of the same place may still come before it
			return -1
		case wanted(other):
			return i
		case other.isForEverybody() && within(rt.Hosts, other.Hosts) && within(rt.Methods, other.Methods):
			covering = place
		}
	}
	return -1
}

func shareHost(a, b Hosts) bool {
	return slices.ContainsFunc(OrAny(a), func(one string) bool {
		return slices.ContainsFunc(OrAny(b), func(two string) bool {
			return HostCovers(one, two) || HostCovers(two, one)
		})
	})
}

// shareMethod reports whether other has one of the methods that are meant. One that is not standard may mean any.
func shareMethod(meant, other []string) bool {
	return len(meant) == 0 || len(other) == 0 || slices.ContainsFunc(meant, func(m string) bool {
		return slices.Contains(other, m) || !slices.Contains(standardMethods, m)
	})
}

// within reports whether the condition outer admits all that inner does. An empty one admits everything.
func within(inner, outer []string) bool {
	if len(outer) == 0 {
		return true
	}
	return len(inner) > 0 && subset(inner, outer)
}

// protectsMore reports whether rt keeps somebody from a service whom other lets through.
func protectsMore(rt, other *Route) bool {
	switch {
	case other.respondsItself():
		return false
	case rt.Respond != nil:
		return rt.Respond.Status >= 400
	case rt.respondsItself():
		return false
	}
	// Released versions load a file whose routes differ only in ip.allow, so that must not become an error.
	compared := *other
	compared.IP.Allow = nil
	return rt.LostIn(&compared).Has(Access)
}
