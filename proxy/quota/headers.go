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
	d := &r.decision
	if len(d.lines) == 0 {
		return
	}
	p := d.tightest.payer

	// One string holds every number; the header values are parts of it.
	b := make([]byte, 0, 256)
	unit := d.shownUnit()
	b = decimal.Append(b, d.remaining, unit.Decimals)
	remainingEnd := len(b)
	b = strconv.AppendInt(b, d.resetUnixSec, 10)
	resetEnd := len(b)
	for i := range d.lines {
		l := &d.lines[i]
		if i > 0 {
			b = append(b, ", "...)
		}
		b = append(b, l.payer.fieldName...)
		b = append(b, ";r="...)
		b = strconv.AppendInt(b, l.quota.Remaining, 10)
		b = append(b, ";t="...)
		b = strconv.AppendInt(b, header.Seconds(l.quota.ResetAfter), 10)
		if l.quota.BurstRefused {
			b = append(b, ", "...)
			b = append(b, l.payer.burstFieldName...)
			b = append(b, ";r=0;t="...)
			b = strconv.AppendInt(b, header.Seconds(l.quota.Wait), 10)
		}
	}
	text := string(b)
	h["X-Ratelimit-Limit"] = p.limitHeader
	if d.tightest.quota.BurstRefused {
		h["X-Ratelimit-Limit"] = []string{itoa(d.limit)}
	} else if unit.Name != "" {
		h["X-Ratelimit-Unit"] = p.unitHeader
	}
	item := d.lines[0].policyField()
	for i := 1; i < len(d.lines); i++ {
		item += ", " + d.lines[i].policyField()
	}
	r.fieldValues = [...]string{text[:remainingEnd], text[remainingEnd:resetEnd], text[resetEnd:], item}
	h["X-Ratelimit-Remaining"] = r.fieldValues[0:1:1]
	h["X-Ratelimit-Reset"] = r.fieldValues[1:2:2]
	h["Ratelimit"] = r.fieldValues[2:3:3]
	h["Ratelimit-Policy"] = r.fieldValues[3:4:4]
}

// policyField returns the element of RateLimit-Policy for the line. For a calendar period, w is the length of the
// current one.
func (l *line) policyField() string {
	p := l.payer
	if rule := l.charge.Rule; rule != p.rule {
		return p.policyField + ";w=" + itoa(header.Seconds(rule.Window())) + p.policyFieldRest
	}
	return p.policyField
}
