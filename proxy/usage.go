package proxy

import (
	"cmp"

	"sluice/proxy/meter"
	"sluice/telemetry"
	"sluice/telemetry/usage"
)

// countUsage counts a finished request that had a route. It counts at its end, so that a long stream does not change
// an hour that is closed.
//
// A request has up to two costs: what its response has said, and a fixed one that the quota has taken. They are billed
// only if the request was served.
func (g *Gateway) countUsage(req *request) {
	rec := &req.record
	quotaUnit := req.snapshot.units[tenantLimitName].Name
	fixed := req.fixedCost()
	c := req.usageCell(cmp.Or(rec.Unit, quotaUnit))
	c.Counts = usage.Counts{Requests: 1, BytesIn: rec.BytesIn, BytesOut: rec.BytesOut}
	switch {
	case req.hasFailed():
		c.Errors = 1
	case req.wasRefused():
		c.Refused = 1
	case req.metering != nil:
		c.Cost = usage.AmountOf(rec.Amount)
	default:
		c.Cost.Whole = fixed
	}
	g.deps.Usage.Add(&c)

	switch {
	case !req.wasServed():
		g.countDetail(req, usage.Detail{Kind: usage.DetailUnbilled, Unit: quotaUnit}, float64(fixed))
		g.countDetail(req, usage.Detail{Kind: usage.DetailUnbilled, Unit: rec.Unit}, rec.Amount)
	case req.metering != nil:
		g.countAmount(req, fixedCellUnit(quotaUnit, rec.Unit), float64(fixed))
		g.countCostDetails(req, &req.metering.cost)
	}
	if req.inTurns {
		g.countFixedReserves(req)
	}
}

// fixedCellUnit returns the unit of the cell for the fixed cost of a request that has a measured cost, too. Reports add
// up the costs of one unit, and the sum of these two would be neither what the quota nor what the budget has counted.
func fixedCellUnit(quotaUnit, measuredUnit string) string {
	if cmp.Or(quotaUnit, usage.PlainUnit) == measuredUnit {
		return usage.Detail{Kind: usage.DetailFixed, Unit: quotaUnit}.CellUnit()
	}
	return quotaUnit
}

// hasFailed reports whether a finished request ended with 5xx, or its client left before any response.
func (req *request) hasFailed() bool {
	gaveUp := req.record.Status == statusClientClosed && !req.wroteHead
	return req.record.Status >= 500 || gaveUp
}

// wasRefused reports whether the gateway has rejected a finished request that has not failed.
func (req *request) wasRefused() bool {
	rec := &req.record
	isRejection := rec.Status >= 400 && rec.Status != statusClientClosed
	return isRejection && rec.Origin != originUpstream && rec.Origin != originDirect
}

// wasServed reports whether a finished request is one that its tenant pays for.
func (req *request) wasServed() bool { return !req.hasFailed() && !req.wasRefused() }

// fixedCost returns what the quota has taken for a finished request, unless that came from the response.
func (req *request) fixedCost() int64 {
	rec := &req.record
	if req.route.cost.metered || rec.LimitResult == telemetry.LimitRefuse {
		return 0
	}
	if rec.LimitResult == "" && !req.wasServed() { // no limit has been charged
		return 0
	}
	return rec.Cost
}

// countCostDetails counts which part of a served request's cost is estimated, and the tokens of its models.
func (g *Gateway) countCostDetails(req *request, cost *meter.Cost) {
	unit := req.record.Unit
	if cost.Estimated {
		g.countDetail(req, usage.Detail{Kind: usage.DetailEstimatedRequests}, 1)
		g.countDetail(req, usage.Detail{Kind: usage.DetailEstimated, Unit: unit}, cost.Estimate)
	}
	for _, m := range cost.Models {
		g.countDetail(req, usage.Detail{Kind: usage.DetailModelCost, Unit: unit, Model: m.Name}, m.Amount)
		g.countDetail(req, usage.Detail{Kind: usage.DetailInput, Model: m.Name}, m.Input)
		g.countDetail(req, usage.Detail{Kind: usage.DetailCacheRead, Model: m.Name}, m.CacheRead)
		g.countDetail(req, usage.Detail{Kind: usage.DetailCacheWrite, Model: m.Name}, m.CacheWrite)
		g.countDetail(req, usage.Detail{Kind: usage.DetailOutput, Model: m.Name}, m.Output)
	}
}

func (g *Gateway) countDetail(req *request, d usage.Detail, amount float64) {
	if amount > 0 {
		g.countAmount(req, d.CellUnit(), amount)
	}
}

// countAmount counts an amount of a finished request in a cell without requests.
func (g *Gateway) countAmount(req *request, cellUnit string, amount float64) {
	if amount == 0 {
		return
	}
	c := req.usageCell(cellUnit)
	c.Cost = usage.AmountOf(amount)
	g.deps.Usage.Add(&c)
}

// usageCell returns the cell of a finished request, without numbers.
func (req *request) usageCell(unit string) usage.Cell {
	rec := &req.record
	return usage.Cell{
		Names: usage.Names{
			Tenant: req.chargedTenant(), Key: rec.KeyID, Route: req.route.name,
			Endpoint: cmp.Or(rec.Operation, req.route.path), Unit: unit,
		},
		Start: (rec.Time.UnixNano() + int64(rec.Duration)) / 1e9,
	}
}
