package proxy

import (
	"cmp"

	"sluice/telemetry/usage"
)

// countUsage counts a finished request that had a route. It counts at its end, so that a long stream does not change
// an hour that is closed.
func (g *Gateway) countUsage(req *request) {
	rec := &req.record
	c := req.usageCell(rec.Unit)
	c.Counts = usage.Counts{Requests: 1, BytesIn: rec.BytesIn, BytesOut: rec.BytesOut}
	switch {
	case rec.Status >= 500:
		c.Errors = 1
	case rec.Status >= 400 && rec.Status != statusClientClosed &&
		rec.Origin != originUpstream && rec.Origin != originDirect:
		c.Refused = 1
	}
	switch {
	case rec.Unit != "":
		c.Cost = usage.AmountOf(rec.Amount)
	case c.Refused == 0:
		c.Cost.Whole = rec.Cost
	}
	g.deps.Usage.Add(&c)
	if req.inTurns {
		g.countFixedReserves(req)
	}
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
