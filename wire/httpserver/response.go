package httpserver

import (
	"bufio"
	"fmt"
	"io"
	"net"
	"net/http"
	"runtime"
	"strings"
	"sync"
	"time"

	"sluice/wire/h1"
	"sluice/wire/reqctx"
)

const (
	// outBytes is enough for a head and a small body, so that both are sent in one write.
	outBytes = 8 << 10
	// bodyBytes is how much of a body is buffered until its length is known or the handler flushes.
	bodyBytes = 4 << 10
)

// response is the [http.ResponseWriter] of a request. As in net/http, only one goroutine may use it at a time,
// while another may read the body.
type response struct {
	x      *exchange
	header http.Header // set by the handler

	minor       int  // HTTP/1 minor version of the request
	isHead      bool // the request is a HEAD
	expects     bool // the client waits for 100 Continue
	keepAlive10 bool // HTTP/1.0 with Connection: keep-alive
	closeAfter  bool // the connection closes after this response
	fullDuplex  bool
	hijacked    bool
	done        bool // the handler has returned

	relayed bool         // the response is that of another server
	source  *h1.Response // its head, until it is written; may be nil
	layout  h1.Layout    // storage, for a response without a source

	status   int       // 0 until WriteHeader
	fields   fieldsSet // what the handler has set
	declared int64     // Content-Length; -1: none
	written  int64     // body bytes that the handler has written
	headDone bool      // the head is complete, in out or already sent
	chunking bool
	trailers []string // announced in Trailer
	err      error    // the first failed write

	out     []byte    // the head, or other data to send next
	body    []byte    // written by the handler and buffered
	buffers *buffers  // back the two; nil until the head is written
	pieces  [3][]byte // backs vector
	vector  net.Buffers

	continueMu sync.Mutex // guards continues, and orders 100 Continue before the head
	continues  bool       // 100 Continue may still be sent
	continued  bool       // it was sent
}

// buffers are taken only when there is something to write. A request that waits for its service holds none, and the
// few that are in use stay in the processor's cache.
type buffers struct {
	out  [outBytes]byte
	body [bodyBytes]byte
}

var bufferPool = sync.Pool{New: func() any { return new(buffers) }}

// fieldsSet is what composeFields has found in the handler's header.
type fieldsSet struct {
	connection []string
	date       bool
	identity   bool // Transfer-Encoding: identity
	coding     bool // any Transfer-Encoding
	trailer    bool // Trailer, or a name with http.TrailerPrefix
	upgrade    bool
}

func (r *response) init(x *exchange) {
	r.x = x
	r.reset()
}

// reset clears the state of the last request.
func (r *response) reset() {
	h := r.header
	if h == nil || len(h) > 64 {
		h = make(http.Header)
	}
	clear(h)
	r.header = h
	r.fields, r.relayed, r.source = fieldsSet{}, false, nil
	r.layout.Reset()
	r.status, r.declared, r.written, r.err = 0, -1, 0, nil
	r.headDone, r.chunking, r.fullDuplex, r.hijacked, r.done = false, false, false, false, false
	r.expects, r.continues, r.continued, r.keepAlive10, r.closeAfter = false, false, false, false, false
	clear(r.trailers)
	r.trailers = r.trailers[:0]
	if r.buffers != nil {
		bufferPool.Put(r.buffers)
	}
	r.out, r.body, r.buffers = nil, nil, nil
}

func (r *response) begin(minor int, isHead bool) { r.minor, r.isHead = minor, isHead }

// Header implements [http.ResponseWriter].
func (r *response) Header() http.Header { return r.header }

// WriteHeader implements [http.ResponseWriter].
func (r *response) WriteHeader(status int) {
	switch {
	case r.hijacked:
		r.logMisuse("WriteHeader on hijacked connection")
		return
	case r.status != 0:
		r.logMisuse("superfluous WriteHeader")
		return
	case status < 100 || status > 999:
		panic(fmt.Sprintf("invalid WriteHeader code %v", status))
	}
	if status == http.StatusContinue || status >= 200 || status == http.StatusSwitchingProtocols {
		r.disableContinue()
	}
	if status < 200 && status != http.StatusSwitchingProtocols {
		r.interim(status)
		return
	}
	r.status = status
	r.composeFields()
}

// interim writes an informational response immediately. HTTP/1.0 has none (RFC 9110 §15.2).
func (r *response) interim(status int) {
	r.relayed = false
	if r.minor == 0 {
		r.source = nil
		return
	}
	for _, line := range r.beginHead(status) {
		if line.Name == "Content-Length" || line.Name == "Transfer-Encoding" || !h1.ValidName(line.Name) {
			continue
		}
		for _, value := range line.Values {
			r.out = h1.AppendField(r.out, line.Spelling, value)
		}
	}
	r.out = append(r.out, "\r\n"...)
	if r.expects {
		r.continueMu.Lock()
		defer r.continueMu.Unlock()
	}
	r.flushOut(nil, nil)
}

// disableContinue prevents a later 100 Continue. It waits for one that is being sent.
func (r *response) disableContinue() {
	if r.expects {
		r.continueMu.Lock()
		r.continues = false
		r.continueMu.Unlock()
	}
}

// sendContinue sends 100 Continue, unless it was already sent or a response has begun.
func (r *response) sendContinue() {
	r.continueMu.Lock()
	defer r.continueMu.Unlock()
	if !r.continues {
		return
	}
	r.continues, r.continued = false, true
	c := r.x.conn
	c.writing.Add(1)
	_, _ = io.WriteString(c.sock, "HTTP/1.1 100 Continue\r\n\r\n") // a disconnected client sends no body
	c.writing.Add(1)
}

// Write implements [io.Writer].
func (r *response) Write(p []byte) (int, error) {
	if ok, err := r.beginWrite(len(p)); !ok {
		return 0, err
	}
	return r.write(p)
}

// write writes p, which beginWrite has accepted.
func (r *response) write(p []byte) (int, error) {
	switch {
	case r.fitsBuffer(len(p)):
		*r.buffer() = append(*r.buffer(), p...)
	case r.isHead:
		if !r.headDone {
			r.composeHead(len(p)) // the length includes more than the buffered part
		}
	default:
		if err := r.send(p, false); err != nil {
			return 0, err
		}
	}
	return len(p), nil
}

// WriteString implements [io.StringWriter].
func (r *response) WriteString(s string) (int, error) {
	if ok, err := r.beginWrite(len(s)); !ok {
		return 0, err
	}
	if r.fitsBuffer(len(s)) {
		*r.buffer() = append(*r.buffer(), s...)
		return len(s), nil
	}
	return r.write([]byte(s))
}

// buffer returns the buffer for the body: out after a complete head, unless the body is chunked, else body.
func (r *response) buffer() *[]byte {
	if r.headDone && !r.chunking {
		return &r.out
	}
	return &r.body
}

// beginWrite decides whether n bytes may be written to the body, and counts them.
func (r *response) beginWrite(n int) (ok bool, err error) {
	if r.hijacked {
		if n > 0 {
			r.logMisuse("Write on hijacked connection")
		}
		return false, http.ErrHijacked
	}
	if r.status == 0 {
		r.WriteHeader(http.StatusOK)
	}
	switch {
	case n == 0:
		return false, nil
	case !h1.StatusAllowsBody(r.status):
		return false, http.ErrBodyNotAllowed
	}
	r.written += int64(n)
	switch {
	case r.declared >= 0 && r.written > r.declared:
		return false, http.ErrContentLength
	case r.err != nil:
		return false, r.err
	}
	return true, nil
}

// fitsBuffer reports whether n more bytes can be buffered. It completes the head first if that is already
// possible.
func (r *response) fitsBuffer(n int) bool {
	// If a part of the request body is still unread, composeHead would read it, and the head could differ.
	if !r.headDone && r.declared >= 0 && !r.isHead && r.x.bodyDone() {
		r.composeHead(0)
	}
	if r.headDone && !r.chunking {
		return !r.isHead && len(r.out)+n <= outBytes
	}
	return len(r.body)+n <= bodyBytes
}

// Flush implements [http.Flusher].
func (r *response) Flush() { _ = r.FlushError() } // Flush cannot return an error

// FlushError sends the buffered data. [http.ResponseController.Flush] calls it.
func (r *response) FlushError() error {
	if r.hijacked {
		return http.ErrHijacked
	}
	if r.status == 0 {
		r.WriteHeader(http.StatusOK)
	}
	if r.headDone && len(r.out) == 0 && len(r.body) == 0 {
		return r.err
	}
	return r.send(nil, false)
}

// copyBytes is the size of the buffer for copying large bodies.
const copyBytes = 64 << 10

var copies = sync.Pool{New: func() any { return new([copyBytes]byte) }}

// ReadFrom implements [io.ReaderFrom]. It copies src through one large buffer, and writes what each read
// returns.
func (r *response) ReadFrom(src io.Reader) (n int64, err error) {
	buf := copies.Get().(*[copyBytes]byte)
	defer copies.Put(buf)
	return reqctx.Copy(r, src, buf[:])
}

// SetReadDeadline is called by [http.ResponseController.SetReadDeadline].
func (r *response) SetReadDeadline(t time.Time) error {
	r.x.conn.ownRead.Store(true)
	return r.x.conn.sock.SetReadDeadline(t)
}

// SetWriteDeadline is called by [http.ResponseController.SetWriteDeadline].
func (r *response) SetWriteDeadline(t time.Time) error {
	r.x.conn.ownWrite.Store(true)
	return r.x.conn.sock.SetWriteDeadline(t)
}

// EnableFullDuplex is called by [http.ResponseController.EnableFullDuplex].
func (r *response) EnableFullDuplex() error {
	r.fullDuplex = true
	r.x.conn.noRate.Store(true)
	return nil
}

// Hijack implements [http.Hijacker].
func (r *response) Hijack() (net.Conn, *bufio.ReadWriter, error) {
	if r.done {
		panic("httpserver: Hijack after the handler has returned")
	}
	if r.hijacked {
		return nil, nil, http.ErrHijacked
	}
	r.disableContinue()
	if r.status != 0 && !r.headDone {
		if err := r.send(nil, false); err != nil {
			return nil, nil, err
		}
	}
	if len(r.out) > 0 {
		r.flushOut(nil, nil)
	}
	r.x.detachBody() // later data on the connection does not belong to the body
	return r.x.conn.hijack(r)
}

// logMisuse logs a mistake of the handler, with its location in the code.
func (r *response) logMisuse(what string) {
	if r.x.conn.server.ErrorLog == nil {
		return
	}
	var pcs [16]uintptr
	frames := runtime.CallersFrames(pcs[:runtime.Callers(3, pcs[:])])
	for {
		frame, more := frames.Next()
		if !strings.HasPrefix(frame.Function, "sluice/wire/httpserver.(*response)") || !more {
			r.x.conn.server.logf("%s, from %s (%s:%d)", what, frame.Function, frame.File, frame.Line)
			return
		}
	}
}
