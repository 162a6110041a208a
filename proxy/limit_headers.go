package proxy

import (
	"cmp"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"sluice/internal/decimal"
	"sluice/internal/problem"
	"sluice/limiter"
)

// setRateLimit sets the rate-limit headers: X-RateLimit-* for the tightest limit, and the IETF fields for all
// limits (draft-ietf-httpapi-ratelimit-headers). They replace the upstream's. If no limit of the gateway applies,
// the upstream's stay.
func (req *request) setRateLimit(h http.Header) {
	if req.numCharges == 0 && !req.handler.gateway.peekLimits(req) {
		return
	}
	d := &req.decision
	p := req.limits[d.Tightest]

	// One string holds every number; the header values are parts of it.
	b := req.scratch[:0]
	unit := p.shownUnit(d)
	b = decimal.Append(b, d.Remaining, unit.Decimals)
	remainingEnd := len(b)
	b = strconv.AppendInt(b, d.ResetUnixSec, 10)
	resetEnd := len(b)
	for i := range req.numCharges {
		if i > 0 {
			b = append(b, ", "...)
		}
		b = append(b, req.limits[i].fieldName...)
		b = append(b, ";r="...)
		b = strconv.AppendInt(b, d.Quotas[i].Remaining, 10)
		b = append(b, ";t="...)
		b = strconv.AppendInt(b, ceilSeconds(d.Quotas[i].ResetAfter), 10)
		if d.Quotas[i].BurstRefused {
			b = append(b, ", "...)
			b = append(b, req.limits[i].burstFieldName...)
			b = append(b, ";r=0;t="...)
			b = strconv.AppendInt(b, ceilSeconds(d.Quotas[i].Wait), 10)
		}
	}
	text := string(b)
	h["X-Ratelimit-Limit"] = p.limitHeader
	if d.Quotas[d.Tightest].BurstRefused {
		h["X-Ratelimit-Limit"] = []string{itoa(d.Limit)}
	} else if unit.Name != "" {
		h["X-Ratelimit-Unit"] = p.unitHeader
	}
	req.headerValues.set(h, "X-Ratelimit-Remaining", text[:remainingEnd])
	req.headerValues.set(h, "X-Ratelimit-Reset", text[remainingEnd:resetEnd])
	req.headerValues.set(h, "Ratelimit", text[resetEnd:])
	item := req.policyField(0)
	for i := 1; i < req.numCharges; i++ {
		item += ", " + req.policyField(i)
	}
	req.headerValues.set(h, "Ratelimit-Policy", item)
}

// policyField returns the element of RateLimit-Policy for charge i. For a calendar period, w is the length of the
// current one.
func (req *request) policyField(i int) string {
	p := req.limits[i]
	if rule := req.charges[i].Rule; rule != p.rule {
		return p.policyField + ";w=" + itoa(ceilSeconds(rule.Window())) + p.policyFieldRest
	}
	return p.policyField
}

// describeQuota fills the members of a 429's problem document.
func (req *request) describeQuota(p *problem.Problem) {
	d := &req.decision
	used := req.limits[d.Tightest]
	p.Type = problem.QuotaExceeded
	id := used.name
	if d.Quotas[d.Tightest].BurstRefused {
		id += burstSuffix
	}
	p.Limit = &problem.Limit{
		Name: id, Tenant: req.tenant, Tier: req.tierName(),
		Limit: d.Limit, Remaining: d.Remaining, RetryAfter: ceilSeconds(d.RetryAfter),
		Unit: used.shownUnit(d).Name, Decimals: used.shownUnit(d).Decimals,
	}
	p.Detail = req.quotaDetail(used, d)
	if d.RetryAfter > longestRetry {
		req.w.Header().Set("X-Should-Retry", "false")
	}
}

// longestRetry is the longest wait after which a client library should repeat a request by itself. Those of OpenAI and
// Anthropic repeat a 429 unless X-Should-Retry is false, and some first sleep for all of Retry-After.
const longestRetry = time.Minute

// amountText says in words how much l admits, and which reserves it has.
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
	text += " per " + l.windowText
	if len(kinds) > 0 {
		text += " plus " + strings.Join(slices.Compact(kinds), " and ")
	}
	return text
}

// quotaDetail says in words what the members say in numbers.
func (req *request) quotaDetail(used *rateLimit, d *limiter.Decision) string {
	wait := "; try again in " + itoa(ceilSeconds(d.RetryAfter)) + " s."
	if used.period.Calendar() && !d.Quotas[d.Tightest].BurstRefused {
		begins := time.Unix(d.ResetUnixSec, 0).UTC().Format(time.RFC3339)
		wait = "; the next " + used.windowText + " begins at " + begins + "."
	}
	amount := used.amountText()
	burst := d.Quotas[d.Tightest].BurstRefused
	if hold := req.charges[d.Tightest].Hold; hold.ID != 0 && !burst {
		if d.RetryAfter <= time.Second {
			wait = ", or holds the rest for requests in flight; try again in 1 s."
		}
		if hold.Whole && (d.Remaining > 0 || hold.Tokens > d.Limit) {
			return "The request may cost " + decimal.String(hold.Tokens, used.unit.Decimals) + " " + used.unit.Name +
				", and the limit " + used.name + " has " + decimal.String(d.Remaining, used.unit.Decimals) + " of its " +
				amount + " left."
		}
	}
	who := "This caller"
	var l *routeLimit
	if req.route != nil {
		l = req.limitOf(req.route)
	}
	switch {
	case l != nil && used.ofRoute && burst:
		return "Requests come faster than the limit of the route " + req.route.name + " allows" + wait
	case l != nil && used.ofRoute:
		return "The limit of the route " + req.route.name + ", " + amount + req.countedBy(l) + ", is used up" + wait
	case used.name == keyLimitName:
		who = "The API key " + req.key.ID
	case used.name == tenantLimitName:
		who = "The tenant " + req.tenant
	case used.ofTier != nil || used.reserve != nil:
		who = "The tenant " + req.tenant
		amount = "limit " + used.name + " of " + amount
	}
	if burst {
		return who + " sends faster than the limit " + used.name + " allows" + wait
	}
	return who + " has used its " + amount + wait
}

// countedBy says by what the route's limit counts: see routeKey.
func (req *request) countedBy(l *routeLimit) string {
	switch {
	case l.countBy == "route":
		return " for all callers together"
	case l.countBy == "subject" && req.identity != nil && req.identity.Subject != "":
		return " for each user"
	case l.countBy == "tenant" && req.tenant != "":
		return " for each tenant"
	}
	return " for each address"
}
