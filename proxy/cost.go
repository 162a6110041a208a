package proxy

import (
	"cmp"
	"log/slog"
	"reflect"

	"sluice/conf"
	"sluice/internal/decimal"
	"sluice/limiter"
	"sluice/proxy/body"
	"sluice/proxy/meter"
	"sluice/telemetry"
	"sluice/wire/coding"
	"sluice/wire/envelope"
)

// routeMeter measures the cost of a route's requests in their responses.
type routeMeter struct {
	*meter.Meter
	cost    *conf.Cost
	unit    conf.Unit
	missing telemetry.Throttle
}

// metering is the state of a request whose cost comes from its response.
type metering struct {
	*meter.Reading
	admitted bool // the limits have admitted the request
}

// compileUnits finds what the limits count. Tenants' own limits count what those of the configuration do.
func (c *compiler) compileUnits() {
	c.out.units = map[string]conf.Unit{}
	for i := range c.doc.Routes {
		r := &c.doc.Routes[i]
		if u := r.Cost.Counts(); u.Name != "" {
			c.out.units[tenantLimitName] = u
			c.out.units[keyLimitName] = u
			c.out.units[anonymousLimitName] = u
		}
		if u := r.LimitCost().Counts(); u.Name != "" {
			c.out.units[routeLimitPrefix+r.Name] = u
		}
	}
}

// compileCost sets what the requests of a route cost. A meter that has not changed stays, with what it has learned.
func (c *compiler) compileCost(r *conf.Route, out *route) {
	if r.RefusesEverybody() {
		return
	}
	out.cost, out.limitCost = compileCharge(&r.Cost), compileCharge(r.LimitCost())
	cost := &r.Cost
	if cost.From == "" {
		cost = r.LimitCost()
	}
	if cost.From == "" {
		return
	}
	for _, was := range c.g.live().routes {
		if was.meter != nil && was.name == r.Name && reflect.DeepEqual(was.meter.cost, cost) {
			out.meter = was.meter
			return
		}
	}
	out.meter = &routeMeter{Meter: meter.New(cost), cost: cost, unit: cost.Counts()}
}

// routeCost is what a request takes from a limit when it is admitted.
type routeCost struct {
	tokens  int64
	metered bool // tokens is the least that must be left; the response says the cost
}

func compileCharge(c *conf.Cost) routeCost {
	if c.From != "" {
		return routeCost{tokens: 1, metered: true}
	}
	return routeCost{tokens: c.Each}
}

// maxPrompt is how much of a request to a language model is read before it is admitted.
const maxPrompt = 4 << 20

// beginMetering reads what a request says about its cost.
func (req *request) beginMetering() *refusal {
	in := meter.Request{Caller: req.queueKey(), Method: req.serviceMethod()}
	if req.route.meter.ReadsPrompt() && body.Exists(req.r) {
		prompt, err := req.readPrompt()
		if err != nil {
			req.forgetCharges()
			return req.refuseBody(err)
		}
		req.now = limiter.Now() // the client may have taken long
		if len(prompt) > 0 && body.MayBeJSONObject(prompt) {
			in.Body, in.Length = prompt, req.r.ContentLength
		}
	}
	req.metering = &metering{Reading: req.route.meter.Begin(in)}
	return nil
}

// readPrompt returns the content of a body that may be JSON, or its beginning.
func (req *request) readPrompt() ([]byte, error) {
	if envelope.Declared(req.r.Header) { // its client may wait for a response before it sends anything
		return req.body.Bytes(), nil
	}
	wanted := body.MayBeJSONObject
	if coding.Of(req.r.Header) != coding.Identity {
		wanted = nil
	}
	if _, err := req.body.ReadPrefix(maxPrompt, wanted); err != nil {
		return nil, err
	}
	content, _ := req.body.Content(maxPrompt) // one that is too large when decompressed tells nothing
	return content, nil
}

// addHolds makes the charges whose cost comes from the response hold an estimate.
func (req *request) addHolds() {
	for i := range req.numCharges {
		cost, ch := req.route.cost, &req.charges[i]
		if req.limits[i].ofRoute {
			cost = req.route.limitCost
		}
		if cost.metered {
			ch.Hold = limiter.NewHold(req.metering.Hold(ch.Rule.Limit()))
		}
	}
}

// meterResponse shows the service's response to the meter, before anything changes it.
func (req *request) meterResponse() {
	req.in.Tap = req.metering.Head(req.in.Status, req.in.Header)
	if steps, ok := req.metering.Said(); ok {
		req.showRemaining(steps)
	}
}

// showRemaining makes the decision show what is left after a cost of so many steps, in place of what was held.
func (req *request) showRemaining(steps int64) {
	d := &req.decision
	for i := range req.numCharges {
		q := &d.Quotas[i]
		if q.Held == 0 {
			continue
		}
		req.record.Held = cmp.Or(req.record.Held, decimal.Float(q.Held, req.limits[i].unit.Decimals))
		q.Remaining, q.Held = min(max(0, q.Remaining+q.Held-steps), q.Limit), 0
		if i == d.Tightest {
			d.Remaining, req.record.Remaining = q.Remaining, q.Remaining
		}
	}
}

// chargeCost charges the limits what the request has cost, however it has ended, and records that.
func (g *Gateway) chargeCost(req *request) {
	rec, m := &req.record, req.route.meter
	cost := req.metering.End(meter.Outcome{
		Sent: rec.Attempts > 0, Complete: rec.Origin == originUpstream && rec.Error == "" && !req.abort,
		Left: rec.Status == statusClientClosed, Bytes: req.bytesOut, Trailer: req.in.Trailer,
	})
	rec.Amount, rec.Unit = cost.Amount, m.unit.Name
	rec.Estimated = cost.Estimated
	if req.route.cost.metered {
		rec.Cost = cost.Steps
	}
	if cost.Missing {
		m.missing.Warn(g.deps.Log, "a response did not say its cost, which is estimated",
			slog.String("route", req.route.name), slog.String("from", m.cost.From),
			slog.String(telemetry.KeyRequestID, rec.RequestID))
	}
	if !req.metering.admitted {
		return
	}
	req.showRemaining(cost.Steps)
	now := limiter.Now()
	for i := range req.numCharges {
		// In shadow mode, a request that would have been refused takes nothing.
		if ch := &req.charges[i]; ch.Hold.ID != 0 && req.decision.WouldRefuse&(1<<i) == 0 {
			g.deps.Limiter.Settle(now, ch, cost.Steps)
		}
	}
}
