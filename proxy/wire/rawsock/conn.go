package rawsock

import (
	"io"
	"net"
	"syscall"
)

// Conn is a connected socket for the layer above it, usually TLS. It behaves like the [net.Conn] that it wraps, but
// reads and writes with Recv and a Sender. Only one goroutine may read at a time, and one write.
type Conn struct {
	net.Conn
	raw syscall.RawConn

	// Stored once to avoid allocation.
	recv, send func(fd uintptr) bool

	in      []byte // where recv reads to
	n       int    // how much it has read
	readErr error

	sender   Sender
	out      []byte // what send has not written yet
	writeErr error
}

// Wrap returns a Conn that reads and writes the socket of c, or c itself if that is no socket.
func Wrap(c net.Conn) net.Conn {
	socket, ok := c.(syscall.Conn)
	if !ok {
		return c
	}
	raw, err := socket.SyscallConn()
	if err != nil {
		return c
	}
	w := &Conn{Conn: c, raw: raw}
	w.recv, w.send = w.tryRecv, w.trySend
	return w
}

// SyscallConn implements [syscall.Conn].
func (c *Conn) SyscallConn() (syscall.RawConn, error) { return c.raw, nil }

// Read implements [io.Reader].
func (c *Conn) Read(p []byte) (int, error) {
	if len(p) == 0 {
		return 0, nil
	}
	c.in = p
	c.n, c.readErr = 0, nil
	err := c.raw.Read(c.recv)
	c.in = nil
	if err == nil {
		err = c.readErr
	}
	return c.n, err
}

func (c *Conn) tryRecv(fd uintptr) (done bool) {
	c.n, c.readErr = Recv(fd, c.in)
	if c.n == 0 && c.readErr == nil {
		c.readErr = io.EOF
	}
	return c.readErr != syscall.EAGAIN
}

// Write implements [io.Writer].
func (c *Conn) Write(p []byte) (int, error) {
	c.out, c.writeErr = p, nil
	err := c.raw.Write(c.send)
	n := len(p) - len(c.out)
	c.out = nil
	if err == nil {
		err = c.writeErr
	}
	return n, err
}

func (c *Conn) trySend(fd uintptr) (done bool) {
	for len(c.out) > 0 {
		n, err := c.sender.Send(fd, c.out)
		if err == syscall.EAGAIN {
			return false
		}
		if err != nil {
			c.writeErr = err
			return true
		}
		c.out = c.out[n:]
	}
	return true
}
