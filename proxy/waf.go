package proxy

import (
	"reflect"
	"slices"
	"strings"

	"sluice/proxy/body"
	"sluice/proxy/firewall"
	"sluice/proxy/reject"
	"sluice/telemetry"
	"sluice/waf/detector"
	"sluice/waf/event"
)

// inspect passes the request to the firewall.
func (req *request) inspect() *reject.Rejection {
	p := req.firewallPolicy().Requests
	if p == nil {
		return nil
	}
	r := req.forFirewall()
	if svc := req.service(); svc != nil && svc.openAPI != nil {
		r.Formats = svc.openAPI.Formats(req.rewrite.Method(), req.rewrite.Path())
	}
	var err error
	req.inspection, err = req.gateway.firewall.InspectRequest(p, &r, req)
	if err == nil {
		return nil
	}
	if rejection, ok := err.(*firewall.Rejection); ok {
		return rejection.Response()
	}
	return reject.UnreadBody(err)
}

// inspectResponse passes the service's response to the firewall, if its policy inspects responses. The error is a
// rejection, or a failure of either side.
func (req *request) inspectResponse(b *body.Response) error {
	p := req.firewallPolicy().Responses
	if p == nil {
		return nil
	}
	r, x := req.forFirewall(), &req.exchange
	resp := firewall.Response{Status: x.In.Status, Header: x.In.Header, Body: b, Timeout: x.ResponseTimeout()}
	return req.gateway.firewall.InspectResponse(p, &r, &resp, req)
}

// firewallPolicy returns the policy of the request's route and tenant.
func (req *request) firewallPolicy() firewall.Policy {
	return req.snapshot.firewall.Policy(req.route.index, req.caller.Tenant)
}

func (req *request) forFirewall() firewall.Request {
	head := &req.head
	return firewall.Request{HTTP: head.HTTP, Body: &req.body, Client: head.Origin.Client, Start: head.Start}
}

// endInspection records the findings in the body while the request was served.
func (req *request) endInspection() {
	if req.inspection == nil {
		return
	}
	if r := req.inspection.Rejection(); r != nil && r.InStream {
		c := r.Response().Code
		req.record.Status, req.record.Origin = c.Status, c.Word // also when the response had begun
	}
	req.pendingVerdict = req.inspection.End(req)
}

// finished is the copy of a request's record that waits for the verdict of the firewall.
type finished struct {
	record telemetry.Record
	event  event.Event // without kind, action and status
}

// AccessRecord implements [firewall.Exchange].
func (f *finished) AccessRecord() *telemetry.Record { return &f.record }

// SecurityEvent implements [firewall.Exchange].
func (f *finished) SecurityEvent(kind, action string, status int) event.Event {
	e := f.event
	e.Kind, e.Action = kind, action
	e.Status = status
	return e
}

// recordAfterVerdict takes over the record of a request whose verdict is still to come. It writes the access line,
// informs the detector and stores the request trace, in place of [Gateway.end].
func (g *Gateway) recordAfterVerdict(req *request) {
	later := &finished{record: req.record, event: req.SecurityEvent("", "", 0)}
	cloneStrings(&later.event)
	cloneStrings(&later.record)
	seen := req.bans.Observation(&req.listener.proxies)
	cloneStrings(&seen)

	trace := req.trace()
	trace.Stages, trace.Marks = g.stageNames, req.stageEnds
	g.deps.Tracer.End(&req.record, &trace, req.tracing.spansWanted, req.tracing.parent)
	trace.Charges = slices.Clone(trace.Charges)
	trace.Tries = slices.Clone(trace.Tries)
	trace.Marks = nil

	req.pendingVerdict.Then(later, func() {
		if found := later.record.WAF; found != nil && found.Attack {
			seen.Signals |= detector.Attack
		}
		g.deps.AccessLog.Write(&later.record)
		if g.deps.Detector != nil {
			g.deps.Detector.Observe(&seen)
		}
		if g.deps.Traces != nil {
			g.deps.Traces.Add(&later.record, &trace)
		}
	})
}

// cloneStrings copies the strings among the fields of a struct, which may point into the buffers of a connection.
func cloneStrings[T any](of *T) {
	for _, field := range reflect.ValueOf(of).Elem().Fields() {
		if field.Kind() == reflect.String {
			field.SetString(strings.Clone(field.String()))
		}
	}
}

// AwaitInspections waits until no inspection runs beside its request. The caller must have ended all requests.
func (g *Gateway) AwaitInspections() { g.firewall.Wait() }

// FirewallRules returns the rules of all current rule sets, sorted by id.
func (g *Gateway) FirewallRules() []firewall.Rule { return g.live().firewall.List() }

// CheckExclusion returns an error if the firewall has neither this rule nor a rule with the tag.
func (g *Gateway) CheckExclusion(rule int, tag string) error {
	return g.live().firewall.CheckExclusion(rule, tag)
}

// ReplayRefused inspects a rejected request again, by its id. It returns nil if this node does not have it.
func (g *Gateway) ReplayRefused(id string) *firewall.Replay {
	snap := g.live()
	return g.firewall.Replay(&snap.firewall, id, snap.router.Has)
}
