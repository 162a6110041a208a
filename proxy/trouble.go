package proxy

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"sluice/telemetry"
	"sluice/tenant/store"
)

// The methods of this file return the protections that are switched on and do not work, or nil.

// ValidationTrouble returns the services whose requests are not validated, or not by their present document.
func (g *Gateway) ValidationTrouble() error {
	var list []error
	for _, s := range g.live().services.All() {
		list = append(list, s.openAPI.Trouble(g.deps.OpenAPI))
	}
	return telemetry.Troubles(list...)
}

// GeoIPTrouble returns why settings or bans by country or autonomous system have no effect, or go by old data.
func (g *Gateway) GeoIPTrouble() error {
	view := g.live().bans.View()
	return view.GeoIPTrouble()
}

// FirewallTrouble returns why requests pass without inspection.
func (g *Gateway) FirewallTrouble() error { return g.firewall.Trouble() }

// IssuerTrouble returns the key sets that are missing or not refreshed.
func (g *Gateway) IssuerTrouble() error {
	snap := g.current.Load()
	if snap == nil {
		return nil
	}
	return g.deps.Keys.Trouble(snap.callers.KeySets())
}

// AuthorizerTrouble returns which authorizers have failed lately, or nil.
func (g *Gateway) AuthorizerTrouble(now time.Time) error {
	var list []error
	for _, a := range g.live().authorizers {
		list = append(list, a.Trouble(now))
	}
	return telemetry.Troubles(list...)
}

// ProxyTrouble returns how the proxies in front of the listeners have lately differed from their settings, or nil.
func (g *Gateway) ProxyTrouble(now time.Time) error {
	snap := g.current.Load()
	if snap == nil {
		return nil
	}
	var list []error
	for _, l := range snap.doc.Listeners {
		if advice := snap.listeners[l.Address].mismatches.Trouble(now); advice != "" {
			list = append(list, fmt.Errorf("at %s, %s", l.Address, advice))
		}
	}
	return telemetry.Troubles(list...)
}

// RefundTrouble returns a tenant whose failed requests have lately counted against what it has bought.
func (g *Gateway) RefundTrouble(now time.Time) error { return g.quotas.RefundTrouble(now) }

// PolicyTrouble returns the operators' policies that are not in force.
func (g *Gateway) PolicyTrouble() error {
	list := []error{g.live().security.idle}
	for _, err := range g.unusable.Range {
		list = append(list, err.(error))
	}
	return telemetry.Troubles(list...)
}

// policyID identifies an object of the store.
type policyID struct{ kind, id string }

// forgetUnusable forgets the faults of objects that are about to be replaced.
func (g *Gateway) forgetUnusable(objects []store.Object, all bool) {
	if all {
		g.unusable.Clear()
		return
	}
	for _, o := range objects {
		g.unusable.Delete(policyID{o.Kind, o.ID})
	}
}

// forgetUnusableKinds forgets the faults of objects that are about to be compiled again.
func (g *Gateway) forgetUnusableKinds(kinds ...string) {
	for id := range g.unusable.Range {
		if slices.Contains(kinds, id.(policyID).kind) {
			g.unusable.Delete(id)
		}
	}
}

// idlePolicies returns the address lists and security rules that have no effect with a configuration, as after their
// route was renamed.
func idlePolicies(snap *snapshot, p *securityPolicies) error {
	var list []error
	check := func(kind, name, routeName string) {
		if routeName != "" && snap.findRoute(func(r *route) bool { return r.isNamed(routeName) }) == nil {
			list = append(list, fmt.Errorf("the %s %s has no effect: there is no route %s", kind, name, routeName))
		}
	}
	for name, l := range p.lists {
		check(store.KindAddressList, name, l.Route)
	}
	for name, r := range p.rules {
		check(store.KindSecurityRule, name, r.Route)
	}
	for _, problem := range snap.security.problems {
		list = append(list, errors.New(problem.Message))
	}
	return telemetry.Troubles(list...)
}
