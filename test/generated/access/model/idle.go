package model

import (
	"net/netip"
	"slices"
)

// Bypassed returns the route whose tenants or tiers were to keep a caller from its service, if a route without such
// conditions gives the caller that service. In a file that is routing, and needs a warning.
func Bypassed(f File, r Request, c Caller, service string) (_ Route, found bool) {
	routes := routesFor(f, r)
	taken := slices.IndexFunc(routes, func(route Route) bool {
		d := doorOf(f, route, r)
		verified, _ := d.identify(r, c)
		return d.isFor(verified)
	})
	if taken < 1 || r.Preflight || Literal(r) != r {
		return Route{}, false
	}
	first := routes[0]
	other := routes[taken]
	unguarded := other.Tenants == nil && other.Tiers == nil && other.Require == nil &&
		other.IP == nil && other.Authorizer == "" && other.Allow == ""
	// A route for the same path with the same auth only varies the other one.
	variant := first.Path == other.Path && doorOf(f, first, r).Auth == doorOf(f, other, r).Auth
	// The manual promises no warning for paths of which neither contains the other.
	nested := PathMatches(first.Path, other.Path) || PathMatches(other.Path, first.Path)
	return first, unguarded && !variant && nested && first.Service == service && other.Service == service
}

// HasIdleList reports whether a guard has an allow list beside a deny list from which it makes no exception.
func HasIdleList(g *Guard) bool {
	if g == nil || g.IP == nil || g.IP.Allow == nil || g.IP.Deny == nil {
		return false
	}
	for _, allowed := range g.IP.Allow {
		for _, denied := range g.IP.Deny {
			if netip.MustParsePrefix(allowed).Overlaps(netip.MustParsePrefix(denied)) {
				return false
			}
		}
	}
	return true
}

// Idle returns why a policy does not do what it says, or "". Its status must report that.
func Idle(w World, policy Object) string {
	for _, target := range policy.Targets {
		i := slices.IndexFunc(w.Objects, func(o Object) bool {
			return RefOf(o) == Ref{Kind: target.Kind, Namespace: policy.Namespace, Name: target.Name}
		})
		rivals := policiesAt(w, policy.Namespace, target)
		switch {
		case i < 0:
			return "no such target"
		case !hasSection(w.Objects[i], target.Section):
			return "no such section"
		case isInvalid(policy):
			return "invalid"
		case HasIdleList(policy.Defaults) || HasIdleList(policy.Overrides):
			return "allow list without effect"
		case lacks(defaultsOf([][]Object{slices.DeleteFunc(rivals, isInvalid)}), policy):
			return "conflict"
		}
	}
	return ""
}

func hasSection(o Object, section string) bool {
	isListener := slices.ContainsFunc(o.Listeners, func(l Listener) bool { return l.Name == section })
	isRule := slices.ContainsFunc(o.Rules, func(r Rule) bool { return r.Name == section })
	return section == "" || isListener || isRule
}

// Replaced returns the policies of which a default does not apply to a request that has passed. Their status must
// report that.
func Replaced(w World, r Request) []Object {
	chosen := chosenRules(w, r)
	if len(chosen) != 1 || Literal(r) != r {
		return nil
	}
	policies := policiesOf(w, chosen[0])
	return slices.DeleteFunc(slices.Concat(policies...), func(p Object) bool { return !lacks(defaultsOf(policies), p) })
}
