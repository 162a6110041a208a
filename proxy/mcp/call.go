package mcp

import (
	"io"
	"net/http"
	"slices"

	"sluice/proxy/meter"
	"sluice/proxy/outcome"
	"sluice/proxy/reject"
	"sluice/proxy/wire/header"
	"sluice/telemetry"
)

// answer is what the response to a request has shown so far.
type answer struct {
	watch      meter.Watch
	isEvents   bool
	extendable bool // the gateway can add an event

	hasID, hasMethod bool   // of the message that passes; the server's own requests and notifications have a method
	isProbe          bool   // SDKs respond to that method with an error by themselves, and servers go on
	fault            string // as [telemetry.Record.Outcome] has it; "": none
	id               [64]byte
	idLength         int

	asked     []CallID // the server's last requests to the client: see errorTo
	responded bool     // the whole JSON-RPC response has passed
	resumable bool     // an event had an id
	endedBy   outcome.Cause
}

// IsCall reports whether the request has a cost.
func (x *Exchange) IsCall() bool { return x.message.method != nil && x.message.method.call }

// Watch looks at the head of the server's response. It returns the writer for a copy of the body, or nil.
func (x *Exchange) Watch(status int, h http.Header) io.Writer {
	a := &x.answer
	redirects := status == http.StatusTemporaryRedirect || status == http.StatusPermanentRedirect
	if redirects && x.IsCall() && (x.countSetUp() || x.Quota.TakeMessage(x.guard.free)) {
		x.Payment.Void() // nothing has run, and the client sends the call again
		x.releaseID(0)
		return nil
	}
	if status >= http.StatusMultipleChoices {
		x.End(outcome.Outcome{By: outcome.Failure})
		return nil
	}
	if x.message.id == "" && !x.IsCall() {
		return nil
	}
	a.isEvents = header.MediaType(h) == "text/event-stream"
	a.extendable = a.isEvents && h["Content-Length"] == nil && h["Content-Encoding"] == nil
	a.watch.Begin(h, x.Body.Account(), a.see, x.endEvent)
	return &a.watch
}

// serversErrors are the codes by which a server reports a fault of its own: that of JSON-RPC 2.0 §5.1, and those of the
// official TypeScript server for a lost connection and a timeout. Python servers use others, such as 0, for a typo, too.
var serversErrors = []string{"-32603", "-32000", "-32001"}

// see reads a value of a message.
func (a *answer) see(v meter.Value) {
	switch {
	case v.Below("id"):
		a.hasID = true
		a.idLength = copy(a.id[:], v.Text())
	case v.Below("method"):
		a.hasMethod = true
		a.isProbe = v.Is("roots/list", "method") || v.Is("ping", "method")
	case v.Below("result"):
		if v.Is("true", "result", "isError") {
			a.fault = telemetry.OutcomeCallError
		} else if v.Is("input_required", "result", "resultType") {
			a.fault = telemetry.OutcomeInputRequired
		}
	case !v.Below("error"), v.Is("null", "error"):
	case slices.ContainsFunc(serversErrors, func(code string) bool { return v.Is(code, "error", "code") }):
		a.fault = telemetry.OutcomeFailed
	case a.fault == "":
		a.fault = telemetry.OutcomeCallError
	}
}

// endEvent ends the exchange with the event that has the response, before the client has that and can try again.
func (x *Exchange) endEvent(e meter.Event) {
	a := &x.answer
	a.resumable = a.resumable || e.HasID
	if a.hasID && a.hasMethod && !a.isProbe {
		kept := a.asked[max(0, len(a.asked)-maxAsked+1):]
		a.asked = append(kept, x.callID(errorTo(string(a.id[:a.idLength]))))
	}
	if a.hasResponse() {
		x.End(outcome.Outcome{By: outcome.Response})
	}
	a.hasID, a.hasMethod = false, false
}

func (a *answer) hasResponse() bool { return a.fault != "" || (a.hasID && !a.hasMethod) }

// End is [quota.Payment.End] with what only the messages tell.
func (x *Exchange) End(o outcome.Outcome) {
	a := &x.answer
	if x.Payment.Ended() {
		return
	}
	mayBeMisrouted := o.By == outcome.Response || o.By == outcome.Timeout
	if o.By == outcome.Response {
		o.By = x.readResponse()
	}
	a.endedBy = o.By
	if a.resumable {
		o.Delivered = outcome.Content
	}
	if x.IsCall() {
		gaveUp := o.By == outcome.Client && !o.Charged()
		if (o.By.IsServices() || gaveUp) && x.madeItFail(mayBeMisrouted || gaveUp) {
			o = outcome.Outcome{By: outcome.Client}
			if x.wasCancelled() || x.gotError() { // beside a repeated id, the server may have failed all the same
				x.Record.Outcome = telemetry.OutcomeCancelled
			}
		}
		x.countedAs = x.countedOperation(a.responded && a.fault == "")
		x.Quota.UseEndpoint(x.countedAs)
		if o.Charged() {
			x.earnSetUp()
		}
	}
	if leftRunning := a.endedBy == outcome.Client || a.resumable; leftRunning && !a.responded {
		x.releaseID(stillRunning)
	}
	x.releaseID(0)
	x.Payment.End(o)
}

// Operation returns the name of a call that has ended, for metrics. There is a bounded number of these names.
func (x *Exchange) Operation() string { return x.countedAs }

// readResponse returns whether the server has responded or failed, when its message or its body has ended.
func (x *Exchange) readResponse() outcome.Cause {
	a := &x.answer
	a.responded = a.hasResponse()
	if a.isEvents && x.message.id != "" && !a.responded && !a.resumable && !x.Listens() {
		a.fault = telemetry.OutcomeFailed
	}
	if a.fault == "" {
		return outcome.Response
	}
	if x.IsCall() || a.fault == telemetry.OutcomeFailed {
		x.Record.Outcome = a.fault
	}
	if a.fault == telemetry.OutcomeInputRequired {
		x.Payment.ReturnMessage()
	}
	return outcome.Failure
}

// EndBody is called when no more of the body comes, before End.
func (x *Exchange) EndBody() { x.answer.watch.End() }

// LastEvent returns an error for a request whose stream has ended without the response and cannot be resumed, or nil.
// Clients would else wait for their own timeout, and some for ever. Call it after End.
func (x *Exchange) LastEvent() []byte {
	a, m := &x.answer, &x.message
	if !a.extendable || a.responded || a.resumable || m.id == "" || x.Listens() || x.wasCancelled() {
		return nil
	}
	rej := reject.New(reject.UpstreamReset)
	switch a.endedBy {
	case outcome.Timeout:
		rej.Code = reject.UpstreamTimeout
	case outcome.Stop:
		rej.Code, rej.Detail = reject.NoUpstream, "The gateway was stopped before the response."
	case outcome.Client, outcome.ClientOfDownEndpoint:
		rej.Code, rej.Detail = reject.Forbidden, "The caller has lost its access before the response."
	}
	reply := m.errorReply(rej.Code.Status, explain(rej, x.Record.RequestID, ""), nil)
	return slices.Concat([]byte("\n\nevent: message\ndata: "), reply, []byte("\n\n")) // after a part of an event, too
}
