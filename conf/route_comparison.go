package conf

import (
	"fmt"
	"slices"

	"go4.org/netipx"
)

// comparison has what the checks know that compare the routes of a file.
type comparison struct {
	doc   *Document
	order *precedence
	keys  []routeKeys   // by route
	paths []servicePath // by route

	byHandlers pathTrees // the entries of routes, by the paths that their services get

	byAllow, byAuthorizer map[string]*precedence // the routes with each value

	lost map[[2]int][]string // the results of [comparison.lostRules], by [routeKeys.access]

	hasVariablePaths bool // so no hint may list paths
}

func newComparison(doc *Document) *comparison {
	handlers := map[string]string{}
	for name, s := range doc.Services {
		handlers[name] = s.UpstreamsKey()
		if len(s.Upstreams) == 0 || s.Upstreams[0].URL == "" { // a variable is absent
			handlers[name] = name
		}
	}
	c := &comparison{doc: doc, order: newPrecedence(doc.Routes), byHandlers: pathTrees{}, lost: map[[2]int][]string{}}
	rules := map[string]*allowRule{}
	classes := map[accessClass]int{}
	for i := range doc.Routes {
		keys := doc.keysOfRoute(i)
		rt := &doc.Routes[i]
		keys.handlers = handlers[rt.Service]
		for _, name := range rt.Services() {
			keys.allHandlers = append(keys.allHandlers, handlers[name])
		}
		if rules[rt.Allow] == nil {
			rules[rt.Allow] = readRule(rt.Allow)
		}
		keys.rule = rules[rt.Allow]
		keys.access = numberOf(classes, keys.accessClass())
		c.keys = append(c.keys, keys)
		c.hasVariablePaths = c.hasVariablePaths || doc.pathsExpanded(i)
	}
	c.byAllow = c.order.splitBy(func(rt *Route) string { return rt.Allow })
	c.byAuthorizer = c.order.splitBy(func(rt *Route) string { return rt.Authorizer })
	forwarding := c.order.among(func(i int) bool { return doc.Routes[i].Service != "" })
	for i := range doc.Routes {
		if doc.Routes[i].HidesPaths() {
			c.paths = append(c.paths, c.hiddenPathOf(i, forwarding))
			continue
		}
		path := c.servicePathOf(i, i)
		c.paths = append(c.paths, path)
		if path.text == "" {
			continue
		}
		for _, e := range c.order.entries[i] {
			c.byHandlers.add(c.keys[i].handlers, path.pattern, e)
		}
	}
	kinds := map[routeKind]int{}
	for i := range c.keys {
		c.keys[i].kind = numberOf(kinds, c.kindOf(i))
	}
	return c
}

// numberOf returns the number of a class, and gives a new class the next one.
func numberOf[Class comparable](numbers map[Class]int, class Class) int {
	if numbers[class] == 0 {
		numbers[class] = len(numbers) + 1
	}
	return numbers[class]
}

// routeKind has all by which the callers of [comparison.takings] choose among the variants of a path.
type routeKind struct {
	access            int
	needsCaller       keySet
	service, handlers string
	shape             string
}

func (c *comparison) kindOf(i int) routeKind {
	k := &c.keys[i]
	handlers := k.allHandlers
	if hidden := &c.paths[i]; k.route.Service == "" && hidden.text != "" {
		handlers = c.keys[hidden.via].allHandlers
	}
	return routeKind{k.access, k.needsCaller, k.route.Service, setText(handlers), k.shape}
}

// setText is equal for lists with the same items.
func setText(items []string) string {
	return fmt.Sprintf("%q", slices.Compact(slices.Sorted(slices.Values(items))))
}

// accessClass has all that [comparison.lostRules] reads of a route.
type accessClass struct {
	set      keySet
	rule     *allowRule
	mcp      *MCP
	responds bool
	others   string
}

func (k *routeKeys) accessClass() accessClass {
	rt := k.route
	others := fmt.Sprintf("%q %q %q %v", rt.Auth, rt.Require, rt.Authorizer, rt.IP)
	return accessClass{k.set, k.rule, rt.MCP, rt.Respond != nil, others}
}

// shareHandlers reports whether two routes take some requests to the same upstreams.
func (c *comparison) shareHandlers(a, b int) bool {
	return slices.ContainsFunc(c.keys[a].allHandlers, func(handlers string) bool {
		return slices.Contains(c.keys[b].allHandlers, handlers)
	})
}

// guardsHandlersOf reports whether the rules of the route guarded concern the handlers that route i leads to. A route
// that responds with an error concerns those of its wider route, and without such a route all.
func (c *comparison) guardsHandlersOf(guarded, i int) bool {
	if c.doc.Routes[guarded].Service != "" {
		return c.shareHandlers(guarded, i)
	}
	hidden := &c.paths[guarded]
	return hidden.text == "" || c.shareHandlers(hidden.via, i)
}

// accessRule is a setting that rejects some callers.
type accessRule struct {
	routeSetting
	decidedBy keySet
}

var accessRules = declaredAccessRules()

func declaredAccessRules() (rules []accessRule) {
	for _, s := range routeSettings {
		if s.role.Has(Access) {
			rules = append(rules, accessRule{s, keysNamed(decidingKey(s.key))})
		}
	}
	return rules
}

// decidingKey returns the key by which a route decides about an access rule of another one. auth: none does not, because
// every open route has it, whatever it leads to.
func decidingKey(key string) string {
	if key == "auth" || key == "respond" {
		return "require"
	}
	return key
}

// isLost reports whether the route with a rule may reject callers by it whom the other route admits.
func (c *comparison) isLost(rule *accessRule, with, other int) bool {
	a, b := &c.doc.Routes[with], &c.doc.Routes[other]
	switch {
	case rule.key == "auth":
	case c.keys[with].set&rule.decidedBy == 0:
		return false
	case c.keys[other].set&rule.decidedBy == 0:
		return true
	case rule.key == "allow":
		return !c.keys[other].rule.demandsAllOf(c.keys[with].rule)
	}
	return rule.lost(a, b).Has(Access)
}

// lostRules returns the keys of the access rules of the route guarded that the route open lacks. Nobody may change
// the result.
func (c *comparison) lostRules(guarded, open int) []string {
	if c.doc.Routes[guarded].Respond != nil {
		return []string{"respond"}
	}
	pair := [2]int{c.keys[guarded].access, c.keys[open].access}
	lost, known := c.lost[pair]
	if known {
		return lost
	}
	for _, rule := range accessRules {
		if c.isLost(&rule, guarded, open) {
			lost = append(lost, rule.key)
		}
	}
	if len(c.lost) < maxComparisons {
		c.lost[pair] = lost
	}
	return lost
}

// exposure says that a route serves paths of a stricter one, which it does not name. Another value of a key is no
// decision there, because its author has not thought of these paths.
type exposure struct {
	guarded int
	lost    []string // the keys of its rules
	path    string   // that clients send
	certain bool
}

// exposures are those of one route.
type exposures struct {
	worst exposure // the first certain one, or else the first one; without any, it has no lost keys
	paths []string // of the certain ones
	known map[string]bool
}

// expose is [comparison.note] for an exposure that may not be certain.
func (c *comparison) expose(all *exposures, open int, e exposure) bool {
	e.certain = c.losesCertainly(open, e)
	return c.note(all, open, e)
}

// note adds an exposure by the route open, unless its opens has the path. It reports whether that is now the worst.
func (c *comparison) note(all *exposures, open int, e exposure) bool {
	if len(e.lost) == 0 || c.keys[open].opens[decodedShape(e.path)] {
		return false
	}
	if e.certain && !all.known[e.path] {
		if all.known == nil {
			all.known = map[string]bool{}
		}
		all.known[e.path] = true
		all.paths = append(all.paths, e.path)
	}
	isWorst := all.worst.lost == nil || (e.certain && !all.worst.certain)
	if isWorst {
		all.worst = e
	}
	return isWorst
}

func (c *comparison) losesCertainly(open int, e exposure) bool {
	return slices.ContainsFunc(e.lost, func(key string) bool { return c.isCertain(key, e.guarded, open) })
}

// isCertain reports whether a lost rule rejects somebody whom the route open admits. Two different allow rules or
// authorizers may mean the same, unless guarded has replaced this very one of a wider route.
func (c *comparison) isCertain(key string, guarded, open int) bool {
	lax := &c.doc.Routes[open]
	isWider := func(routes *precedence) bool {
		for range c.order.everyWider(guarded, routes, anyOverlap) {
			return true
		}
		return false
	}
	switch key {
	case "allow":
		return c.keys[open].rule.treatsCustomersAlike || isWider(c.byAllow[lax.Allow])
	case "authorizer":
		return lax.Authorizer == "" || isWider(c.byAuthorizer[lax.Authorizer])
	case "ip":
		return c.keys[open].set&ipKey == 0 || c.deniesMore(guarded, open)
	case "mcp":
		return lax.MCP == nil && c.keys[guarded].binding&mcpKey != 0
	}
	return true
}

// deniesMore reports whether route a rejects an address that route b admits, whatever their variables and files have.
func (c *comparison) deniesMore(a, b int) bool {
	listsA, listsB := &c.doc.Routes[a].IP, &c.doc.Routes[b].IP
	if c.doc.listsMayChange(a) || c.doc.listsMayChange(b) {
		return listsA.deniesAll() && !listsB.deniesAll()
	}
	var rest netipx.IPSetBuilder
	rest.AddSet(listsA.denied())
	rest.RemoveSet(listsB.denied())
	more, _ := rest.IPSet() // both sets are valid
	return len(more.Ranges()) > 0
}
