package proxy

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"strconv"

	"sluice/internal/memory"
	"sluice/internal/problem"
	"sluice/proxy/body"
	"sluice/proxy/mcp"
	"sluice/proxy/reject"
	"sluice/proxy/response"
)

// reject sends a rejection as the response, and records it. Fields that stages have set before stay.
func (req *request) reject(rej *reject.Rejection) {
	if rej.Unread {
		rej = req.explainUnreadBody(rej.Cause)
	}
	w := &req.response
	if rej.Code == reject.ClientGone {
		req.endBy(req.causeOf(rej.Code))
		w.RecordClientGone(rej.Cause)
		return
	}
	if rej.Cause != nil {
		req.record.Error = rej.Cause.Error()
	}
	about := reject.Request{
		HTTP: req.head.HTTP, ID: req.record.RequestID, Start: req.head.Start, ExplanationURL: req.explanationURL(rej),
		Form: req.errorForm(),
	}
	about.Next = req.caller.NextStep(rej, about.ExplanationURL)
	// This comes first, because it finds the name under which a call is counted.
	rej = req.protocol.Translate(rej, about.ExplanationURL)
	if rej.Code.Status >= http.StatusBadRequest {
		req.endBy(req.causeOf(rej.Code))
	}
	prepared := rej.Prepare(w.Header(), about, req.snapshot.errorPages)
	req.findCORSOfRejection()
	req.setResponseHeaders()
	// For a gRPC call, the log has the status that others get, and not the 200 that carries the gRPC status.
	w.RecordHead(rej.Code.Status, rej.Code.Word)
	req.capture() // an earlier stage than beginCapture may have rejected the request
	w.WriteRejection(&prepared)
}

// errorForm returns the form of error_body, or nil. Self-service is sluice's own API, and its page reads problems.
func (req *request) errorForm() *problem.Form {
	if req.route != nil && req.route.selfService {
		return nil
	}
	return req.snapshot.errorForm
}

// explainUnreadBody returns the rejection for a body whose reading has failed with err.
func (req *request) explainUnreadBody(err error) *reject.Rejection {
	switch {
	case req.inspection != nil && req.inspection.Rejection() != nil:
		return req.inspection.Rejection().Response()
	case errors.Is(err, memory.ErrShort) && req.record.Attempts == 0: // only then may the client try again
		return shortMemory
	case errors.Is(err, body.ErrMaxBody) || req.body.ExceededMax():
		return reject.OverMaxBody(req.route.maxBody)
	case errors.Is(err, os.ErrDeadlineExceeded) || req.body.TimedOut(): // the server then ends the context, too
		return reject.Because(reject.ClientTimeout, err)
	case req.head.HTTP.Context().Err() != nil || errors.Is(err, io.ErrUnexpectedEOF):
		return reject.Because(reject.ClientGone, err)
	}
	return reject.Because(reject.BadRequest, fmt.Errorf("read the body: %w", err))
}

// setResponseHeaders sets the fields that the gateway adds to every response, its own and the upstream's.
func (req *request) setResponseHeaders() {
	h := req.response.Header()
	req.quota.Standing().SetHeaders(h)
	req.response.Set("X-Request-Id", req.record.RequestID)
	if req.cors != nil && req.mcpGuard() != nil {
		mcp.ExposeHeaders(h)
	}
	req.setCORS(h)
	req.setConfiguredHeaders(h)
	req.noteServicePreflight(h)
	req.choice.SetCookie(h, req.head.Origin.Scheme)
	req.exchange.SetStickyCookie(h)
	if req.decision != nil {
		req.decision.SetCookies(h)
	}
	req.explain(h)
	if req.handler.closing.Load() && req.exchange.In.Status != http.StatusSwitchingProtocols {
		h["Connection"] = closing
	}
}

// setConfiguredHeaders applies the section headers, and then keeps the response out of shared caches if necessary. In
// the other order, the mark would displace a configured Cache-Control such as no-store.
func (req *request) setConfiguredHeaders(h http.Header) {
	private := req.isPrivate()
	getsDefault := private && h["Cache-Control"] == nil
	req.snapshot.headers.Apply(h, req.head.HTTP.TLS != nil)
	if private {
		response.MarkPrivate(h, getsDefault)
	}
}

// isPrivate reports whether the response may depend on a credential. An authorizer or a rule may take any part of the
// request for one.
func (req *request) isPrivate() bool { return !req.caller.Identity.Anonymous() || req.decision != nil }

// compress decides whether the response is compressed. length is that of its body, or -1.
func (req *request) compress(status int, length int64) {
	if c := req.route.compression; c != nil {
		req.response.Compress(c, &req.head, req.cors, status, length, req.body.Account())
	}
}

// sendHead sends a response of the gateway that has no body, or whose body follows.
func (req *request) sendHead(status int, origin string) {
	req.setResponseHeaders()
	req.response.WriteHead(status, origin)
}

// sendDirect sends the response of a route that needs no service.
func (req *request) sendDirect(status int, content []byte) {
	req.setResponseHeaders()
	if status != http.StatusNoContent && status != http.StatusNotModified {
		req.response.Set("Content-Length", strconv.Itoa(len(content)))
	}
	req.compress(status, int64(len(content)))
	req.response.WriteHead(status, response.FromRoute)
	if req.head.HTTP.Method != http.MethodHead && len(content) > 0 {
		req.response.WriteBody(content)
	}
	if c := req.response.Capture; c != nil {
		c.ResponseEnded()
	}
}

// sendText sends the response of an endpoint of the gateway itself.
func (req *request) sendText(status int, contentType string, content []byte) {
	req.response.Set("Content-Type", contentType)
	req.response.Set("Cache-Control", "no-store")
	req.sendHead(status, response.FromEndpoint)
	if req.head.HTTP.Method != http.MethodHead {
		req.response.WriteBody(content)
	}
}
