package quota

import (
	"cmp"
	"io"
	"log/slog"
	"math"
	"net/http"

	"sluice/conf"
	"sluice/internal/decimal"
	"sluice/internal/memory"
	"sluice/limiter"
	"sluice/proxy/body"
	"sluice/proxy/meter"
	"sluice/proxy/reject"
	"sluice/proxy/wire/coding"
	"sluice/proxy/wire/envelope"
	"sluice/telemetry"
)

// routeMeter measures the cost of a route's requests in their responses.
type routeMeter struct {
	*meter.Meter
	cost *conf.Cost
	unit conf.Unit

	missing, unpriced telemetry.Throttle // of warnings
}

// metering is the state of a request whose cost comes from its response.
type metering struct {
	*meter.Reading
	admitted bool       // the limits have admitted the request
	released bool       // its holds have ended
	settled  int64      // steps of the cost that the limits have been charged
	cost     meter.Cost // once the request has ended
}

// scaleTo returns how many steps of the limit p one step of the route's cost is. A budget over several routes has the
// most decimals that any of them has.
func (m *routeMeter) scaleTo(p *rateLimit) int64 {
	return int64(math.Pow10(max(0, int(p.unit.Decimals)-int(m.unit.Decimals))))
}

// stepsUnder returns steps of the route's cost as steps of the limit p.
func (m *routeMeter) stepsUnder(p *rateLimit, steps int64) int64 {
	return min(steps, limiter.MaxRequests+1) * m.scaleTo(p)
}

// meterRequest returns the request's head as the meter needs it.
func (r *Receipt) meterRequest(req Request) meter.Request {
	return meter.Request{
		Caller: r.caller.Hash(), Method: req.Method, Path: req.Head.Path, Upgrade: req.Head.Field("Upgrade") != nil,
	}
}

// maxPrompt is how much of a request to a language model is read before it is admitted.
const maxPrompt = 4 << 20

// beginMetering reads the parts of a request from which its cost is estimated.
func (r *Receipt) beginMetering(req Request) *reject.Rejection {
	in, h := r.meterRequest(req), req.Head.HTTP.Header
	if r.route.meter.ReadsPrompt() && body.Exists(req.Head.HTTP) {
		prompt, err := readPrompt(h, req.Body)
		if err != nil {
			r.forgetCharges()
			return reject.UnreadBody(err)
		}
		r.now = limiter.Now() // the client may have taken long
		if len(prompt) > 0 && body.MayBeJSONObject(prompt) {
			in.Body, in.Length = prompt, req.Head.HTTP.ContentLength
		}
	}
	r.metering = &metering{Reading: r.route.meter.Begin(in)}
	if len(in.Body) > maxPrompt && coding.Of(h) == coding.Identity {
		req.Body.Filter(&promptTap{to: r.metering.WholePrompt()})
	}
	return nil
}

// promptTap shows the meter a long prompt while it is forwarded.
type promptTap struct {
	io.Reader
	to io.Writer
}

// SetSource implements [body.Filter].
func (t *promptTap) SetSource(source io.Reader) { t.Reader = io.TeeReader(source, t.to) }

// readPrompt returns the content of a body that may be JSON, or its beginning.
func readPrompt(h http.Header, b *body.Request) ([]byte, error) {
	if envelope.Declared(h) { // its client may wait for a response before it sends anything
		return b.Bytes(), nil
	}
	wanted := body.MayBeJSONObject
	if coding.Of(h) != coding.Identity {
		wanted = nil
	}
	if _, err := b.ReadPrefix(maxPrompt, wanted); err != nil {
		return nil, err
	}
	content, err := b.Content(maxPrompt)
	if err == memory.ErrShort {
		return nil, err
	}
	return content, nil // one that is too large when decompressed tells nothing
}

// addHolds makes the charges whose cost comes from the response hold an estimate. A request that is known to cost
// nothing needs no tokens, so a spent budget admits it.
func (r *Receipt) addHolds() {
	m := r.route.meter
	for i, p := range r.charged[:r.numCharges] {
		ch := &r.charges[i]
		switch {
		case !r.route.priceUnder(p).metered:
		case r.metering.Free():
			ch.Cost, ch.Hold = 0, limiter.NewHold(0, false)
		default:
			steps, whole := r.metering.Hold(ch.Rule.Limit() / m.scaleTo(p))
			ch.Hold = limiter.NewHold(m.stepsUnder(p, steps), whole)
		}
	}
}

// MeterResponse shows the head of the service's response to the meter, before anything changes it. It returns the
// writer for a copy of the body, or nil.
func (r *Receipt) MeterResponse(status int, h http.Header) io.Writer {
	if r.metering == nil {
		return nil
	}
	tap := r.metering.Head(status, h)
	if steps, ok := r.metering.Said(); ok {
		r.showRemaining(steps)
	}
	return tap
}

// showRemaining makes the decision show the remaining quota after a cost of so many steps, in place of the hold.
func (r *Receipt) showRemaining(steps int64) {
	d := &r.decision
	for i := range r.numCharges {
		q := &d.Quotas[i]
		if q.Held == 0 {
			continue
		}
		r.record.Held = cmp.Or(r.record.Held, decimal.Float(q.Held, r.charged[i].unit.Decimals))
		cost := r.route.meter.stepsUnder(r.charged[i], steps)
		q.Remaining, q.Held = min(max(0, q.Remaining+q.Held-cost), q.Limit), 0
		if i == d.Tightest {
			d.Remaining, r.record.Remaining = q.Remaining, q.Remaining
		}
	}
}

// chargeCost charges and records the cost of the request, however it has ended.
func (r *Receipt) chargeCost(o meter.Outcome) {
	rec, m := r.record, r.route.meter
	cost := r.metering.End(o)
	r.metering.cost = cost
	rec.Amount, rec.Unit = cost.Amount, m.unit.Name
	rec.Estimated = cost.Estimated
	if r.route.cost.metered {
		rec.Cost = cost.Steps
	}
	r.warnOf(&cost)
	if r.metering.admitted {
		r.showRemaining(cost.Steps)
		r.settleCost(cost.Steps - r.metering.settled)
	}
}

// owesMeasured reports whether the tenant pays the cost that was measured for a request with metering.
func (r *Receipt) owesMeasured() bool { return !r.incomplete || r.metering.cost.Delivered }

// warnOf logs why a cost is not exact, so that the operator can change that.
func (r *Receipt) warnOf(cost *meter.Cost) {
	m, log := r.route.meter, r.limits.node.Log
	if cost.Missing {
		m.missing.Warn(log, "a response did not say its cost, which is estimated",
			slog.String("route", r.route.name), slog.String("from", m.cost.From),
			slog.String(telemetry.KeyRequestID, r.record.RequestID))
	}
	if cost.Unpriced != "" {
		m.unpriced.Warn(log, "a model is not among the prices, so its cost is a guess",
			slog.String("route", r.route.name), slog.String("model", cost.Unpriced),
			slog.String(telemetry.KeyRequestID, r.record.RequestID))
	}
}

// settleCost charges the limits so many steps of the route's cost. The first call ends the request's holds.
func (r *Receipt) settleCost(steps int64) {
	m, now := r.route.meter, limiter.Now()
	for i, p := range r.charged[:r.numCharges] {
		ch := r.charges[i]
		tookNothing := r.decision.WouldRefuse&(1<<i) != 0 // in shadow mode, because it did not fit
		if ch.Hold.ID == 0 || tookNothing {
			continue
		}
		if r.metering.released {
			ch.Cost, ch.Hold = 0, limiter.Hold{}
		}
		cost := m.stepsUnder(p, steps)
		if cost > 0 && !r.owesMeasured() && r.mayRefund(now, i, cost) {
			r.showRefund(i, cost)
			cost = 0
		}
		switch {
		case ch.Cost == 0 && cost == 0:
		case r.inTurns && r.turns[i].first.next != nil:
			pay := r.payment(i, ch, r.turns[i].held, cost)
			pay.owed = r.owesMeasured()
			r.turns[i].held = 0
			pay.settle(now)
		default:
			r.limiter.Settle(now, &ch, cost)
		}
	}
	r.metering.released = true
	r.metering.settled += steps
}
