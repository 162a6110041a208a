package proxy

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"net/netip"
	"slices"

	"sluice/conf"
	"sluice/internal/netset"
	"sluice/store"
	"sluice/telemetry"
	"sluice/waf/crs"
)

// security has the address lists and says how requests are inspected, by the configuration and the operators'
// policies. It is part of the snapshot.
type security struct {
	addressLists addressLists    // of all routes
	routes       []routeSecurity // by the route's index
}

// addressLists are networks that are denied, and networks that are never denied, however many lists deny them.
type addressLists struct{ deny, allow netset.Set }

func newAddressLists(deny, allow []netip.Prefix) addressLists {
	return addressLists{netset.New(deny), netset.New(allow)}
}

// Denied reports whether requests from a are refused.
func (l addressLists) Denied(a netip.Addr) bool { return l.deny.Contains(a) && !l.allow.Contains(a) }

// routeSecurity is the part of security for one route.
type routeSecurity struct {
	addressLists addressLists
	all          inspections
	byTenant     map[string]inspections // where they differ
}

// inspections say how requests and answers are inspected; nil means that they are not.
type inspections struct {
	requests  *inspection
	responses *responseInspection
}

func (s *routeSecurity) of(tenant string) inspections {
	if len(s.byTenant) > 0 && tenant != "" {
		if own, ok := s.byTenant[tenant]; ok {
			return own
		}
	}
	return s.all
}

// inspections returns those of the request's route and tenant.
func (req *request) inspections() inspections {
	return req.snapshot.security.routes[req.route.index].of(req.tenant)
}

// securityPolicies are the operators' address lists and security rules, by name. Maps are immutable.
type securityPolicies struct {
	lists map[string]store.AddressList
	rules map[string]store.SecurityRule
}

// updateSecurityPolicies applies changed objects to d, and reports whether there are any. If an object cannot be
// parsed, the previous one stays: a damaged list must not admit clients that it refused.
func (g *Gateway) updateSecurityPolicies(d *securityPolicies, objects []store.Object) (changed bool) {
	before := g.policies.security
	lists, rules := maps.Clone(d.lists), maps.Clone(d.rules)
	if lists == nil {
		lists, rules = map[string]store.AddressList{}, map[string]store.SecurityRule{}
	}
	for _, o := range objects {
		var err error
		switch o.Kind {
		case store.KindAddressList:
			err = updatePolicy(lists, before.lists, o, store.Parse[store.AddressList])
		case store.KindSecurityRule:
			err = updatePolicy(rules, before.rules, o, store.Parse[store.SecurityRule])
		default:
			continue
		}
		changed = true
		if err != nil {
			g.logUnusable(o, err)
		}
	}
	if changed {
		d.lists, d.rules = lists, rules
	}
	return changed
}

// updatePolicy parses o into m, or keeps the previous value.
func updatePolicy[T any](m, before map[string]T, o store.Object, parse func(store.Object) (T, error)) error {
	if o.Body == nil {
		delete(m, o.ID)
		return nil
	}
	v, err := parse(o)
	if err == nil {
		m[o.ID] = v
	} else if was, ok := before[o.ID]; ok {
		m[o.ID] = was
	}
	return err
}

// compileSecurityPolicies compiles the address lists and inspections for snap. It logs what the configuration
// cannot apply, such as the exclusion of a rule that it does not have.
func (g *Gateway) compileSecurityPolicies(snap *snapshot) {
	c := compiler{g: g, doc: snap.doc, out: snap}
	snap.ruleSets, snap.ruleSetsByProfile = maps.Clone(snap.ruleSets), maps.Clone(snap.ruleSetsByProfile)
	c.compileSecurity(&g.policies.security)
	for _, p := range c.problems {
		g.deps.Log.Error("the firewall cannot apply a policy", telemetry.KeyError, p.Message)
	}
}

// compileSecurity compiles the address lists and how each route is inspected. If d is nil, it uses only the
// configuration.
func (c *compiler) compileSecurity(d *securityPolicies) {
	d = cmp.Or(d, new(securityPolicies))
	lists := slices.Collect(maps.Values(d.lists))
	rules := slices.SortedFunc(maps.Values(d.rules), func(a, b store.SecurityRule) int {
		return cmp.Or(cmp.Compare(specificity(a), specificity(b)), cmp.Compare(a.Name, b.Name))
	})
	if c.out.ruleSets == nil {
		c.out.ruleSets, c.out.ruleSetsByProfile = make(map[string]*crs.RuleSet), make(map[string]*crs.RuleSet)
	}
	if c.out.gate == nil {
		c.out.gate = c.gate(&c.doc.WAF.Engine)
	}
	if w := &c.doc.WAF; c.doc.Kubernetes != nil && w.Mode != "off" {
		c.ruleSet(requestProfile(w, w.Paranoia)) // also without routes, so that the next one need not wait for it
	}
	s := security{addressLists: addressListsOf(c.doc.WAF.IP, lists, nil)}
	for i, r := range c.out.routes {
		route := &c.doc.Routes[i]
		all, byTenant := c.compileInspections(r, route, rules)
		s.routes = append(s.routes, routeSecurity{addressListsOf(route.IP, lists, r), all, byTenant})
	}
	c.out.security = s
}

// addressListsOf returns the networks of the configuration and of the operators' lists for r. If r is nil, these
// are the lists for all routes.
func addressListsOf(file conf.IPLists, lists []store.AddressList, r *route) addressLists {
	deny, allow := conf.NetPrefixes(file.Deny), conf.NetPrefixes(file.Allow)
	for _, l := range lists {
		switch {
		case (l.Route == "") != (r == nil), r != nil && !r.isNamed(l.Route):
		case l.Action == "allow":
			allow = append(allow, l.Networks...)
		default:
			deny = append(deny, l.Networks...)
		}
	}
	return newAddressLists(deny, allow)
}

// isNamed reports whether name is the name or the path of the route.
func (r *route) isNamed(name string) bool { return r.name == name || r.path == name }

// compileInspections compiles how one route is inspected: in general, and for the tenants with settings of their own.
func (c *compiler) compileInspections(
	r *route, route *conf.Route, rules []store.SecurityRule,
) (all inspections, byTenant map[string]inspections) {
	f := c.firewallOf(r, route, rules)
	compile := func(tenant string) inspections {
		return inspections{c.inspection(f, tenant), c.responseInspection(f, tenant)}
	}
	all, byTenant = compile(""), map[string]inspections{}
	tenants := slices.Collect(maps.Keys(f.Tenants))
	for _, x := range f.exclusions {
		tenants = append(tenants, x.tenant)
	}
	for _, name := range tenants {
		if _, done := byTenant[name]; !done && name != "" {
			byTenant[name] = compile(name)
		}
	}
	return all, byTenant
}

// routeFirewall has the firewall's settings for one route, with the operators' rules.
type routeFirewall struct {
	conf.WAF
	route      conf.RouteWAF // takes precedence where it is not zero
	exclusions []exclusion
}

// exclusion is an exception for a tenant, or for all if that is empty.
type exclusion struct {
	crs.Exception
	tenant  string
	path    string // where a fault is reported
	unknown error  // the fault when no rule has its id or tag
}

// specificity orders the operators' rules: those for everybody come first, then those for a route, then those for
// tenants, so that the more specific one wins. Exclusions add up, and stay in the order of their names.
func specificity(x store.SecurityRule) int {
	if x.Excludes() {
		return 0
	}
	return min(len(x.Route), 1) + 2*min(len(x.Tenant), 1)
}

// firewallOf returns the settings of a route. The rules are in the order of their specificity.
func (c *compiler) firewallOf(r *route, route *conf.Route, rules []store.SecurityRule) *routeFirewall {
	f := &routeFirewall{WAF: c.doc.WAF, route: *cmp.Or(route.WAF, new(conf.RouteWAF))}
	f.Tenants = map[string]conf.WAFTenant{}
	maps.Copy(f.Tenants, c.doc.WAF.Tenants)
	for i, x := range f.Exclude {
		if x.Route == "" || x.Route == route.Path || x.Route == route.Name {
			f.exclusions = append(f.exclusions, exclusion{crs.Exception{Rule: x.Rule, Tag: x.Tag, Argument: x.Argument},
				x.Tenant, fmt.Sprintf("waf.exclude[%d]", i), errors.New("no rule has this id or tag")})
		}
	}
	for _, x := range rules {
		switch {
		case x.Route != "" && !r.isNamed(x.Route):
		case x.Excludes():
			f.exclusions = append(f.exclusions, exclusion{crs.Exception{Rule: x.Rule, Tag: x.Tag, Argument: x.Argument},
				x.Tenant, "waf", fmt.Errorf("security rule %s: no rule of the firewall has this id or tag", x.Name)})
		case x.Tenant != "":
			of := f.Tenants[x.Tenant]
			of.Mode, of.Threshold = cmp.Or(x.Mode, of.Mode), cmp.Or(x.Threshold, of.Threshold)
			f.Tenants[x.Tenant] = of
		case x.Route != "":
			f.route.Mode, f.route.Threshold = cmp.Or(x.Mode, f.route.Mode), cmp.Or(x.Threshold, f.route.Threshold)
		default:
			f.Mode, f.Threshold = cmp.Or(x.Mode, f.Mode), cmp.Or(x.Threshold, f.Threshold)
		}
	}
	return f
}

// CountSecurityPolicies counts the operators' address lists and security rules.
func (g *Gateway) CountSecurityPolicies() (lists, rules int) {
	g.policyMu.Lock()
	defer g.policyMu.Unlock()
	return len(g.policies.security.lists), len(g.policies.security.rules)
}

// CheckExclusion returns an error if no current rule set has the rule, or a rule with the tag. It returns nil if
// there is no rule set, because nothing is inspected.
func (g *Gateway) CheckExclusion(rule int, tag string) error {
	asked := false
	for _, e := range g.live().ruleSets {
		if e == nil {
			continue
		}
		if asked = true; e.Knows(rule, tag) {
			return nil
		}
	}
	switch {
	case !asked:
		return nil
	case tag != "":
		return fmt.Errorf("no rule of the firewall has the tag %s", tag)
	}
	return errors.New("the firewall has no rule with this id")
}
