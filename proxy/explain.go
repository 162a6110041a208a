package proxy

import (
	"encoding/json"
	"errors"
	"net/http"
	"time"

	"sluice/proxy/upstream"
	"sluice/telemetry"
	"sluice/telemetry/trace"
	"sluice/wire/header"
)

// explainHeader asks for the explanation of a response, and contains it in the response. Only callers with
// auth.super_admin_permission get one.
const explainHeader = "X-Sluice-Explain"

// maxTracedTries bounds the tries that are remembered for a request.
const maxTracedTries = 4

// maxExplanation bounds the header, in bytes, because some proxies refuse longer ones.
const maxExplanation = 4 << 10

// maxStages bounds the pipeline, so that the request state has room for the times of all stages.
const maxStages = 22

const _ = uint(maxStages - len(pipeline)) // the pipeline fits

// stageNames are the names of the pipeline's stages.
func stageNames() (names []string) {
	for i := range pipeline {
		names = append(names, pipeline[i].name)
	}
	return names
}

// recordTry remembers a try at an upstream. sent counts from the start of the request.
func (req *request) recordTry(url string, span telemetry.SpanID, sent, took time.Duration, err error) {
	if req.numTries == len(req.tries) {
		return // the number of attempts shows that there were more
	}
	t := &req.tries[req.numTries]
	req.numTries++
	*t = trace.Try{Upstream: url, Span: span, Start: sent, Duration: took}
	if c := req.route.request; c != nil {
		t.Path = req.sent.Path
		if req.out.Method == c.Method {
			t.Method = c.Method
		}
	}
	if err != nil {
		t.Error = err.Error()
		if failed, ok := errors.AsType[*upstream.Error](err); ok {
			t.Kind = failed.Kind.String()
		}
	} else {
		t.Status = req.in.Status
	}
}

// trace returns the details that the request record does not have. They are valid as long as the request state.
func (req *request) trace() trace.Request {
	j := trace.Request{Charges: req.chargeTraces[:0], Tries: req.tries[:req.numTries], ServiceReason: req.serviceReason, Queued: req.queued}
	j.UnknownTier, j.OverruledTier = req.unusedTiers()
	if req.tier != nil {
		j.TierSource = req.tierSource
	} else if req.identity != nil {
		j.Client = req.identity.Client
	}
	if req.decided != nil {
		j.Decision = req.decided.Decision
	}
	d := &req.decision
	for i := range min(req.numCharges, d.N) {
		q := &d.Quotas[i]
		j.Charges = append(j.Charges, trace.Charge{
			Name: req.limits[i].name, Limit: q.Limit, Remaining: q.Remaining, ResetAfter: q.ResetAfter, Wait: q.Wait,
			BurstLimit: q.BurstLimit, BurstRemaining: q.BurstRemaining, BurstRefused: q.BurstRefused,
			Shadow: req.charges[i].Shadow, InHeaders: i == d.Tightest && req.record.LimitResult != "", Zone: q.Zone.String(),
			Unit: req.limits[i].unit.Name, Decimals: req.limits[i].unit.Decimals,
			Corrected: req.limits[i].corrected, BillingDay: req.limits[i].billingDay,
		})
		if r := req.limits[i].reserve; r != nil {
			j.Charges[i].Reserve, j.Charges[i].Corrected = r.kind, 0
		}
	}
	return j
}

// storeTrace keeps the request trace for operators, and writes its spans.
func (g *Gateway) storeTrace(req *request) {
	if g.deps.Traces == nil && g.deps.Tracer == nil {
		return
	}
	j := req.trace()
	j.Stages, j.Marks = g.stageNames, req.stageEnds[:req.stagesDone]
	if g.deps.Tracer != nil {
		j.Scheme, j.SentPath = req.origin.scheme, pathAlone(req.out.Target)
	}
	if g.deps.Traces != nil {
		g.deps.Traces.Add(&req.record, &j)
	}
	g.deps.Tracer.End(&req.record, &j, req.spansWanted, req.parent)
}

// explain adds the explanation to the response, if the caller asked for it and may see it.
func (req *request) explain(h http.Header, log *telemetry.AccessLog) {
	delete(h, explainHeader) // the service's own header is not an explanation
	if header.Single(req.field(explainHeader)) != "1" || req.identity == nil || !req.identity.SuperAdmin {
		return
	}
	j := req.trace()
	x := trace.Explain(&req.record, &j, log.Redactor())
	x.Node = log.Node()
	text, err := json.Marshal(struct {
		Route   string `json:"route,omitempty"`
		Service string `json:"service,omitempty"`
		Tenant  string `json:"tenant,omitempty"`
		Tier    string `json:"tier,omitempty"`
		Auth    string `json:"auth,omitempty"`
		Cause   string `json:"limit_result,omitempty"`
		Zone    string `json:"zone,omitempty"`
		*trace.Explanation
	}{
		req.record.Route, req.record.Service, req.record.Tenant, req.record.Tier, req.record.Auth, req.record.LimitResult, req.record.Zone,
		x,
	})
	if err == nil && len(text) <= maxExplanation {
		h[explainHeader] = []string{string(text)}
	}
}
