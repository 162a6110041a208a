package quota

import (
	"cmp"
	"errors"
	"slices"
	"strings"
	"time"

	"sluice/conf"
	"sluice/internal/decimal"
	"sluice/internal/problem"
	"sluice/limiter"
	"sluice/proxy/reject"
	"sluice/proxy/wire/header"
	"sluice/telemetry"
	"sluice/tenant/plan"
)

var errBurst = errors.New(telemetry.BurstRefused)

// reject returns the rejection for the limiter's decision. It is valid as long as the request.
func (r *Receipt) reject() *reject.Rejection {
	d := &r.decision
	q, used := &d.Quotas[d.Tightest], r.charged[d.Tightest]
	if q.Unanswered {
		r.rejection = reject.Rejection{Code: reject.QuotaUnknown, Retry: d.RetryAfter}
		return &r.rejection
	}
	unit := used.shownUnit(d)
	r.exceeded = problem.Limit{
		Name: used.name, Tenant: r.caller.Tenant, Tier: r.caller.Tier,
		Limit: d.Limit, Remaining: d.Remaining, RetryAfter: header.Seconds(d.RetryAfter),
		Unit: unit.Name, Decimals: unit.Decimals,
	}
	r.rejection = reject.Rejection{
		Code: reject.QuotaExceeded, Retry: d.RetryAfter, Limit: &r.exceeded, Detail: r.detail(used, d),
	}
	if q.BurstRefused {
		r.exceeded.Name += burstSuffix
		r.rejection.Cause = errBurst
	}
	if used.name == plan.AnonymousName && r.caller.Identity.Authenticated() {
		r.rejection.Detail += " The credential names no tenant, so it has the limit of anonymous callers."
	}
	return &r.rejection
}

// detail explains a rejection in words.
func (r *Receipt) detail(used *rateLimit, d *limiter.Decision) string {
	wait := "; try again in " + itoa(header.Seconds(d.RetryAfter)) + " s."
	if used.period.Calendar() && !d.Quotas[d.Tightest].BurstRefused {
		begins := time.Unix(d.ResetUnixSec, 0).UTC().Format(time.RFC3339)
		wait = "; the next " + used.windowText() + " begins at " + begins + "."
	}
	if used.isPrepaid() {
		return "The tenant " + r.tenant + " has too few credits for the limit " + used.name + "."
	}
	amount := used.amountText()
	burst := d.Quotas[d.Tightest].BurstRefused
	if hold := r.charges[d.Tightest].Hold; hold.ID != 0 && !burst {
		if d.RetryAfter <= time.Second {
			wait = ", or holds the rest for requests in flight; try again in 1 s."
		}
		if hold.Whole && (d.Remaining > 0 || hold.Tokens > d.Limit) {
			cost := decimal.String(hold.Tokens, used.unit.Decimals)
			left := decimal.String(d.Remaining, used.unit.Decimals)
			return "The request may cost " + cost + " " + used.unit.Name +
				", and the limit " + used.name + " has " + left + " of its " + amount + " left."
		}
	}
	if text := r.messageDetail(used, burst); text != "" {
		return text + wait
	}
	who := "This caller"
	switch {
	case used.ofRoute && burst:
		return "Requests come faster than the limit of the route " + r.route.name + " allows" + wait
	case used.ofRoute:
		return "The limit of the route " + r.route.name + ", " + amount + r.countedBy(used) + ", is used up" + wait
	case r.ofMaker.has(d.Tightest):
		who = "The API key " + r.caller.Key.Maker.Key + ", which has made this key and shares its limit with it,"
	case used.name == plan.KeyName:
		who = "The API key " + r.caller.Key.ID
	case used.name == conf.QuotaName:
		who = "The tenant " + r.tenant
	case used.ofTier != nil || used.reserve != nil:
		who = "The tenant " + r.tenant
		amount = "limit " + used.name + " of " + amount
	}
	if burst {
		return who + " sends faster than the limit " + used.name + " allows" + wait
	}
	return who + " has used its " + amount + wait
}

// isPrepaid reports whether only credits can pay for requests under l.
func (l *rateLimit) isPrepaid() bool {
	for p := l; p != nil; p = p.next {
		isCredit := p.reserve != nil && p.reserve.credit != nil
		if p.size > 0 && !isCredit {
			return false
		}
	}
	return l.reserve == nil
}

// amountText returns in words the size of l, and its reserves.
func (l *rateLimit) amountText() string {
	text := l.limitHeader[0] + " " + cmp.Or(l.unit.Name, "requests")
	if text == "1 requests" {
		text = "1 request"
	}
	if l.reserve != nil && l.reserve.credit != nil {
		return text
	}
	var kinds []string
	for p := l.next; p != nil; p = p.next {
		kinds = append(kinds, p.reserve.kind)
	}
	text += " per " + l.windowText()
	if len(kinds) > 0 {
		text += " plus " + strings.Join(slices.Compact(kinds), " and ")
	}
	return text
}

// countedBy returns in words whom the route's limit counts together: see routeKey.
func (r *Receipt) countedBy(l *rateLimit) string {
	switch {
	case l.plan.By == "route":
		return " for all callers together"
	case l.plan.By == "subject" && r.caller.Identity != nil && r.caller.Identity.Subject != "":
		return " for each user"
	case l.plan.By == "tenant" && r.tenant != "":
		return " for each tenant"
	case len(valuesOf(r.head, l.plan.By)) > 0:
		return " for each value of the " + strings.Replace(l.plan.By, ":", " ", 1)
	}
	return " for each address"
}
