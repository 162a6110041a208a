package conf

import (
	"fmt"
	"reflect"
	"slices"
	"strings"
)

// This file finds the routes that serve the callers whom a route for some tenants or tiers is not for.

// fallbacks returns, for each route for some tenants or tiers, the first route that it [fallsTo]. The others have -1.
func (c *comparison) fallbacks() []int {
	routes := c.doc.Routes
	index := newRouteIndex(routes)
	undecided := &routeIndex{routes: routes, below: map[string]bool{}}
	open := slices.Repeat([]int{-1}, len(routes))
	for i := range routes {
		rt := &routes[i]
		if len(rt.Tenants)+len(rt.Tiers) == 0 || rt.Service == "" || c.doc.needed[i] != 0 {
			continue
		}
		open[i] = c.fallback(index, rt, samplePath(rt.Path))
		if open[i] < 0 && len(rt.Hosts) > 0 {
			undecided.add(i)
		}
	}
	// A route also takes paths from routes for wider hosts. The host decides first, so these may be more precise.
	for w := range routes {
		wider := &routes[w]
		onlyNames := len(wider.Hosts) > 0 && !strings.HasPrefix(wider.Hosts.First(), "*")
		if onlyNames {
			continue
		}
		path := samplePath(wider.Path)
		comesFirst := func(i int) bool { return index.compareHosts(i, w) < 0 }
		precision := func(i int) any { return HostPrecision(routes[i].Hosts.First()) }
		q := variantQuery{
			conditions: func() conditions { return hostsAndServices(wider.Hosts, wider.Services()) },
			ofEntry:    func(e *routeEntry) conditions { return hostsAndService(&routes[e.route]) },
			sieves:     []sieve{{"precision", precision, comesFirst}},
		}
		for e := range candidatesIn(undecided.matching(path), q) {
			rt := &routes[e.route]
			if open[e.route] < 0 && comesFirst(e.route) && shareHost(rt.Hosts, wider.Hosts) && fallsTo(rt, wider) {
				open[e.route] = c.fallback(index, rt, path)
			}
		}
	}
	return open
}

// fallback is [routeIndex.inPlaceOf] with [fallsTo]. Besides such a route, only one for everybody can end the search.
func (c *comparison) fallback(index *routeIndex, rt *Route, path string) int {
	q := variantQuery{
		conditions: func() conditions { return hostsAndService(rt) },
		ofEntry: func(e *routeEntry) conditions {
			other := &index.routes[e.route]
			if other.isForEverybody() {
				return hostConditions(other.Hosts)
			}
			return hostsAndServices(other.Hosts, other.Services())
		},
		sieves: []sieve{c.otherAudiences(rt), c.laxerOrElsewhere(rt)},
	}
	wanted := func(other *Route) bool { return fallsTo(rt, other) }
	var rivals []int
	for _, list := range index.matching(path) {
		for e := range list.candidates(q) {
			other := &index.routes[e.route]
			if !areRivals(rt, other) {
				continue
			}
			if wanted(other) {
				rivals = append(rivals, e.route)
				break
			}
			if other.isForEverybody() {
				rivals = append(rivals, e.route)
			}
		}
	}
	return index.firstOf(rivals, rt, wanted)
}

func hostsAndService(rt *Route) conditions { return hostsAndServices(rt.Hosts, []string{rt.Service}) }

func hostsAndServices(hosts Hosts, services []string) conditions {
	c := hostConditions(hosts)
	c["service"] = services
	return c
}

// otherAudiences keeps the routes for callers that rt is not for.
func (c *comparison) otherAudiences(rt *Route) sieve {
	routes := c.doc.Routes
	class := func(i int) any { return setText(routes[i].Tenants) + setText(routes[i].Tiers) }
	return sieve{"audience", class, func(i int) bool { return !rt.hasAudienceOf(&routes[i]) }}
}

// laxerOrElsewhere keeps the routes for everybody, and those that rt may fall to by their rules or their place. The
// classes leave out the rules that rt cannot lose, because each tenant's route may have its own.
func (c *comparison) laxerOrElsewhere(rt *Route) sieve {
	routes := c.doc.Routes
	has := [...]bool{len(rt.Require) > 0, rt.Allow != "", rt.Authorizer != "", len(rt.IP.Deny) > 0}
	class := func(i int) any {
		other := &routes[i]
		rules := [...]string{setText(other.Require), other.Allow, other.Authorizer, fmt.Sprint(other.IP)}
		for at := range rules {
			if !has[at] {
				rules[at] = ""
			}
		}
		place := [...]string{PathShape(other.Path), setText(other.Hosts), setText(other.Methods)}
		return [...]any{other.isForEverybody(), place, rules, other.Auth, other.MCP}
	}
	keeps := func(i int) bool {
		other := &routes[i]
		return other.isForEverybody() || (rt.Limit == nil && !rt.hasPlaceOf(other)) || rt.losesAccessIn(other)
	}
	return sieve{fmt.Sprint("rules", has), class, keeps}
}

// fallsTo reports whether other gives the service of rt to callers that rt is not for, and protects it less. That is
// intended if rt only varies other: for the same path, or with a rate limit or cost of its own.
func fallsTo(rt, other *Route) bool {
	comesFirst := HostPrecision(other.Hosts.First()) > HostPrecision(rt.Hosts.First())
	if comesFirst || rt.hasAudienceOf(other) || !slices.Contains(other.Services(), rt.Service) {
		return false
	}
	if rt.losesAccessIn(other) {
		return true
	}
	countsDifferently := rt.Limit != nil || !reflect.DeepEqual(rt.Cost, other.Cost)
	return !rt.hasPlaceOf(other) && !countsDifferently
}

// hasPlaceOf reports whether r has the path, and all hosts and methods of other.
func (r *Route) hasPlaceOf(other *Route) bool {
	return PathShape(r.Path) == PathShape(other.Path) && within(other.Hosts, r.Hosts) && within(other.Methods, r.Methods)
}

// losesAccessIn reports whether [Route.LostIn] has [Access], and compares only the settings with that role.
func (r *Route) losesAccessIn(other *Route) bool {
	return slices.ContainsFunc(accessRules, func(rule accessRule) bool { return rule.lost(r, other).Has(Access) })
}
