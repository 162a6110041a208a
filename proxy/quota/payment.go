package quota

import (
	"io"
	"net/http"
	"time"

	"sluice/limiter"
	"sluice/proxy/meter"
	"sluice/proxy/outcome"
)

// Payment has what a request holds until its cost is final. The zero value is that of a request that was never charged.
// Only the request's goroutine uses it.
//
//	fixed cost     held ──End, or held too long──▶ used, or free again on every node
//	measured cost  held ──Close, or a response on a WebSocket──▶ the same
type Payment struct {
	request *request
	receipt *Receipt       // shows refunds and measured costs
	lines   []line         // nil: the limits have not admitted the request
	reading *meter.Reading // nil: the cost does not come from the response
	settled int64          // steps of the measured cost that a WebSocket has paid already

	state   state
	outcome outcome.Outcome // once it has ended
}

// state is how far a payment has come.
type state uint8

const (
	open       state = iota
	subscribed       // open, for a stream whose client waits for whatever may come
	ended
	voided
)

// maxHold is how long a subscription holds its fixed cost. It may stay open for days, and is charged after this time.
const maxHold = 10 * time.Minute

// takeHolds makes p the owner of what the limits hold for its admitted request.
func (p *Payment) takeHolds(lines []line) {
	p.lines = lines
	for i := range p.lines {
		l := &p.lines[i]
		ch := &l.charge
		switch {
		case ch.Hold.ID == 0, l.wouldReject: // a limit that is exceeded but not enforced is not charged
			l.price = price{}
		case l.price.metered:
			l.held = l.quota.Held
		default:
			l.held = ch.Cost
			if l.role != allowance {
				p.expire(l, min(ch.Rule.Window()/heldParts, maxHold))
			}
		}
	}
}

func (l *line) holdsFixed() bool { return !l.price.metered && l.held > 0 }

// expire uses the fixed cost of a line after some time, unless the request ends before.
func (p *Payment) expire(l *line, after time.Duration) {
	t := p.transfer(l, l.held, true)
	l.expiry = time.AfterFunc(after, func() {
		t.cell.Start = time.Now().Unix()
		t.run(limiter.Now())
	})
}

// BecomeStream makes the request keep only what it needs to settle the cost. Its limits are a part of the snapshot,
// which an open stream must not keep alive.
func (p *Payment) BecomeStream() {
	r := p.request
	r.limits = &Limits{node: r.limits.node, catalog: r.limits.catalog, tiers: r.limits.tiers}
	r.plan.limits = r.limits
	if r.record.Method != http.MethodGet || p.Ended() {
		return
	}
	p.state = subscribed
	for i := range p.lines {
		if l := &p.lines[i]; l.holdsFixed() {
			p.expire(l, maxHold)
		}
	}
}

// ReadsResponse reports whether the cost is read from the body of the response. The service should then be asked for a
// coding whose decoder is small, because a slow client keeps that decoder from other responses.
func (p *Payment) ReadsResponse() bool { return p.reading != nil && p.reading.ReadsBody() }

// MeterResponse shows the head of the service's response to the meter, before anything changes it. It returns the
// writer for a copy of the body, or nil.
func (p *Payment) MeterResponse(status int, h http.Header) io.Writer {
	if p.reading == nil {
		return nil
	}
	tap := p.reading.Head(status, h)
	if steps, ok := p.reading.Said(); ok {
		p.receipt.showMeasured(steps)
	}
	return tap
}

// End says how the exchange has ended, and uses or refunds the fixed cost. Only the first call counts. It is best made
// before the client has the response, whose retry then finds the tokens.
func (p *Payment) End(o outcome.Outcome) {
	if p.Ended() {
		return
	}
	if p.state == subscribed && time.Since(p.request.start) >= maxHold {
		o.By = outcome.Response
	}
	p.state, p.outcome = ended, o
	for i := range p.lines {
		if l := &p.lines[i]; l.holdsFixed() {
			p.settle(l, l.held, o.Charged())
		}
	}
}

// Ended reports whether End or Void was called.
func (p *Payment) Ended() bool { return p.state >= ended }

// Void ends a [Returnable] request that has had no effect. It goes back to all limits, and is not usage.
func (p *Payment) Void() {
	p.state, p.outcome = voided, outcome.Outcome{By: outcome.Unsent}
	p.giveBack(func(role) bool { return true })
}

// ReturnMessage gives a [Returnable] request back to the limit of its kind of message.
func (p *Payment) ReturnMessage() { p.giveBack(func(r role) bool { return r == ofMessage }) }

func (p *Payment) giveBack(to func(role) bool) {
	for i := range p.lines {
		if l := &p.lines[i]; l.holdsFixed() && to(l.role) {
			p.settle(l, 0, false)
		}
	}
}

// Close settles all that a finished request still holds. Without an earlier End, it counts as served.
func (p *Payment) Close(o meter.Outcome) Bill {
	p.End(outcome.Outcome{By: outcome.Response})
	b := Bill{outcome: p.outcome, void: p.state == voided}
	if p.reading != nil {
		b.meter, b.measured = p.request.route.meter, p.reading.End(o)
		p.reading = nil
		p.receipt.showMeasured(b.measured.Steps)
		p.settleMeasured(b.measured.Steps-p.settled, b.owesMeasured())
	}
	return b
}

// settleMeasured charges the limits so many steps of the route's cost.
func (p *Payment) settleMeasured(steps int64, owed bool) {
	p.settled += steps
	for i := range p.lines {
		if l := &p.lines[i]; l.price.metered {
			p.settle(l, p.request.route.meter.stepsUnder(l.payer, steps), owed)
		}
	}
}

// settle replaces the hold of a line by a cost, or refunds that. Every hold that has not expired ends here, and the
// line forgets it.
func (p *Payment) settle(l *line, cost int64, owed bool) {
	ch := &l.charge
	expired := l.expiry != nil && !l.expiry.Stop()
	if expired || (ch.Cost == 0 && cost == 0) {
		return
	}
	now, shown := limiter.Now(), l.held
	if l.price.metered {
		shown = cost // see showMeasured
	}
	if cost > 0 && !owed && l.refunds(p.outcome) && p.mayRefund(now, l.limit, cost) {
		cost = 0
	}
	if cost < shown {
		p.receipt.showMore(l, shown)
	}
	if l.limit.next == nil || (l.payer == l.limit && cost <= l.held) { // no reserve is concerned
		p.request.limiter.Settle(now, ch, cost)
	} else {
		t := p.transfer(l, cost, owed)
		t.run(now)
	}
	l.held = 0
	*ch = limiter.Charge{Rule: ch.Rule, Key: ch.Key, Shadow: ch.Shadow}
}
