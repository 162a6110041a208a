package httpserver

import "sluice/proxy/wire/h2"

// prefaceHead is the beginning of an HTTP/2 connection. It has the form of a request head, so that HTTP/1.1
// servers refuse it (RFC 9113 §3.4).
const prefaceHead = "PRI * HTTP/2.0\r\n\r\n"

// serveHTTP2 serves the rest of the connection as HTTP/2. The server first reads seen, and then what c has already
// received.
func (c *conn) serveHTTP2(seen string) {
	c.h2 = h2.NewConn(&c.Conn, append([]byte(seen), c.in.Buffered()...))
	c.in.Reset(nil)
	c.enter(stateHTTP2) // if it fails, so does the first read
	if c.server.leaving.Load() {
		c.h2.Leave()
	}
	c.h2.Serve()
}
