package proxy

import (
	"net/http"

	"sluice/internal/memory"
	"sluice/proxy/body"
	"sluice/proxy/cors"
	"sluice/proxy/firewall"
	"sluice/proxy/forward"
	"sluice/proxy/mcp"
	"sluice/proxy/outcome"
	"sluice/proxy/reject"
	"sluice/proxy/response"
	"sluice/proxy/rewrite"
	"sluice/proxy/stream"
	"sluice/proxy/transform"
	"sluice/telemetry"
)

// forward sends the request to its service, and returns the response to the client.
func (req *request) forward() {
	x := &req.exchange
	if req.route.forward.HasMirrors() {
		defer x.SendCopies(x.BeginCopies())
	}
	var spans *forward.Trace
	if req.gateway.deps.Tracer != nil {
		spans = &req.tracing.Trace
	}
	if !req.protocol.CancelsByLeaving() {
		x.OutlastClient()
	}
	if rej := x.Send(req.delay, spans); rej != nil {
		req.reject(rej)
		return
	}
	x.In.Tap = req.watchResponse()
	if x.In.Status == http.StatusSwitchingProtocols {
		req.openTunnel()
		return
	}
	req.relay()
}

// relay returns the service's response to the client.
func (req *request) relay() {
	x, in := &req.exchange, &req.exchange.In
	defer in.Close()
	defer req.abortOnPanic()
	req.responseBody = body.NewResponse(in, in.BodyLength, req.body.Account())
	b := &req.responseBody
	defer b.Free()
	err := req.inspectResponse(b)
	if err == nil {
		err = req.rewrite.Response(in, b, (*response.Fields)(&req.response))
	}
	if err == nil {
		err = req.protocol.Response(in.Status, in.Header, b, x.Endpoint())
	}
	x.Transfer += b.Waited()
	if err != nil {
		req.reject(req.withhold(err))
		return
	}
	if req.onlyAsPreflight {
		req.relayWithoutContent(b)
		return
	}
	// A client that reads slowly holds no place, and one that has its response can send the next request at once.
	kind := body.StreamOf(in.Header)
	if kind != body.NoStream || in.Arrived() {
		req.endInFlight()
	}
	req.setRelayedHeaders()
	req.compress(in.Status, b.Length())
	x.SendHead(b.Length())
	var s *stream.Response
	if kind != body.NoStream {
		s = x.OpenStream(&req.gateway.streams, kind, req.admission())
		defer s.Close(&req.record, in.Status)
		req.leaveSnapshot()
	}
	if kind == body.Events && req.protocol.Listens() {
		in.AllowSilence()
	}
	req.endResponse(x.SendBody(b, s, req.inspection))
}

// maxDrainedBytes is the largest body of a response to a preflight that is read, so that its connection stays open.
const maxDrainedBytes = 16 << 10

// relayWithoutContent returns the service's response to a preflight without its content, which no browser reads. Some
// services run the same code for every method, and would show a protected page.
func (req *request) relayWithoutContent(b *body.Response) {
	x := &req.exchange
	if b.Length() >= 0 {
		_ = b.ReadAll(body.Limits{Size: maxDrainedBytes})
	}
	cors.RemoveContent(x.In.Header, x.In.Status)
	req.endInFlight()
	req.setRelayedHeaders()
	x.SendHead(0)
	req.endResponse(outcome.Response)
}

// withhold returns the rejection in place of a response that could not be inspected or transformed.
func (req *request) withhold(err error) *reject.Rejection {
	clear(req.response.Header()) // nothing of the response may remain, not even a cookie
	switch err := err.(type) {
	case *firewall.Rejection:
		return err.Response()
	case *transform.Error:
		return rewrite.RejectionOf(err)
	case *mcp.UnreadableList:
		return err.Rejection()
	}
	if err == memory.ErrShort {
		return responseWithoutMemory
	}
	if err == req.head.HTTP.Context().Err() { // while the response waited for the firewall
		return reject.Because(reject.ClientGone, err)
	}
	return req.exchange.Failure(err)
}

// admission returns the record by which an open stream is reviewed.
func (req *request) admission() *stream.Admission {
	proof := req.caller.Proof()
	if req.protocol.IsCall() {
		proof.OutliveToken()
	}
	return &stream.Admission{
		Proof: proof, Visit: req.bans.Visit(req.route.name, req.route.index),
		Rules: stream.Rules{Callers: &req.snapshot.callers, Bans: req.bans.View()},
	}
}

// leaveSnapshot drops the request's references to its snapshot, before it becomes a stream. That may outlast many
// reloads, and keeps only its route, service and limits.
func (req *request) leaveSnapshot() {
	req.hastenInspection()
	req.snapshot = nil
	req.caller.UseRules(nil)
	req.bans.UseRules(nil)
	req.payment.BecomeStream()
	req.rewrite.Router = nil
	req.match.Reset()
}

// rejoinSnapshot gives a stream that has ended the current snapshot, by which its record is written.
func (req *request) rejoinSnapshot() {
	if req.snapshot != nil {
		return
	}
	req.snapshot = req.gateway.current.Load()
	req.caller.UseRules(&req.snapshot.callers)
	req.bans.UseRules(&req.snapshot.bans)
}

// setRelayedHeaders is setResponseHeaders for the response of a service. If that has an id for the request, the
// client gets it, and the record has both.
func (req *request) setRelayedHeaders() {
	h := req.response.Header()
	ids := h["X-Request-Id"]
	req.setResponseHeaders()
	if len(ids) == 0 || ids[0] == "" {
		return
	}
	h["X-Request-Id"] = ids
	if ids[0] != req.record.RequestID && telemetry.ValidRequestID(ids[0]) {
		req.record.ServiceID = ids[0]
	}
}

// abortOnPanic is deferred. After a panic, it makes a response that has begun end as incomplete.
func (req *request) abortOnPanic() {
	cause := recover()
	if cause == nil {
		return
	}
	if req.response.WroteHead {
		req.record.Status, req.record.Origin = reject.Internal.Status, reject.Internal.Word
		req.response.Abort()
	}
	panic(cause) // end logs it
}
