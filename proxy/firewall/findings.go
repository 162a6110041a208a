package firewall

import (
	"slices"
	"strconv"

	"sluice/telemetry"
	"sluice/waf/crs"
	"sluice/waf/event"
)

// isNotable reports whether a verdict is recorded.
func isNotable(v *crs.Verdict) bool { return v.Refused || v.Exceeded != "" || len(v.Findings) > 0 }

// accessRecord returns the findings for the access log, and counts the rules that matched.
func (f *Firewall) accessRecord(action string, v *crs.Verdict) *telemetry.WAFRecord {
	rec := &telemetry.WAFRecord{Action: action, Score: v.Score, Limit: v.Exceeded, LongText: v.LongText}
	for _, found := range v.Findings {
		rec.Rules = append(rec.Rules, found.Rule)
		rec.Parts = append(rec.Parts, f.Redactor.Current().SafeText(found.Part)) // even a name may be a secret
		rec.MaskedMatches = append(rec.MaskedMatches, found.Match)
		f.Metrics.RuleHit(found.Rule)
	}
	return rec
}

// recordDetected records a verdict that has rejected nothing, if it is notable.
func (f *Firewall) recordDetected(x Exchange, p *RequestPolicy, v *crs.Verdict) {
	if isNotable(v) {
		f.recordFindings(x, p, v, telemetry.WAFDetect)
	}
}

// recordFindings writes the findings into the access record, the metrics and the security log.
func (f *Firewall) recordFindings(x Exchange, p *RequestPolicy, v *crs.Verdict, action string) {
	ev := x.SecurityEvent(event.Firewall, action, 0)
	family := "limit"
	switch {
	case v.Overload:
		family = "overload"
		ev.Rule = "overload"
		ev.Reason = "not inspected: the engine was too busy or took too long"
		if v.Exceeded == uninspectedMemory {
			ev.Reason = "not inspected: the node had no memory for the body"
		}
		v.Exceeded = "overload"
		f.Metrics.WAFOverloaded()
		if p.blocks && p.forwardsOnOverload {
			f.overloaded.Fail(errOverload)
		}
	case len(v.Findings) > 0:
		family = p.ruleSet.Family(v.Findings[0].Rule)
		ev.Rule = ruleIDs(v.Findings)
		ev.Target = v.Findings[0].Part
		ev.Reason = family
	default:
		ev.Rule = "limit"
		ev.Reason = "beyond the limit " + v.Exceeded
	}
	f.Metrics.Found(family, ev.Tenant, action)
	if v.Request != nil {
		f.rejected.add(&ev, v)
	}
	rec := f.accessRecord(action, v)
	rec.Attack = p.CountsAttacks() && v.Refused && isAttack(v.Findings)
	x.AccessRecord().WAF = rec
	if !p.isSecurityEvent(v) {
		return
	}
	ev.Count = float64(v.Score)
	ev.Limit = float64(p.settings.Threshold)
	if action == telemetry.WAFBlock {
		ev.Status = reasonOf(v).Status()
	}
	f.SecurityLog.Write(&ev)
}

// isSecurityEvent reports whether a verdict goes to the security log, too. People read that, so it has less than the
// access log.
func (p *RequestPolicy) isSecurityEvent(v *crs.Verdict) bool {
	matched := len(v.Findings) > 0
	if p.blocks {
		return v.Refused || matched
	}
	return v.Refused && !v.Overload && (matched || p.modeGiven)
}

// recordResponseFindings writes what was found in a response into the access record, the metrics and the security log.
// A response that is forwarded and merely was not inspected is not in the security log.
func (f *Firewall) recordResponseFindings(x Exchange, p *ResponsePolicy, v *crs.Verdict, withheld bool) {
	action, status := telemetry.WAFDetect, 0
	if withheld {
		action, status = telemetry.WAFBlock, Withheld.Status()
	}
	ev := x.SecurityEvent(event.LeakFound, action, status)
	ev.Count = float64(v.Score)
	ev.Limit = float64(p.settings.Threshold)
	family := "limit"
	if len(v.Findings) > 0 {
		first := v.Findings[0]
		family = p.ruleSet.Family(first.Rule)
		ev.Rule = ruleIDs(v.Findings)
		ev.Target = first.Part + " " + first.Match
		ev.Reason = family
	} else {
		ev.Rule = "limit"
		ev.Reason = "not inspected whole: " + v.Exceeded
	}
	f.Metrics.FoundInResponse(family, ev.Tenant, action)
	x.AccessRecord().WAFResponse = f.accessRecord(action, v)
	if withheld || len(v.Findings) > 0 {
		f.SecurityLog.Write(&ev)
	}
}

// isAttack reports whether a finding is about more than the form of a request. Clients often make mistakes in the
// form, and nobody is banned for them.
func isAttack(findings []crs.Finding) bool {
	return slices.ContainsFunc(findings, func(f crs.Finding) bool { return !f.Form() })
}

// ruleIDs lists the rules of findings, as many as fit in a line of the log.
func ruleIDs(findings []crs.Finding) string {
	var b []byte
	for _, f := range findings[:min(len(findings), 8)] {
		b = strconv.AppendInt(append(b, ' '), int64(f.Rule), 10)
	}
	return string(b[1:])
}
