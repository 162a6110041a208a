package quota

import (
	"cmp"
	"time"

	"sluice/conf"
	"sluice/internal/decimal"
	"sluice/internal/problem"
	"sluice/proxy/reject"
	"sluice/proxy/wire/header"
	"sluice/telemetry"
	"sluice/telemetry/trace"
)

// Receipt presents a decision: in the record, the headers, the text of a 429 and the trace. It moves no tokens.
type Receipt struct {
	request  *request
	decision decision

	// Storage for results, so that they need no allocation. Each is overwritten before it is used.
	fieldValues [4]string
	rejection   reject.Rejection
	exceeded    problem.Limit
	traces      []trace.Charge
}

// Conclude writes the decision into the record and the metrics, and returns the rejection if it is one.
func (r *Receipt) Conclude() *reject.Rejection {
	req, d := r.request, &r.decision
	l, result := d.tightest.payer, telemetry.LimitAdmit
	if !d.admitted {
		result = telemetry.LimitRefuse
	} else if d.wouldReject {
		result = req.resultIfOver()
	}
	req.recordResult(l.Name, l.metrics, result, d.zone.String())
	req.record.Remaining, req.record.Decimals = d.remaining, d.shownUnit().Decimals
	req.record.LimitKey = req.makerOf(d.tightest)
	if d.admitted {
		return nil
	}
	if q := &d.tightest.quota; !q.BurstRefused && !q.Unanswered {
		req.record.LimitSize = d.limit
	}
	return r.reject()
}

// shownUnit returns the unit of the decision's numbers. A burst counts requests.
func (d *decision) shownUnit() conf.Unit {
	if l := d.tightest.payer; l.Unit.Name != "" && !d.tightest.quota.BurstRefused {
		return l.Unit
	}
	return conf.Unit{}
}

// show takes a decision, and makes it show limits as they were sold, with corrections as a part of the used amount.
// Credits never come back, so they show when their limit does.
func (r *Receipt) show(made decision) {
	r.decision = made
	d := &r.decision
	for i := range d.lines {
		line := &d.lines[i]
		l, q := line.payer, &line.quota
		if l.Credit != nil {
			q.ResetAfter = line.renewsAfter
		}
		if l.closed {
			q.Limit, q.Remaining = l.size, 0
		} else if l.Corrected != 0 {
			q.Limit, q.Remaining = l.size, min(q.Remaining, l.size)
		}
		if line != d.tightest || q.BurstRefused {
			continue
		}
		d.limit, d.remaining = q.Limit, q.Remaining
		if l.Credit != nil {
			d.resetUnixSec = header.Seconds(time.Duration(r.request.now.UnixNS) + q.ResetAfter)
		}
	}
}

// showMeasured makes the decision show the remaining quota after a cost of so many steps, in place of the hold.
func (r *Receipt) showMeasured(steps int64) {
	req, d := r.request, &r.decision
	for i := range d.lines {
		l := &d.lines[i]
		if q := &l.quota; l.price.metered && q.Held != 0 {
			req.record.Held = cmp.Or(req.record.Held, decimal.Float(q.Held, l.payer.Unit.Decimals))
			r.showMore(l, q.Held-req.route.meter.stepsUnder(l.payer, steps))
			q.Held = 0
		}
	}
}

// showMore adds so many steps, which may be negative, to the remaining quota of a line.
func (r *Receipt) showMore(l *line, steps int64) {
	d, q := &r.decision, &l.quota
	q.Remaining = min(max(0, q.Remaining+steps), q.Limit)
	if l == d.tightest {
		d.remaining, r.request.record.Remaining = q.Remaining, q.Remaining
	}
}

func (r *Receipt) trace() []trace.Charge {
	d := &r.decision
	r.traces = r.traces[:0]
	for i := range d.lines {
		line := &d.lines[i]
		l, q := line.payer, &line.quota
		c := trace.Charge{
			Name: l.Name, Limit: q.Limit, Remaining: q.Remaining, ResetAfter: q.ResetAfter, Wait: q.Wait,
			BurstLimit: q.BurstLimit, BurstRemaining: q.BurstRemaining, BurstRefused: q.BurstRefused,
			Shadow: line.charge.Shadow, InHeaders: line == d.tightest && r.request.record.LimitResult != "",
			Zone: q.Zone.String(), Unit: l.Unit.Name, Decimals: l.Unit.Decimals,
			Reserve: l.Reserve, BillingDay: uint8(l.BillingDay), PerUser: l.IsPerUser(),
		}
		if l.Reserve == "" {
			c.Corrected = l.Corrected
		}
		r.traces = append(r.traces, c)
	}
	return r.traces
}
