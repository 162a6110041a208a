package response

import (
	"io"
	"net/http"
	"slices"

	"sluice/internal/memory"
	"sluice/proxy/reject"
	"sluice/proxy/wire/coding"
	"sluice/proxy/wire/h1"
	"sluice/telemetry"
	"sluice/telemetry/payload"
)

// Origins of responses in the access log. That of a rejection is the word of its code.
const (
	FromUpstream = "upstream"
	FromRoute    = "answer"   // a route without a service
	FromEndpoint = "endpoint" // a health check, or another endpoint of the gateway
)

// Writer is the response to one request.
type Writer struct {
	HTTP    http.ResponseWriter
	Capture *payload.Capture // nil: the payload is not logged

	WroteHead bool
	Relayed   bool  // the head is that of a service's response, with a status below 500
	Aborted   bool  // the response cannot be completed, so the connection must be broken
	BodyBytes int64 // sent so far

	record     *telemetry.Record
	values     headerValues
	compressor *coding.Compressor // nil: the body is not compressed
	memory     memory.Reservation // of compressor
}

// Open begins a response, whose outcome is written into rec. w must be zero.
func (w *Writer) Open(to http.ResponseWriter, rec *telemetry.Record) { w.HTTP, w.record = to, rec }

// Release returns the compressor to its pool. Nothing may be written afterwards.
func (w *Writer) Release() {
	if w.compressor != nil {
		w.compressor.Release()
		w.memory.Release()
	}
}

// Header returns the header that will be sent.
func (w *Writer) Header() http.Header { return w.HTTP.Header() }

// Set sets a field of the header without an allocation. name is canonical.
func (w *Writer) Set(name, value string) { w.values.set(w.Header(), name, value) }

// WriteHead sends the status line and the header.
func (w *Writer) WriteHead(status int, origin string) {
	w.RecordHead(status, origin)
	w.HTTP.WriteHeader(status)
}

// RecordHead records a head that the caller is about to send itself.
func (w *Writer) RecordHead(status int, origin string) {
	w.record.Status, w.record.Origin = status, origin
	w.WroteHead = true
	w.Relayed = origin == FromUpstream && status < http.StatusInternalServerError
}

// relayer is a server that can keep the order and the spelling of a service's fields. Relay does not block.
type relayer interface{ Relay(head *h1.Response) }

// Relay tells the server that the next head is this one of a service.
func (w *Writer) Relay(head *h1.Response) {
	if server, ok := w.HTTP.(relayer); ok {
		server.Relay(head)
	}
}

// WriteBody sends a whole body.
func (w *Writer) WriteBody(content []byte) {
	n, _ := w.Body().Write(content) // the server notices when a client has gone
	_ = w.EndBody(int64(n), nil)
}

// WriteRejection sends a rejection, whose head the caller has recorded.
func (w *Writer) WriteRejection(r *reject.Response) {
	to := w.HTTP
	if w.Capture != nil {
		to = captured{to, w.Capture}
		w.Capture.ResponseEnded()
	}
	w.BodyBytes += int64(r.Write(to))
}

// Body returns the writer for the body. The caller ends it with EndBody.
func (w *Writer) Body() io.Writer {
	to := w.HTTP
	if w.compressor != nil {
		to = w.compressor
	}
	if w.Capture != nil {
		w.Capture.ResponseBegan(w.record.Status)
		return captured{to, w.Capture}
	}
	return to
}

// EndBody counts a body of which n bytes were written before err, which may be nil. It returns the first error.
func (w *Writer) EndBody(n int64, err error) error {
	if w.compressor == nil {
		w.BodyBytes += n
		return err
	}
	if err == nil {
		err = w.compressor.Close()
	}
	w.BodyBytes += w.compressor.Sent()
	return err
}

// Abort ends a response that has begun as incomplete. It flushes first: a connection that ends without a byte looks
// like an idle one that was closed, and browsers and others then send the request again.
func (w *Writer) Abort() {
	w.Aborted = true
	_ = http.NewResponseController(w.HTTP).Flush() // fails if the client has gone, too
}

// RecordClientGone completes the record of a request whose client no longer waits for the response.
func (w *Writer) RecordClientGone(cause error) {
	w.record.Status, w.record.Origin = reject.ClientGone.Status, reject.ClientGone.Word
	w.record.Error = cause.Error()
	w.Aborted = true
}

// captured forwards a body and copies it to a capture.
type captured struct {
	http.ResponseWriter
	capture *payload.Capture
}

func (c captured) Write(p []byte) (int, error) {
	n, err := c.ResponseWriter.Write(p)
	c.capture.Response(c.Header(), p[:n])
	return n, err
}

func (c captured) FlushError() error { return http.NewResponseController(c.ResponseWriter).Flush() }

// Fields is a response whose header a route changes, as [transform.Fields].
type Fields Writer

func (f *Fields) Get(name string) []string { return f.HTTP.Header()[name] }

func (f *Fields) Set(name, value string) {
	if value == "" {
		delete(f.HTTP.Header(), name)
		return
	}
	(*Writer)(f).Set(name, value)
}

func (f *Fields) Add(name, value string) {
	h := f.HTTP.Header()
	h[name] = append(slices.Clip(h[name]), value)
}
