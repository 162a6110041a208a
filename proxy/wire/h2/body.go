package h2

import (
	"io"
	"net/http"
	"sync"
	"time"
)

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
