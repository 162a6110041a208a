package conf

import (
	"slices"
	"strings"
)

// lostProtection reports where a route takes a protection away without saying so.
func (v *validator) lostProtection() {
	if !v.routesAreKnown() {
		return
	}
	c := newComparison(v.doc)
	v.unusedIssuers()
	v.hostRoutes(c)
	v.narrowerRoutes(c)
	v.replacedRules(c)
	v.liftedDenials(c)
	v.forgottenHosts(c)
	v.sideEntrances(c)
	v.unguardedWrites(c)
	v.fallThrough(c)
	v.needlessLimitOptOuts(c.order)
	v.lostBlocking(c.order)
}

// lostBlocking warns of a route whose own waf has no mode, where a wider route blocks. Its author then means to add a
// setting, but a route's waf replaces the whole of the wider one.
func (v *validator) lostBlocking(order *precedence) {
	routes := v.doc.Routes
	for i := range routes {
		rt := &routes[i]
		if rt.WAF == nil || rt.WAF.Mode != "" || *rt.WAF == (RouteWAF{}) || v.doc.WAF.Mode == "block" {
			continue
		}
		blocks := func(wider int) bool {
			other := &routes[wider]
			return other.Service == rt.Service && other.WAF != nil && other.WAF.Mode == "block"
		}
		for wider := range order.wider(i, blocks) {
			at := indexPath("routes", i)
			v.advisef(at+".waf", "add `mode: block`; to do without, add `mode: "+v.doc.WAF.Mode+"`",
				"replaces the waf of %s, so attacks are no longer blocked here", v.routeAt(wider, at))
			break
		}
	}
}

// needlessLimitOptOuts warns of limit: none on an open route whose wider routes have no limit. Its author then means
// the anonymous limit, which still applies.
func (v *validator) needlessLimitOptOuts(order *precedence) {
	hasLimit := func(i int) bool { return v.doc.Routes[i].Limit != nil }
	for i := range v.doc.Routes {
		at := indexPath("routes", i) + ".limit"
		optsOut := v.dec.decided[at] && !hasLimit(i)
		if optsOut && v.doc.limitsAnonymousByDefault(i) && !slices.ContainsFunc(order.allWider(i), hasLimit) {
			v.advisef(at, freeRouteHint, "none has no effect here, and limits.anonymous still applies")
		}
	}
}

// limitsAnonymousByDefault reports whether route i admits anonymous callers, at a cost that it has not written.
func (d *Document) limitsAnonymousByDefault(i int) bool {
	rt := &d.Routes[i]
	return rt.Auth != "required" && rt.Cost.Each > 0 && !d.decided[indexPath("routes", i)+".cost"]
}

// routesAreKnown reports whether the file has no error besides absent values on which no comparison of routes depends.
// So a check without secrets gives the same advice.
func (v *validator) routesAreKnown() bool {
	for path, isSecret := range v.dec.absent {
		if !isSecret && strings.HasPrefix(path, "routes") {
			return false
		}
	}
	others, _ := v.dec.problems.SplitAbsent()
	return others.Err() == nil && !v.dec.full()
}

// loss has the settings of one wider route that a route lacks.
type loss struct {
	wider int
	keys  keySet
}

// losses are the settings that a route lacks, each with the first wider route that has it.
type losses struct {
	list []loss
	keys keySet
}

func (l *losses) add(wider int, keys keySet) {
	if keys == 0 {
		return
	}
	l.keys |= keys
	at := slices.IndexFunc(l.list, func(known loss) bool { return known.wider == wider })
	if at < 0 {
		l.list = append(l.list, loss{wider, keys})
		return
	}
	l.list[at].keys |= keys
}

// narrowerRoutes reports each route that does not write a setting of its wider routes.
func (v *validator) narrowerRoutes(c *comparison) {
	hints := lossHints{doc: v.doc, dec: v.dec, order: c.order, texts: map[string]string{}}
	var binding []bindingRoutes
	for _, name := range bindingKeys.names() {
		key := keysNamed(name)
		binding = append(binding, bindingRoutes{key, c.order.among(func(i int) bool { return c.keys[i].binding&key != 0 })})
	}
	for i := range c.keys {
		if c.keys[i].route.respondsItself() {
			continue
		}
		var lost losses
		for _, routes := range binding {
			c.addBindingLoss(&lost, i, routes)
		}
		needed := lost.keys
		c.addOtherLosses(&lost, i)
		if lost.keys == 0 {
			continue
		}
		v.doc.undecided[i] = lost.keys &^ c.keys[i].written
		kind := adviceKind
		if needed != 0 {
			kind = openingKind
		}
		hint := ""
		if v.dec.count[kind] < maxProblems { // further problems are only counted
			hint = hints.hint(i, lost.list)
		}
		v.doc.needed[i] |= needed
		v.openf(needed != 0, indexPath("routes", i), hint, "takes requests %s", v.describeLosses(i, lost.list))
	}
}

// bindingRoutes are the routes that have one of [bindingKeys].
type bindingRoutes struct {
	key    keySet
	routes *precedence
}

// addBindingLoss adds the first of the routes from which route i takes requests without their key.
func (c *comparison) addBindingLoss(lost *losses, i int, with bindingRoutes) {
	own := &c.keys[i]
	if own.written&with.key != 0 {
		return
	}
	lacksKey := func(wider int) bool { return own.lacks(&c.keys[wider])&with.key != 0 }
	how := anyOverlap
	if with.key&(entranceKeys|mcpKey) != 0 {
		how = overlapSameHost // [validator.hostRoutes] has the others
	}
	for t := range c.takings(i, with.routes, how, lacksKey) {
		if t.isNarrower() || c.shareHandlers(i, t.other.route) {
			lost.add(t.other.route, with.key)
			return
		}
	}
}

// addOtherLosses adds the settings that route i lacks, and that only cause a warning.
func (c *comparison) addOtherLosses(lost *losses, i int) {
	var harmless keySet
	if c.order.isServedToAnybody(i) {
		harmless = audienceKeys
	}
	lacking := func(wider int) keySet {
		return c.keys[i].lacks(&c.keys[wider]) &^ (c.keys[wider].binding | lost.keys | harmless)
	}
	for wider := range c.order.wider(i, func(wider int) bool { return lacking(wider) != 0 }) {
		keys := lacking(wider)
		if keys&audienceKeys != 0 && !c.order.widensAudience(i, wider) {
			keys &^= audienceKeys
		}
		lost.add(wider, keys)
	}
}

func (v *validator) describeLosses(i int, losses []loss) string {
	var parts []string
	for _, l := range losses {
		names := l.keys.names()
		if at := slices.Index(names, "limit"); at >= 0 && v.doc.Routes[l.wider].Limit.isBudget() {
			names[at] = "budget"
		}
		parts = append(parts, "from "+v.routeAt(l.wider, indexPath("routes", i))+" without its "+enumerate(names))
	}
	return strings.Join(parts, ", and ")
}

// enumerate joins one or more words as in "a, b and c".
func enumerate(words []string) string {
	last := len(words) - 1
	if last == 0 {
		return words[0]
	}
	return strings.Join(words[:last], ", ") + " and " + words[last]
}
