package proxy

import (
	"encoding/json"
	"net/http"

	"sluice/proxy/forward"
	"sluice/proxy/inbound"
	"sluice/proxy/wire/header"
	"sluice/telemetry"
	"sluice/telemetry/trace"
)

// explainHeader asks for the explanation of a response, and contains it in the response. Only callers with
// auth.super_admin_permission get one.
const explainHeader = "X-Sluice-Explain"

// maxExplanation bounds the header, in bytes, because some proxies reject longer ones.
const maxExplanation = 4 << 10

// stageNames are the names of the pipeline's stages.
func stageNames() (names []string) {
	for i := range pipeline {
		names = append(names, pipeline[i].name)
	}
	return names
}

// tracing is the place of a request in a distributed trace.
type tracing struct {
	forward.Trace
	parent      telemetry.SpanID // the client's span
	spansWanted bool             // spans of stages are wanted
}

// begin finds the trace of a request. Its ids are in the log even if no span is exported.
func (t *tracing) begin(tracer *trace.Tracer, head *inbound.Head, rec *telemetry.Record) {
	t.Context, t.FromClient = telemetry.ParseTraceparent(header.Single(head.Field("Traceparent")))
	if t.FromClient {
		t.parent = t.Context.SpanID
		t.Context = t.Context.Child()
	} else {
		t.Context = telemetry.NewTrace(telemetry.FlagRandom)
	}
	t.spansWanted = tracer.Begin(&t.Context, t.FromClient)
	rec.TraceID, rec.SpanID = t.Context.TraceID, t.Context.SpanID
}

// trace returns the details that the access record does not have. They are valid as long as the request.
func (req *request) trace() trace.Request {
	who := &req.caller.Caller
	j := trace.Request{
		Charges: req.quota.Trace(), Tries: req.exchange.Tries(), Queued: req.exchange.Queued,
		OwnSlots:      req.exchange.OwnSlots,
		ServiceReason: req.choice.Reason,
	}
	j.UnknownTier, j.OverruledTier = req.snapshot.callers.UnusedTiers(who)
	if who.Tenant != "" {
		j.TierSource = who.TierSource
	} else if who.Identity != nil {
		j.Client = who.Identity.Client
	}
	if req.decision != nil {
		j.Decision = req.decision.Trace
	}
	if alias := req.match.Alias(); alias != "" {
		j.Alias = req.snapshot.callers.PublicPath(alias)
	}
	j.MayNeedH2C = req.exchange.MayNeedH2C
	j.HostInDoubt = req.mayHaveWrongHost()
	return j
}

// storeTrace keeps the request trace for operators, and writes its spans.
func (g *Gateway) storeTrace(req *request) {
	if g.deps.Traces == nil && g.deps.Tracer == nil {
		return
	}
	j := req.trace()
	j.Stages, j.Marks = g.stageNames, req.stageEnds
	if g.deps.Tracer != nil {
		j.Scheme, j.SentPath = req.head.Origin.Scheme, inbound.PathAlone(req.rewrite.Out.Target)
	}
	if g.deps.Traces != nil {
		j.Neighbour = req.exchange.Neighbour // req.trace leaves it out, because a response can show that
		g.deps.Traces.Add(&req.record, &j)
	}
	g.deps.Tracer.End(&req.record, &j, req.tracing.spansWanted, req.tracing.parent)
}

// explain adds the explanation to the response, if the caller asked for it and may see it.
func (req *request) explain(h http.Header) {
	delete(h, explainHeader) // the service's own header is not an explanation
	if header.Single(req.head.Field(explainHeader)) != "1" || !req.caller.IsSuperAdmin() {
		return
	}
	j, rec := req.trace(), &req.record
	log := req.gateway.deps.AccessLog
	x := trace.Explain(rec, &j, log.Redactor().Current())
	x.Node = log.Node()
	text, err := json.Marshal(struct {
		Route   string `json:"route,omitempty"`
		Service string `json:"service,omitempty"`
		Op      string `json:"operation,omitempty"`
		Tenant  string `json:"tenant,omitempty"`
		Tier    string `json:"tier,omitempty"`
		Auth    string `json:"auth,omitempty"`
		Cause   string `json:"limit_result,omitempty"`
		Zone    string `json:"zone,omitempty"`
		*trace.Explanation
	}{
		rec.Route, rec.Service, rec.Operation, rec.Tenant, rec.Tier, rec.Auth, rec.LimitResult, rec.Zone, x,
	})
	if err == nil && len(text) <= maxExplanation {
		h[explainHeader] = []string{string(text)}
	}
}
