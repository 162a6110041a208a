package httpserver

import "sluice/wire/h2"

// prefaceHead is the beginning of an HTTP/2 connection. It has the form of a request head, so that HTTP/1.1
// servers refuse it (RFC 9113 §3.4).
const prefaceHead = "PRI * HTTP/2.0\r\n\r\n"

// newHTTP2 returns the server for the connections that choose HTTP/2.
func newHTTP2(s *Server) *h2.Server {
	return &h2.Server{
		Handler: s.Handler, BadRequest: s.BadRequest, Limits: s.Limits, ErrorLog: s.ErrorLog,
		HeaderTimeout: s.HeaderTimeout, IdleTimeout: s.IdleTimeout,
		BodyRate: s.BodyRate, BodyGrace: s.BodyGrace, WriteTimeout: s.WriteTimeout,
	}
}

// serveHTTP2 serves the rest of the connection as HTTP/2. The server first reads seen, and then what c has already
// received.
func (c *conn) serveHTTP2(seen string) {
	c.handedOver = true
	early := append([]byte(seen), c.in.Buffered()...)
	c.in.Discard(len(c.in.Buffered()))
	c.in.Reset(nil)
	c.server.h2.ServeConn(c.sock, early, func() {
		c.enter(stateClosed)
		c.server.registry.remove(c) // Shutdown waits for the connection at one of the two
	})
}
