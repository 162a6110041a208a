package mcp

import (
	"io"
	"net/http"

	"sluice/proxy/meter"
	"sluice/proxy/quota"
)

// outcome is what the response to a call has shown so far.
type outcome struct {
	watch     meter.Watch
	hasResult bool
	failed    bool // the server has reported an error, or has asked for input
}

func (x *Exchange) isCall() bool { return x.message.method != nil && x.message.method.call }

// Forwarded is called when the service has responded, or when the gateway is about to report that it has failed.
func (x *Exchange) Forwarded(failed bool) {
	if failed && x.isCall() && x.Record.Attempts > 0 && x.wasCancelled() {
		x.Receipt.Keep()
	}
}

// Watch returns the writer for a copy of the response's body, or nil.
func (x *Exchange) Watch(status int, h http.Header) io.Writer {
	if !x.isCall() {
		return nil
	}
	if status >= http.StatusMultipleChoices {
		x.fail()
		return nil
	}
	x.outcome.watch.Begin(h, x.see)
	return &x.outcome.watch
}

// see reads a value of the response. The server's own requests and notifications have neither result nor error.
func (x *Exchange) see(v meter.Value) {
	switch {
	case v.Below("result"):
		x.outcome.hasResult = true
		if v.Is("true", "result", "isError") || v.Is("input_required", "result", "resultType") {
			x.fail()
		}
	case v.Below("error") && !v.Is("null", "error"):
		x.fail()
	}
}

// fail refunds the call, before its client can try again.
func (x *Exchange) fail() {
	if x.outcome.failed {
		return
	}
	x.outcome.failed = true
	if x.wasCancelled() {
		x.Receipt.Keep()
	}
	x.Receipt.Fail()
}

// End ends the exchange, before the receipt is settled with o. For a call, it returns the name of the operation, of
// which there is a bounded number, and else "".
func (x *Exchange) End(o *quota.Outcome) (operation string) {
	if !x.isCall() {
		return ""
	}
	x.outcome.watch.End()
	switch {
	case o.Left && o.Sent:
		o.Result = quota.Served // unless the server had reported an error before
	case o.Result == quota.Failed:
		x.fail()
	}
	operation = x.countedOperation(x.outcome.hasResult && !x.outcome.failed)
	x.Receipt.CountAs(operation)
	return operation
}
