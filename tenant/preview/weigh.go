package preview

import (
	"math"

	"sluice/conf"
	"sluice/telemetry/usage"
	"sluice/tenant/plan"
	"sluice/tenant/store"
)

// weigherOf returns how many steps the requests of a cell take from a tier's limit. It goes by billed costs, so
// rejected and refunded requests count for nothing.
func weigherOf(l *plan.Limit, routes []conf.Route) store.Weigh {
	// A route can bill a cost in the limit's unit that the limit does not count. A budget counts only measured costs,
	// and a limit of requests omits those with quota: false.
	omitted := map[string]bool{}
	for i := range routes {
		r := &routes[i]
		measured := l.Unit.Name != "" && r.MeteredCost().Counts().Name == l.Unit.Name
		outsideBudget := l.HasBudget() && !measured
		outsideQuota := !l.HasBudget() && measured && r.QuotaCost().From == ""
		if outsideBudget || outsideQuota {
			omitted[r.Name] = true
		}
	}
	fixedUnit := usage.Detail{Kind: usage.DetailFixed, Unit: l.Unit.Name}.CellUnit()
	stepsPerUnit := math.Pow10(int(l.Unit.Decimals))
	return func(c *usage.Cell) float64 {
		isCost := c.Unit == l.Unit.Name && !omitted[c.Route]
		isFixedCost := c.Unit == fixedUnit && !l.HasBudget()
		if (isCost || isFixedCost) && l.OfTier.Covers(c.Route) {
			return float64(c.Cost.Whole)*stepsPerUnit + math.Floor(float64(c.Cost.Nanos)*stepsPerUnit/1e9)
		}
		return 0
	}
}
