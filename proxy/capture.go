package proxy

import (
	"io"
	"net/http"

	"sluice/telemetry/payload"
)

// beginCapture decides whether the payload of the request is logged, now that its tenant and route are known.
func (g *Gateway) beginCapture(req *request) *refusal {
	g.decideCapture(req)
	if req.capture != nil {
		req.body.Filter(&capturedBody{capture: req.capture, header: req.r.Header})
	}
	return nil
}

func (g *Gateway) decideCapture(req *request) {
	if p := g.deps.Payloads; p != nil {
		req.capture = p.Begin(req.record.Route, req.tenant, req.start)
		req.captureAsked = true
	}
}

// endCapture writes the payload's log line. If the request was rejected before beginCapture, the line has only
// headers.
func (g *Gateway) endCapture(req *request) {
	if !req.captureAsked {
		g.decideCapture(req)
	}
	if req.capture != nil {
		req.stripCredentials() // the request may have been rejected before this was done
		if req.r.ContentLength > 0 && req.body.Received() == req.r.ContentLength {
			req.capture.RequestEnded() // a body of known length is read without waiting for its end
		}
		req.capture.End(&req.record, req.r.URL.RawQuery, req.r.Header, req.w.Header())
	}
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

// capturedResponse forwards a response's body and copies it to the capture.
type capturedResponse struct {
	http.ResponseWriter
	req *request
}

func (a capturedResponse) Write(p []byte) (int, error) {
	n, err := a.ResponseWriter.Write(p)
	a.req.capture.Response(a.ResponseWriter.Header(), p[:n])
	return n, err
}

func (a capturedResponse) FlushError() error {
	return http.NewResponseController(a.ResponseWriter).Flush()
}

// responseWriter returns the writer for the response's body.
func (req *request) responseWriter() io.Writer {
	w := req.w
	if req.compressor != nil {
		w = req.compressor
	}
	if req.capture != nil {
		return capturedResponse{w, req}
	}
	return w
}
