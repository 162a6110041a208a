package proxy

import (
	"io"
	"net/http"

	"sluice/proxy/meter"
	"sluice/proxy/outcome"
	"sluice/proxy/reject"
	"sluice/proxy/response"
	"sluice/telemetry"
)

// This file collects the two facts by which package outcome decides who pays. The first cause that ends an exchange
// counts. It is reported as early as it is known, so that a client's retry finds the refunded tokens.

// endBy says what has ended the exchange, unless something has done so before.
func (req *request) endBy(cause outcome.Cause) {
	if req.payment.Ended() {
		return
	}
	o := outcome.Outcome{By: req.blame(cause), Delivered: req.delivered()}
	switch {
	case o.By == outcome.Stop, o.By == outcome.Unsent && req.handler.cut.Load():
		req.record.Outcome = telemetry.OutcomeStopped
	case o.By == outcome.Client && cause.IsServices():
		req.record.Outcome = telemetry.OutcomeCancelled
	}
	req.protocol.End(o)
}

// blame looks behind the apparent cause. A service fails when its client's time is up, and the gateway's own stop looks
// like a client that has left.
func (req *request) blame(cause outcome.Cause) outcome.Cause {
	x := &req.exchange
	if cause.IsServices() && x.Provoked() {
		cause = outcome.Client
	}
	switch {
	case cause != outcome.Client:
	case req.handler.cut.Load():
		return outcome.Stop
	case x.EndpointDown():
		return outcome.ClientOfDownEndpoint
	}
	return cause
}

func (req *request) delivered() outcome.Delivery {
	switch {
	case req.stream.Delivered(), req.tunnel != nil && req.tunnel.Delivered():
		return outcome.Content
	case req.response.Relayed:
		return outcome.Begun
	case req.exchange.HadRequestFor(outcome.Patience):
		return outcome.Overdue
	}
	return outcome.Nothing
}

// causeOf returns the cause of a rejection with a status of 400 or more.
func (req *request) causeOf(code *reject.Code) outcome.Cause {
	ofClient := code == reject.ClientGone || code == reject.ClientTimeout
	switch {
	case ofClient && req.exchange.Sent():
		return outcome.Client
	case code == reject.ClientGone:
		return outcome.Unsent
	case code.Status < http.StatusInternalServerError:
		return outcome.Rejection
	case code == reject.UpstreamTimeout:
		return outcome.Timeout
	}
	return outcome.Failure
}

// watchResponse looks at the head of the service's response. It returns the writer for a copy of the body, or nil.
func (req *request) watchResponse() io.Writer {
	in := &req.exchange.In
	if in.Status >= http.StatusInternalServerError {
		req.endBy(outcome.Failure)
	}
	return req.protocol.Watch(in.Status, in.Header)
}

// checkCallStatus ends a call of gRPC or Connect whose status stands for 5xx.
func (req *request) checkCallStatus() {
	in := &req.exchange.In
	if cause := req.stream.Cause(in.Trailer); cause != outcome.Response && in.Status == http.StatusOK {
		req.record.Outcome = telemetry.OutcomeFailed
		req.endBy(cause)
	}
}

// endResponse is endBy for a response whose body has passed, or was broken off.
func (req *request) endResponse(cause outcome.Cause) {
	req.protocol.EndBody()
	if req.exchange.IsStream && !req.payment.Ended() {
		req.checkCallStatus()
	}
	req.endBy(cause)
	if req.exchange.GaveUp() {
		return
	}
	if event := req.protocol.LastEvent(); event != nil {
		req.response.WriteBody(event)
		req.response.Aborted = false
	}
}

// settle settles the costs of a finished request.
func (req *request) settle() {
	rec, w := &req.record, &req.response
	req.protocol.EndBody()
	if rec.Status >= http.StatusInternalServerError { // of a route without a service, or after a panic
		req.endBy(outcome.Failure)
	}
	req.endBy(outcome.Response)
	bill := req.payment.Close(meter.Outcome{
		Sent: rec.Attempts > 0, Complete: rec.Origin == response.FromUpstream && rec.Error == "" && !w.Aborted,
		Left: rec.Status == reject.ClientGone.Status, Relayed: w.Relayed, Bytes: w.BodyBytes,
		Trailer: req.exchange.In.Trailer,
	})
	req.quota.Book(bill)
	if name := req.protocol.Operation(); name != "" && req.service() != nil {
		req.operation = req.gateway.deps.Metrics.Operation(req.service().Name(), name)
	}
}

// restoreStreamStatus records a stream that its client has closed with the status that was sent, because that is how
// streams end. A client still counts as gone if it has stalled its upload, or has asked for a result, as from a
// language model, and got none of it. It must follow settle, which needs to know that the client has left.
func (req *request) restoreStreamStatus() {
	rec := &req.record
	if !req.exchange.IsStream || rec.Origin != reject.ClientGone.Word {
		return
	}
	if rec.Outcome == telemetry.OutcomeStopped {
		rec.EndedBy = telemetry.EndedByGateway
	}
	waitedInVain := rec.BytesOut == 0 && rec.Method != http.MethodGet
	if waitedInVain || req.body.TimedOut() {
		return
	}
	rec.Status = req.exchange.In.Status
	rec.Origin = response.FromUpstream
	rec.Error = ""
}
