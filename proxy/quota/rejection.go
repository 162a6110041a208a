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
	q, used := &r.Quotas[r.Tightest], r.lines[r.Tightest].payer
	if q.Unanswered {
		r.rejection = reject.Rejection{Code: reject.QuotaUnknown, Retry: r.RetryAfter}
		return &r.rejection
	}
	unit := r.shownUnit()
	r.exceeded = problem.Limit{
		Name: used.Name, Tenant: r.caller.Tenant, Tier: r.caller.Tier,
		Limit: r.Limit, Remaining: r.Remaining, RetryAfter: header.Seconds(r.RetryAfter),
		Unit: unit.Name, Decimals: unit.Decimals,
	}
	r.rejection = reject.Rejection{
		Code: reject.QuotaExceeded, Retry: r.RetryAfter, Limit: &r.exceeded, Detail: r.detail(),
	}
	if q.BurstRefused {
		r.exceeded.Name += burstSuffix
		r.rejection.Cause = errBurst
	}
	if used.Name == plan.AnonymousName && r.caller.Identity.Authenticated() {
		r.rejection.Detail += " The credential names no tenant, so it has the limit of anonymous callers."
	}
	return &r.rejection
}

// detail explains a rejection in words.
func (r *Receipt) detail() string {
	line := &r.lines[r.Tightest]
	used, burst := line.payer, r.Quotas[r.Tightest].BurstRefused
	wait := "; try again in " + itoa(header.Seconds(r.RetryAfter)) + " s."
	if used.period.Calendar() && !burst {
		begins := time.Unix(r.ResetUnixSec, 0).UTC().Format(time.RFC3339)
		wait = "; the next " + used.windowText() + " begins at " + begins + "."
	}
	if used.isPrepaid() {
		return "The tenant " + r.tenant + " has too few credits for the limit " + used.Name + "."
	}
	amount := used.amountText()
	if hold := r.charges[r.Tightest].Hold; line.metered && !burst {
		if r.RetryAfter <= time.Second {
			wait = ", or holds the rest for requests in flight; try again in 1 s."
		}
		if hold.Whole && (r.Remaining > 0 || hold.Tokens > r.Limit) {
			cost := decimal.String(hold.Tokens, used.Unit.Decimals)
			left := decimal.String(r.Remaining, used.Unit.Decimals)
			return "The request may cost " + cost + " " + used.Unit.Name +
				", and the limit " + used.Name + " has " + left + " of its " + amount + " left."
		}
	}
	who := "This caller"
	switch {
	case line.role == ofMessage || strings.HasPrefix(used.Name, plan.RoutePrefix):
		of := "the route " + r.route.name
		if line.role == ofMessage {
			of = r.route.messageWords
		}
		if burst {
			return "Requests come faster than the limit of " + of + " allows" + wait
		}
		return "The limit of " + of + ", " + amount + r.countedBy(used) + ", is used up" + wait
	case line.role == ofMaker:
		who = "The API key " + r.caller.Key.Maker.Key + ", which has made this key and shares its limit with it,"
	case used.Name == plan.KeyName:
		who = "The API key " + r.caller.Key.ID
	case used.Name == conf.QuotaName:
		who = "The tenant " + r.tenant
	case used.OfTier != nil || used.Reserve != "":
		who = "The tenant " + r.tenant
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
func (r *Receipt) countedBy(l *rateLimit) string {
	switch {
	case l.By == "route":
		return " for all callers together"
	case l.By == "subject" && r.caller.Identity != nil && r.caller.Identity.Subject != "":
		return " for each user"
	case l.By == "tenant" && r.tenant != "":
		return " for each tenant"
	case len(valuesOf(r.head, l.By)) > 0:
		return " for each value of the " + strings.Replace(l.By, ":", " ", 1)
	}
	return " for each address"
}
