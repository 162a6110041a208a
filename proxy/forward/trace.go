package forward

import (
	"errors"
	"net/http"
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
	x.MayNeedH2C = x.mayRejectHTTP1(err) && x.last.NeedsH2C(x.out)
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

// mayRejectHTTP1 reports whether a try has ended as HTTP/1.1 does at a server for HTTP/2. Most of them send a frame or
// close the connection. Kestrel responds with 400, and a handler of grpc-go with 400 or 505.
func (x *Exchange) mayRejectHTTP1(err error) bool {
	if err == nil {
		return x.In.Status == http.StatusBadRequest || x.In.Status == http.StatusHTTPVersionNotSupported
	}
	failed, ok := errors.AsType[*upstream.Error](err)
	return ok && (failed.Kind == upstream.Reset || failed.Kind == upstream.Malformed)
}

// Tries returns the tries for a request trace. They are valid until Reset.
func (x *Exchange) Tries() []trace.Try { return x.tries }
