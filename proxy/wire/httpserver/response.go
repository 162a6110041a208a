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

	"sluice/proxy/wire/serving"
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
	serving.Response
	x *exchange

	minor       int  // HTTP/1 minor version of the request
	expects     bool // the client waits for 100 Continue
	keepAlive10 bool // HTTP/1.0 with Connection: keep-alive
	closeAfter  bool // the connection closes after this response
	fullDuplex  bool
	headDone    bool // the head is complete, in out or already sent
	chunking    bool
	err         error // the first failed write

	out     []byte    // the head, or other data to send next
	body    []byte    // written by the handler and buffered
	buffers *buffers  // back the two; nil until the head is written, and after a flush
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

// holdBuffers takes the buffers again after releaseBuffers.
func (r *response) holdBuffers() {
	if r.buffers == nil {
		r.buffers = bufferPool.Get().(*buffers)
		r.out, r.body = r.buffers.out[:0], r.buffers.body[:0]
	}
}

// releaseBuffers frees the buffers, whose content has been sent. A stream may be silent for hours.
func (r *response) releaseBuffers() {
	if r.buffers != nil {
		bufferPool.Put(r.buffers)
	}
	r.buffers = nil
	r.out, r.body = nil, nil
}

// reset clears the state of the last request.
func (r *response) reset() {
	if r.buffers != nil {
		bufferPool.Put(r.buffers)
	}
	*r = response{Response: r.Emptied(), x: r.x}
}

// WriteHeader implements [http.ResponseWriter].
func (r *response) WriteHeader(status int) {
	switch {
	case r.x.conn.hijacked:
		r.logMisuse("WriteHeader on hijacked connection")
		return
	case r.Status != 0:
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
	r.Status = status
	r.composeFields(status)
}

// interim writes an informational response immediately. HTTP/1.0 has none (RFC 9110 §15.2).
func (r *response) interim(status int) {
	if r.minor == 0 {
		r.Relayed, r.Source = false, nil
		return
	}
	r.composeFields(status)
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
	_, _ = io.WriteString(c.Sock, "HTTP/1.1 100 Continue\r\n\r\n") // a disconnected client sends no body
	c.writing.Add(1)
}

// Write implements [io.Writer].
func (r *response) Write(p []byte) (int, error) {
	if r.x.conn.hijacked {
		if len(p) > 0 {
			r.logMisuse("Write on hijacked connection")
		}
		return 0, http.ErrHijacked
	}
	if r.Status == 0 {
		r.WriteHeader(http.StatusOK)
	}
	if len(p) == 0 {
		return 0, nil
	}
	if err := r.Count(len(p)); err != nil {
		return 0, err
	}
	r.holdBuffers()
	switch {
	case r.err != nil:
		return 0, r.err
	case r.fitsBuffer(len(p)):
		*r.buffer() = append(*r.buffer(), p...)
	case r.IsHead:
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

// buffer returns the buffer for the body: out after a complete head, unless the body is chunked, else body.
func (r *response) buffer() *[]byte {
	if r.headDone && !r.chunking {
		return &r.out
	}
	return &r.body
}

// fitsBuffer reports whether n more bytes can be buffered. It completes the head first if that is already
// possible.
func (r *response) fitsBuffer(n int) bool {
	// If a part of the request body is still unread, composeHead would read it, and the head could differ.
	if !r.headDone && r.Declared >= 0 && !r.IsHead && r.x.bodyDone() {
		r.composeHead(0)
	}
	if r.headDone && !r.chunking {
		return !r.IsHead && len(r.out)+n <= outBytes
	}
	return len(r.body)+n <= bodyBytes
}

// Flush implements [http.Flusher].
func (r *response) Flush() { _ = r.FlushError() } // Flush cannot return an error

// FlushError sends the buffered data. [http.ResponseController.Flush] calls it.
func (r *response) FlushError() error {
	if r.x.conn.hijacked {
		return http.ErrHijacked
	}
	if r.Status == 0 {
		r.WriteHeader(http.StatusOK)
	}
	defer r.releaseBuffers()
	if r.headDone && len(r.out) == 0 && len(r.body) == 0 {
		return r.err
	}
	return r.send(nil, false)
}

// SetReadDeadline is called by [http.ResponseController.SetReadDeadline].
func (r *response) SetReadDeadline(t time.Time) error {
	r.x.conn.ownRead.Store(true)
	return r.x.conn.Sock.SetReadDeadline(t)
}

// SetWriteDeadline is called by [http.ResponseController.SetWriteDeadline].
func (r *response) SetWriteDeadline(t time.Time) error {
	r.x.conn.ownWrite.Store(true)
	return r.x.conn.Sock.SetWriteDeadline(t)
}

// EnableFullDuplex is called by [http.ResponseController.EnableFullDuplex].
func (r *response) EnableFullDuplex() error {
	r.fullDuplex = true
	r.x.conn.noRate.Store(true)
	return nil
}

// Hijack implements [http.Hijacker].
func (r *response) Hijack() (net.Conn, *bufio.ReadWriter, error) {
	if r.Done {
		panic("httpserver: Hijack after the handler has returned")
	}
	if r.x.conn.hijacked {
		return nil, nil, http.ErrHijacked
	}
	r.disableContinue()
	if r.Status != 0 && !r.headDone {
		if err := r.send(nil, false); err != nil {
			return nil, nil, err
		}
	}
	if len(r.out) > 0 {
		r.flushOut(nil, nil)
	}
	r.releaseBuffers()
	r.x.detachBody() // later data on the connection does not belong to the body
	return r.x.conn.hijack()
}

// logMisuse logs a mistake of the handler, with its location in the code.
func (r *response) logMisuse(what string) {
	var pcs [16]uintptr
	frames := runtime.CallersFrames(pcs[:runtime.Callers(3, pcs[:])])
	for {
		frame, more := frames.Next()
		if !strings.HasPrefix(frame.Function, "sluice/proxy/wire/httpserver.(*response)") || !more {
			r.x.conn.Logf("%s, from %s (%s:%d)", what, frame.Function, frame.File, frame.Line)
			return
		}
	}
}
