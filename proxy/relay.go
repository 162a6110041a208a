package proxy

import (
	"context"
	"errors"
	"net/http"
	"time"

	"sluice/proxy/upstream"
	"sluice/telemetry"
	"sluice/wire/h1"
)

// relay returns the upstream's answer to the client.
func (g *Gateway) relay(req *request) {
	in := &req.in
	if req.metering != nil {
		req.meterAnswer()
	}
	if in.Status == http.StatusSwitchingProtocols {
		g.tunnel(req)
		return
	}
	defer in.Close()
	defer req.abortOnPanic()
	var body heldResponse
	p := req.inspections().responses
	if p != nil || req.route.response != nil {
		defer body.release(g)
	}
	if p != nil && g.withholdResponse(req, p, &body) {
		return
	}
	if c := req.route.response; c == nil {
		req.rewriteLocations(in.Header)
	} else if !g.changeAnswer(req, c, &body) {
		return
	}
	req.endUnderWayEarly()
	h := in.Header
	req.setRelayedHeaders(h)
	length := in.BodyLength
	if body.whole {
		length = int64(len(body.buf))
	}
	g.compressAnswer(req, in.Status, h, length)
	if length < 0 && req.packer == nil && req.r.ProtoAtLeast(1, 1) {
		h["Transfer-Encoding"] = chunked // else the server gives a short body a length, and drops its trailer
	}
	if req.out.Body != nil && !in.Arrived() {
		_ = http.NewResponseController(req.w).EnableFullDuplex() // else the server discards the rest of the body
	}
	req.relayHead()
	req.respond(in.Status, originUpstream)
	s := g.beginResponseStream(req) // nil: the answer is not a stream
	defer g.endResponseStream(req, s)
	var began time.Time
	if !in.Arrived() || body.whole { // else reading takes no time worth measuring
		began = time.Now()
	}
	n, err := req.writeResponse(&body)
	if p := req.packer; p != nil {
		if err == nil {
			err = p.encoder.Close()
		}
		n = p.sent
	}
	if !began.IsZero() {
		req.transferTime += time.Since(began)
	}
	req.bytesOut += n
	if err == nil && req.capture != nil {
		req.capture.ResponseEnded()
	}
	if err == nil && req.packer == nil && in.Uploading() && http.NewResponseController(req.w).Flush() == nil {
		began = time.Now()
		in.AwaitUpload() // the service has said yes before it had all of the body
		req.transferTime += time.Since(began)
	}
	trailer := in.Trailer
	if err != nil {
		if s.ended() {
			trailer = s.endTrailer()
		} else if trailer = req.failedCall(s, err); trailer == nil {
			req.abortRelay(err)
			return
		}
	}
	for name, values := range trailer {
		// A field that the header announced keeps its name. Any other gets the prefix by which net/http recognises
		// an unannounced trailer.
		if !h1.HasToken(h["Trailer"], name) {
			name = http.TrailerPrefix + name
		}
		h[name] = values
	}
}

var chunked = []string{"chunked"}

// abortRelay ends an answer that cannot be completed. The status has been sent, so only a broken connection can
// show the client that the answer is incomplete. The record gets the status that the failure would have had
// before.
func (req *request) abortRelay(err error) {
	var failed *upstream.Error
	if !errors.As(err, &failed) || req.clientFailed(failed) {
		req.recordClientGone(err)
		return
	}
	req.recordFailure(failed)
	req.abortResponse()
}

// clientFailed reports whether an exchange has failed because of the client.
func (req *request) clientFailed(err *upstream.Error) bool {
	return err.Kind == upstream.Canceled || err.Kind == upstream.ClientBody || errors.Is(req.r.Context().Err(), context.Canceled)
}

// recordFailure records that the upstream has not completed its answer, and returns the reason.
func (req *request) recordFailure(err *upstream.Error) *code {
	c := failureCode(err.Kind)
	req.record.Status, req.record.Origin, req.record.Error = c.status, c.word, err.Error()
	return c
}

// abortResponse makes the answer under way end as incomplete, together with the request. What there is of it is
// sent first: a connection that ends without a byte looks like an idle one that was closed, and browsers and
// others then send the request again.
func (req *request) abortResponse() {
	req.abort = true
	_ = http.NewResponseController(req.w).Flush() // fails if the client has gone, too
}

// abortOnPanic is deferred. After a panic, it makes an answer that has begun end as incomplete.
func (req *request) abortOnPanic() {
	cause := recover()
	if cause == nil {
		return
	}
	if req.wroteHead {
		req.record.Status, req.record.Origin = codeInternal.status, codeInternal.word
		req.abortResponse()
	}
	panic(cause) // end logs it
}

// respond sends the status line and the header in req.w.
func (req *request) respond(status int, origin string) {
	req.record.Status, req.record.Origin = status, origin
	req.wroteHead = true
	req.w.WriteHeader(status)
}

// setRelayedHeaders is setResponseHeaders for the answer of a service. If that has an id for the request, the client
// gets it, and the record has both.
func (req *request) setRelayedHeaders(h http.Header) {
	req.keepPrivate(h)
	ids := h["X-Request-Id"]
	req.setResponseHeaders(h)
	if len(ids) == 0 || ids[0] == "" {
		return
	}
	h["X-Request-Id"] = ids
	if ids[0] != req.record.RequestID && telemetry.ValidRequestID(ids[0]) {
		req.record.ServiceID = ids[0]
	}
}

// setResponseHeaders sets what the gateway adds to every answer, its own and the upstream's.
func (req *request) setResponseHeaders(h http.Header) {
	req.setRateLimit(h)
	req.headerValues.set(h, "X-Request-Id", req.record.RequestID)
	req.setCORS(h)
	req.snapshot.headers.apply(h, req.r.TLS != nil)
	req.setSplitCookie(h)
	req.setStickyCookie(h)
	if req.decided != nil {
		req.decided.setCookies(h)
	}
	req.explain(h, req.handler.gateway.deps.AccessLog)
	if req.handler.closing.Load() && req.in.Status != http.StatusSwitchingProtocols {
		h["Connection"] = closing
	}
}
