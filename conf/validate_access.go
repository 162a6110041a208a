package conf

import (
	"reflect"
	"slices"
	"strings"
)

// This file finds routes that admit callers whom their authors meant to keep out.

// fallThrough reports each route for some tenants or tiers whose other callers reach the same service by another route.
// That is an error if the route has no other purpose.
func (v *validator) fallThrough(c *comparison) {
	for i, open := range c.fallbacks() {
		if open < 0 {
			continue
		}
		at := indexPath("routes", i)
		report := v.warnf
		if v.onlySelects(c, i) {
			report = v.errorf
		}
		report(v.eitherGiven(at+".tenants", at+".tiers"),
			"to keep them out, write "+v.audienceRule(i)+" in its place; "+
				"if they are meant to pass, add a copy of this route without it",
			"this only chooses the route: other callers reach the same service by %s", v.routeAt(open, at))
	}
}

// audienceRule returns the allow rule that admits the tenants and tiers of route i.
func (v *validator) audienceRule(i int) string {
	rt := &v.doc.Routes[i]
	at := indexPath("routes", i)
	var conditions []string
	add := func(variable string, names []string) {
		if len(names) > 0 {
			conditions = append(conditions, variable+` in ["`+strings.Join(names, `", "`)+`"]`)
		}
	}
	add("tenant", rt.Tenants)
	add("tier", rt.Tiers)
	rule := strings.Join(conditions, " && ")
	hasVariable := v.doc.variableLists[at+".tenants"] || v.doc.variableLists[at+".tiers"]
	if hasVariable || len(rule) > maxOfferedBytes {
		rule = `tenant in ["acme"]`
		return "a rule such as `allow: '" + rule + "'`"
	}
	if rt.Allow != "" {
		return "the further condition `" + rule + "` in allow"
	}
	return "`allow: '" + rule + "'`"
}

// onlySelects reports whether the wider routes of route i would serve all its requests in the same way, and none of
// them is a copy of it for the other callers.
func (v *validator) onlySelects(c *comparison, i int) bool {
	rt := &v.doc.Routes[i]
	if v.namedRoutes[rt.Name] || v.namedRoutes[rt.Path] {
		return false
	}
	var wider []int
	for w := range c.order.everyWider(i, c.order, anyOverlap) {
		other := &v.doc.Routes[w]
		isCopy := len(other.Tenants)+len(other.Tiers) == 0 && c.keys[w].shape == c.keys[i].shape &&
			len(other.Hosts) == len(rt.Hosts) && within(other.Methods, rt.Methods)
		if isCopy || v.namedRoutes[other.Name] || v.namedRoutes[other.Path] || c.varies(i, w) {
			return false
		}
		wider = append(wider, w)
	}
	return c.order.coversAll(wider, i)
}

// selectingKeys say which requests a route takes. A route for some callers must also find their credentials.
var selectingKeys = []string{
	"name", "path", "host", "methods", "headers", "tenants", "tiers", "auth", "token_from", "opens",
}

// varies reports whether route i writes a setting that a wider route does not have, or leads to another place.
func (c *comparison) varies(i, wider int) bool {
	d := c.doc
	rt, other := &d.Routes[i], &d.Routes[wider]
	return slices.ContainsFunc(routeSettings, func(s routeSetting) bool {
		at := keyPath(indexPath("routes", i), s.key)
		isWritten := d.given[at] || d.decided[at]
		if slices.Contains(selectingKeys, s.key) || (!isWritten && !s.role.Has(Destination)) {
			return false
		}
		if s.key == "allow" && slices.Equal(c.keys[i].rule.conditions, []string{hasTenant}) {
			return !c.keys[wider].rule.treatsCustomersAlike // all callers of rt have a tenant
		}
		own := reflect.ValueOf(rt).Elem().Field(s.index)
		theirs := reflect.ValueOf(other).Elem().Field(s.index)
		return !reflect.DeepEqual(own.Interface(), theirs.Interface()) && !(s.isUnset(own) && s.isUnset(theirs))
	})
}

// emptiedRules warns of a route whose rule was to come from a variable or a file, which is empty.
func (v *validator) emptiedRules() {
	for i := range v.doc.Routes {
		at := indexPath("routes", i) + ".allow"
		written := v.doc.written[at]
		if written != "" && v.doc.Routes[i].Allow == "" && !strings.HasSuffix(written, ":-}") {
			v.advisef(at, "write the rule there, or 'false' to admit nobody",
				"%s is empty, so no rule keeps a caller from this route", written)
		}
	}
}
