package httpserver

import (
	"bufio"
	"io"
	"net"
	"strings"
	"time"
)

// hijack passes the connection to the handler, with data that was received but not read.
func (c *conn) hijack() (net.Conn, *bufio.ReadWriter, error) {
	c.hijacked = true
	c.enter(stateClosed) // the sweeper must not touch it any more
	c.server.registry.remove(c)
	if err := c.Sock.SetDeadline(time.Time{}); err != nil {
		return nil, nil, err
	}
	early := string(c.in.Buffered())
	c.in.Reset(nil)
	br := bufio.NewReaderSize(io.MultiReader(strings.NewReader(early), c.Sock), max(hijackBytes, len(early)))
	if early != "" {
		// This fills br's buffer, where callers look for data that arrived early.
		if _, err := br.Peek(len(early)); err != nil && err != io.EOF {
			return nil, nil, err
		}
	}
	return c.Sock, bufio.NewReadWriter(br, bufio.NewWriterSize(c.Sock, hijackBytes)), nil
}

// hijackBytes is the size of the buffers that Hijack returns. They are small, because a tunnel has its own.
const hijackBytes = 512
