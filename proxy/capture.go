package proxy

import (
	"io"
	"net/http"
)

// beginCapture decides whether the payload of the request is logged, now that its tenant and route are known.
func (g *Gateway) beginCapture(req *request) *refusal {
	if p := g.deps.Payloads; p != nil {
		req.capture, req.captureAsked = p.Begin(req.record.Route, req.tenant, req.start), true
	}
	return nil
}

// endCapture writes the payload's log line. If the request was refused before beginCapture, the line has only
// headers.
func (g *Gateway) endCapture(req *request) {
	if !req.captureAsked {
		g.beginCapture(req)
	}
	if req.capture != nil {
		req.stripCredentials() // the request may have been refused before this was done
		if req.r.ContentLength > 0 && req.body.read == req.r.ContentLength {
			req.capture.RequestEnded() // a body of known length is read without waiting for its end
		}
		req.capture.End(&req.record, req.r.URL.RawQuery, req.r.Header, req.w.Header())
	}
}

// capturedBody forwards a request's body and copies it to the capture.
type capturedBody struct {
	io.Reader
	req *request
}

func (b capturedBody) Read(p []byte) (int, error) {
	n, err := b.Reader.Read(p)
	b.req.capture.Request(b.req.r.Header, p[:n])
	if err == io.EOF {
		b.req.capture.RequestEnded()
	}
	return n, err
}

// capturedAnswer forwards an answer's body and copies it to the capture.
type capturedAnswer struct {
	http.ResponseWriter
	req *request
}

func (a capturedAnswer) Write(p []byte) (int, error) {
	n, err := a.ResponseWriter.Write(p)
	a.req.capture.Response(a.ResponseWriter.Header(), p[:n])
	return n, err
}

func (a capturedAnswer) FlushError() error {
	return http.NewResponseController(a.ResponseWriter).Flush()
}

// responseWriter returns the writer for the answer's body.
func (req *request) responseWriter() io.Writer {
	w := req.w
	if req.packer != nil {
		w = req.packer
	}
	if req.capture != nil {
		return capturedAnswer{w, req}
	}
	return w
}
