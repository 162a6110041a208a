package quota

import (
	"cmp"
	"time"

	"sluice/conf"
	"sluice/proxy/meter"
	"sluice/proxy/outcome"
	"sluice/telemetry"
	"sluice/telemetry/usage"
)

// countUsage counts a finished request that had a route. It counts at its end, so that a long stream does not change
// an hour that is closed.
//
// A request has up to two costs: the one that its response has reported, and a fixed one that the quota has taken.
// They are billed if its outcome is charged. The reported one is also billed if it reached the client before a failure.
func (r *Receipt) countUsage() {
	rec := r.record
	quotaUnit := r.limits.catalog.Unit(conf.QuotaName).Name
	fixed := r.fixedCost()
	c := r.usageCell(cmp.Or(rec.Unit, quotaUnit))
	c.Counts = usage.Counts{Requests: 1, BytesIn: rec.BytesIn, BytesOut: rec.BytesOut}
	served := !r.refunds
	if r.endedBy == outcome.Rejection {
		c.Refused = 1
	} else if !served {
		c.Errors = 1
	}
	billsMeasured := r.metering != nil && r.owesMeasured()
	switch {
	case billsMeasured:
		c.Cost = usage.AmountOf(rec.Amount)
	case served && r.metering == nil:
		c.Cost.Whole = fixed
	}
	r.limits.node.Usage.Add(&c)

	switch {
	case !served:
		r.countDetail(usage.Detail{Kind: usage.DetailUnbilled, Unit: quotaUnit}, float64(fixed))
	case r.metering != nil:
		r.countAmount(fixedCellUnit(quotaUnit, rec.Unit), float64(fixed))
	}
	if billsMeasured {
		r.countCostDetails(&r.metering.cost)
	} else {
		r.countDetail(usage.Detail{Kind: usage.DetailUnbilled, Unit: rec.Unit}, rec.Amount)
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
	if rec.LimitResult == "" && r.refunds { // no limit has been charged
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

// usageCell returns the cell of a request that has ended or ends now, without numbers.
func (r *Receipt) usageCell(unit string) usage.Cell {
	rec := r.record
	duration := rec.Duration
	if duration == 0 {
		duration = time.Since(r.at)
	}
	return usage.Cell{
		Names: usage.Names{
			Tenant: r.chargedTenant(), Key: rec.KeyID, Route: r.route.name,
			Endpoint: cmp.Or(r.endpoint, rec.Operation, r.route.path), Unit: unit,
		},
		Start: (rec.Time.UnixNano() + int64(duration)) / 1e9,
	}
}
