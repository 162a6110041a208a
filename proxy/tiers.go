package proxy

import (
	"fmt"
	"maps"
	"slices"

	"sluice/conf"
	"sluice/telemetry"
)

// TierWarnings returns where the tiers of the configuration in force do not apply as its author may expect.
func (g *Gateway) TierWarnings() (warnings conf.Problems) {
	snap := g.live()
	warn := func(path, message, hint string) {
		warnings = append(warnings, conf.Problem{
			Position: snap.doc.Pos(path), Path: path, Severity: conf.SeverityWarning, Message: message, Hint: hint,
		})
	}
	for _, err := range g.missingTiers(snap) {
		warn("tiers", err.Error(), "")
	}
	for _, name := range slices.Sorted(slices.Values(snap.limits.OverriddenTiers)) {
		warn("tiers."+name, "has no effect, because an operator has given this tier other limits",
			"to use those of the file, run sluice tier delete "+name)
	}
	return warnings
}

// TierTrouble returns the tiers that tenants have and that do not exist, or nil.
func (g *Gateway) TierTrouble() error { return telemetry.Troubles(g.missingTiers(g.live())...) }

// missingTiers returns an error for each tier whose tenants have the default tier, because it does not exist. A token
// may name an unknown tier on purpose, so tokens count only for a tier that this process has had.
func (g *Gateway) missingTiers(snap *snapshot) (list []error) {
	d := &snap.callers.Directory
	tenants := map[string]int{}
	maps.Copy(tenants, d.SetTiers)
	for name := range g.removedTiers.Range {
		tier := name.(string)
		if d.Tiers[tier] {
			continue
		}
		if n := g.tenantsByTokens(snap, tier); n > 0 {
			tenants[tier] += n
		} else {
			g.removedTiers.Delete(name)
		}
	}
	for _, tier := range slices.Sorted(maps.Keys(tenants)) {
		if d.Tiers[tier] {
			continue
		}
		who := fmt.Sprintf("%d tenants have", tenants[tier])
		if tenants[tier] == 1 {
			who = "1 tenant has"
		}
		list = append(list, fmt.Errorf("%s the tier %s, which does not exist, so the default tier %s applies: add the "+
			"tier again, or change it in the tenants' settings or tokens", who, tier, d.DefaultTier))
	}
	return list
}

// tenantsByTokens returns how many tenants have a tier because their newest token names it.
func (g *Gateway) tenantsByTokens(snap *snapshot, tier string) (n int) {
	for id, claimed := range g.claims.All() {
		if claimed.Tier.Value != tier {
			continue
		}
		if standing, _ := snap.callers.Standings.Get(id); standing.Tier() == "" {
			n++
		}
	}
	return n
}
