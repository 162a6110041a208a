package proxy

import (
	"context"
	"errors"
	"net/http"
	"time"

	"sluice/proxy/body"
	"sluice/proxy/firewall"
	"sluice/proxy/transform"
	"sluice/proxy/upstream"
	"sluice/proxy/weblogin"
	"sluice/telemetry"
	"sluice/wire/h1"
)

// relay returns the upstream's response to the client.
func (g *Gateway) relay(req *request) {
	in := &req.in
	if req.metering != nil {
		req.meterResponse()
	}
	if in.Status == http.StatusSwitchingProtocols {
		g.tunnel(req)
		return
	}
	defer in.Close()
	defer req.abortOnPanic()
	b := body.NewResponse(in, in.BodyLength)
	defer b.Free()
	err := g.prepareResponse(req, &b)
	req.transferTime += b.Waited()
	if err != nil {
		g.refuseResponse(req, err)
		return
	}
	req.endInFlightEarly()
	h := in.Header
	g.sendHead(req, b.Length())
	s := g.beginResponseStream(req) // nil: the response is not a stream
	defer g.endResponseStream(req, s)
	err = req.sendBody(&b)
	trailer := in.Trailer
	switch {
	case err == nil:
	case s.ended():
		trailer = s.endTrailer()
	default:
		trailer = req.failedCall(s, err)
		if trailer == nil {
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

// prepareResponse inspects the service's response, and then changes it as the route says.
func (g *Gateway) prepareResponse(req *request, b *body.Response) error {
	if p := req.firewallPolicy().Responses; p != nil {
		if err := g.inspectResponse(req, p, b); err != nil {
			return err
		}
	}
	if c := req.route.response; c != nil {
		return req.transformResponse(c, b)
	}
	req.rewriteLocations(req.in.Header)
	return nil
}

// refuseResponse responds in place of the service after an error of prepareResponse.
func (g *Gateway) refuseResponse(req *request, err error) {
	clear(req.in.Header) // nothing of the response may remain, not even a cookie
	switch err := err.(type) {
	case *firewall.Rejection:
		g.refuse(req, refuseRejected(err))
	case *transform.Error:
		g.refuse(req, refuseUnchangeable(err))
	default:
		if err == req.r.Context().Err() { // while the response waited for the firewall
			req.recordClientGone(err)
			return
		}
		g.refuseFailed(req, err)
	}
}

var chunked = []string{"chunked"}

// sendHead sends the status and the header of the service's response. length is that of the body, or -1.
func (g *Gateway) sendHead(req *request, length int64) {
	in := &req.in
	req.setRelayedHeaders(in.Header)
	g.compressResponse(req, in.Status, in.Header, length)
	if length < 0 && req.compressor == nil && req.r.ProtoAtLeast(1, 1) {
		in.Header["Transfer-Encoding"] = chunked // else the server gives a short body a length, and drops its trailer
	}
	if req.out.Body != nil && !in.Arrived() {
		_ = http.NewResponseController(req.w).EnableFullDuplex() // else the server discards the rest of the body
	}
	req.relayHead()
	req.respond(in.Status, originUpstream)
}

// sendBody sends the body of the service's response, and waits until the service has that of the request.
func (req *request) sendBody(b *body.Response) error {
	if err := req.copyBody(b); err != nil {
		return err
	}
	if req.capture != nil {
		req.capture.ResponseEnded()
	}
	if req.compressor == nil && req.in.Uploading() && http.NewResponseController(req.w).Flush() == nil {
		defer req.countTransfer(time.Now())
		req.in.AwaitUpload() // the service has said yes before it had all of the body
	}
	return nil
}

// copyBody writes first what was read ahead of the body, and then the rest.
func (req *request) copyBody(b *body.Response) (err error) {
	if !req.in.Arrived() || b.Complete() { // else it takes no time worth measuring
		defer req.countTransfer(time.Now())
	}
	w := req.responseWriter()
	var ahead int
	var rest int64
	if len(b.Bytes()) > 0 {
		ahead, err = w.Write(b.Bytes())
	}
	if err == nil && !b.Complete() {
		rest, err = req.in.WriteTo(w)
	}
	if req.compressor == nil {
		req.bytesOut += int64(ahead) + rest
		return err
	}
	if err == nil {
		err = req.compressor.Close()
	}
	req.bytesOut += req.compressor.Sent()
	return err
}

// countTransfer counts the time since began as transferTime.
func (req *request) countTransfer(began time.Time) { req.transferTime += time.Since(began) }

// abortRelay ends a response that cannot be completed. The status has been sent, so only a broken connection can
// show the client that the response is incomplete. The record gets the status that the failure would have had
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

// recordFailure records that the upstream has not completed its response, and returns the reason.
func (req *request) recordFailure(err *upstream.Error) *code {
	c := failureCode(err.Kind)
	req.record.Status, req.record.Origin = c.status, c.word
	req.record.Error = err.Error()
	return c
}

// abortResponse makes the response in flight end as incomplete, together with the request. What there is of it is
// sent first: a connection that ends without a byte looks like an idle one that was closed, and browsers and
// others then send the request again.
func (req *request) abortResponse() {
	req.abort = true
	_ = http.NewResponseController(req.w).Flush() // fails if the client has gone, too
}

// abortOnPanic is deferred. After a panic, it makes a response that has begun end as incomplete.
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
	req.recordHead(status, origin)
	req.w.WriteHeader(status)
}

// recordHead records the response whose head is about to be sent.
func (req *request) recordHead(status int, origin string) {
	req.record.Status, req.record.Origin = status, origin
	req.wroteHead = true
}

// setRelayedHeaders is setResponseHeaders for the response of a service. If that has an id for the request, the client
// gets it, and the record has both.
func (req *request) setRelayedHeaders(h http.Header) {
	if req.hasSession() {
		weblogin.MarkPrivate(h)
	}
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

// setResponseHeaders sets what the gateway adds to every response, its own and the upstream's.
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
