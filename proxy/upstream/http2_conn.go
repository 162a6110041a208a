package upstream

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"sluice/internal/resources"
	"sluice/proxy/wire/h1"
)

// errUnprocessed says that the upstream reported that it did not process a request, by GOAWAY or REFUSED_STREAM
// (RFC 9113 §8.7).
var errUnprocessed = errors.New("the upstream did not process the request")

// maxConnections is over how many connections a request is sent that the upstream does not process. A server that
// ends each connection after some requests can do so with a new one, too, because other requests share it.
const maxConnections = 6

// roundTrip sends r over a connection that has room for another stream, or over a new one. A request that was not
// processed is sent again over a new connection, unless one that had no other stream has refused it. The error is
// then errUnprocessed. (The transport's own pool would keep using the same upstream for a minute.)
func (h *http2Client) roundTrip(e *Endpoint, r *http.Request, s *stream) (*http.Response, error) {
	c := h.reserve(s)
	for sent := 1; ; sent++ {
		fresh := c == nil
		if fresh {
			var err error
			if c, err = h.connect(e, r, s); err != nil {
				return nil, err
			}
		}
		s.useConn(c)
		response, err := c.RoundTrip(r)
		if err == nil || !unprocessed(err) {
			return response, err
		}
		err = fmt.Errorf("%w: %w", errUnprocessed, err)
		refusedAlone := fresh && !c.shared.Load()
		abandoned := s.progress.Swap(streamUnwritten) == streamAbandoned
		if abandoned || refusedAlone || sent == maxConnections {
			return nil, err
		}
		again := *r
		if r.Body != nil {
			r.Body.Close()
			body, lost := r.GetBody()
			if lost != nil {
				return nil, fmt.Errorf("%w: %w", err, lost)
			}
			again.Body = body
		}
		r, c = &again, nil
	}
}

// http2Conn is a connection of an http2Client.
type http2Conn struct {
	*http.ClientConn
	frames    *pinglessConn // nil: the upstream has chosen HTTP/1.1
	exclusive bool          // it has one stream at a time
	shared    atomic.Bool   // it got more than one request
	upload    *stream       // that has the window for bodies; guarded by http2Client.mu
}

// take gives the connection to a stream that has reserved it. http2Client.mu is held.
func (c *http2Conn) take(s *stream) {
	if s.large {
		c.upload = s
	}
}

// accepts reports whether s may use the connection, if that has room. http2Client.mu is held.
func (c *http2Conn) accepts(s *stream) bool {
	switch {
	case c.frames != nil && !c.frames.settled.Load():
		return false // the transport assumes 100 streams, and makes those wait that the upstream then does not allow
	case c.exclusive || s.exclusive:
		return c.exclusive && s.exclusive && c.InFlight() == 0
	}
	// In many servers, a body that is not read uses up the window of its whole connection.
	return s.body == nil || c.upload == nil
}

// reserve returns a connection with a reserved stream, or nil.
func (h *http2Client) reserve(s *stream) *http2Conn {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.conns = slices.DeleteFunc(h.conns, func(c *http2Conn) bool { return c.Err() != nil })
	for _, c := range h.conns {
		if c.accepts(s) && c.Reserve() == nil {
			c.shared.Store(true)
			c.take(s)
			return c
		}
	}
	return nil
}

// connect returns a new connection with a reserved stream.
func (h *http2Client) connect(e *Endpoint, r *http.Request, s *stream) (*http2Conn, error) {
	release := func() {}
	if !s.probe { // health checks use the reserve, or a crowd would make endpoints unhealthy
		if !resources.Sockets.TakeForService() {
			return nil, errDial{errNoDescriptor}
		}
		release = sync.OnceFunc(resources.Sockets.Release)
	}
	c, err := e.dialHTTP2(r.Context(), s.timeouts, release)
	if err != nil {
		release()
		return nil, err
	}
	c.exclusive = s.exclusive
	if err := c.Reserve(); err != nil {
		c.Close()
		return nil, fmt.Errorf("%w: %w", errUnprocessed, err)
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	c.take(s)
	h.conns = append(h.conns, c)
	return c, nil
}

// errDial marks an error of making a connection.
type errDial struct{ error }

func (e errDial) Unwrap() error { return e.error }

// A connection from which nothing has come for quietTime is tested, and closed if that gets no reply within replyTime.
const (
	quietTime = 15 * time.Second
	replyTime = 5 * time.Second
)

// dialHTTP2 makes a client connection. Its transport gets it with TLS already in place, so that the frames pass a
// pinglessConn. closed is called when the connection is closed.
func (e *Endpoint) dialHTTP2(ctx context.Context, t Timeouts, closed func()) (*http2Conn, error) {
	nc, sock, err := e.connect(ctx, t, true)
	if err != nil {
		return nil, errDial{err}
	}
	c := new(http2Conn)
	protocols := new(http.Protocols)
	if secured, ok := nc.(*tls.Conn); ok && secured.ConnectionState().NegotiatedProtocol != "h2" {
		e.alpn.Store(alpnUnknown) // the upstream no longer chooses HTTP/2
		protocols.SetHTTP1(true)
	} else {
		protocols.SetUnencryptedHTTP2(true)
		c.frames = newPinglessConn(nc, sock)
		nc = c.frames
	}
	nc = notifyingConn{nc, closed}
	transport := &http.Transport{
		Protocols:              protocols,
		DialContext:            func(context.Context, string, string) (net.Conn, error) { return nc, nil },
		DisableCompression:     true,
		MaxResponseHeaderBytes: h1.DefaultHeadBytes,
		IdleConnTimeout:        e.reg.opts.IdleTimeout,
		ExpectContinueTimeout:  expectWait,
		HTTP2: &http.HTTP2Config{
			SendPingTimeout: quietTime, PingTimeout: replyTime, MaxReceiveBufferPerStream: maxWindow,
		},
	}
	address := e.addr
	if e.isUnix {
		address = "localhost:80" // net/http requires a port, but does not dial it
	}
	c.ClientConn, err = transport.NewClientConn(ctx, "http", address)
	if err != nil {
		sock.Close()
		return nil, err
	}
	return c, nil
}

// notifyingConn tells when it is closed, which the transport does by itself.
type notifyingConn struct {
	net.Conn
	closed func()
}

func (c notifyingConn) Close() error {
	defer c.closed()
	return c.Conn.Close()
}

// closeIdle closes the connections without streams. h.mu is held.
func (h *http2Client) closeIdle() {
	h.conns = slices.DeleteFunc(h.conns, func(c *http2Conn) bool {
		idle := c.InFlight() == 0
		if idle {
			c.Close()
		}
		return idle
	})
}

// streamError has the fields of the transport's error of that name, so that errors.As can convert it.
type streamError struct {
	StreamID uint32
	Code     uint32
	Cause    error
}

func (e streamError) Error() string { return fmt.Sprint("stream error ", e.Code) }

const refusedStream = 7 // RFC 9113 §7

// unprocessed reports whether an error of the transport says that the upstream did not process the request. The
// errors for GOAWAY, and for a connection that was closing before the stream began, have no type.
func unprocessed(err error) bool {
	var s streamError
	if errors.As(err, &s) {
		return s.Code == refusedStream
	}
	text := err.Error()
	return strings.Contains(text, "graceful shutdown GOAWAY") || strings.Contains(text, "client conn not usable")
}
