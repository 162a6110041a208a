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
	"sluice/proxy/reject"
	"sluice/proxy/wire/header"
	"sluice/telemetry"
	"sluice/tenant/plan"
)

var errBurst = errors.New(telemetry.BurstRefused)

// reject returns the rejection for the limiter's decision. It is valid as long as the request.
func (r *Receipt) reject() *reject.Rejection {
	req, d := r.request, &r.decision
	q, used := &d.tightest.quota, d.tightest.payer
	if q.Unanswered {
		r.rejection = reject.Rejection{Code: reject.QuotaUnknown, Retry: d.retryAfter}
		return &r.rejection
	}
	req.overShared = used.By == plan.ByRoute
	unit := d.shownUnit()
	r.exceeded = problem.Limit{
		Name: used.Name, Tenant: req.caller.Tenant, Tier: req.caller.Tier,
		Limit: d.limit, Remaining: d.remaining, RetryAfter: header.Seconds(d.retryAfter),
		Unit: unit.Name, Decimals: unit.Decimals,
	}
	r.rejection = reject.Rejection{
		Code: reject.QuotaExceeded, Retry: d.retryAfter, Limit: &r.exceeded, Detail: r.detail(),
	}
	if q.BurstRefused {
		r.exceeded.Name += burstSuffix
		r.rejection.Cause = errBurst
	}
	if used.Name == plan.AnonymousName && req.caller.Identity.Authenticated() {
		r.rejection.Detail += " The credential names no tenant, so it has the limit of anonymous callers."
	}
	return &r.rejection
}

// detail explains a rejection in words.
func (r *Receipt) detail() string {
	req, d := r.request, &r.decision
	line := d.tightest
	used, burst := line.payer, line.quota.BurstRefused
	wait := "; try again in " + itoa(header.Seconds(d.retryAfter)) + " s."
	if used.period.Calendar() && !burst {
		begins := time.Unix(d.resetUnixSec, 0).UTC().Format(time.RFC3339)
		wait = "; the next " + used.windowText() + " begins at " + begins + "."
	}
	if used.isPrepaid() {
		return "The tenant " + req.plan.tenant + " has too few credits for the limit " + used.Name + "."
	}
	amount := used.amountText()
	if hold := line.charge.Hold; line.price.metered && !burst {
		if d.retryAfter <= time.Second {
			wait = ", or holds the rest for requests in flight; try again in 1 s."
		}
		if hold.Whole && (d.remaining > 0 || hold.Tokens > d.limit) {
			cost := decimal.String(hold.Tokens, used.Unit.Decimals)
			left := decimal.String(d.remaining, used.Unit.Decimals)
			return "The request may cost " + cost + " " + used.Unit.Name +
				", and the limit " + used.Name + " has " + left + " of its " + amount + " left."
		}
	}
	who := "This caller"
	switch {
	case line.role == ofMessage || strings.HasPrefix(used.Name, plan.RoutePrefix):
		of := "the route " + req.route.name
		if line.role == ofMessage {
			of = req.route.messageWords
		}
		if burst {
			return "Requests come faster than the limit of " + of + " allows" + wait
		}
		return "The limit of " + of + ", " + amount + req.countedBy(used) + ", is used up" + wait
	case used.IsPerUser():
		who = req.userText()
		amount = "own limit of " + amount + ", which is not the quota of the tenant " + req.plan.tenant
	case line.role == ofMaker:
		who = "The API key " + req.caller.Key.Maker.Key + ", which has made this key and shares its limit with it,"
	case used.Name == plan.KeyName:
		who = "The API key " + req.caller.Key.ID
	case used.Name == conf.QuotaName:
		who = "The tenant " + req.plan.tenant
	case used.OfTier != nil || used.Reserve != "":
		who = "The tenant " + req.plan.tenant
		amount = "limit " + used.Name + " of " + amount
	}
	if burst {
		return who + " sends faster than the limit " + used.Name + " allows" + wait
	}
	return who + " has used its " + amount + wait
}

// isPrepaid reports whether only credits can pay for requests under l.
func (l *rateLimit) isPrepaid() bool {
	for p := l; p != nil; p = p.next {
		if p.size > 0 && p.Credit == nil {
			return false
		}
	}
	return l.Reserve == ""
}

// amountText returns in words the size of l, and its reserves.
func (l *rateLimit) amountText() string {
	text := l.limitHeader[0] + " " + cmp.Or(l.Unit.Name, "requests")
	if text == "1 requests" {
		text = "1 request"
	}
	if l.Credit != nil {
		return text
	}
	var kinds []string
	for p := l.next; p != nil; p = p.next {
		kinds = append(kinds, p.Reserve)
	}
	text += " per " + l.windowText()
	if len(kinds) > 0 {
		text += " plus " + strings.Join(slices.Compact(kinds), " and ")
	}
	return text
}

// countedBy returns in words whom the route's limit counts together: see routeKey.
func (r *request) countedBy(l *rateLimit) string {
	switch {
	case l.By == plan.ByRoute:
		return " for all callers together"
	case l.By == "subject" && r.caller.Identity != nil && r.caller.Identity.Subject != "":
		return " for each user"
	case l.By == "tenant" && r.plan.tenant != "":
		return " for each tenant"
	case len(valuesOf(r.head, l.By)) > 0:
		return " for each value of the " + strings.Replace(l.By, ":", " ", 1)
	}
	return " for each address"
}
