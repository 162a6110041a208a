package httpserver

import (
	"io"
	"net/http"
	"sync"
	"time"
)

// requestBody is the body that the handler of a request gets. It is never reused, because http.Transport and
// others may read a body after the handler that passed it to them has returned. They then find it closed.
type requestBody struct {
	mu     sync.Mutex
	x      *exchange // nil after the handler has returned
	closed bool
}

// Read implements [io.Reader].
func (b *requestBody) Read(p []byte) (int, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.read(p)
}

// read is Read for a caller that holds b.mu.
func (b *requestBody) read(p []byte) (int, error) {
	if b.closed || b.x == nil {
		return 0, http.ErrBodyReadAfterClose
	}
	if b.x.w.expects {
		b.x.w.sendContinue()
	}
	n, err := b.x.read(p)
	if err == io.EOF {
		b.x.takeTrailer()
	}
	return n, err
}

// Arrived reports whether what is left of the body can be read without waiting for the client.
func (b *requestBody) Arrived() bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.x == nil {
		return true
	}
	_, missing, sized := b.x.body.Direct()
	return b.x.body.Done() || (sized && missing == 0)
}

// Close implements [io.Closer]. After the handler has returned, the rest of the body is read, or the connection
// is closed.
func (b *requestBody) Close() error {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.closed = true
	return nil
}

// detach ends the handler's access to the body. If a goroutine is in Read at this moment, it is interrupted,
// and the connection cannot be reused.
func (b *requestBody) detach() {
	if b.x == nil {
		return // already detached
	}
	if !b.mu.TryLock() {
		// Only Read holds the lock for longer than an instant.
		x := b.x
		_ = x.conn.Sock.SetReadDeadline(time.Unix(1, 0)) // if it cannot be set, the connection is closed already
		x.w.closeAfter = true
		b.mu.Lock()
	}
	b.x = nil
	b.mu.Unlock()
}

// read reads the body, and lets the sweeper measure the client's rate.
func (e *exchange) read(p []byte) (int, error) {
	c := e.conn
	c.reading.Add(1)
	n, err := e.body.Read(p)
	c.received.Add(int64(n))
	if err == io.EOF {
		c.bodyRead.Store(true)
		c.in.Release() // the response may take long
	}
	c.reading.Add(1)
	return n, err
}

// takeTrailer gives the request the trailer fields after its body, if there are any.
func (e *exchange) takeTrailer() {
	if trailer := e.body.Trailer(); len(trailer) > 0 {
		e.HTTP.Trailer = trailer
	}
}

// bodyDone reports whether the whole request body has been read. The result is false while a goroutine is
// reading it.
func (e *exchange) bodyDone() bool {
	if e.handle == nil {
		return true
	}
	if !e.handle.mu.TryLock() {
		return false
	}
	defer e.handle.mu.Unlock()
	return e.body.Done()
}

// drain reads the rest of the body, up to drainBytes. It reports whether the next request can follow on the
// connection. The caller holds the handle's lock or has detached the handle.
func (e *exchange) drain() bool {
	most := int64(drainBytes)
	if e.handle == nil || e.body.Done() {
		return true
	}
	if e.w.expects || e.body.Err() != nil || e.body.Remaining() > most {
		return false
	}
	scrap := discardBuffers.Get().(*[discardBytes]byte)
	defer discardBuffers.Put(scrap)
	for most > 0 {
		n, err := e.read(scrap[:min(discardBytes, most)])
		most -= int64(n)
		if err == io.EOF {
			return true
		}
		if err != nil {
			return false
		}
	}
	return false
}

const (
	drainBytes   = 256 << 10 // how much of an unread body is read in order to keep the connection
	discardBytes = 8 << 10
)

// discardBuffers hold data that is read only to be discarded.
var discardBuffers = sync.Pool{New: func() any { return new([discardBytes]byte) }}
