package forward

import (
	"errors"
	"time"

	"sluice/proxy/upstream"
	"sluice/telemetry"
	"sluice/telemetry/trace"
)

// maxTracedTries bounds the tries that are remembered for a request.
const maxTracedTries = 4

// setTrace makes the span of the next try the parent of the service's, and returns it. A gateway that exports no
// spans leaves the trace fields alone: it would name a parent that nobody can find, and its "not sampled" would make
// services drop their own spans.
func (x *Exchange) setTrace(t *Trace) telemetry.SpanID {
	if t == nil || x.Request.Route().SetsTrace() {
		return telemetry.SpanID{}
	}
	span := t.Context
	if len(x.tries) < maxTracedTries { // later tries have no span
		span = span.Child()
	}
	x.Request.Set("Traceparent", span.String())
	if !t.FromClient {
		x.Request.Set("Tracestate", "") // without a valid traceparent it belongs to no trace
	}
	return span.SpanID
}

// recordTry remembers a try at an upstream. sent counts from the start of the request.
func (x *Exchange) recordTry(url string, span telemetry.SpanID, sent, took time.Duration, err error) {
	if len(x.tries) == maxTracedTries {
		return // the number of attempts shows that there were more
	}
	x.tries = append(x.tries, trace.Try{Upstream: url, Span: span, Start: sent, Duration: took})
	t := &x.tries[len(x.tries)-1]
	t.Path, t.Method = x.Request.Changes()
	if err != nil {
		t.Error = err.Error()
		if failed, ok := errors.AsType[*upstream.Error](err); ok {
			t.Kind = failed.Kind.String()
		}
	} else {
		t.Status = x.In.Status
	}
}

// Tries returns the tries for a request trace. They are valid until Reset.
func (x *Exchange) Tries() []trace.Try { return x.tries }
