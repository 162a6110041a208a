package quota

import (
	"net/http"
	"strconv"

	"sluice/internal/decimal"
	"sluice/proxy/wire/header"
)

// SetHeaders sets the rate-limit headers: X-RateLimit-* for the tightest limit, and the IETF fields for all
// limits (draft-ietf-httpapi-ratelimit-headers). They replace the upstream's. If no limit of the gateway applies,
// the upstream's stay.
func (r *Receipt) SetHeaders(h http.Header) {
	if r.numCharges == 0 && !r.peek() {
		return
	}
	d := &r.decision
	p := r.charged[d.Tightest]

	// One string holds every number; the header values are parts of it.
	b := make([]byte, 0, 256)
	unit := p.shownUnit(d)
	b = decimal.Append(b, d.Remaining, unit.Decimals)
	remainingEnd := len(b)
	b = strconv.AppendInt(b, d.ResetUnixSec, 10)
	resetEnd := len(b)
	for i := range r.numCharges {
		if i > 0 {
			b = append(b, ", "...)
		}
		b = append(b, r.charged[i].fieldName...)
		b = append(b, ";r="...)
		b = strconv.AppendInt(b, d.Quotas[i].Remaining, 10)
		b = append(b, ";t="...)
		b = strconv.AppendInt(b, header.Seconds(d.Quotas[i].ResetAfter), 10)
		if d.Quotas[i].BurstRefused {
			b = append(b, ", "...)
			b = append(b, r.charged[i].burstFieldName...)
			b = append(b, ";r=0;t="...)
			b = strconv.AppendInt(b, header.Seconds(d.Quotas[i].Wait), 10)
		}
	}
	text := string(b)
	h["X-Ratelimit-Limit"] = p.limitHeader
	if d.Quotas[d.Tightest].BurstRefused {
		h["X-Ratelimit-Limit"] = []string{itoa(d.Limit)}
	} else if unit.Name != "" {
		h["X-Ratelimit-Unit"] = p.unitHeader
	}
	item := r.policyField(0)
	for i := 1; i < r.numCharges; i++ {
		item += ", " + r.policyField(i)
	}
	r.fieldValues = [...]string{text[:remainingEnd], text[remainingEnd:resetEnd], text[resetEnd:], item}
	h["X-Ratelimit-Remaining"] = r.fieldValues[0:1:1]
	h["X-Ratelimit-Reset"] = r.fieldValues[1:2:2]
	h["Ratelimit"] = r.fieldValues[2:3:3]
	h["Ratelimit-Policy"] = r.fieldValues[3:4:4]
}

// policyField returns the element of RateLimit-Policy for charge i. For a calendar period, w is the length of the
// current one.
func (r *Receipt) policyField(i int) string {
	p := r.charged[i]
	if rule := r.charges[i].Rule; rule != p.rule {
		return p.policyField + ";w=" + itoa(header.Seconds(rule.Window())) + p.policyFieldRest
	}
	return p.policyField
}

// peek reads the limits that would have applied to a request that was rejected before they were charged. It
// reports whether there are any.
func (r *Receipt) peek() bool {
	if r.collected || r.route == nil || r.free || r.caller.IsSuperAdmin() {
		return false
	}
	r.collect()
	if p := r.limits.perAddress; p != nil && r.tenant == "" {
		rule := p.rule.In(r.now) // ChargeAddress has charged it
		r.add(p, rule, r.limiter.KeyAddr(rule, r.caller.Address), 0)
	}
	if r.numCharges == 0 {
		return false
	}
	r.limiter.Peek(r.now, r.charges[:r.numCharges], &r.decision)
	r.showCorrections()
	return true
}
