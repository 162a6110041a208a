package conf

import (
	"slices"
	"strings"
)

// This file has the two cases in which a route's own value of a key is no decision about the wider route's value.

// replacedRules reports each route whose own allow or ip drops a part of the wider one that it is not about.
func (v *validator) replacedRules(c *comparison) {
	routes := v.doc.Routes
	closingAdmin := c.order.among(func(i int) bool { return strings.Contains(routes[i].Allow, IsAdminPath) })
	allowlists := c.order.among(func(i int) bool { return routes[i].IP.isAllowlist() })
	for i := range routes {
		rt := &routes[i]
		if rt.Service == "" {
			continue
		}
		if rt.Allow != "" && rt.hasUnnamedAdminPaths() && !c.keys[i].rule.closesAdminPaths {
			dropsPart := func(wider int) bool { return !c.keys[i].rule.demandsAllOf(c.keys[wider].rule) }
			v.reportAdminPaths(c, i, c.replaced(i, closingAdmin, "allow", dropsPart))
		}
		hasOnlyDeny := len(rt.IP.Deny) > 0 && !v.given(indexPath("routes", i)+".ip.allow")
		if hasOnlyDeny {
			opensFamily := func(wider int) bool { return !subset(routes[wider].IP.deniedFamilies(), rt.IP.Deny) }
			v.reportAllowlist(c, i, c.replaced(i, allowlists, "ip", opensFamily))
		}
	}
}

// isAllowlist reports whether the lists reject a whole address family, but for some networks.
func (l *IPLists) isAllowlist() bool { return len(l.Allow) > 0 && len(l.deniedFamilies()) > 0 }

// deniedFamilies returns those of [allNetworks] that the deny list has.
func (l *IPLists) deniedFamilies() []Prefix {
	return slices.DeleteFunc(slices.Clone(allNetworks), func(all Prefix) bool { return !slices.Contains(l.Deny, all) })
}

// hasUnnamedAdminPaths reports whether the route ends with *, and has no segment admin of its own.
func (r *Route) hasUnnamedAdminPaths() bool {
	path := SplitPath(r.Path)
	isAdmin := func(s Segment) bool { return !s.Param && strings.EqualFold(s.Text, "admin") }
	return path.Rest && !slices.ContainsFunc(path.Segments, isAdmin)
}

// replaced returns the wider routes among some, whose value of a key route i replaces for the same handlers, with a loss.
func (c *comparison) replaced(i int, some *precedence, key string, loses func(wider int) bool) *exposures {
	all := new(exposures)
	wanted := func(wider int) bool { return c.shareHandlers(wider, i) && loses(wider) }
	for t := range c.takings(i, some, noOverlap, wanted) {
		if wider := t.other.route; t.isNarrower() {
			c.note(all, i, exposure{guarded: wider, lost: []string{key}, path: c.doc.Routes[wider].Path, certain: true})
		}
	}
	return all
}

func (v *validator) reportAdminPaths(c *comparison, i int, all *exposures) {
	if all.worst.lost == nil {
		return
	}
	rt := &v.doc.Routes[i]
	at := indexPath("routes", i)
	all.worst.certain = len(rt.Require) == 0 // a permission may be one that only the staff has
	rule := "(RULE) && !" + IsAdminPath
	if rt.Auth == "required" {
		rule = `tenant != "" && ` + rule
	}
	v.openf(all.worst.certain, at+".allow",
		"to keep them closed, write `allow: '"+rule+"'` with this rule as RULE; "+
			"if these callers are meant to reach them, "+v.needOpens(c, i, all),
		"replaces the rule of %s, which also closes the paths with the segment admin", v.routeAt(all.worst.guarded, at))
}

func (v *validator) reportAllowlist(c *comparison, i int, all *exposures) {
	if all.worst.lost == nil {
		return
	}
	at := indexPath("routes", i)
	certain := !v.doc.listsMayChange(i)
	if certain {
		v.doc.covered[i] = append(v.doc.covered[i], all.paths...)
	}
	v.openf(certain, at+".ip", "to keep it, write that ip here without the networks of this deny; "+
		"if all other addresses are meant to pass, add `allow: []` to this ip",
		"has only deny, so it replaces the allowlist of %s and admits all other addresses",
		v.routeAt(all.worst.guarded, at))
}
