package proxy

import (
	"maps"
	"net/netip"
	"slices"
	"time"

	"sluice/conf"
	"sluice/telemetry"
	"sluice/tenant/store"
	"sluice/waf/bans"
)

// security has the faults of the operators' address lists and security rules. It is part of the snapshot.
type security struct {
	problems conf.Problems // of the firewall with the operators' rules
	idle     error         // which of the lists and rules have no effect; nil: none
}

// securityPolicies are the operators' address lists and security rules, by name. Maps are immutable.
type securityPolicies struct {
	lists map[string]store.AddressList
	rules map[string]store.SecurityRule
}

// updateSecurityPolicies applies changed objects to d, and reports whether there are any. If an object cannot be
// parsed, the previous one stays: a damaged list must not admit clients that it rejected.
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

// compileSecurityPolicies compiles the address lists and the firewall for snap, with the operators' policies. It logs
// those that the configuration cannot apply, such as the exclusion of a rule that it does not have.
func (g *Gateway) compileSecurityPolicies(snap *snapshot) {
	policies := &g.policies.security
	snap.bans.SetLists(snap.doc, snap.router, slices.Collect(maps.Values(policies.lists)))

	rules := slices.Collect(maps.Values(policies.rules))
	compiled, problems := g.firewall.Recompile(snap.doc, &snap.firewall, rules, &g.live().firewall)
	snap.firewall = compiled
	snap.security.problems = problems
	snap.security.idle = idlePolicies(snap, policies)
	for _, p := range problems {
		g.deps.Log.Error("the firewall cannot apply a policy", telemetry.KeyError, p.Message)
	}
}

// extendSecurityPolicies is compileSecurityPolicies for the routes that were appended to snap. It reports whether the
// firewall has no problem with them.
func (g *Gateway) extendSecurityPolicies(snap *snapshot) bool {
	policies := &g.policies.security
	snap.bans.ExtendLists(snap.doc, snap.router, slices.Collect(maps.Values(policies.lists)))
	compiled, problems := g.firewall.Extend(snap.doc, &snap.firewall, slices.Collect(maps.Values(policies.rules)))
	if len(problems) > 0 {
		compiled.CloseUnused(&snap.firewall)
		return false
	}
	snap.firewall = compiled
	snap.security.idle = idlePolicies(snap, policies)
	return true
}

// CountSecurityPolicies counts the operators' address lists and security rules.
func (g *Gateway) CountSecurityPolicies() (lists, rules int) {
	g.policyMu.Lock()
	defer g.policyMu.Unlock()
	return len(g.policies.security.lists), len(g.policies.security.rules)
}

// FileBans returns the bans of the current configuration, or nil if there is none yet.
func (g *Gateway) FileBans() []*bans.Entry { return g.live().bans.FileBans() }

// BanExemption is the [bans.Exemption] of this moment.
func (g *Gateway) BanExemption(network netip.Prefix, id *bans.Identity) string {
	view := g.live().bans.View()
	return view.Exemption(network, id, time.Now())
}

// GeoIP returns the country and the autonomous system of an address from the current databases, "" if unknown.
func (g *Gateway) GeoIP(a netip.Addr) (country, asn string) { return g.live().bans.Locate(a) }
