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
	if len(r.lines) == 0 {
		return
	}
	p := r.lines[r.Tightest].payer

	// One string holds every number; the header values are parts of it.
	b := make([]byte, 0, 256)
	unit := r.shownUnit()
	b = decimal.Append(b, r.Remaining, unit.Decimals)
	remainingEnd := len(b)
	b = strconv.AppendInt(b, r.ResetUnixSec, 10)
	resetEnd := len(b)
	for i := range r.lines {
		if i > 0 {
			b = append(b, ", "...)
		}
		b = append(b, r.lines[i].payer.fieldName...)
		b = append(b, ";r="...)
		b = strconv.AppendInt(b, r.Quotas[i].Remaining, 10)
		b = append(b, ";t="...)
		b = strconv.AppendInt(b, header.Seconds(r.Quotas[i].ResetAfter), 10)
		if r.Quotas[i].BurstRefused {
			b = append(b, ", "...)
			b = append(b, r.lines[i].payer.burstFieldName...)
			b = append(b, ";r=0;t="...)
			b = strconv.AppendInt(b, header.Seconds(r.Quotas[i].Wait), 10)
		}
	}
	text := string(b)
	h["X-Ratelimit-Limit"] = p.limitHeader
	if r.Quotas[r.Tightest].BurstRefused {
		h["X-Ratelimit-Limit"] = []string{itoa(r.Limit)}
	} else if unit.Name != "" {
		h["X-Ratelimit-Unit"] = p.unitHeader
	}
	item := r.policyField(0)
	for i := 1; i < len(r.lines); i++ {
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
	p := r.lines[i].payer
	if rule := r.charges[i].Rule; rule != p.rule {
		return p.policyField + ";w=" + itoa(header.Seconds(rule.Window())) + p.policyFieldRest
	}
	return p.policyField
}
