package h2

import (
	"io"
	"net/http"
	"sync"
	"time"
)

// queue holds the part of a body that has arrived and was not read.
type queue struct {
	buf  []byte
	from int
}

func (q *queue) len() int { return len(q.buf) - q.from }

func (q *queue) reset() {
	if cap(q.buf) > keepBytes {
		q.buf = nil
	}
	q.buf, q.from = q.buf[:0], 0
}

func (q *queue) write(p []byte) {
	if q.from > 0 && len(q.buf)+len(p) > cap(q.buf) {
		q.buf = q.buf[:copy(q.buf, q.buf[q.from:])]
		q.from = 0
	}
	q.buf = append(q.buf, p...)
}

func (q *queue) read(p []byte) int {
	n := copy(p, q.buf[q.from:])
	q.from += n
	if q.from == len(q.buf) {
		q.buf, q.from = q.buf[:0], 0
	}
	return n
}

// returnWindow counts n bytes of a body that were read or dropped. When enough have come together, it lets the
// client send as many again. s is nil when the stream needs no window any more.
func (c *Conn) returnWindow(s *stream, n int) {
	c.returned += n
	if c.returned >= connSlack {
		c.appendWindowUpdate(0, c.returned)
		c.unread -= c.returned
		c.returned = 0
		c.wakeWriter()
	}
	if s == nil || s.complete {
		return
	}
	s.returned += n
	if s.returned >= streamWindow/4 {
		if !s.wide && c.wide < maxWide && s.unread.len() == 0 { // its reader keeps up with the client
			s.wide = true
			c.wide++
			s.returned += wideWindow - streamWindow
		}
		c.appendWindowUpdate(s.id, s.returned)
		s.window += s.returned
		s.returned = 0
		c.wakeWriter()
	}
}

// requestBody is the body that the handler of a request gets. It is never reused, because http.Transport and
// others may read a body after the handler that passed it to them has returned. They then find it closed.
type requestBody struct {
	mu     sync.Mutex // held while reading
	s      *stream    // nil after the handler has returned
	closed bool
}

// Read implements [io.Reader].
func (b *requestBody) Read(p []byte) (int, error) { return b.read(p, time.Time{}) }

func (b *requestBody) read(p []byte, deadline time.Time) (int, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.closed || b.s == nil {
		return 0, http.ErrBodyReadAfterClose
	}
	s, c := b.s, b.s.conn
	c.mu.Lock()
	defer c.mu.Unlock()
	for s.unread.len() == 0 {
		switch {
		case s.readErr != nil:
			return 0, s.readErr
		case s.complete:
			if s.trailer != nil {
				s.HTTP.Trailer = s.trailer
			}
			return 0, io.EOF
		case !s.awaitBody(deadline):
			return 0, nil
		}
	}
	n := s.unread.read(p)
	c.returnWindow(s, n)
	return n, nil
}

// Arrived reports whether what is left of the body can be read without waiting for the client.
func (b *requestBody) Arrived() bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.s == nil {
		return true
	}
	b.s.conn.mu.Lock()
	defer b.s.conn.mu.Unlock()
	return b.s.complete
}

// Close implements [io.Closer].
func (b *requestBody) Close() error {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.closed = true
	return nil
}
