package httpserver

import (
	"context"
	"crypto/tls"
	"errors"
	"io"
)

// Handshake is a TLS handshake that has ended.
type Handshake struct {
	Remote     string           // the client's address and port
	ServerName string           // the name that the client asked for, as it sent it; "": none
	Failure    HandshakeFailure // 0: the handshake has succeeded
	Err        error            // of a failure; its text may quote the client

	hasHello bool // a ClientHello of some version of TLS has arrived
}

// handshakeKey is the key of the *Handshake in a handshake's context.
type handshakeKey struct{}

// notingHellos returns a copy of config that notes each ClientHello in its Handshake. The state of a connection would
// not do, because it lacks the name if the two sides have no version or algorithm in common.
func notingHellos(config *tls.Config) *tls.Config {
	noting := config.Clone()
	choose := config.GetConfigForClient
	noting.GetConfigForClient = func(hello *tls.ClientHelloInfo) (*tls.Config, error) {
		if h, ok := hello.Context().Value(handshakeKey{}).(*Handshake); ok {
			h.ServerName = hello.ServerName
			h.hasHello = len(hello.SupportedVersions) > 0 // HAProxy's ssl-hello-chk offers only SSL 3.0
		}
		if choose == nil {
			return nil, nil // crypto/tls then keeps the configuration
		}
		return choose(hello)
	}
	return noting
}

// handshake completes the TLS handshake, and hands the connection over if the client chose HTTP/2. It reports
// whether HTTP/1.1 follows. HeaderTimeout bounds it.
func (c *conn) handshake(secured *tls.Conn) bool {
	if !c.negotiate(secured) {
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

// negotiate runs the TLS handshake and tells HandshakeEnded. It reports whether the handshake has succeeded.
func (c *conn) negotiate(secured *tls.Conn) bool {
	h := &Handshake{Remote: c.Remote}
	h.Err = secured.HandshakeContext(context.WithValue(context.Background(), handshakeKey{}, h))
	if h.Err != nil {
		h.Failure = failureOf(h.Err, h.hasHello)
		if wrong, _ := errors.AsType[tls.RecordHeaderError](h.Err); h.Failure == PlainHTTP && wrong.Conn != nil {
			_, _ = io.WriteString(wrong.Conn,
				"HTTP/1.0 400 Bad Request\r\n\r\nClient sent an HTTP request to an HTTPS server.\n") // it may be gone
			h.Err = errors.New("client sent an HTTP request to an HTTPS server")
		}
		c.Logf("TLS handshake with %s: %v", c.Remote, h.Err)
	}
	if report := c.server.HandshakeEnded; report != nil {
		report(h)
	}
	return h.Err == nil
}
