package quota

import (
	"net/netip"
	"strings"

	"sluice/limiter"
	"sluice/proxy/meter"
	"sluice/telemetry"
	"sluice/tenant/hits"
	"sluice/tenant/plan"
)

// Shadow limits have a transaction of their own, which is never decided and which no receipt sees. Its lines are listed
// when the enforced limits have admitted the request, and go to the [ShadowQueue] one by one when it has ended.

// listShadows adds a line for every shadow limit that applies to a request whose quotas are listed.
func (t *transaction) listShadows() {
	req := t.request
	if req.plan.tier != nil && req.chargedTenant() != "" {
		for _, l := range req.plan.ofTier().shadows {
			if !l.IsPerUser() {
				t.addOfTier(l)
			} else if req.route.cost.tokens > 0 {
				t.add(l, req.route.cost, protection, req.userKey)
			}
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
	if b.void || (l.role == allowance && !owed) {
		return 0
	}
	return cost
}

// recordUserHit records a request that a limit for each user has rejected.
func (a *Admission) recordUserHit() {
	req, l := &a.request, a.receipt.decision.tightest
	if l == nil || req.record.LimitResult != telemetry.LimitRefuse {
		return
	}
	if record := req.limits.node.Hits; record != nil && l.limit.IsPerUser() && !l.quota.Unanswered {
		record.Add(req.sourceOf(l), req.start)
	}
}

// sourceOf names the limit of a line, and whom it counts. It leaves out the value of a header, a cookie or a query
// parameter, which may be a secret.
func (r *request) sourceOf(l *line) hits.Source {
	s := hits.Source{
		Limit: l.limit.Name, Size: l.limit.amountText(), Mode: hits.Enforce, Tenant: strings.Clone(r.plan.tenant),
	}
	if l.limit.Shadow {
		s.Mode = hits.Shadow
	}
	if r.plan.tier != nil {
		s.Tier = r.plan.tier.Name
	}
	switch {
	case l.charge.Key.IsLocal():
		s.Address = netip.AddrFrom16(r.client()).Unmap().String()
	case l.limit.By != plan.BySubject:
	case r.caller.Key != nil:
		s.Key = r.caller.Key.ID
	default:
		s.Subject = strings.Clone(r.caller.Subject())
	}
	return s
}
