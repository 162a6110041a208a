package proxy

import (
	"context"
	"errors"
	"io"
	"net/http"
	"time"

	"sluice/proxy/h1"
	"sluice/proxy/upstream"
	"sluice/telemetry"
)

// forward sends the request to an upstream, or again to another one if that is safe, and returns the answer to the
// client.
func (g *Gateway) forward(req *request) {
	svc := req.service
	svc.Budget().Count(req.start)
	req.in.Header = req.w.Header()
	req.in.On1xx = req.interimFunc
	req.setAnswerTimeout()
	login := req.findLogin()
	for attempt := 1; ; attempt++ {
		ep := login
		if ep == nil || attempt > 1 {
			ep = req.pickEndpoint()
		}
		if ep == nil {
			g.refuse(req, &refusal{code: codeNoUpstream, retry: svc.RetryAfter(), cause: errAllOpen})
			return
		}
		req.record.Upstream, req.record.Address, req.record.Attempts = ep.URL(), ep.Address(), attempt
		req.tried.Add(ep)
		req.setDestination()
		span, sent := g.setTrace(req), time.Now()
		req.setConnectTimeout(sent)
		err := ep.Do(req.r.Context(), &req.out, &req.in)
		took := time.Since(sent)
		req.upstreamWait += took
		req.recordTry(ep.URL(), span, sent, took, err)
		if !req.tryAgain(attempt, err) {
			if err != nil {
				g.refuseFailed(req, err)
			} else {
				g.relay(req)
			}
			return
		}
		svc.metrics.Retried()
		clear(req.in.Header)
	}
}

// errAllOpen is the private cause of a refusal by a service's breaker.
var errAllOpen = errors.New("the circuits of all upstreams are open")

// setAnswerTimeout sets how long the service may take until the head of its answer, over all tries. The time in
// which the client sent a body for inspection does not count, nor does the wait for a place at the service.
func (req *request) setAnswerTimeout() {
	most := req.answerTimeout()
	req.out.Timeouts = req.service.timeouts
	if h := &req.out.Timeouts.Header; *h == req.service.request || *h > most { // not configured, or longer than the whole
		*h = most
	}
	req.out.Deadline = req.start.Add(req.transferTime + req.queued + most)
}

// quickConnect is how long a request waits for TCP when it can go to another endpoint. A lost SYN is repeated after
// that time.
const quickConnect = time.Second

// setConnectTimeout lets a connection take as long as the answer may, unless the service has a timeout for it.
func (req *request) setConnectTimeout(now time.Time) {
	if req.service.timeouts.Connect > 0 {
		return
	}
	t, rules := &req.out.Timeouts, req.retryRules()
	t.Connect, t.Reach = max(quickConnect, req.out.Deadline.Sub(now)), 0
	if rules.attempts > 1 && rules.kinds&(1<<upstream.ConnectTimeout) != 0 && !req.service.AllTried(&req.tried) {
		t.Reach = quickConnect
	}
}

// answerTimeout returns the route's timeout, or else timeout.request of its service.
func (req *request) answerTimeout() time.Duration {
	if req.route.timeout > 0 {
		return req.route.timeout
	}
	return req.service.request
}

// passInterim forwards an interim response (RFC 9110 §15.2).
func (req *request) passInterim(status int, header http.Header) {
	h := req.w.Header()
	for name, values := range header {
		h[name] = values
	}
	req.relayHead()
	req.w.WriteHeader(status)
	clear(h)
	req.wroteInterim = true
}

// refuseFailed answers the request when the upstream did not.
func (g *Gateway) refuseFailed(req *request, err error) {
	clear(req.w.Header()) // what a failed try may have left
	var failed *upstream.Error
	if !errors.As(err, &failed) {
		g.refuse(req, refuseCause(codeInternal, err))
		return
	}
	switch failed.Kind {
	case upstream.Connect, upstream.ConnectTimeout, upstream.Exhausted:
		g.refuse(req, unconnected(req.service, failed))
	case upstream.Canceled:
		if req.body.timedOut { // net/http then ends the context, too
			g.refuse(req, refuseCause(codeClientTimeout, err))
			return
		}
		req.recordClientGone(err)
	case upstream.ClientBody:
		switch ref := req.bodyRefusal(); {
		case ref != nil:
			g.refuse(req, ref)
		case req.body.tooLarge:
			g.refuse(req, refusedSize)
		case req.body.timedOut:
			g.refuse(req, refuseCause(codeClientTimeout, err))
		case req.r.Context().Err() != nil || errors.Is(err, io.ErrUnexpectedEOF):
			req.recordClientGone(err)
		default:
			g.refuse(req, refuseCause(codeBadRequest, err))
		}
	case upstream.Invalid:
		g.refuse(req, refuseCause(codeBadRequest, err))
	default:
		g.refuse(req, refuseCause(failureCode(failed.Kind), err))
	}
}

// failureCode returns the refusal code for a failure of the upstream.
func failureCode(k upstream.Kind) code {
	switch k {
	case upstream.Connect:
		return codeConnectFailed
	case upstream.ConnectTimeout, upstream.HeaderTimeout, upstream.Timeout, upstream.IdleTimeout:
		return codeUpstreamTimeout
	case upstream.Malformed:
		return codeUpstreamMalformed
	}
	return codeUpstreamReset
}

// unconnected returns the refusal for a request when no connection to the service could be made.
func unconnected(svc *service, err *upstream.Error) *refusal {
	if err.Kind == upstream.Exhausted || svc.AllUnreachable() {
		return &refusal{code: codeNoUpstream, retry: time.Second, cause: err}
	}
	return refuseCause(failureCode(err.Kind), err)
}

// recordClientGone completes the record of a request whose client no longer waits for the answer.
func (req *request) recordClientGone(err error) {
	req.record.Status, req.record.Origin, req.record.Error = statusClientClosed, "client", err.Error()
	req.abort = true
}

// relay returns the upstream's answer to the client.
func (g *Gateway) relay(req *request) {
	in := &req.in
	if in.Status == http.StatusSwitchingProtocols {
		g.tunnel(req)
		return
	}
	defer in.Close()
	defer req.abortOnPanic()
	var body heldResponse
	p := req.snapshot.security.routes[req.route.index].responsesFor(req.tenant)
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
func (req *request) recordFailure(err *upstream.Error) code {
	c := failureCode(err.Kind)
	req.record.Status, req.record.Origin, req.record.Error = refusals[c].status, refusals[c].word, err.Error()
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
		row := &refusals[codeInternal]
		req.record.Status, req.record.Origin = row.status, row.word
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
	req.explain(h, req.handler.gateway.deps.AccessLog)
	if req.handler.closing.Load() && req.in.Status != http.StatusSwitchingProtocols {
		h["Connection"] = closing
	}
}
