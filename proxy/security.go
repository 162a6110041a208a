package proxy

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"

	"sluice/conf"
	"sluice/store"
	"sluice/telemetry"
	"sluice/waf/addresslist"
	"sluice/waf/crs"
)

// security has the address lists and says how requests are inspected, by the configuration and the operators'
// policies. It is part of the snapshot.
type security struct {
	addressLists addresslist.Lists // of all routes
	routes       []routeSecurity   // by the route's index
}

// routeSecurity is the part of security for one route.
type routeSecurity struct {
	addressLists      addresslist.Lists
	inspection        *inspection            // nil: not inspected
	tenantInspections map[string]*inspection // by tenant, where it differs

	responses       *responseInspection            // nil: answers are not inspected
	tenantResponses map[string]*responseInspection // by tenant, where it differs
}

// responsesFor returns how answers to a tenant are inspected, or nil if they are not.
func (s *routeSecurity) responsesFor(tenant string) *responseInspection {
	if tenant != "" && s.tenantResponses != nil {
		if p, ok := s.tenantResponses[tenant]; ok {
			return p
		}
	}
	return s.responses
}

// inspectionFor returns how requests of a tenant are inspected, or nil if they are not.
func (s *routeSecurity) inspectionFor(tenant string) *inspection {
	if tenant != "" && s.tenantInspections != nil {
		if p, ok := s.tenantInspections[tenant]; ok {
			return p
		}
	}
	return s.inspection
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
	if d == nil {
		d = new(securityPolicies)
	}
	lists := slices.SortedFunc(maps.Values(d.lists), func(a, b store.AddressList) int { return cmp.Compare(a.Name, b.Name) })
	rules := slices.SortedFunc(maps.Values(d.rules), func(a, b store.SecurityRule) int { return cmp.Compare(a.Name, b.Name) })
	if c.out.ruleSets == nil {
		c.out.ruleSets, c.out.ruleSetsByProfile = make(map[string]*crs.RuleSet), make(map[string]*crs.RuleSet)
	}
	if c.out.gate == nil {
		c.out.gate = c.gate(&c.doc.WAF.Engine)
	}
	if w := &c.doc.WAF; c.doc.Kubernetes != nil && w.Mode != "off" {
		c.ruleSet(requestProfile(w, w.Paranoia)) // also without routes, so that the next one need not wait for it
	}
	s := security{addressLists: addressListsOf(c.doc.WAF.IP, lists, nil), routes: make([]routeSecurity, len(c.out.routes))}
	for i, r := range c.out.routes {
		route := &c.doc.Routes[i]
		s.routes[i] = routeSecurity{addressLists: addressListsOf(route.IP, lists, r)}
		c.compileInspections(&s.routes[i], r, route, rules)
	}
	c.out.security = s
}

// addressListsOf returns the networks of the configuration and of the operators' lists for r. If r is nil, these
// are the lists for all routes.
func addressListsOf(file conf.IPLists, lists []store.AddressList, r *route) addresslist.Lists {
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
	return addresslist.New(deny, allow)
}

// isNamed reports whether name is the name or the path of the route.
func (r *route) isNamed(name string) bool { return r.name == name || r.path == name }

// compileInspections compiles how one route is inspected.
func (c *compiler) compileInspections(s *routeSecurity, r *route, route *conf.Route, rules []store.SecurityRule) {
	w, route, excluded := withSecurityRules(&c.doc.WAF, r, route, rules)
	s.inspection, s.responses = c.inspection(w, route, excluded, ""), c.responseInspection(w, route, excluded, "")
	tenants := make(map[string]bool)
	for name := range w.Tenants {
		tenants[name] = true
	}
	for _, x := range w.Exclude {
		if x.Tenant != "" && exclusionHolds(x, route) {
			tenants[x.Tenant] = true
		}
	}
	for _, x := range excluded {
		if x.Tenant != "" {
			tenants[x.Tenant] = true
		}
	}
	for name := range tenants {
		if s.tenantInspections == nil {
			s.tenantInspections, s.tenantResponses = make(map[string]*inspection, len(tenants)), make(map[string]*responseInspection, len(tenants))
		}
		s.tenantInspections[name], s.tenantResponses[name] = c.inspection(w, route, excluded, name), c.responseInspection(w, route, excluded, name)
	}
}

// withSecurityRules returns the firewall's settings for a route, changed by the operators' rules, and the
// exclusions among these rules. Rules for everybody are applied first, then those for the route, then those for
// tenants, so that the more specific one wins.
func withSecurityRules(w *conf.WAF, r *route, route *conf.Route, rules []store.SecurityRule) (*conf.WAF, *conf.Route, []store.SecurityRule) {
	var own, excluded []store.SecurityRule
	for _, x := range rules {
		switch {
		case x.Route != "" && !r.isNamed(x.Route):
		case x.Excludes():
			excluded = append(excluded, x)
		default:
			own = append(own, x)
		}
	}
	if len(own) == 0 {
		return w, route, excluded
	}
	waf, at := *w, *route
	waf.Tenants = maps.Clone(w.Tenants)
	if waf.Tenants == nil {
		waf.Tenants = map[string]conf.WAFTenant{}
	}
	if at.WAF != nil {
		copied := *at.WAF
		at.WAF = &copied
	}
	special := func(x store.SecurityRule) int {
		n := 0
		if x.Route != "" {
			n++
		}
		if x.Tenant != "" {
			n += 2
		}
		return n
	}
	slices.SortStableFunc(own, func(a, b store.SecurityRule) int { return special(a) - special(b) })
	for _, x := range own {
		switch {
		case x.Tenant != "":
			of := waf.Tenants[x.Tenant]
			of.Mode, of.Threshold = cmp.Or(x.Mode, of.Mode), cmp.Or(x.Threshold, of.Threshold)
			waf.Tenants[x.Tenant] = of
		case x.Route != "":
			if at.WAF == nil {
				at.WAF = new(conf.RouteWAF)
			}
			at.WAF.Mode, at.WAF.Threshold = cmp.Or(x.Mode, at.WAF.Mode), cmp.Or(x.Threshold, at.WAF.Threshold)
		default:
			waf.Mode, waf.Threshold = cmp.Or(x.Mode, waf.Mode), cmp.Or(x.Threshold, waf.Threshold)
		}
	}
	return &waf, &at, excluded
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
	snap := g.current.Load()
	if snap == nil {
		return nil
	}
	asked := false
	for _, e := range snap.ruleSets {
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
	return errNoRule
}

var errNoRule = errors.New("the firewall has no rule with this id")
