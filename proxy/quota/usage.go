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

// Bill is the result of a payment.
type Bill struct {
	outcome  outcome.Outcome
	void     bool
	meter    *routeMeter // nil: nothing was measured
	measured meter.Cost
}

// owesMeasured reports whether the tenant pays a measured cost.
func (b *Bill) owesMeasured() bool {
	return b.meter != nil && (b.outcome.ChargedAsMeasured() || b.measured.Delivered)
}

// Book writes the bill of a finished request into its record, and counts its usage and its hits of limits.
func (a *Admission) Book(b Bill) {
	req, rec := &a.request, a.request.record
	a.queueShadows(&b)
	a.recordUserHit()
	if b.void {
		rec.Cost = 0
		return
	}
	if a.transaction.listed && rec.LimitResult != "" {
		rec.Cost = req.route.cost.tokens
	}
	if b.meter != nil {
		rec.Amount, rec.Unit = b.measured.Amount, b.meter.unit.Name
		rec.Estimated = b.measured.Estimated
		if req.route.cost.metered {
			rec.Cost = b.measured.Steps
		}
		req.warnOf(&b.measured)
	}
	if req.limits.node.Usage != nil && req.route != nil && !req.route.unbilled {
		req.countUsage(&b)
	}
}

// countUsage counts a finished request that had a route. It counts at its end, so that a long stream does not change
// an hour that is closed.
//
// A request has up to two costs: the one that its response has reported, and a fixed one that the quota has taken.
// They are billed if its outcome is charged. The reported one is also billed if it reached the client before a failure.
func (r *request) countUsage(b *Bill) {
	rec := r.record
	quotaUnit := r.limits.catalog.Unit(conf.QuotaName).Name
	fixed, served := rec.Cost, b.outcome.Charged()
	tookNothing := rec.LimitResult == telemetry.LimitRefuse || (rec.LimitResult == "" && !served)
	if r.route.cost.metered || tookNothing {
		fixed = 0
	}
	c := r.usageCell(cmp.Or(rec.Unit, quotaUnit))
	c.Counts = usage.Counts{Requests: 1, BytesIn: rec.BytesIn, BytesOut: rec.BytesOut}
	if b.outcome.By == outcome.Rejection {
		c.Refused = 1
	} else if !served {
		c.Errors = 1
	}
	switch {
	case b.owesMeasured():
		c.Cost = usage.AmountOf(rec.Amount)
	case served && b.meter == nil:
		c.Cost.Whole = fixed
	}
	r.limits.node.Usage.Add(&c)

	switch {
	case !served:
		r.countDetail(usage.Detail{Kind: usage.DetailUnbilled, Unit: quotaUnit}, float64(fixed))
	case b.meter != nil:
		r.countAmount(fixedCellUnit(quotaUnit, rec.Unit), float64(fixed))
	}
	if b.owesMeasured() {
		r.countCostDetails(&b.measured)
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

// countCostDetails counts which part of a billed cost is estimated, and the tokens of its models.
func (r *request) countCostDetails(cost *meter.Cost) {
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

func (r *request) countDetail(d usage.Detail, amount float64) {
	if amount > 0 {
		r.countAmount(d.CellUnit(), amount)
	}
}

// countAmount counts an amount of a finished request in a cell without requests.
func (r *request) countAmount(cellUnit string, amount float64) {
	if amount == 0 {
		return
	}
	c := r.usageCell(cellUnit)
	c.Cost = usage.AmountOf(amount)
	r.limits.node.Usage.Add(&c)
}

// usageCell returns the cell of a request that has ended or ends now, without numbers.
func (r *request) usageCell(unit string) usage.Cell {
	rec := r.record
	duration := rec.Duration
	if duration == 0 {
		duration = time.Since(r.start)
	}
	return usage.Cell{
		Names: usage.Names{
			Tenant: r.caller.Tenant, Key: rec.KeyID, Route: r.route.name,
			Endpoint: cmp.Or(r.endpoint, rec.Operation, r.route.path), Unit: unit,
		},
		Start: (rec.Time.UnixNano() + int64(duration)) / 1e9,
	}
}
