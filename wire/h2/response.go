package h2

import (
	"fmt"
	"io"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"sluice/wire/h1"
	"sluice/wire/reqctx"
)

// bodyBytes is how much of a response is buffered until its length is known or the handler flushes.
const bodyBytes = 4 << 10

// response is the [http.ResponseWriter] of a request. Only one goroutine may use it at a time, while another may
// read the body.
type response struct {
	s      *stream
	header http.Header // set by the handler
	isHead bool        // the request is a HEAD
	done   bool        // the handler has returned

	relayed bool         // the response is that of another server
	source  *h1.Response // its head, until it is written; may be nil
	layout  h1.Layout    // storage, for a response without a source

	status   int   // 0 until WriteHeader
	declared int64 // Content-Length; -1: none
	written  int64 // body bytes that the handler has written
	dated    bool  // the handler has set Date
	unsized  bool  // the handler has set Transfer-Encoding, so no length is added
	headSent bool
	trailers []string // announced in Trailer

	block   []byte   // the header block
	body    []byte   // written by the handler and buffered
	buffers *buffers // back the two; nil until the head is written
}

// buffers are taken only when there is something to write. A request that waits for its service holds none, and the
// few that are in use stay in the processor's cache.
type buffers struct {
	block [2 << 10]byte
	body  [bodyBytes]byte
}

var bufferPool = sync.Pool{New: func() any { return new(buffers) }}

// reset clears the state of the last request.
func (r *response) reset() {
	h := r.header
	if h == nil || len(h) > 64 {
		h = make(http.Header)
	}
	clear(h)
	if r.buffers != nil {
		bufferPool.Put(r.buffers)
	}
	clear(r.trailers)
	r.layout.Reset()
	*r = response{s: r.s, header: h, layout: r.layout, declared: -1, trailers: r.trailers[:0]}
}

// Header implements [http.ResponseWriter].
func (r *response) Header() http.Header { return r.header }

// WriteHeader implements [http.ResponseWriter].
func (r *response) WriteHeader(status int) {
	switch {
	case r.status != 0:
		r.s.conn.server.logf("superfluous WriteHeader")
		return
	case status < 100 || status > 999:
		panic(fmt.Sprintf("invalid WriteHeader code %v", status))
	case status == http.StatusSwitchingProtocols:
		panic("HTTP/2 has no 101 Switching Protocols")
	}
	if r.buffers == nil {
		r.buffers = bufferPool.Get().(*buffers)
	}
	r.block, r.body = appendStatus(r.buffers.block[:0], status), r.buffers.body[:0]
	if status >= 200 {
		r.status = status
	}
	for _, line := range r.fields() {
		name, values := line.Name, line.Values
		if values == nil || forOneHop(name) || status < 200 && name == "Content-Length" {
			r.unsized = r.unsized || name == "Transfer-Encoding"
			if name == "Connection" && h1.HasToken(values, "close") {
				r.s.conn.leave() // this answer is still sent
			}
			continue
		}
		switch name {
		case "Content-Length":
			r.setLength(values)
			continue
		case "Content-Type":
			if status == http.StatusNotModified && !r.relayed {
				continue
			}
		case "Date":
			r.dated = status >= 200
		case "Trailer":
			r.trailers = h1.AppendTrailerNames(r.trailers, values)
		default:
			if strings.HasPrefix(name, http.TrailerPrefix) || !h1.ValidName(name) {
				continue
			}
		}
		for _, value := range values {
			r.block = appendField(r.block, name, value)
		}
	}
	if status < 200 {
		r.relayed = false
		r.interim(status, r.block)
	}
}

// interim sends an informational response at once.
func (r *response) interim(status int, block []byte) {
	c := r.s.conn
	c.mu.Lock()
	defer c.mu.Unlock()
	if r.s.err == nil {
		r.s.continues = r.s.continues && status != http.StatusContinue
		c.appendHeaders(r.s.id, block, false)
	}
}

// sendContinue sends 100 Continue, unless that has happened or the response has begun. The caller holds the
// connection's lock.
func (s *stream) sendContinue() {
	if s.continues {
		s.continues = false
		s.conn.appendHeaders(s.id, continueBlock, false)
	}
}

var continueBlock = appendStatus(nil, http.StatusContinue)

// setLength reads the handler's Content-Length.
func (r *response) setLength(values []string) {
	if len(values) == 0 || values[0] == "" {
		return
	}
	n, err := strconv.ParseInt(values[0], 10, 64)
	if err != nil || n < 0 {
		r.s.conn.server.logf("invalid Content-Length of %q", values[0])
		delete(r.header, "Content-Length")
		return
	}
	r.declared = n
}

// Write implements [io.Writer].
func (r *response) Write(p []byte) (int, error) {
	if ok, err := r.beginWrite(len(p)); !ok {
		return 0, err
	}
	if len(r.body)+len(p) <= bodyBytes {
		r.body = append(r.body, p...)
		return len(p), nil
	}
	if err := r.send(p, false); err != nil {
		return 0, err
	}
	return len(p), nil
}

// WriteString implements [io.StringWriter].
func (r *response) WriteString(s string) (int, error) { return r.Write([]byte(s)) }

// beginWrite decides whether n bytes may be written to the body, and counts them.
func (r *response) beginWrite(n int) (ok bool, err error) {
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
	if r.declared >= 0 && r.written > r.declared {
		return false, http.ErrContentLength
	}
	return true, nil
}

// Flush implements [http.Flusher].
func (r *response) Flush() { _ = r.FlushError() } // Flush cannot return an error

// FlushError sends the buffered data. [http.ResponseController.Flush] calls it.
func (r *response) FlushError() error {
	if r.status == 0 {
		r.WriteHeader(http.StatusOK)
	}
	return r.send(nil, false)
}

var copies = sync.Pool{New: func() any { return new([2 * maxFrameBytes]byte) }}

// ReadFrom implements [io.ReaderFrom]. It writes what each read returns.
func (r *response) ReadFrom(src io.Reader) (n int64, err error) {
	buf := copies.Get().(*[2 * maxFrameBytes]byte)
	defer copies.Put(buf)
	return reqctx.Copy(r, src, buf[:])
}

// finish completes the response after the handler has returned.
func (r *response) finish() {
	r.done = true
	if r.status == 0 {
		r.WriteHeader(http.StatusOK)
	}
	if r.declared > r.written && !r.isHead && h1.StatusAllowsBody(r.status) {
		_ = r.send(nil, false) // the client has gone
		c := r.s.conn
		c.mu.Lock()
		c.abort(r.s, codeInternal) // the client must not take the body for complete
		c.mu.Unlock()
		return
	}
	_ = r.send(nil, true) // the client has gone
}

// send writes the buffered data, then p. last ends the stream. The client may then open another one at once, so the
// stream must not count any more when the lock is released.
func (r *response) send(p []byte, last bool) error {
	if !r.headSent {
		r.completeHead()
	}
	if r.isHead || !h1.StatusAllowsBody(r.status) {
		p, r.body = nil, r.body[:0]
	}
	var trailer []byte
	if last {
		trailer = r.trailerBlock()
	}
	s := r.s
	c := s.conn
	c.mu.Lock()
	defer c.mu.Unlock()
	if s.err != nil {
		return s.err
	}
	if last {
		defer c.endStream(s)
	}
	body, end := r.body, last && trailer == nil
	r.body = r.body[:0]
	if !r.headSent {
		r.headSent, s.continues, s.started = true, false, true
		ends := end && len(body)+len(p) == 0 && !r.unsized
		c.appendHeaders(s.id, r.block, ends)
		if ends {
			return nil
		}
	}
	if len(body) > 0 {
		if err := c.appendData(s, body, end && len(p) == 0); err != nil {
			return err
		}
	}
	if len(p) > 0 || end && len(body) == 0 {
		if err := c.appendData(s, p, end); err != nil {
			return err
		}
	}
	if trailer != nil {
		c.appendHeaders(s.id, trailer, true)
	}
	return nil
}

// completeHead adds the fields that WriteHeader could not know.
func (r *response) completeHead() {
	length := r.declared
	// When the handler has returned and all of its output is buffered, the length is known. For HEAD, no output
	// may mean that the handler left out the body. A relayed response without a body may be gRPC's status alone.
	if r.done && length < 0 && !r.unsized && h1.StatusAllowsBody(r.status) && (len(r.body) > 0 || !r.isHead && !r.relayed) {
		length = int64(len(r.body))
	}
	if length >= 0 && (h1.StatusAllowsBody(r.status) || r.status == http.StatusNotModified && r.relayed) {
		var digits [20]byte
		text := strconv.AppendInt(digits[:0], length, 10)
		r.block = append(appendInt(appendInt(r.block, 0, 4, int(staticName("Content-Length"))), 0, 7, len(text)), text...)
	}
	if !r.dated {
		r.block = append(r.block, *r.s.conn.server.date.Load()...)
	}
}

// trailerBlock returns the trailer section, or nil.
func (r *response) trailerBlock() (block []byte) {
	for name, values := range r.header {
		if name, found := strings.CutPrefix(name, http.TrailerPrefix); found {
			for _, value := range values {
				block = appendField(block, name, value)
			}
		}
	}
	for i, name := range r.trailers {
		if !slices.Contains(r.trailers[:i], name) {
			for _, value := range r.header[name] {
				block = appendField(block, name, value)
			}
		}
	}
	return block
}

// EnableFullDuplex is called by [http.ResponseController.EnableFullDuplex]. HTTP/2 always is.
func (*response) EnableFullDuplex() error { return nil }

// SetReadDeadline is called by [http.ResponseController.SetReadDeadline].
func (r *response) SetReadDeadline(t time.Time) error { return r.s.conn.setDeadline(r.s, t, true) }

// SetWriteDeadline is called by [http.ResponseController.SetWriteDeadline].
func (r *response) SetWriteDeadline(t time.Time) error { return r.s.conn.setDeadline(r.s, t, false) }

// setDeadline keeps a deadline, which the sweeper enforces. One that has passed works at once.
func (c *conn) setDeadline(s *stream, t time.Time, reading bool) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	switch {
	case s.err != nil:
		return s.err
	case !t.IsZero() && !t.After(time.Now()):
		c.timeOut(s, reading)
	case reading:
		s.progress.readDeadline = t
	default:
		s.progress.writeDeadline = t
	}
	return nil
}
