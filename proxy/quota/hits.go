package quota

import (
	"net/netip"
	"strings"

	"sluice/telemetry"
	"sluice/tenant/hits"
	"sluice/tenant/plan"
)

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
