package conf

import (
	"cmp"
	"iter"
	"slices"
	"strings"
	"sync"
)

// This file finds side entrances: routes that lead to the handlers of a stricter route under another public path.

// servicePath has the paths that the service of a route gets.
type servicePath struct {
	via     int // the route that leads there; for a hidden path, the wider route
	mapping PathMapping
	text    string // as the path of a route is written; "": it is not known
	pattern PathPattern
}

// servicePathOf returns the paths that the route via gives its service for the requests of route i.
func (c *comparison) servicePathOf(i, via int) servicePath {
	rt := &c.doc.Routes[via]
	m, known := rt.PathMapping()
	if !known || rt.Service == "" {
		return servicePath{}
	}
	_, below := cutLike(c.doc.Routes[i].Path, m.From)
	text := cmp.Or(m.To+below, "/")
	return servicePath{via, m, text, SplitPath(text)}
}

// hiddenPathOf returns the paths that route i keeps from a service by responding with an error.
func (c *comparison) hiddenPathOf(i int, forwarding *precedence) servicePath {
	routes := c.doc.Routes
	last := c.order.lastWider(i)
	via := -1
	for route := range c.order.everyWider(i, forwarding, noOverlap) {
		if via < 0 && last >= 0 && routes[last].Service != "" && routes[last].Path == routes[route].Path {
			return c.servicePathOf(i, last) // which spares a look at each variant
		}
		if via < 0 || routes[route].Path == routes[via].Path { // the general route of a path comes after its variants
			via = route
		}
	}
	if via < 0 {
		return servicePath{}
	}
	return c.servicePathOf(i, via)
}

// cutLike cuts a path after as many segments as a prefix has.
func cutLike(path, prefix string) (head, below string) {
	segments := strings.Split(path, "/")
	count := min(1+strings.Count(prefix, "/"), len(segments))
	head = strings.Join(segments[:count], "/")
	return head, path[len(head):]
}

// sideEntrances reports each route by which callers reach what another route guards at the same service.
func (v *validator) sideEntrances(c *comparison) {
	found := make([]exposures, len(v.doc.Routes))
	isEqual := make([]bool, len(v.doc.Routes)) // the route leads to the very paths of a stricter one
	for guarded := range v.doc.Routes {
		for side := range c.beside(guarded, c.mayLoseRulesOf(guarded)...) {
			if isEqual[side.route] {
				continue
			}
			lost := c.undecidedRules(guarded, side.route)
			if len(lost) == 0 || !c.reaches(side, guarded) {
				continue
			}
			e := exposure{guarded: guarded, lost: lost, path: c.publicPath(side.route, guarded)}
			if c.areEqual(side.route, guarded) && c.losesCertainly(side.route, e) {
				v.reportEqualEntrance(c, side.route, e)
				isEqual[side.route] = true
			} else {
				c.expose(&found[side.route], side.route, e)
			}
		}
	}
	for side, all := range found {
		if isEqual[side] {
			continue
		}
		if all.worst.lost != nil {
			v.reportWiderEntrance(c, side, &all)
		}
		if !all.worst.certain && v.doc.Routes[side].Service != "" {
			v.narrowerEntrance(c, side)
		}
	}
}

// narrowerEntrance reports a route that leads to some of the handlers of a stricter one. It names these paths, so as for
// any narrower route, a written value or a relaxed auth is a decision.
func (v *validator) narrowerEntrance(c *comparison, side int) {
	wider := sync.OnceValue(func() []int { return c.order.allWider(side) })
	for guarded := range c.beside(side, c.lackedBy(side)) {
		lost := c.keys[side].lacks(&c.keys[guarded.route]) & entranceKeys
		lost &^= v.doc.undecided[side] // these are reported
		if lost != 0 {
			lost &^= c.decidedBeside(guarded.route, side, wider())
		}
		if lost == 0 || !c.reaches(guarded, side) {
			continue
		}
		v.doc.undecided[side] |= lost
		at := indexPath("routes", side)
		hint := "give this route the same rules; to do without, add " + v.needOptOuts(side, lost)
		v.openf(true, at, hint, "reaches the same path of the service as %s, without its %s",
			v.routeAt(guarded.route, at), enumerate(lost.names()))
		return
	}
}

// decidedBeside returns the keys that are written on a wider route of side which has all its requests, and leads to the
// same handlers as guarded. side then opens nothing more, and need not repeat an opt-out.
func (c *comparison) decidedBeside(guarded, side int, wider []int) (keys keySet) {
	for _, i := range wider {
		sameHandlers := c.keys[i].handlers == c.keys[guarded].handlers && c.areEqual(i, guarded)
		if i != guarded && sameHandlers && c.order.coversAll([]int{i}, side) {
			keys |= c.keys[i].written
		}
	}
	return keys
}

// via returns the route whose service and rewrite the paths of route i have.
func (c *comparison) via(i int) *Route { return &c.doc.Routes[c.paths[i].via] }

// beside yields the entries that are wider than route i at its service, or equal, and change paths in another way. It
// may leave out those that share no request with the route, and those that a sieve does not keep.
func (c *comparison) beside(i int, sieves ...sieve) iter.Seq[*routeEntry] {
	own := &c.paths[i]
	mapping := func(other int) any { return c.paths[other].mapping }
	differs := func(other int) bool { return c.paths[other].mapping != own.mapping }
	q := variantQuery{
		conditions: sync.OnceValue(func() conditions { return c.order.conditionsOf(i) }),
		ofEntry:    (*routeEntry).conditions,
		sieves:     append(sieves, sieve{"mapping", mapping, differs}),
	}
	return func(yield func(*routeEntry) bool) {
		if own.text == "" {
			return
		}
		for e := range candidatesIn(c.byHandlers[c.keys[own.via].handlers].covering(own.pattern), q) {
			if differs(e.route) && !c.repeatsPrefix(e.route, i) && !yield(e) {
				return
			}
		}
	}
}

// mayLoseRulesOf returns sieves for the routes that may have [comparison.undecidedRules] of the route guarded.
func (c *comparison) mayLoseRulesOf(guarded int) []sieve {
	access := func(side int) any { return c.keys[side].access }
	loses := func(side int) bool { return c.lostRules(guarded, side) != nil }
	own := &c.keys[guarded]
	hasUndecided := func(side int) bool {
		keys := own.set & (entranceKeys | mcpKey)
		if c.areEqual(guarded, side) {
			keys &^= c.keys[side].written
		}
		losesAuth := own.route.Auth == "required" && c.keys[side].route.Auth != "required"
		return keys != 0 || losesAuth || own.route.Respond != nil
	}
	return []sieve{{"access", access, loses}, {"keys", c.keysClass, hasUndecided}}
}

// repeatsPrefix reports whether side leads to guarded only by paths such as /api/api/admin. The router also reads that
// as /api/admin, and applies the stricter route.
func (c *comparison) repeatsPrefix(side, guarded int) bool {
	strip, path := c.doc.Routes[side].Strip, c.doc.Routes[guarded].Path
	return strip != "" && c.paths[guarded].text == path && strings.HasPrefix(path+"/", strip+"/")
}

// areEqual reports whether two routes lead to the same paths of their service.
func (c *comparison) areEqual(a, b int) bool {
	return c.paths[a].pattern.Compare(c.paths[b].pattern) == 0
}

// undecidedRules returns the keys of the access rules of guarded that side lacks. On an equal route, a written value is
// a decision. On a wider one it is not, because its author has not thought of these paths.
func (c *comparison) undecidedRules(guarded, side int) []string {
	isEqual := c.areEqual(guarded, side)
	if hiding := &c.doc.Routes[guarded]; hiding.Respond != nil {
		// A route that names the hidden paths, or admits fewer callers, is their intended entrance.
		isIntended := isEqual || c.lostRules(side, c.paths[guarded].via) != nil
		if isIntended && (!hiding.isDenial() || c.doc.writesAccessRule(side)) {
			return nil
		}
	}
	return slices.DeleteFunc(slices.Clone(c.lostRules(guarded, side)), func(key string) bool {
		return isEqual && c.keys[side].written&keysNamed(decidingKey(key)) != 0
	})
}

// reaches reports whether side serves requests that its service cannot tell from those of the route guarded.
func (c *comparison) reaches(side *routeEntry, guarded int) bool {
	if c.doc.Routes[side.route].Request.host() != c.via(guarded).Request.host() {
		return false
	}
	for _, e := range c.order.entries[guarded] {
		sameHost := HostCovers(e.host, side.host) || HostCovers(side.host, e.host)
		if !sameHost || !side.admitsSome(&e.requestSet) {
			continue
		}
		requests := e.intersect(&side.requestSet)
		requests.path = SplitPath(c.publicPath(side.route, guarded))
		if requests.path.Compare(e.path) != 0 && c.order.serving(&requests) == side {
			return true
		}
	}
	return false
}

// publicPath returns the path by which side leads to the handlers of guarded.
func (c *comparison) publicPath(side, guarded int) string {
	if c.areEqual(side, guarded) {
		return c.doc.Routes[side].Path
	}
	m := c.paths[side].mapping
	head, _ := cutLike(c.doc.Routes[side].Path, m.From)
	_, below := cutLike(c.paths[guarded].text, m.To)
	return cmp.Or(head+below, "/")
}

func (v *validator) reportEqualEntrance(c *comparison, side int, e exposure) {
	var keys keySet
	for _, key := range e.lost {
		keys |= keysNamed(decidingKey(key))
	}
	e.certain = true
	v.reportEntrance(c, side, e,
		"give this route the same rules, or a narrower path; to do without, add "+v.needOptOuts(side, keys))
}

func (v *validator) reportWiderEntrance(c *comparison, side int, all *exposures) {
	hint := "add a route for that path with the same rules, or with `respond: {status: 404}`; "
	if c.doc.Routes[all.worst.guarded].Respond != nil {
		hint = "add a route for that path with the same respond; "
	}
	v.reportEntrance(c, side, all.worst, hint+v.needPaths(c, side, all))
}

func (v *validator) reportEntrance(c *comparison, side int, e exposure, hint string) {
	at := indexPath("routes", side)
	if v.doc.pathsExpanded(side) || v.doc.pathsExpanded(e.guarded) || v.doc.pathsExpanded(c.paths[e.guarded].via) {
		e.path = "a path of this route"
	}
	v.openf(e.certain, at, hint, "%s reaches the same path of the service as %s, without its %s",
		e.path, v.routeAt(e.guarded, at), enumerate(e.lost))
}

// pathsExpanded reports whether a variable has a part in the paths of route i.
func (d *Document) pathsExpanded(i int) bool {
	at := indexPath("routes", i)
	isExpanded := func(key string) bool { return d.written[at+key] != "" }
	return isExpanded(".path") || isExpanded(".strip") || isExpanded(".request.path.to") || d.variableLists[at+".opens"]
}
