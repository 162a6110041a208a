package quota

import (
	"sluice/limiter"
	"sluice/proxy/body"
	"sluice/proxy/caller"
	"sluice/proxy/inbound"
	"sluice/proxy/inflight"
	"sluice/proxy/reject"
	"sluice/telemetry"
	"sluice/tenant/plan"
)

// Admission takes one request through its limits. It is used again after Reset, and must not be copied.
type Admission struct {
	request
	Receipt Receipt // of the last decision

	inFlight  []*inflight.Count // where the request counts as in flight
	unlimited bool              // over a limit of requests in flight in shadow mode, so it takes no quota
}

// Open begins the admission of a request. The caller is read when the request is charged.
func (a *Admission) Open(l *Limits, who *caller.Caller, rec *telemetry.Record, head *inbound.Head) {
	a.limits, a.limiter = l, l.node.Limiter
	a.caller, a.record = who, rec
	a.head = head
	a.at, a.now = head.Start, limiter.At(head.Start)
	a.Receipt.request = &a.request
}

// Reset makes a ready for the next request.
func (a *Admission) Reset() {
	a.request, a.unlimited = request{}, false
	a.Receipt.Forget()
	a.Receipt.clear()
}

// ChargeAddress charges the limit by address. Unlike the quotas, it is charged before credentials are checked, because
// it limits guessing.
func (a *Admission) ChargeAddress() *reject.Rejection {
	if a.limits.perAddress == nil {
		return nil
	}
	r := &a.Receipt
	r.add(a.limits.perAddress, price{tokens: 1}, protection, a.addressKey)
	if rej := a.countInFlight(); rej != nil || a.unlimited {
		return rej
	}
	r.decide(charge, &r.Decision)
	rej := r.Conclude()
	if rej == nil {
		r.clear() // the response shows the numbers of the quota
	}
	return rej
}

// Spent returns the receipt for a rejection if a limit is known to be used up with all its reserves, and else nil. It
// charges nothing. So a request need not be read or queued to learn that. method is the one that the service gets.
func (a *Admission) Spent(method string) *Receipt {
	if !a.hasQuotas() || a.unlimited || (a.route.meter != nil && a.route.meter.MayBeFree(a.forMeter(method))) {
		return nil
	}
	r := &a.Receipt
	r.list()
	r.addHolds(nil)
	if !r.decide((*limiter.Limiter).Refuses, &r.Decision) {
		r.clear()
		return nil
	}
	r.showAsSold()
	return r
}

// Waited says that the request has waited before it is charged. Quota may have come back meanwhile, or a new month
// begun.
func (a *Admission) Waited() {
	a.now = limiter.Now()
	a.Receipt.clear()
}

// Charge takes the request's cost from every limit that applies, or from none. The caller closes the payment, also that
// of a rejected request. A measured cost is estimated from the body, and from the method that the service gets.
func (a *Admission) Charge(method string, content *body.Request) (Payment, *reject.Rejection) {
	r := &a.Receipt
	if a.head.Preflight {
		return Payment{receipt: r}, nil
	}
	reading, err := a.beginReading(method, content)
	p := Payment{receipt: r, reading: reading}
	switch {
	case err != nil:
		r.clear()
		return p, reject.UnreadBody(err)
	case a.caller.IsSuperAdmin():
		a.recordResult(exemptName, a.limits.exempt, telemetry.LimitExempt, telemetry.ZoneGreen)
		return p, nil
	case a.unlimited:
		return p, nil
	}
	r.list()
	a.record.Cost = a.route.cost.tokens
	if len(r.lines) == 0 {
		return p, nil
	}
	r.addHolds(reading)
	r.decide(charge, &r.Decision)
	r.showAsSold()
	if r.Admitted {
		p.takeHolds()
	}
	return p, r.Conclude()
}

// exemptName is the name under which exempt requests are counted.
const exemptName = "exempt"

// Standing returns the receipt for the response. If the request has not come as far as the quotas, it reads them first.
func (a *Admission) Standing() *Receipt {
	r := &a.Receipt
	if r.listed || len(r.lines) > 0 || !a.hasQuotas() {
		return r
	}
	r.list()
	if a.limits.perAddress != nil && a.tenant == "" {
		r.add(a.limits.perAddress, price{}, protection, a.addressKey) // ChargeAddress has charged it
	}
	a.limiter.Peek(a.now, r.charges, &r.Decision)
	r.showAsSold()
	return r
}

// Limits returns the limits that Charge would charge. It charges nothing.
func (a *Admission) Limits() (limits []*plan.Limit) {
	t := transaction{request: &a.request}
	if a.hasQuotas() {
		t.list()
	}
	for _, l := range t.lines {
		limits = append(limits, l.limit.Limit)
	}
	return limits
}
