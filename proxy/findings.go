package proxy

import (
	"slices"
	"strconv"

	"sluice/telemetry"
	"sluice/waf/crs"
	"sluice/waf/event"
)

// event returns an event for the security log with everything that it says about the request itself. Early events
// have no route yet.
func (req *request) event(kind, action string, status int) event.Event {
	return event.Event{
		Time: req.start, RequestID: req.record.RequestID, Tenant: req.tenant, Route: req.record.Route, Status: status,
		Client: req.origin.client, Kind: kind, Action: action,
		Method: req.record.Method, Path: req.path, Agent: req.record.UserAgent,
	}
}

// firewallRecord returns the findings for the access log, and counts the rules that matched.
func (g *Gateway) firewallRecord(action string, v *crs.Verdict) *telemetry.WAFRecord {
	rec := &telemetry.WAFRecord{Action: action, Score: v.Score, Limit: v.Exceeded}
	for _, f := range v.Findings {
		rec.Rules = append(rec.Rules, f.Rule)
		rec.Parts = append(rec.Parts, g.deps.AccessLog.Redactor().SafeText(f.Part)) // even a name may be a secret
		rec.MaskedMatches = append(rec.MaskedMatches, f.Match)
		g.deps.Metrics.RuleHit(f.Rule)
	}
	return rec
}

// recordFindings writes the findings into the record, the metrics and the security log.
func (g *Gateway) recordFindings(req *request, p *inspection, v *crs.Verdict, action string) {
	family := "limit"
	switch {
	case v.Overload:
		family, v.Exceeded = "overload", "overload"
		g.deps.Metrics.WAFOverloaded()
	case len(v.Findings) > 0:
		family = p.ruleSet.Family(v.Findings[0].Rule)
	}
	g.deps.Metrics.Found(family, req.tenant, action)
	if v.Request != nil {
		g.keptRequests.add(req, v)
	}
	req.record.WAF = g.firewallRecord(action, v)
	req.record.WAF.Attack = p.modeGiven && v.Refused && isAttack(v.Findings)
	if !v.Refused && len(v.Findings) == 0 ||
		!p.blocks && (v.Overload || !v.Refused || len(v.Findings) == 0 && !p.modeGiven) {
		return // only the access log has it, because people read the security log
	}
	ev := req.event(event.Firewall, action, 0)
	ev.Rule, ev.Reason = "limit", "beyond the limit "+v.Exceeded
	ev.Count, ev.Limit = float64(v.Score), float64(p.settings.Threshold)
	switch {
	case v.Overload:
		ev.Rule, ev.Reason = "overload", "not inspected: the engine was too busy or took too long"
	case len(v.Findings) > 0:
		ev.Rule, ev.Target, ev.Reason = ruleIDs(v.Findings), v.Findings[0].Part, family
	}
	if action == telemetry.WAFBlock {
		ev.Status = refusalOf(v).code.status
	}
	g.deps.SecurityLog.Write(&ev)
}

// recordResponseFindings writes what was found in an answer into the record, the metrics and the security log. An
// answer that is forwarded and merely was not inspected is not in the security log.
func (g *Gateway) recordResponseFindings(req *request, p *responseInspection, v *crs.Verdict, withheld bool) {
	action, family, status := telemetry.WAFDetect, "limit", 0
	if withheld {
		action, status = telemetry.WAFBlock, codeWithheld.status
	}
	if len(v.Findings) > 0 {
		family = p.ruleSet.Family(v.Findings[0].Rule)
	}
	g.deps.Metrics.FoundInResponse(family, req.tenant, action)
	req.record.WAFResponse = g.firewallRecord(action, v)
	if len(v.Findings) == 0 && !withheld {
		return
	}
	ev := req.event(event.LeakFound, action, status)
	ev.Rule, ev.Reason = "limit", "not inspected whole: "+v.Exceeded
	ev.Count, ev.Limit = float64(v.Score), float64(p.settings.Threshold)
	if len(v.Findings) > 0 {
		f := v.Findings[0]
		ev.Rule, ev.Target, ev.Reason = ruleIDs(v.Findings), f.Part+" "+f.Match, family
	}
	g.deps.SecurityLog.Write(&ev)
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
