package proxy

import (
	"io"
	"net/http"

	"sluice/internal/memory"
	"sluice/proxy/reject"
	"sluice/telemetry/payload"
)

// beginCapture decides whether the payload of the request is logged, now that its tenant and route are known.
func (req *request) beginCapture() *reject.Rejection {
	if capture := req.capture(); capture != nil {
		req.body.Filter(&capturedBody{capture: capture, header: req.head.HTTP.Header})
	}
	return nil
}

// capture returns the capture of the payload, or nil. The first call decides.
func (req *request) capture() *payload.Capture {
	p := req.gateway.deps.Payloads
	if p == nil || req.captureDecided {
		return req.response.Capture
	}
	req.captureDecided = true
	capture := p.Begin(req.record.Route, req.caller.Tenant, req.head.Start)
	if capture == nil {
		return nil
	}
	req.captureMemory = req.body.Account().Reservation()
	if req.captureMemory.Resize(p.CaptureBytes(), memory.Capture) {
		req.response.Capture = capture
	}
	return req.response.Capture
}

// endCapture writes the payload's log line. Of a body that was not forwarded, it has what the stages have read.
func (req *request) endCapture() {
	capture, r := req.capture(), req.head.HTTP
	if capture == nil {
		return
	}
	req.caller.StripCredentials() // the request may have been rejected before this was done
	rest, complete := req.body.Unfiltered()
	capture.Request(r.Header, rest)
	if complete || (r.ContentLength > 0 && req.body.Received() == r.ContentLength) {
		capture.RequestEnded() // a body of known length is read without waiting for its end
	}
	capture.End(&req.record, r.URL.RawQuery, r.Header, req.response.Header())
}

// capturedBody is a body.Filter that copies a request's body to the capture.
type capturedBody struct {
	source  io.Reader
	capture *payload.Capture
	header  http.Header
}

func (b *capturedBody) SetSource(r io.Reader) { b.source = r }

func (b *capturedBody) Read(p []byte) (int, error) {
	n, err := b.source.Read(p)
	b.capture.Request(b.header, p[:n])
	if err == io.EOF {
		b.capture.RequestEnded()
	}
	return n, err
}
