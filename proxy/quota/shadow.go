package quota

import (
	"strings"

	"sluice/limiter"
	"sluice/proxy/meter"
	"sluice/telemetry"
)

// Shadow limits have a transaction of their own, which is never decided and which no receipt sees. Its lines are listed
// when the enforced limits have admitted the request, and go to the [ShadowQueue] one by one when it has ended.

// listShadows adds a line for every shadow limit that applies to a request whose quotas are listed.
func (t *transaction) listShadows() {
	req := t.request
	if req.countsInTier() {
		for _, l := range req.plan.ofTier().shadows {
			t.addOfTier(l)
		}
	}
	if req.route.shadow != nil {
		t.addOfRoute(req.route.shadow, req.route.shadowCost)
	}
}

// prepareShadows lists the shadow limits of an admitted request, while it still has its snapshot and its headers.
func (a *Admission) prepareShadows(reading *meter.Reading) {
	a.shadows.listShadows()
	if len(a.shadows.lines) > 0 {
		a.shadows.addHolds(reading)
		a.bypassed = a.request.resultIfOver() == telemetry.LimitBypass
	}
}

// queueShadows passes the final cost of a request under each shadow limit to the queue.
func (a *Admission) queueShadows(b *Bill) {
	req, queue := &a.request, a.request.limits.node.Shadows
	if queue == nil {
		return
	}
	for i := range a.shadows.lines {
		l := &a.shadows.lines[i]
		c := &shadowCharge{
			charge: l.charge, cost: b.costUnder(l), at: limiter.Now(), bypassed: a.bypassed, source: req.sourceOf(l),
			requestID: strings.Clone(req.record.RequestID), start: req.start,
		}
		c.charge.Shadow = true
		if l.limit.IsPerUser() && !req.enroll(&queue.users, l.limit) {
			queue.drop(c, "the tenant has too many users to count")
		} else {
			queue.add(c)
		}
	}
}

// costUnder returns the cost that would replace the hold of a line, apart from the bound of refunds.
func (b *Bill) costUnder(l *line) int64 {
	cost, owed := l.price.tokens, b.outcome.Charged()
	if l.price.metered {
		cost, owed = b.meter.stepsUnder(l.limit, b.measured.Steps), b.owesMeasured()
	}
	if b.void || (!owed && l.refunds(b.outcome)) {
		return 0
	}
	return cost
}
