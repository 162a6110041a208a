package model

import (
	"cmp"
	"reflect"
	"slices"
)

func isInvalid(policy Object) bool { return policy.Misspelt }

// policiesAt returns the policies that name a target, the oldest first.
func policiesAt(w World, namespace string, target Ref) []Object {
	return slices.DeleteFunc(objectsOf(w, RoutePolicy), func(p Object) bool {
		return p.Namespace != namespace || !slices.Contains(p.Targets, target)
	})
}

// policiesOf returns the policies of a rule by target, from the Gateway's to its own.
func policiesOf(w World, a attached) [][]Object {
	return [][]Object{
		policiesAt(w, a.gateway.Namespace, Ref{Kind: Gateway, Name: a.gateway.Name}),
		policiesAt(w, a.gateway.Namespace, Ref{Kind: Gateway, Name: a.gateway.Name, Section: a.listener.Name}),
		policiesAt(w, a.route.Namespace, Ref{Kind: a.route.Kind, Name: a.route.Name}),
		policiesAt(w, a.route.Namespace, Ref{Kind: a.route.Kind, Name: a.route.Name, Section: a.rule.Name}),
	}
}

// defaultsOf merges defaults: for each key the most specific, and at one target that of the older policy.
func defaultsOf(byTarget [][]Object) Guard {
	var g Guard
	setsAuth := func(p Object) bool { return p.Defaults != nil && (p.Defaults.Auth != "" || needsCaller(*p.Defaults)) }
	for target, policies := range byTarget {
		moreSpecific := slices.Concat(byTarget[target+1:]...)
		for i, p := range slices.Backward(policies) {
			replaced := slices.ContainsFunc(slices.Concat(moreSpecific, policies[:i]), setsAuth)
			switch {
			case p.Defaults == nil:
			case p.Defaults.Auth == "none" && !replaced:
				g = withoutCaller(g)
			case needsCaller(*p.Defaults):
				g.Auth = "required" // unless the policy has its own
			}
			g = overlay(g, p.Defaults)
		}
	}
	return g
}

// guardsOf returns all that a caller must pass: every override, the widest first, and then the defaults.
func guardsOf(byTarget [][]Object) (guards []Guard) {
	for _, p := range slices.Concat(byTarget...) {
		if p.Overrides != nil {
			guards = append(guards, *p.Overrides)
		}
	}
	return append(guards, defaultsOf(byTarget))
}

// restrictionsOf returns what applies of guards while their change waits.
func restrictionsOf(guards []Guard) (restrictions []Guard) {
	for _, g := range guards {
		g.Auth = authOf(guards)
		g.CORS = nil
		g.TokenFrom = nil
		restrictions = append(restrictions, g)
	}
	return restrictions
}

var strictness = []string{"none", "optional", "required"}

// authOf returns the strictest auth of the guards. Without one, conditions for callers require a credential.
func authOf(guards []Guard) string {
	strictest := 0
	for _, g := range guards {
		if g.Auth == "" && needsCaller(g) {
			g.Auth = "required"
		}
		strictest = max(strictest, slices.Index(strictness, g.Auth))
	}
	return strictness[strictest]
}

// decideByPolicies lets a request pass a door if each of the guards does.
func decideByPolicies(d door, guards []Guard, r Request, c Caller) []Verdict {
	var first Guard // has each key of the first guard that has it
	for _, g := range slices.Backward(guards) {
		first = overlay(first, &g)
	}
	d.CORS = cmp.Or(first.CORS, d.CORS)
	var verdicts []Verdict
	for _, g := range guards {
		if cmp.Or(g.Authorizer, first.Authorizer) != first.Authorizer {
			return reject("two authorizers")
		}
		g.Auth = authOf(guards)
		g.TokenFrom = first.TokenFrom
		g.Authorizer = first.Authorizer
		g.CORS = d.CORS
		d.Guard = g
		verdicts = d.decide(r, c)
		if !Reaches(verdicts) {
			break
		}
	}
	if first.Allow != "" && authOf(guards) == "none" { // a rule about the caller may then be invalid
		verdicts = append(verdicts, reject("allow without auth")...)
	}
	return verdicts
}

func needsCaller(g Guard) bool {
	return g.Require != nil || g.Tenants != nil || g.Tiers != nil || g.TokenFrom != nil
}

func withoutCaller(g Guard) Guard {
	return Guard{Auth: g.Auth, IP: g.IP, CORS: g.CORS, Authorizer: g.Authorizer, Allow: g.Allow, HTTPSOnly: g.HTTPSOnly}
}

// overlay returns g with the keys that top has.
func overlay(g Guard, top *Guard) Guard {
	if top == nil {
		return g
	}
	return Guard{
		Auth:       cmp.Or(top.Auth, g.Auth),
		Require:    listOr(top.Require, g.Require),
		Tenants:    listOr(top.Tenants, g.Tenants),
		Tiers:      listOr(top.Tiers, g.Tiers),
		TokenFrom:  listOr(top.TokenFrom, g.TokenFrom),
		IP:         cmp.Or(top.IP, g.IP),
		CORS:       cmp.Or(top.CORS, g.CORS),
		Authorizer: cmp.Or(top.Authorizer, g.Authorizer),
		Allow:      cmp.Or(top.Allow, g.Allow),
		HTTPSOnly:  top.HTTPSOnly || g.HTTPSOnly,
	}
}

func listOr(first, second []string) []string {
	if first != nil {
		return first
	}
	return second
}

// lacks reports whether a policy's default is not among the merged ones.
func lacks(merged Guard, policy Object) bool {
	return !reflect.DeepEqual(overlay(merged, policy.Defaults), merged)
}
