package httpserver

import (
	"bufio"
	"io"
	"net"
	"time"
)

// hijack passes the connection to the handler, with data that was received but not read.
func (c *conn) hijack(w *response) (net.Conn, *bufio.ReadWriter, error) {
	w.hijacked, c.handedOver = true, true
	c.enter(stateClosed) // the sweeper must not touch it any more
	c.server.registry.remove(c)
	if err := c.sock.SetDeadline(time.Time{}); err != nil {
		return nil, nil, err
	}
	early := string(c.in.Buffered())
	c.in.Discard(len(early))
	c.in.Reset(nil)
	br := bufio.NewReaderSize(&replayed{Conn: c.sock, seen: early}, max(hijackBytes, len(early)))
	if early != "" {
		// This fills br's buffer, where callers look for data that arrived early.
		if _, err := br.Peek(len(early)); err != nil && err != io.EOF {
			return nil, nil, err
		}
	}
	return c.sock, bufio.NewReadWriter(br, bufio.NewWriterSize(c.sock, hijackBytes)), nil
}

// hijackBytes is the size of the buffers that Hijack returns.
const hijackBytes = 4 << 10

// replayed is a connection whose first bytes were already read, and are returned again.
type replayed struct {
	net.Conn
	seen string
}

// Read implements [net.Conn].
func (r *replayed) Read(p []byte) (int, error) {
	if r.seen != "" {
		n := copy(p, r.seen)
		r.seen = r.seen[n:]
		return n, nil
	}
	return r.Conn.Read(p)
}
