package firewall

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"

	"sluice/waf/crs"
)

// Rules are the policies of all routes of one configuration. They are immutable. The zero value has no routes.
type Rules struct {
	routes []namedPolicies         // in the order of the configuration
	usual  [numOver]*routePolicies // which the routes without settings of their own share; nil: there is none

	// A rule set that could not be built is nil.
	byFingerprint map[string]*crs.RuleSet // of their profiles, which covers the content of files
	byProfile     map[string]*crs.RuleSet // the same rule sets, by the keys of their profiles
	gates         *gates
	files         crs.Files
}

type namedPolicies struct {
	name string
	*routePolicies
}

type routePolicies struct {
	all      Policy
	byTenant map[string]Policy // where they differ
}

// Policy returns the policy of a route, by its index in the configuration. tenant may be empty.
func (r *Rules) Policy(route int, tenant string) Policy {
	policies := r.routes[route].routePolicies
	if len(policies.byTenant) > 0 && tenant != "" {
		if own, ok := policies.byTenant[tenant]; ok {
			return own
		}
	}
	return policies.all
}

// CloseUnused closes the rule sets that the rules which replace r do not use.
func (r *Rules) CloseUnused(next *Rules) {
	for key, set := range r.byFingerprint {
		if set != nil && next.byFingerprint[key] != set {
			set.Close()
		}
	}
}

// Rule is a rule that detects something, on at least one route.
type Rule struct {
	crs.Rule
	Family string
}

// List returns the rules of all rule sets, sorted by id.
func (r *Rules) List() []Rule {
	all := map[int]Rule{}
	for _, set := range r.byFingerprint {
		if set == nil {
			continue
		}
		for _, rule := range set.Finding() {
			all[rule.ID] = Rule{rule, set.Family(rule.ID)}
		}
	}
	return slices.SortedFunc(maps.Values(all), func(a, b Rule) int { return cmp.Compare(a.ID, b.ID) })
}

// CheckExclusion returns an error if no rule set has the rule, or a rule with the tag. It returns nil if there is no
// rule set, because nothing is inspected.
func (r *Rules) CheckExclusion(rule int, tag string) error {
	inspects := false
	for _, set := range r.byFingerprint {
		if set == nil {
			continue
		}
		if set.Knows(rule, tag) {
			return nil
		}
		inspects = true
	}
	switch {
	case !inspects:
		return nil
	case tag != "":
		return fmt.Errorf("no rule of the firewall has the tag %s", tag)
	}
	return errors.New("the firewall has no rule with this id")
}
