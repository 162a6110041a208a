package httpserver

import (
	"context"
	"crypto/tls"
	"errors"
	"io"
)

// handshake completes the TLS handshake, and hands the connection over if the client chose HTTP/2. It reports
// whether HTTP/1.1 follows. HeaderTimeout bounds it.
func (c *conn) handshake(secured *tls.Conn) bool {
	if err := secured.HandshakeContext(context.Background()); err != nil {
		wrong, ok := errors.AsType[tls.RecordHeaderError](err)
		if ok && wrong.Conn != nil && looksLikeHTTP(wrong.RecordHeader) {
			_, _ = io.WriteString(wrong.Conn,
				"HTTP/1.0 400 Bad Request\r\n\r\nClient sent an HTTP request to an HTTPS server.\n") // it may be gone
			err = errors.New("client sent an HTTP request to an HTTPS server")
		}
		c.Logf("TLS handshake with %s: %v", c.Remote, err)
		if report := c.server.HandshakeFailed; report != nil {
			report(c.Remote, err)
		}
		c.lingers = c.state() == stateNew // otherwise the server is closing the connection
		return false
	}
	state := secured.ConnectionState()
	c.TLS = &state
	if state.NegotiatedProtocol == "h2" {
		c.serveHTTP2("")
		return false
	}
	return true
}

// looksLikeHTTP reports whether data that is not a TLS record begins like an HTTP request.
func looksLikeHTTP(header [5]byte) bool {
	switch string(header[:]) {
	case "GET /", "HEAD ", "POST ", "PUT /", "OPTIO", "DELET", "PATCH":
		return true
	}
	return false
}
