package quota

import (
	"cmp"

	"sluice/conf"
	"sluice/proxy/meter"
	"sluice/telemetry"
	"sluice/telemetry/usage"
)

// countUsage counts a finished request that had a route. It counts at its end, so that a long stream does not change
// an hour that is closed.
//
// A request has up to two costs: the one that its response has reported, and a fixed one that the quota has taken.
// They are billed if the request was served. The reported one is also billed if it reached the client before a failure.
func (r *Receipt) countUsage() {
	rec := r.record
	quotaUnit := r.limits.catalog.Unit(conf.QuotaName).Name
	fixed := r.fixedCost()
	c := r.usageCell(cmp.Or(rec.Unit, quotaUnit))
	c.Counts = usage.Counts{Requests: 1, BytesIn: rec.BytesIn, BytesOut: rec.BytesOut}
	switch r.result {
	case Failed, Abandoned:
		c.Errors = 1
	case Rejected:
		c.Refused = 1
	}
	served := r.result == Served
	billsMeasured := r.metering != nil && (served || r.metering.cost.Delivered)
	switch {
	case billsMeasured:
		c.Cost = usage.AmountOf(rec.Amount)
	case served:
		c.Cost.Whole = fixed
	}
	r.limits.node.Usage.Add(&c)

	switch {
	case !served:
		r.countDetail(usage.Detail{Kind: usage.DetailUnbilled, Unit: quotaUnit}, float64(fixed))
	case r.metering != nil:
		r.countAmount(fixedCellUnit(quotaUnit, rec.Unit), float64(fixed))
	}
	switch {
	case billsMeasured:
		r.countCostDetails(&r.metering.cost)
	case !served:
		r.countDetail(usage.Detail{Kind: usage.DetailUnbilled, Unit: rec.Unit}, rec.Amount)
	}
	if r.inTurns {
		r.countFixedReserves()
	}
}

// fixedCellUnit returns the unit of the cell for the fixed cost of a request that has a measured cost, too. Reports add
// up the costs of one unit, and the sum of these two would match neither the quota nor the budget.
func fixedCellUnit(quotaUnit, measuredUnit string) string {
	if cmp.Or(quotaUnit, usage.PlainUnit) == measuredUnit {
		return usage.Detail{Kind: usage.DetailFixed, Unit: quotaUnit}.CellUnit()
	}
	return quotaUnit
}

// fixedCost returns the tokens that the quota has taken for a finished request, unless the response set them.
func (r *Receipt) fixedCost() int64 {
	rec := r.record
	if r.route.cost.metered || rec.LimitResult == telemetry.LimitRefuse {
		return 0
	}
	if rec.LimitResult == "" && r.result != Served { // no limit has been charged
		return 0
	}
	return rec.Cost
}

// countCostDetails counts which part of a billed cost is estimated, and the tokens of its models.
func (r *Receipt) countCostDetails(cost *meter.Cost) {
	unit := r.record.Unit
	if cost.Estimated {
		r.countDetail(usage.Detail{Kind: usage.DetailEstimatedRequests}, 1)
		r.countDetail(usage.Detail{Kind: usage.DetailEstimated, Unit: unit}, cost.Estimate)
	}
	for _, m := range cost.Models {
		r.countDetail(usage.Detail{Kind: usage.DetailModelCost, Unit: unit, Model: m.Name}, m.Amount)
		r.countDetail(usage.Detail{Kind: usage.DetailInput, Model: m.Name}, m.Input)
		r.countDetail(usage.Detail{Kind: usage.DetailCacheRead, Model: m.Name}, m.CacheRead)
		r.countDetail(usage.Detail{Kind: usage.DetailCacheWrite, Model: m.Name}, m.CacheWrite)
		r.countDetail(usage.Detail{Kind: usage.DetailOutput, Model: m.Name}, m.Output)
	}
}

func (r *Receipt) countDetail(d usage.Detail, amount float64) {
	if amount > 0 {
		r.countAmount(d.CellUnit(), amount)
	}
}

// countAmount counts an amount of a finished request in a cell without requests.
func (r *Receipt) countAmount(cellUnit string, amount float64) {
	if amount == 0 {
		return
	}
	c := r.usageCell(cellUnit)
	c.Cost = usage.AmountOf(amount)
	r.limits.node.Usage.Add(&c)
}

// usageCell returns the cell of a finished request, without numbers.
func (r *Receipt) usageCell(unit string) usage.Cell {
	rec := r.record
	return usage.Cell{
		Names: usage.Names{
			Tenant: r.chargedTenant(), Key: rec.KeyID, Route: r.route.name,
			Endpoint: cmp.Or(r.endpoint, rec.Operation, r.route.path), Unit: unit,
		},
		Start: (rec.Time.UnixNano() + int64(rec.Duration)) / 1e9,
	}
}
