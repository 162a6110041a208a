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

	block []byte // the header block
	body  []byte // written by the handler and buffered
}

// reset clears the state of the last request.
func (w *response) reset() {
	h := w.header
	if h == nil || len(h) > 64 {
		h = make(http.Header)
	}
	clear(h)
	block, body := w.block[:0], w.body[:0]
	if cap(block) > keepBytes {
		block = nil
	}
	clear(w.trailers)
	w.layout.Reset()
	*w = response{s: w.s, header: h, layout: w.layout, declared: -1, block: block, body: body, trailers: w.trailers[:0]}
}

// Header implements [http.ResponseWriter].
func (w *response) Header() http.Header { return w.header }

// WriteHeader implements [http.ResponseWriter].
func (w *response) WriteHeader(status int) {
	switch {
	case w.status != 0:
		w.s.conn.server.logf("superfluous WriteHeader")
		return
	case status < 100 || status > 999:
		panic(fmt.Sprintf("invalid WriteHeader code %v", status))
	case status == http.StatusSwitchingProtocols:
		panic("HTTP/2 has no 101 Switching Protocols")
	}
	w.block = appendStatus(w.block[:0], status)
	if status >= 200 {
		w.status = status
	}
	for _, line := range w.fields() {
		name, values := line.Name, line.Values
		if values == nil || forOneHop(name) || status < 200 && name == "Content-Length" {
			w.unsized = w.unsized || name == "Transfer-Encoding"
			if name == "Connection" && h1.HasToken(values, "close") {
				w.s.conn.leave() // this answer is still sent
			}
			continue
		}
		switch name {
		case "Content-Length":
			w.setLength(values)
			continue
		case "Content-Type":
			if status == http.StatusNotModified && !w.relayed {
				continue
			}
		case "Date":
			w.dated = status >= 200
		case "Trailer":
			w.trailers = h1.AppendTrailerNames(w.trailers, values)
		default:
			if strings.HasPrefix(name, http.TrailerPrefix) || !h1.ValidName(name) {
				continue
			}
		}
		for _, value := range values {
			w.block = appendField(w.block, name, value)
		}
	}
	if status < 200 {
		w.relayed = false
		w.interim(status, w.block)
	}
}

// interim sends an informational response at once.
func (w *response) interim(status int, block []byte) {
	c := w.s.conn
	c.mu.Lock()
	defer c.mu.Unlock()
	if w.s.err == nil {
		w.s.continues = w.s.continues && status != http.StatusContinue
		c.appendHeaders(w.s.id, block, false)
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
func (w *response) setLength(values []string) {
	if len(values) == 0 || values[0] == "" {
		return
	}
	n, err := strconv.ParseInt(values[0], 10, 64)
	if err != nil || n < 0 {
		w.s.conn.server.logf("invalid Content-Length of %q", values[0])
		delete(w.header, "Content-Length")
		return
	}
	w.declared = n
}

// Write implements [io.Writer].
func (w *response) Write(p []byte) (int, error) {
	if ok, err := w.beginWrite(len(p)); !ok {
		return 0, err
	}
	if len(w.body)+len(p) <= bodyBytes {
		w.body = append(w.body, p...)
		return len(p), nil
	}
	if err := w.send(p, false); err != nil {
		return 0, err
	}
	return len(p), nil
}

// WriteString implements [io.StringWriter].
func (w *response) WriteString(s string) (int, error) { return w.Write([]byte(s)) }

// beginWrite decides whether n bytes may be written to the body, and counts them.
func (w *response) beginWrite(n int) (ok bool, err error) {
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
	if w.declared >= 0 && w.written > w.declared {
		return false, http.ErrContentLength
	}
	return true, nil
}

// Flush implements [http.Flusher].
func (w *response) Flush() { _ = w.FlushError() } // Flush cannot return an error

// FlushError sends the buffered data. [http.ResponseController.Flush] calls it.
func (w *response) FlushError() error {
	if w.status == 0 {
		w.WriteHeader(http.StatusOK)
	}
	return w.send(nil, false)
}

var copies = sync.Pool{New: func() any { return new([2 * maxFrameBytes]byte) }}

// ReadFrom implements [io.ReaderFrom]. It writes what each read returns.
func (w *response) ReadFrom(src io.Reader) (n int64, err error) {
	buf := copies.Get().(*[2 * maxFrameBytes]byte)
	defer copies.Put(buf)
	return reqctx.Copy(w, src, buf[:])
}

// finish completes the response after the handler has returned.
func (w *response) finish() {
	w.done = true
	if w.status == 0 {
		w.WriteHeader(http.StatusOK)
	}
	if w.declared > w.written && !w.isHead && h1.StatusAllowsBody(w.status) {
		_ = w.send(nil, false) // the client has gone
		c := w.s.conn
		c.mu.Lock()
		c.abort(w.s, codeInternal) // the client must not take the body for complete
		c.mu.Unlock()
		return
	}
	_ = w.send(nil, true) // the client has gone
}

// send writes the buffered data, then p. last ends the stream. The client may then open another one at once, so the
// stream must not count any more when the lock is released.
func (w *response) send(p []byte, last bool) error {
	if !w.headSent {
		w.completeHead()
	}
	if w.isHead || !h1.StatusAllowsBody(w.status) {
		p, w.body = nil, w.body[:0]
	}
	var trailer []byte
	if last {
		trailer = w.trailerBlock()
	}
	s := w.s
	c := s.conn
	c.mu.Lock()
	defer c.mu.Unlock()
	if s.err != nil {
		return s.err
	}
	if last {
		defer c.endStream(s)
	}
	body, end := w.body, last && trailer == nil
	w.body = w.body[:0]
	if !w.headSent {
		w.headSent, s.continues, s.started = true, false, true
		ends := end && len(body)+len(p) == 0 && !w.unsized
		c.appendHeaders(s.id, w.block, ends)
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
func (w *response) completeHead() {
	length := w.declared
	// When the handler has returned and all of its output is buffered, the length is known. For HEAD, no output
	// may mean that the handler left out the body. A relayed response without a body may be gRPC's status alone.
	if w.done && length < 0 && !w.unsized && h1.StatusAllowsBody(w.status) && (len(w.body) > 0 || !w.isHead && !w.relayed) {
		length = int64(len(w.body))
	}
	if length >= 0 && (h1.StatusAllowsBody(w.status) || w.status == http.StatusNotModified && w.relayed) {
		var digits [20]byte
		text := strconv.AppendInt(digits[:0], length, 10)
		w.block = append(appendInt(appendInt(w.block, 0, 4, int(staticName("Content-Length"))), 0, 7, len(text)), text...)
	}
	if !w.dated {
		w.block = append(w.block, *w.s.conn.server.date.Load()...)
	}
}

// trailerBlock returns the trailer section, or nil.
func (w *response) trailerBlock() (block []byte) {
	for name, values := range w.header {
		if name, found := strings.CutPrefix(name, http.TrailerPrefix); found {
			for _, value := range values {
				block = appendField(block, name, value)
			}
		}
	}
	for i, name := range w.trailers {
		if !slices.Contains(w.trailers[:i], name) {
			for _, value := range w.header[name] {
				block = appendField(block, name, value)
			}
		}
	}
	return block
}

// EnableFullDuplex is called by [http.ResponseController.EnableFullDuplex]. HTTP/2 always is.
func (*response) EnableFullDuplex() error { return nil }

// SetReadDeadline is called by [http.ResponseController.SetReadDeadline].
func (w *response) SetReadDeadline(t time.Time) error { return w.s.conn.setDeadline(w.s, t, true) }

// SetWriteDeadline is called by [http.ResponseController.SetWriteDeadline].
func (w *response) SetWriteDeadline(t time.Time) error { return w.s.conn.setDeadline(w.s, t, false) }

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
