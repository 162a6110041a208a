package conf

import (
	"cmp"
	"fmt"
	"net/http"
	"slices"
	"strings"
)

// This file finds openings: routes by which callers get around an access rule of another route. An opening is an error,
// unless the comparison is not certain or the route says that it is meant.

// openf reports an opening, as an error if it is certain.
func (v *validator) openf(certain bool, path, hint, format string, args ...any) {
	if !certain {
		v.advisef(path, hint, format, args...)
		return
	}
	v.dec.add(Problem{
		Position: v.doc.Pos(path), Path: path, Message: fmt.Sprintf(format, args...), Hint: hint, opens: true,
	})
}

// needOptOuts notes the keys that route i must write, and returns the line by which it does without them.
func (v *validator) needOptOuts(i int, keys keySet) string {
	v.doc.needed[i] |= keys
	return "`" + membersText(keys.optOuts()...) + "`"
}

// needPaths is [validator.needOpens] for a route that a narrower copy can relieve, too.
func (v *validator) needPaths(c *comparison, i int, all *exposures) string {
	route := indexPath("routes", i)
	hint := "if these callers are meant to pass, add a copy of " + route + " with that path"
	unwritten := keysNamed(all.worst.lost...) &^ c.keys[i].written
	if slices.Contains(all.worst.lost, "auth") || slices.Contains(all.worst.lost, "respond") {
		unwritten |= requireKey &^ c.keys[i].written
	}
	if unwritten != 0 {
		hint += " and `" + membersText(unwritten.optOuts()...) + "`"
	}
	return hint + ", or " + v.needOpens(c, i, all)
}

// needOpens notes the paths that route i must name, and returns the hint for those who mean to open them.
func (v *validator) needOpens(c *comparison, i int, all *exposures) string {
	route := indexPath("routes", i)
	paths := slices.Concat(v.doc.Routes[i].Opens, all.paths)
	if all.worst.certain {
		v.doc.covered[i] = append(v.doc.covered[i], all.paths...)
	} else if !slices.Contains(paths, all.worst.path) {
		paths = append(paths, all.worst.path)
	}
	line := membersText(Part(Route{Opens: paths}).Content...)
	if c.hasVariablePaths || len(line) > 2*maxOfferedBytes {
		return "name the path of each such route in the opens of " + route
	}
	return "give " + route + " `" + line + "`"
}

// maxParts bounds the memory of [validator.hostRoutes]. Routes of further kinds only take longer.
const maxParts = 16

// hostRoutes reports each route that wins over a stricter one with a more specific path, because it names a host.
func (v *validator) hostRoutes(c *comparison) {
	routes := v.doc.Routes
	strict := c.order.among(func(i int) bool { return routes[i].HidesPaths() || c.keys[i].rejectsCallers() })
	wideHandlers := c.handlersOfWideHosts()
	stricter := map[string]*precedence{} // by all that losesRules reads, so that many hosts do not each visit all paths
	for i := range routes {
		if routes[i].Service == "" || len(routes[i].Hosts) == 0 {
			continue
		}
		losesRules := func(guarded int) bool { return c.guardsHandlersOf(guarded, i) && c.lostRules(guarded, i) != nil }
		shared := slices.DeleteFunc(slices.Clone(c.keys[i].allHandlers), func(h string) bool { return !wideHandlers[h] })
		kind := fmt.Sprint(c.keys[i].access, setText(shared))
		if stricter[kind] == nil && len(stricter) < maxParts {
			stricter[kind] = strict.pruned(losesRules)
		}
		var all exposures
		var host string
		for t := range c.takings(i, cmp.Or(stricter[kind], strict), anyOverlap, losesRules) {
			guarded := t.other.route
			e := exposure{guarded: guarded, lost: c.lostRules(guarded, i), path: routes[guarded].Path}
			if t.isByHost() && c.expose(&all, i, e) {
				host = t.own.host
			}
		}
		if all.worst.lost != nil {
			v.reportHostRoute(c, i, host, &all)
		}
	}
}

// handlersOfWideHosts returns the handlers that routes for wildcards or for any host lead to, or hide.
func (c *comparison) handlersOfWideHosts() map[string]bool {
	all := map[string]bool{}
	for _, e := range c.order.ranked {
		if !isWideHost(e.host) {
			continue
		}
		route := e.route
		if c.paths[route].text != "" {
			route = c.paths[route].via
		}
		for _, handlers := range c.keys[route].allHandlers {
			all[handlers] = true
		}
	}
	return all
}

func (v *validator) reportHostRoute(c *comparison, i int, host string, all *exposures) {
	at := indexPath("routes", i)
	e := all.worst
	condition := "`" + membersText(Part(Route{Hosts: Hosts{host}}).Content...) + "`"
	if v.doc.variableLists[at+".host"] {
		condition = "this route's host"
	}
	hint := "to keep its rules, add a copy of " + indexPath("routes", e.guarded) + " with " + condition + "; " +
		v.needPaths(c, i, all)
	v.openf(e.certain, at, hint, "the host decides before the path, so this route serves requests of %s without its %s",
		v.routeAt(e.guarded, at), enumerate(e.lost))
}

// forgottenHosts reports each route without a host that alone serves some of the paths which a host's route guards.
// Under any other Host, its callers reach these handlers. A host's route for /* guards that host, and no certain paths.
func (v *validator) forgottenHosts(c *comparison) {
	var guards pathTree
	for _, e := range c.order.ranked {
		if e.host != "" && len(e.path.Segments) > 0 && c.keys[e.route].binding&entranceKeys != 0 {
			guards.add(e.path, e)
		}
	}
	for i := range v.doc.Routes {
		if rt := &v.doc.Routes[i]; rt.Service == "" || len(rt.Hosts) > 0 {
			continue
		}
		guarded, lost := c.guardOfHost(i, &guards)
		isServed := func(wider int) bool {
			return c.shareHandlers(wider, i) && c.order.coversAll([]int{wider}, i)
		}
		if lost == 0 || slices.ContainsFunc(c.order.allWider(i), isServed) {
			continue
		}
		at := indexPath("routes", i)
		v.openf(true, at, "give this route the same host and rules; to do without, add "+v.needOptOuts(i, lost),
			"has no host, so under other hosts it serves paths of %s without its %s",
			v.routeAt(guarded, at), enumerate(lost.names()))
	}
}

// guardOfHost returns the first of the guards with a wider path whose rules route i lacks, and their keys.
func (c *comparison) guardOfHost(i int, guards *pathTree) (guarded int, lost keySet) {
	for _, own := range c.order.entries[i] {
		q := meeting(&own.requestSet, c.lackedBy(i), c.forwardingLike(i))
		for e := range candidatesIn(guards.covering(own.path), q) {
			lost = c.keys[i].lacks(&c.keys[e.route]) & entranceKeys
			isInside := e.path.Compare(own.path) != 0 && e.admitsSome(&own.requestSet) && c.forwardAlike(i, e.route)
			if lost != 0 && isInside && !c.hasOwnRules(i, e.route) {
				return e.route, lost
			}
		}
	}
	return 0, 0
}

// lackedBy keeps the routes with one of [entranceKeys] that route i lacks.
func (c *comparison) lackedBy(i int) sieve {
	return sieve{"keys", c.keysClass, func(other int) bool { return c.keys[i].lacks(&c.keys[other])&entranceKeys != 0 }}
}

// keysClass says which keys a route has, whatever their values.
func (c *comparison) keysClass(i int) any {
	k := &c.keys[i]
	return [...]any{k.set, k.written, k.needsCaller, k.route.Auth}
}

// forwardingLike keeps the routes that forward like route i.
func (c *comparison) forwardingLike(i int) sieve {
	class := func(other int) any {
		return [...]any{c.paths[other].text == "", c.paths[other].mapping, setText(c.keys[other].allHandlers)}
	}
	return sieve{"forwarding", class, func(other int) bool { return c.forwardAlike(i, other) }}
}

// liftedDenials reports each route that takes requests from a fixed 401 or 403, and does not say whom it admits.
func (v *validator) liftedDenials(c *comparison) {
	routes := v.doc.Routes
	denials := c.order.among(func(i int) bool { return routes[i].isDenial() })
	for i := range routes {
		if routes[i].Service == "" || v.doc.writesAccessRule(i) {
			continue
		}
		for t := range c.takings(i, denials, overlapSameHost, func(int) bool { return true }) {
			lifts := t.isNarrower() || (!t.isByHost() && c.guardsHandlersOf(t.other.route, i))
			if !lifts {
				continue
			}
			at := indexPath("routes", i)
			v.openf(true, at, "say whom it admits, as in `require: [admin]`; "+
				"if every caller with a credential is meant to pass, add "+v.needOptOuts(i, requireKey),
				"takes requests from %s, which rejects them, and has no access rule of its own",
				v.routeAt(t.other.route, at))
			break
		}
	}
}

// isDenial reports whether r rejects certain requests with 401 or 403. A route for all requests of its hosts is none:
// it stands for the paths that have no route yet.
func (r *Route) isDenial() bool {
	if r.Respond == nil || (r.Respond.Status != http.StatusUnauthorized && r.Respond.Status != http.StatusForbidden) {
		return false
	}
	return r.Path != "/*" || len(r.Methods)+len(r.Headers)+len(r.Tenants)+len(r.Tiers) > 0
}

var writingMethods = []string{http.MethodPost, http.MethodPut, http.MethodPatch, http.MethodDelete}

// unguardedWrites reports each route that guards GET, while a laxer route serves a writing method of its paths.
func (v *validator) unguardedWrites(c *comparison) {
	for i := range v.doc.Routes {
		if !slices.Contains(v.doc.Routes[i].Methods, http.MethodGet) || !c.keys[i].rejectsCallers() {
			continue
		}
		methods := map[int][]string{} // by the laxer route
		var laxer []int
		for _, method := range writingMethods {
			for _, route := range c.servingWrites(i, method) {
				if methods[route] == nil {
					laxer = append(laxer, route)
				}
				methods[route] = append(methods[route], method)
			}
		}
		for _, route := range laxer {
			v.reportWrites(c, i, route, methods[route])
		}
	}
}

// servingWrites returns the other routes that take a method of the paths of route i to the same handlers.
func (c *comparison) servingWrites(i int, method string) (routes []int) {
	seen := map[int]bool{i: true}
	for _, own := range c.order.entries[i] {
		if own.method != http.MethodGet {
			continue
		}
		requests := own.requestSet
		requests.method = method
		for e := range candidatesIn(c.order.overlapping(&requests, noOverlap), meeting(&requests)) {
			if !seen[e.route] && e.admitsSome(&requests) && c.forwardAlike(i, e.route) {
				seen[e.route] = true
				routes = append(routes, e.route)
			}
			if e.admitsAll(&requests) {
				break
			}
		}
	}
	return routes
}

// forwardAlike reports whether two routes take the same public path to the same path of the same upstreams.
func (c *comparison) forwardAlike(a, b int) bool {
	areKnown := c.paths[a].text != "" && c.paths[b].text != ""
	return areKnown && c.shareHandlers(a, b) && c.paths[a].mapping == c.paths[b].mapping
}

func (v *validator) reportWrites(c *comparison, guarded, open int, methods []string) {
	if c.hasOwnRules(open, guarded) {
		return
	}
	at := indexPath("routes", guarded) + ".methods"
	e := exposure{guarded: guarded, lost: c.lostRules(guarded, open), path: v.doc.Routes[guarded].Path}
	var hint string
	if c.namesWrites(open, guarded) {
		lacking := c.keys[open].lacks(&c.keys[guarded]) & entranceKeys
		if lacking == 0 {
			return
		}
		e.lost, e.certain = lacking.names(), true
		hint = "give " + indexPath("routes", open) + " the " + enumerate(e.lost) + " that writing needs; " +
			"if these callers are meant to pass, give it " + v.needOptOuts(open, lacking)
	} else {
		var all exposures
		if !c.expose(&all, open, e) {
			return
		}
		e = all.worst
		hint = "give these methods a route with the rules that they need, or reject them with " +
			v.rejectingRoute(c, guarded, methods) + "; " + v.needPaths(c, open, &all)
	}
	v.openf(e.certain, at, hint, "guards GET, but %s serves %s for these paths without this route's %s",
		v.routeAt(open, at), enumerate(methods), enumerate(e.lost))
}

// rejectingRoute returns the line that rejects some methods on the paths of route i.
func (v *validator) rejectingRoute(c *comparison, i int, methods []string) string {
	rt := &v.doc.Routes[i]
	const respond = "respond: {status: 405}"
	if c.hasVariablePaths || v.doc.variableLists[indexPath("routes", i)+".host"] {
		return "`" + respond + "`"
	}
	conditions := Part(Route{Path: rt.Path, Hosts: rt.Hosts, Methods: methods})
	return "`{" + membersText(conditions.Content...) + ", " + respond + "}`"
}

// hasOwnRules reports whether the route open rejects some callers whom the route guarded admits. It is then not laxer,
// as where reading needs one permission and writing another. A rule that nearly every customer meets does not count.
func (c *comparison) hasOwnRules(open, guarded int) bool {
	return slices.ContainsFunc(accessRules, func(rule accessRule) bool {
		isForAll := rule.key == "allow" && c.keys[open].rule.treatsCustomersAlike
		isDenylist := rule.key == "ip" && len(c.doc.Routes[open].IP.deniedFamilies()) == 0
		return !isForAll && !isDenylist && c.isLost(&rule, open, guarded)
	})
}

// namesWrites reports whether the author of the route open has thought of the requests that it serves in place of the
// route guarded. As on any narrower route, a written value or a relaxed auth is then a decision.
func (c *comparison) namesWrites(open, guarded int) bool {
	rt := &c.doc.Routes[open]
	isOperation := len(rt.Methods) > 0 && !strings.HasSuffix(rt.Path, "*")
	return isOperation || c.keys[open].shape == c.keys[guarded].shape
}
