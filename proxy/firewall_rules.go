package proxy

import (
	"cmp"
	"maps"
	"slices"

	"sluice/waf/crs"
)

// FirewallRule is a rule that detects something, on at least one route.
type FirewallRule struct {
	crs.Rule
	Family string
}

// FirewallRules returns the rules of all current rule sets, sorted by id.
func (g *Gateway) FirewallRules() []FirewallRule {
	all := map[int]FirewallRule{}
	for _, e := range g.live().ruleSets {
		if e == nil {
			continue
		}
		for _, r := range e.Finding() {
			all[r.ID] = FirewallRule{r, e.Family(r.ID)}
		}
	}
	return slices.SortedFunc(maps.Values(all), func(a, b FirewallRule) int { return cmp.Compare(a.ID, b.ID) })
}
