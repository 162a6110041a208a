package conf

import (
	"reflect"
	"regexp"
	"slices"

	"go.yaml.in/yaml/v3"

	"sluice/internal/placeholder"
)

// comparedFields are the settings that a route has to write if one of its wider routes sets them.
var comparedFields = routeFields(
	"require", "ip", "allow", "authorizer", "https_only",
	"service_for", "waf", "set_headers", "request", "response",
	"max_body", "cost", "accept", "limit", "mcp", "maintenance", "tenants", "tiers",
)

// keySet has a bit for each of [comparedFields].
type keySet uint32

var (
	// anyServiceKeys are compared for all routes. The others describe a service, and say nothing about another one.
	anyServiceKeys = keysNamed("require", "ip", "allow", "authorizer", "https_only")
	// handlerKeys are also compared for services with the same upstreams.
	handlerKeys = keysNamed("service_for", "mcp")
	// bindingKeys make a file invalid if a route leaves them out. The others cause a warning.
	bindingKeys = anyServiceKeys | handlerKeys
	// entranceKeys are the access rules for which a route is asked that leads to the handlers of another one.
	entranceKeys = keysNamed("require", "ip", "allow", "authorizer")
	// callerKeys can reject a caller for having no credential.
	callerKeys = keysNamed("require", "allow", "authorizer", "tenants", "tiers")
	// audienceKeys only select a route. They protect where no other route takes the remaining callers to the service.
	audienceKeys = keysNamed("tenants", "tiers")
	requireKey   = keysNamed("require")
	ipKey        = keysNamed("ip")
	mcpKey       = keysNamed("mcp")
	limitKey     = keysNamed("limit")
	requestKey   = keysNamed("request")
)

func routeFields(keys ...string) []field {
	fields := make([]field, len(keys))
	for i, key := range keys {
		fields[i], _ = fieldOf(routeType, key)
	}
	return fields
}

func keysNamed(keys ...string) keySet {
	return keysWhere(func(f field) bool { return slices.Contains(keys, f.key) })
}

func keysWhere(test func(field) bool) (keys keySet) {
	for i, f := range comparedFields {
		if test(f) {
			keys |= 1 << i
		}
	}
	return keys
}

func (k keySet) fields() (fields []field) {
	for i, f := range comparedFields {
		if k&(1<<i) != 0 {
			fields = append(fields, f)
		}
	}
	return fields
}

func (k keySet) names() (names []string) {
	for _, f := range k.fields() {
		names = append(names, f.key)
	}
	return names
}

// optOuts returns the members of a mapping with the opt-out of each setting that has one.
func (k keySet) optOuts() (members []*yaml.Node) {
	for _, f := range k.fields() {
		if f.optOut != nil {
			members = append(members, f.optOutMember()...)
		}
	}
	return members
}

// routeKeys says what a route does about each of [comparedFields].
type routeKeys struct {
	route       *Route
	shape       string // of its path
	handlers    string // equal for routes whose services have the same upstreams; "": it has no service
	written     keySet // with any value
	set         keySet // with a value whose effect can be lost
	needsCaller keySet // of those that are set
	binding     keySet // of those that are set; a narrower route that leaves one out is an error

	opens       map[string]bool // the decoded shapes of [Route.Opens]
	allHandlers []string        // those of all its services, also of service_for and split
	rule        *allowRule
	access      int // equal for routes with the same access rules
	kind        int // equal for routes that also have the same keys and lead to the same handlers
}

func (d *Document) keysOfRoute(i int) routeKeys {
	k := routeKeys{route: &d.Routes[i], shape: decodedShape(d.Routes[i].Path)}
	if k.route.respondsItself() {
		return k
	}
	if len(k.route.Opens) > 0 {
		k.opens = map[string]bool{}
	}
	for _, opened := range k.route.Opens {
		k.opens[decodedShape(opened)] = true
	}
	path := indexPath("routes", i) + "."
	for bit, f := range comparedFields {
		if !d.given[path+f.key] && !d.decided[path+f.key] {
			continue
		}
		k.written |= 1 << bit
		isSet := k.route.sets(f) || (f.key == "ip" && d.listsMayChange(i)) // a feed may be empty for a while
		if !isSet || d.effectOf(k.route, f) == loosens {
			continue
		}
		k.set |= 1 << bit
		if k.route.needsCaller(f) {
			k.needsCaller |= 1 << bit
		}
	}
	k.binding = k.set & bindingKeys
	if k.route.MCP != nil && !k.route.MCP.restricts() {
		k.binding &^= mcpKey
	}
	return k
}

// rejectsCallers reports whether the route keeps some callers from a service.
func (k *routeKeys) rejectsCallers() bool {
	return k.route.Service != "" && (k.route.Auth == "required" || k.binding&(entranceKeys|mcpKey) != 0)
}

// restricts reports whether m keeps some callers from a tool, a prompt or a resource.
func (m *MCP) restricts() bool {
	for _, rules := range m.ruleTables() {
		for _, rule := range rules {
			if rule.Restricts() {
				return true
			}
		}
	}
	return false
}

// lacks returns the settings of a wider route about which k has not decided.
func (k *routeKeys) lacks(wider *routeKeys) keySet {
	rt, other := k.route, wider.route
	keys := wider.set &^ k.written
	dropsBudget := other.Limit.isBudget() && rt.Limit != nil && rt.Limit.Budget == 0 && rt.Limit.Cost == nil
	if dropsBudget || rt.ShadowLimit() != nil {
		keys |= wider.set & limitKey
	}
	if other.ShadowLimit() != nil { // it protects nothing
		keys &^= limitKey
	}
	if k.written&audienceKeys != 0 {
		keys &^= audienceKeys
	}
	switch {
	case rt.Auth == "none" && other.Auth != "none":
		keys &^= wider.needsCaller
	case rt.Auth == "optional" && other.Auth == "required":
		keys &^= wider.needsCaller & callerKeys
	}
	if rt.Strip != "" && other.Request.onlyPath() {
		keys &^= requestKey // strip is another way to say which path the service gets
	}
	switch {
	case rt.Service == other.Service || k.shape == wider.shape:
		return keys
	case k.handlers == wider.handlers:
		return keys & (anyServiceKeys | handlerKeys)
	}
	return keys & anyServiceKeys
}

// isBudget reports whether l, which may be nil, counts something else than requests.
func (l *RouteLimit) isBudget() bool {
	if l == nil {
		return false
	}
	return l.Budget > 0 || (l.Cost != nil && l.Cost.From != "")
}

func (r *Route) valueOf(f field) reflect.Value {
	return reflect.ValueOf(r).Elem().FieldByIndex(f.index)
}

// sets reports whether the value of f has an effect that another route can lose. cost: 0 and accept: {} only turn
// something off, so they have none.
func (r *Route) sets(f field) bool {
	switch f.key {
	case "cost":
		return r.Cost.Each > 1 || r.Cost.From != ""
	case "accept":
		limits := *r.Accept
		limits.Encoding = ""
		return hasContent(reflect.ValueOf(limits))
	}
	return hasContent(r.valueOf(f))
}

// hasContent reports whether v has more than empty sections, lists and tables.
func hasContent(v reflect.Value) bool {
	switch {
	case v.Kind() == reflect.Pointer:
		return !v.IsNil() && hasContent(v.Elem())
	case isSection(v.Type()):
		isFilled := func(f field) bool { return hasContent(v.FieldByIndex(f.index)) }
		return slices.ContainsFunc(fieldsOf(v.Type()), isFilled)
	}
	return !empty(v)
}

var (
	// callerValues are the variables of rules and the sources of placeholders that come from a credential.
	callerValues = []string{"tenant", "tier", "subject", "permissions", "claims", "claim"}
	// ruleToken matches a text, a member or a variable in CEL.
	ruleToken = regexp.MustCompile(`"(?:[^"\\]|\\.)*"|'(?:[^'\\]|\\.)*'|\.?\w+`)
)

func isCallerValue(name string) bool { return slices.Contains(callerValues, name) }

// needsCaller reports whether the value of f, which r sets, depends on a credential.
func (r *Route) needsCaller(f field) bool {
	switch f.key {
	case "require", "authorizer", "service_for", "mcp", "tenants", "tiers":
		return true
	case "allow":
		return slices.ContainsFunc(ruleToken.FindAllString(r.Allow, -1), isCallerValue)
	case "limit":
		return r.EnforcedLimit() != nil && r.Limit.By == "subject"
	case "request", "response":
		return alwaysNamesCaller(Part(r.valueOf(f).Interface()))
	}
	return false
}

// alwaysNamesCaller reports whether each of the changes in n, a part of request or response, names the caller.
func alwaysNamesCaller(n *yaml.Node) bool {
	if n.Kind != yaml.MappingNode {
		return namesCaller(n)
	}
	for member := range slices.Chunk(n.Content, 2) {
		isOption := slices.Contains([]string{"match", "max", "over"}, member[0].Value)
		if !isOption && !alwaysNamesCaller(member[1]) {
			return false
		}
	}
	return true
}

// namesCaller reports whether a text in n has a placeholder such as {tenant}.
func namesCaller(n *yaml.Node) bool {
	parts, _ := placeholder.Parse(n.Value) // a text with a fault is no template, and has no parts
	fromCaller := func(p placeholder.Part) bool { return isCallerValue(p.Source) }
	return slices.ContainsFunc(parts, fromCaller) || slices.ContainsFunc(n.Content, namesCaller)
}
