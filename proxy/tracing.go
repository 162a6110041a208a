package proxy

import (
	"sluice/telemetry"
	"sluice/wire/header"
)

// beginTrace finds the trace of a request. Its ids are in the log even if no span is exported.
func (g *Gateway) beginTrace(req *request) {
	trace, valid := telemetry.ParseTraceparent(header.Single(req.field("Traceparent")))
	if valid {
		req.parent = trace.SpanID
		trace = trace.Child()
	} else {
		trace = telemetry.NewTrace(telemetry.FlagRandom)
	}
	req.spansWanted = g.deps.Tracer.Begin(&trace, valid)
	req.traceContext, req.clientTrace = trace, valid
	req.record.TraceID, req.record.SpanID = trace.TraceID, trace.SpanID
}

// setTrace makes the span of the next try the parent of the service's, and returns it. A gateway that exports no
// spans leaves the trace fields alone: it would name a parent that nobody can find, and its "not sampled" would make
// services drop their own spans.
func (g *Gateway) setTrace(req *request) telemetry.SpanID {
	if g.deps.Tracer == nil || req.route.setsTrace {
		return telemetry.SpanID{}
	}
	span := req.traceContext
	if req.numTries < maxTracedTries { // later tries have no span
		span = span.Child()
	}
	h := (*requestHeader)(req)
	h.Set("Traceparent", span.String())
	if !req.clientTrace {
		h.Set("Tracestate", "") // without a valid traceparent it belongs to no trace
	}
	return span.SpanID
}
