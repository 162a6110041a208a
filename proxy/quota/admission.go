package quota

import (
	"sluice/limiter"
	"sluice/proxy/body"
	"sluice/proxy/caller"
	"sluice/proxy/inbound"
	"sluice/proxy/inflight"
	"sluice/proxy/reject"
	"sluice/telemetry"
	"sluice/telemetry/trace"
	"sluice/tenant/plan"
)

// Admission takes one request through its limits. It is used again after Reset, and must not be copied.
type Admission struct {
	request     request
	transaction transaction
	receipt     Receipt // of the last decision

	shadows  transaction // see shadow.go
	bypassed bool        // a bypass would lift them

	inFlight  []*inflight.Count // where the request counts as in flight
	unlimited bool              // over a lifted limit of requests in flight, so it takes no quota
}

// Open begins the admission of a request. The caller is read when the request is charged.
func (a *Admission) Open(l *Limits, who *caller.Caller, rec *telemetry.Record, head *inbound.Head) {
	req := &a.request
	req.limits, req.limiter = l, l.node.Limiter
	req.caller, req.record = who, rec
	req.head = head
	req.start, req.now = head.Start, limiter.At(head.Start)
	a.transaction.request, a.receipt.request = req, req
	a.shadows.request = req
}

// Reset makes a ready for the next request.
func (a *Admission) Reset() {
	a.request, a.unlimited = request{}, false
	a.clear()
	a.shadows.clear()
}

// clear forgets the lines, and the decision about them.
func (a *Admission) clear() {
	a.transaction.clear()
	a.receipt.decision = decision{}
}

// UseRoute sets the route of the request, and that of another reading of it. Both may be nil.
func (a *Admission) UseRoute(rt, other *Route) { a.request.route, a.request.otherRoute = rt, other }

// TierName returns the name of the caller's tier, or nil. It outlives the request.
func (a *Admission) TierName() *string {
	t := a.request.plan.tier
	if t == nil { // the request has not come as far as the quotas
		t = a.request.limits.tiers[a.request.caller.Tier]
	}
	if t == nil {
		return nil
	}
	return &t.Name
}

// IsOverSharedLimit reports whether a limit that counts all callers together has rejected the request.
func (a *Admission) IsOverSharedLimit() bool { return a.request.overShared }

// ChargeAddress charges the limit by address. Unlike the quotas, it is charged before credentials are checked, because
// it limits guessing.
func (a *Admission) ChargeAddress() *reject.Rejection {
	req, t := &a.request, &a.transaction
	if req.limits.perAddress == nil {
		return nil
	}
	t.add(req.limits.perAddress, price{tokens: 1}, protection, req.addressKey)
	if rej := a.countInFlight(); rej != nil || a.unlimited {
		return rej
	}
	a.receipt.show(t.decide(charge))
	rej := a.receipt.Conclude()
	if rej == nil {
		a.clear() // the response shows the numbers of the quota
	}
	return rej
}

// Spent returns the receipt for a rejection if a limit is known to be used up with all its reserves, and else nil. It
// charges nothing. So a request need not be read or queued to learn that. method is the one that the service gets.
func (a *Admission) Spent(method string) *Receipt { return a.precheck(method, false) }

// PayBursts is Spent for a request that is about to wait. Unless it is rejected, it pays its bursts now, so that they
// count requests as they arrive, and not as a queue releases them. Charge takes the quotas, and any burst that is left.
func (a *Admission) PayBursts(method string) *Receipt { return a.precheck(method, true) }

func (a *Admission) precheck(method string, paysBursts bool) *Receipt {
	req, t := &a.request, &a.transaction
	if !req.hasQuotas() || a.unlimited {
		return nil
	}
	if req.route.meter != nil && req.route.meter.MayBeFree(req.forMeter(method)) {
		return nil
	}
	t.list()
	t.addHolds(nil)
	d := t.decide(refuseIfSpent)
	if d.lines == nil {
		if paysBursts {
			t.payBursts()
		}
		a.clear()
		return nil
	}
	a.receipt.show(d)
	return &a.receipt
}

// Waited says that the request has waited before it is charged. Quota may have come back meanwhile, or a new month
// begun.
func (a *Admission) Waited() {
	a.request.now = limiter.Now()
	a.clear()
}

// Charge takes the request's cost from every limit that applies, or from none. The caller closes the payment, also that
// of a rejected request. A measured cost is estimated from the body, and from the method that the service gets.
func (a *Admission) Charge(method string, content *body.Request) (Payment, *reject.Rejection) {
	req, t := &a.request, &a.transaction
	p := Payment{request: req, receipt: &a.receipt}
	if req.head.Preflight {
		return p, nil
	}
	reading, err := req.beginReading(method, content)
	p.reading = reading
	switch {
	case err != nil:
		a.clear()
		return p, reject.UnreadBody(err)
	case req.caller.IsSuperAdmin():
		req.recordResult(exemptName, req.limits.exempt, telemetry.LimitExempt, telemetry.ZoneGreen)
		return p, nil
	case a.unlimited:
		return p, nil
	}
	t.list()
	req.record.Cost = req.route.cost.tokens
	if len(t.lines) == 0 {
		a.prepareShadows(reading)
		return p, nil
	}
	t.addHolds(reading)
	a.receipt.show(t.decide(charge))
	if a.receipt.decision.admitted {
		p.takeHolds(t.lines)
		a.prepareShadows(reading)
	}
	return p, a.receipt.Conclude()
}

// exemptName is the name under which exempt requests are counted.
const exemptName = "exempt"

// Standing returns the receipt for the response. If the request has not come as far as the quotas, it reads them first.
func (a *Admission) Standing() *Receipt {
	req, t := &a.request, &a.transaction
	if t.listed || len(t.lines) > 0 || !req.hasQuotas() {
		return &a.receipt
	}
	t.list()
	if req.limits.perAddress != nil && req.plan.tenant == "" {
		t.add(req.limits.perAddress, price{}, protection, req.addressKey) // ChargeAddress has charged it
	}
	a.receipt.show(t.ask(peek))
	return &a.receipt
}

// Trace returns the lines of the last decision for a request trace. They are valid until the next call.
func (a *Admission) Trace() []trace.Charge { return a.receipt.trace() }

// Limits returns the limits that Charge would charge, and the shadow limits. It charges nothing.
func (a *Admission) Limits() (enforced, shadows []*plan.Limit) {
	t := transaction{request: &a.request}
	if a.request.hasQuotas() {
		t.list()
		t.listShadows()
	}
	for _, l := range t.lines {
		if l.limit.Shadow {
			shadows = append(shadows, l.limit.Limit)
		} else {
			enforced = append(enforced, l.limit.Limit)
		}
	}
	return enforced, shadows
}
