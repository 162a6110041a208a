package router

import (
	"cmp"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"

	"sluice/conf"
)

// This file makes sample requests for warnings about roots. Only [Router.Match] decides what happens to them.

// RootSample is a request that would reach a handler of the route Strict by way of a root, if a route with the service
// and the mapping of Lax served it.
type RootSample struct {
	conf.RootPair
	Host, Method, Target string
}

// maxRootTries bounds the work for the samples of one service, which may have thousands of prefixes.
const maxRootTries = 100_000

// application has the routes of a file that lead to one service.
type application struct {
	routes []*route
	roots  map[string]int // see [conf.RootPair.Stripper]
}

// applications returns the wanted services that may have roots.
func (r *Router) applications(wanted func(Service) bool) (list []*application) {
	byName := map[string]*application{}
	for rt := range r.all() {
		if rt.rule != nil || rt.service == "" || !wanted(r.described[rt.service]) {
			continue
		}
		a := byName[rt.service]
		if a == nil {
			a = &application{roots: map[string]int{}}
			byName[rt.service] = a
			list = append(list, a)
			if declared := r.described[rt.service].Roots; declared != nil {
				for _, root := range declared() {
					a.roots[root] = -1
				}
			}
		}
		a.routes = append(a.routes, rt)
		if _, known := a.roots[rt.root]; !known && rt.root != "" {
			a.roots[rt.root] = rt.index
		}
	}
	return slices.DeleteFunc(list, func(a *application) bool { return len(a.roots) == 0 })
}

// WholeRootSamples returns samples for each route with all paths below a root that its service has itself declared, and
// each route with all paths of that service.
func (r *Router) WholeRootSamples() (samples []RootSample) {
	for _, a := range r.applications(func(s Service) bool { return s.Fetched && len(s.Roots()) > 0 }) {
		for _, strict := range a.routes {
			root := strict.atService.Prefix()
			if !strict.atService.Rest || a.roots[root] >= 0 {
				continue
			}
			for _, lax := range a.routes {
				if lax.atService.Rest && len(lax.atService.Segments) == 0 {
					samples = a.appendSample(samples, strict, lax, alias{root: root})
				}
			}
		}
	}
	return samples
}

// AliasSamples returns samples for the aliases of routes that clients may well use as paths of other handlers.
func (r *Router) AliasSamples() (samples []RootSample) {
	hiding := slices.DeleteFunc(slices.Collect(r.all()), func(rt *route) bool { return !rt.hides })
	for _, a := range r.applications(func(Service) bool { return true }) {
		samples = append(samples, a.aliasSamples(slices.Concat(a.routes, hiding))...)
	}
	return samples
}

func (a *application) aliasSamples(guards []*route) (samples []RootSample) {
	tries := 0
	for _, root := range slices.Sorted(maps.Keys(a.roots)) {
		entrances := a.entrances(root)
		for _, strict := range guards {
			other := aliasOf(strict.atService.Prefix(), root)
			for _, lax := range entrances {
				// A client is unlikely to add a prefix that only another route strips, as in /v1/api/items.
				_, namesRoot := withoutRoot(lax.atService, root)
				isDocumented := a.roots[root] < 0 && lax.mapping == conf.PathMapping{}
				if !other.hasRoot || (lax.root != root && (namesRoot || isDocumented)) {
					samples = a.appendSample(samples, strict, lax, other)
				}
			}
			tries += len(entrances)
			if tries > maxRootTries {
				return samples
			}
		}
	}
	return samples
}

// entrances returns one of each group of routes that would give the same samples for a root.
func (a *application) entrances(root string) (routes []*route) {
	type group struct {
		mapping   conf.PathMapping
		host      string
		namesRoot bool
	}
	seen := map[group]bool{}
	for _, rt := range a.routes {
		_, namesRoot := withoutRoot(rt.atService, root)
		key := group{rt.mapping, rt.hosts[0], namesRoot}
		if !seen[key] {
			seen[key] = true
			routes = append(routes, rt)
		}
	}
	return routes
}

// SampleHost returns a name that matches the host of a route, which may be "" or have a wildcard.
func SampleHost(host string) string {
	return cmp.Or(strings.Replace(host, "*", "unnamed", 1), "unnamed.invalid")
}

// sampleValues fills a pattern with segments that routes are unlikely to name.
var sampleValues = strings.NewReplacer("{}", "~", "*", "~/~/~")

// appendSample appends a request that the mapping of lax turns into an alias of strict's pattern, if there is one.
func (a *application) appendSample(samples []RootSample, strict, lax *route, other alias) []RootSample {
	rest, ok := cutPrefix(other.path, lax.mapping.To)
	if !ok {
		return samples
	}
	pattern := lax.mapping.From + rest
	if strict.path.Rest {
		pattern += "/*"
	}
	pattern = cmp.Or(pattern, "/")
	host := lax.hosts[0]
	if conf.HostCovers(host, strict.hosts[0]) {
		host = strict.hosts[0]
	}
	s := RootSample{
		Host:   SampleHost(host),
		Method: slices.Concat(strict.methods, lax.methods, []string{http.MethodGet})[0],
		Target: sampleValues.Replace(pattern),
	}
	for i := range strings.Count(pattern, "{}") {
		pattern = strings.Replace(pattern, "{}", fmt.Sprintf("{name%d}", i+1), 1)
	}
	s.RootPair = conf.RootPair{
		Strict: strict.index, Lax: lax.index, Root: other.root, Stripper: a.roots[other.root], Path: pattern,
	}
	return append(samples, s)
}
