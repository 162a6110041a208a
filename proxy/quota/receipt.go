package quota

import (
	"cmp"
	"time"

	"sluice/conf"
	"sluice/internal/decimal"
	"sluice/internal/problem"
	"sluice/limiter"
	"sluice/proxy/reject"
	"sluice/proxy/wire/header"
	"sluice/telemetry"
	"sluice/telemetry/trace"
)

// Receipt is a transaction with the limiter's decision about it. Its methods present that, and move no tokens.
type Receipt struct {
	transaction
	limiter.Decision

	// Storage for results, so that they need no allocation. Each is overwritten before it is used.
	fieldValues [4]string
	rejection   reject.Rejection
	exceeded    problem.Limit
	traces      []trace.Charge
}

// Conclude writes the decision into the record and the metrics, and returns the rejection if it is one.
func (r *Receipt) Conclude() *reject.Rejection {
	l, result := r.lines[r.Tightest].payer, telemetry.LimitAdmit
	if !r.Admitted {
		result = telemetry.LimitRefuse
	} else if r.WouldRefuse != 0 {
		result = r.resultIfOver()
	}
	r.recordResult(l.Name, l.metrics, result, r.Zone.String())
	r.record.Remaining, r.record.Decimals = r.Remaining, r.shownUnit().Decimals
	r.record.LimitKey = r.makerOf(r.Tightest)
	if r.Admitted {
		return nil
	}
	return r.reject()
}

func (r *request) recordResult(limit string, metrics *telemetry.LimitMetrics, result, zone string) {
	r.record.Limit = limit
	r.record.LimitResult, r.record.Zone = result, zone
	metrics.Decided(result, zone)
}

// makerOf returns the id of the key that has made the caller's key if line i has its limit, or else "".
func (r *Receipt) makerOf(i int) string {
	if r.lines[i].role != ofMaker {
		return ""
	}
	return r.caller.Key.Maker.Key
}

// shownUnit returns the unit of the decision's numbers. A burst counts requests.
func (r *Receipt) shownUnit() conf.Unit {
	if l := r.lines[r.Tightest].payer; l.Unit.Name != "" && !r.Quotas[r.Tightest].BurstRefused {
		return l.Unit
	}
	return conf.Unit{}
}

// showAsSold makes the decision show limits as they were sold, with corrections as a part of the used amount. Credits
// never come back, so they show when their limit does.
func (r *Receipt) showAsSold() {
	for i := range r.lines {
		l, q := r.lines[i].payer, &r.Quotas[i]
		if l.Credit != nil {
			q.ResetAfter = r.lines[i].renewsAfter
		}
		if l.closed {
			q.Limit, q.Remaining = l.size, 0
		} else if l.Corrected != 0 {
			q.Limit, q.Remaining = l.size, min(q.Remaining, l.size)
		}
		if i != r.Tightest || q.BurstRefused {
			continue
		}
		r.Limit, r.Remaining = q.Limit, q.Remaining
		if l.Credit != nil {
			r.ResetUnixSec = header.Seconds(time.Duration(r.now.UnixNS) + q.ResetAfter)
		}
	}
}

// showMeasured makes the decision show the remaining quota after a cost of so many steps, in place of the hold.
func (r *Receipt) showMeasured(steps int64) {
	for i := range r.lines {
		if l, q := &r.lines[i], &r.Quotas[i]; l.metered && q.Held != 0 {
			r.record.Held = cmp.Or(r.record.Held, decimal.Float(q.Held, l.payer.Unit.Decimals))
			r.showMore(i, q.Held-r.route.meter.stepsUnder(l.payer, steps))
			q.Held = 0
		}
	}
}

// showMore adds so many steps, which may be negative, to the remaining quota of line i.
func (r *Receipt) showMore(i int, steps int64) {
	q := &r.Quotas[i]
	q.Remaining = min(max(0, q.Remaining+steps), q.Limit)
	if i == r.Tightest {
		r.Remaining, r.record.Remaining = q.Remaining, q.Remaining
	}
}

// Trace returns the lines for a request trace. They are valid until the next call.
func (r *Receipt) Trace() []trace.Charge {
	r.traces = r.traces[:0]
	for i := range min(len(r.lines), r.N) {
		q, l := &r.Quotas[i], r.lines[i].payer
		c := trace.Charge{
			Name: l.Name, Limit: q.Limit, Remaining: q.Remaining, ResetAfter: q.ResetAfter, Wait: q.Wait,
			BurstLimit: q.BurstLimit, BurstRemaining: q.BurstRemaining, BurstRefused: q.BurstRefused,
			Shadow: r.charges[i].Shadow, InHeaders: i == r.Tightest && r.record.LimitResult != "",
			Zone: q.Zone.String(), Unit: l.Unit.Name, Decimals: l.Unit.Decimals,
			Reserve: l.Reserve, BillingDay: uint8(l.BillingDay),
		}
		if l.Reserve == "" {
			c.Corrected = l.Corrected
		}
		r.traces = append(r.traces, c)
	}
	return r.traces
}
