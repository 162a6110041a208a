package conf

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
)

// This file finds openings: routes by which callers get around an access rule of another route. An opening is an error,
// unless the comparison is not certain or the route has an opt-out.

// openf reports an error that the needed opt-outs on a route would end. Without any, it gives advice.
func (v *validator) openf(route int, needed keySet, path, hint, format string, args ...any) {
	if needed == 0 {
		v.advisef(path, hint, format, args...)
		return
	}
	v.doc.needed[route] |= needed
	v.dec.add(Problem{
		Position: v.doc.Pos(path), Path: path, Message: fmt.Sprintf(format, args...), Hint: hint, opens: true,
	})
}

// finding is a stricter route whose paths another route serves.
type finding struct {
	guarded int
	lost    []string // the keys of its rules
	needed  keySet   // see [comparison.neededOptOuts]
}

// worst has the first finding that is an error, or else the first one. Its opt-outs are those of all findings.
type worst struct {
	finding
	found bool
}

// note adds a finding, and reports whether it is now the worst.
func (w *worst) note(f finding) bool {
	isWorse := !w.found || (w.needed == 0 && f.needed != 0)
	if isWorse {
		w.finding, w.found = f, true
	}
	w.needed |= f.needed
	return isWorse
}

// hostRoutes reports each route that wins over a stricter one with a more specific path, because it names a host.
func (v *validator) hostRoutes(c *comparison) {
	routes := v.doc.Routes
	strict := c.order.among(func(i int) bool { return routes[i].HidesPaths() || c.keys[i].rejectsCallers() })
	for i := range routes {
		if routes[i].Service == "" || len(routes[i].Hosts) == 0 {
			continue
		}
		losesRules := func(t *taking) bool {
			return t.isByHost() && c.guardsHandlersOf(t.other.route, i) && c.lostRules(t.other.route, i) != nil
		}
		var w worst
		var host string
		for t := range c.order.takings(i, strict, losesRules) {
			lost := c.lostRules(t.other.route, i)
			if w.note(finding{t.other.route, lost, c.neededOptOuts(t.other.route, i, lost)}) {
				host = t.own.host
			}
		}
		if w.found {
			v.reportHostRoute(i, host, w.finding)
		}
	}
}

func (v *validator) reportHostRoute(i int, host string, f finding) {
	at := indexPath("routes", i)
	guarded := indexPath("routes", f.guarded)
	condition := "`" + membersText(Part(Route{Hosts: Hosts{host}}).Content...) + "`"
	if v.doc.variableLists[at+".host"] {
		condition = "this route's host"
	}
	hint := fmt.Sprintf("to keep its rules, add a copy of %s with %s; "+
		"if these callers are meant to pass, add a copy of this route with the path of %[1]s", guarded, condition)
	v.openf(i, f.needed, at, hint, "the host decides before the path, so this route serves requests of %s without its %s",
		v.routeAt(f.guarded, at), enumerate(f.lost))
}

// liftedDenials reports each route that takes requests from a fixed 401 or 403, and does not say whom it admits.
func (v *validator) liftedDenials(c *comparison) {
	routes := v.doc.Routes
	denials := c.order.among(func(i int) bool { return routes[i].isDenial() })
	for i := range routes {
		if routes[i].Service == "" || v.doc.writesAccessRule(i) {
			continue
		}
		lifts := func(t *taking) bool {
			return t.isNarrower() || (!t.isByHost() && c.guardsHandlersOf(t.other.route, i))
		}
		for t := range c.order.takings(i, denials, lifts) {
			at := indexPath("routes", i)
			v.openf(i, requireKey, at, "say whom it admits, as in `require: [admin]`; "+
				"if every caller with a credential is meant to pass, add `require: []`",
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
	for _, own := range c.order.entries[i] {
		if own.method != http.MethodGet {
			continue
		}
		requests := own.requestSet
		requests.method = method
		for _, e := range c.order.covering(&requests) {
			isNew := e.route != i && !slices.Contains(routes, e.route)
			if isNew && e.admitsSome(&requests) && c.forwardAlike(i, e.route) {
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
	return areKnown && c.keys[a].handlers == c.keys[b].handlers && c.paths[a].mapping == c.paths[b].mapping
}

func (v *validator) reportWrites(c *comparison, guarded, open int, methods []string) {
	if c.hasOwnRules(open, guarded) {
		return
	}
	at := indexPath("routes", guarded) + ".methods"
	other := indexPath("routes", open)
	lost := c.lostRules(guarded, open)
	needed := c.neededOptOuts(guarded, open, lost)
	optOut := "add a copy of " + other + " with this path"
	if unwritten := keysNamed(lost...) & c.keys[guarded].set &^ c.keys[open].written; unwritten != 0 {
		optOut += " and `" + membersText(unwritten.optOuts()...) + "`"
	}
	if c.namesWrites(open, guarded) {
		needed = c.keys[open].lacks(&c.keys[guarded]) & entranceKeys
		lost = needed.names()
		optOut = "add `" + membersText(needed.optOuts()...) + "` to " + other
	}
	if len(lost) == 0 {
		return
	}
	v.openf(open, needed, at,
		"to guard them too, add `"+strings.Join(methods, ", ")+"` to methods; if they are meant to pass, "+optOut,
		"guards GET, but %s serves %s for these paths without this route's %s",
		v.routeAt(open, at), enumerate(methods), enumerate(lost))
}

// hasOwnRules reports whether the route open rejects some callers whom the route guarded admits. It is then not laxer,
// as where reading needs one permission and writing another.
func (c *comparison) hasOwnRules(open, guarded int) bool {
	return slices.ContainsFunc(accessRules, func(rule accessRule) bool {
		isForAll := rule.key == "allow" && treatsCustomersAlike(c.doc.Routes[open].Allow)
		return !isForAll && c.isLost(&rule, open, guarded)
	})
}

// namesWrites reports whether the author of the route open has thought of the requests that it serves in place of the
// route guarded. As on any narrower route, a written value or a relaxed auth is then a decision.
func (c *comparison) namesWrites(open, guarded int) bool {
	rt := &c.doc.Routes[open]
	isOperation := len(rt.Methods) > 0 && !strings.HasSuffix(rt.Path, "*")
	return isOperation || c.keys[open].shape == c.keys[guarded].shape
}
