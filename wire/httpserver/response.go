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

	out     []byte // the head, or other data to send next
	body    []byte // written by the handler and buffered
	outBuf  [outBytes]byte
	bodyBuf [bodyBytes]byte
	pieces  [3][]byte // backs vector
	vector  net.Buffers

	continueMu sync.Mutex // guards continues, and orders 100 Continue before the head
	continues  bool       // 100 Continue may still be sent
	continued  bool       // it was sent
}

// fieldsSet is what composeFields has found in the handler's header.
type fieldsSet struct {
	connection []string
	date       bool
	identity   bool // Transfer-Encoding: identity
	coding     bool // any Transfer-Encoding
	trailer    bool // Trailer, or a name with http.TrailerPrefix
	upgrade    bool
}

func (w *response) init(x *exchange) {
	w.x = x
	w.reset()
}

// reset clears the state of the last request.
func (w *response) reset() {
	h := w.header
	if h == nil || len(h) > 64 {
		h = make(http.Header)
	}
	clear(h)
	w.header = h
	w.fields, w.relayed, w.source = fieldsSet{}, false, nil
	w.layout.Reset()
	w.status, w.declared, w.written, w.err = 0, -1, 0, nil
	w.headDone, w.chunking, w.fullDuplex, w.hijacked, w.done = false, false, false, false, false
	w.expects, w.continues, w.continued, w.keepAlive10, w.closeAfter = false, false, false, false, false
	clear(w.trailers)
	w.trailers = w.trailers[:0]
	w.out, w.body = w.outBuf[:0], w.bodyBuf[:0] // drops a larger buffer that a large head needed
}

func (w *response) begin(minor int, isHead bool) { w.minor, w.isHead = minor, isHead }

// Header implements [http.ResponseWriter].
func (w *response) Header() http.Header { return w.header }

// WriteHeader implements [http.ResponseWriter].
func (w *response) WriteHeader(status int) {
	switch {
	case w.hijacked:
		w.logMisuse("WriteHeader on hijacked connection")
		return
	case w.status != 0:
		w.logMisuse("superfluous WriteHeader")
		return
	case status < 100 || status > 999:
		panic(fmt.Sprintf("invalid WriteHeader code %v", status))
	}
	if status == http.StatusContinue || status >= 200 || status == http.StatusSwitchingProtocols {
		w.disableContinue()
	}
	if status < 200 && status != http.StatusSwitchingProtocols {
		w.interim(status)
		return
	}
	w.status = status
	w.composeFields()
}

// interim writes an informational response immediately. HTTP/1.0 has none (RFC 9110 §15.2).
func (w *response) interim(status int) {
	w.relayed = false
	if w.minor == 0 {
		w.source = nil
		return
	}
	for _, line := range w.beginHead(status) {
		if line.Name == "Content-Length" || line.Name == "Transfer-Encoding" || !h1.ValidName(line.Name) {
			continue
		}
		for _, value := range line.Values {
			w.out = h1.AppendField(w.out, line.Spelling, value)
		}
	}
	w.out = append(w.out, "\r\n"...)
	if w.expects {
		w.continueMu.Lock()
		defer w.continueMu.Unlock()
	}
	w.flushOut(nil, nil)
}

// disableContinue prevents a later 100 Continue. It waits for one that is being sent.
func (w *response) disableContinue() {
	if w.expects {
		w.continueMu.Lock()
		w.continues = false
		w.continueMu.Unlock()
	}
}

// sendContinue sends 100 Continue, unless it was already sent or a response has begun.
func (w *response) sendContinue() {
	w.continueMu.Lock()
	defer w.continueMu.Unlock()
	if !w.continues {
		return
	}
	w.continues, w.continued = false, true
	c := w.x.conn
	c.writing.Add(1)
	_, _ = io.WriteString(c.sock, "HTTP/1.1 100 Continue\r\n\r\n") // a disconnected client sends no body
	c.writing.Add(1)
}

// Write implements [io.Writer].
func (w *response) Write(p []byte) (int, error) {
	if ok, err := w.beginWrite(len(p)); !ok {
		return 0, err
	}
	return w.write(p)
}

// write writes p, which beginWrite has accepted.
func (w *response) write(p []byte) (int, error) {
	switch {
	case w.fitsBuffer(len(p)):
		*w.buffer() = append(*w.buffer(), p...)
	case w.isHead:
		if !w.headDone {
			w.composeHead(len(p)) // the length includes more than the buffered part
		}
	default:
		if err := w.send(p, false); err != nil {
			return 0, err
		}
	}
	return len(p), nil
}

// WriteString implements [io.StringWriter].
func (w *response) WriteString(s string) (int, error) {
	if ok, err := w.beginWrite(len(s)); !ok {
		return 0, err
	}
	if w.fitsBuffer(len(s)) {
		*w.buffer() = append(*w.buffer(), s...)
		return len(s), nil
	}
	return w.write([]byte(s))
}

// buffer returns the buffer for the body: out after a complete head, unless the body is chunked, else body.
func (w *response) buffer() *[]byte {
	if w.headDone && !w.chunking {
		return &w.out
	}
	return &w.body
}

// beginWrite decides whether n bytes may be written to the body, and counts them.
func (w *response) beginWrite(n int) (ok bool, err error) {
	if w.hijacked {
		if n > 0 {
			w.logMisuse("Write on hijacked connection")
		}
		return false, http.ErrHijacked
	}
	if w.status == 0 {
		w.WriteHeader(http.StatusOK)
	}
	switch {
	case n == 0:
		return false, nil
	case !h1.StatusAllowsBody(w.status):
		return false, http.ErrBodyNotAllowed
	}
	w.written += int64(n)
	switch {
	case w.declared >= 0 && w.written > w.declared:
		return false, http.ErrContentLength
	case w.err != nil:
		return false, w.err
	}
	return true, nil
}

// fitsBuffer reports whether n more bytes can be buffered. It completes the head first if that is already
// possible.
func (w *response) fitsBuffer(n int) bool {
	// If a part of the request body is still unread, composeHead would read it, and the head could differ.
	if !w.headDone && w.declared >= 0 && !w.isHead && w.x.bodyDone() {
		w.composeHead(0)
	}
	if w.headDone && !w.chunking {
		return !w.isHead && len(w.out)+n <= outBytes
	}
	return len(w.body)+n <= bodyBytes
}

// Flush implements [http.Flusher].
func (w *response) Flush() { _ = w.FlushError() } // Flush cannot return an error

// FlushError sends the buffered data. [http.ResponseController.Flush] calls it.
func (w *response) FlushError() error {
	if w.hijacked {
		return http.ErrHijacked
	}
	if w.status == 0 {
		w.WriteHeader(http.StatusOK)
	}
	if w.headDone && len(w.out) == 0 && len(w.body) == 0 {
		return w.err
	}
	return w.send(nil, false)
}

// copyBytes is the size of the buffer for copying large bodies.
const copyBytes = 64 << 10

var copies = sync.Pool{New: func() any { return new([copyBytes]byte) }}

// ReadFrom implements [io.ReaderFrom]. It copies src through one large buffer, and writes what each read
// returns.
func (w *response) ReadFrom(src io.Reader) (n int64, err error) {
	buf := copies.Get().(*[copyBytes]byte)
	defer copies.Put(buf)
	return reqctx.Copy(w, src, buf[:])
}

// SetReadDeadline is called by [http.ResponseController.SetReadDeadline].
func (w *response) SetReadDeadline(t time.Time) error {
	w.x.conn.ownRead.Store(true)
	return w.x.conn.sock.SetReadDeadline(t)
}

// SetWriteDeadline is called by [http.ResponseController.SetWriteDeadline].
func (w *response) SetWriteDeadline(t time.Time) error {
	w.x.conn.ownWrite.Store(true)
	return w.x.conn.sock.SetWriteDeadline(t)
}

// EnableFullDuplex is called by [http.ResponseController.EnableFullDuplex].
func (w *response) EnableFullDuplex() error {
	w.fullDuplex = true
	w.x.conn.noRate.Store(true)
	return nil
}

// Hijack implements [http.Hijacker].
func (w *response) Hijack() (net.Conn, *bufio.ReadWriter, error) {
	if w.done {
		panic("httpserver: Hijack after the handler has returned")
	}
	if w.hijacked {
		return nil, nil, http.ErrHijacked
	}
	w.disableContinue()
	if w.status != 0 && !w.headDone {
		if err := w.send(nil, false); err != nil {
			return nil, nil, err
		}
	}
	if len(w.out) > 0 {
		w.flushOut(nil, nil)
	}
	w.x.detachBody() // later data on the connection does not belong to the body
	return w.x.conn.hijack(w)
}

// logMisuse logs a mistake of the handler, with its location in the code.
func (w *response) logMisuse(what string) {
	if w.x.conn.server.ErrorLog == nil {
		return
	}
	var pcs [16]uintptr
	frames := runtime.CallersFrames(pcs[:runtime.Callers(3, pcs[:])])
	for {
		frame, more := frames.Next()
		if !strings.HasPrefix(frame.Function, "sluice/wire/httpserver.(*response)") || !more {
			w.x.conn.server.logf("%s, from %s (%s:%d)", what, frame.Function, frame.File, frame.Line)
			return
		}
	}
}
