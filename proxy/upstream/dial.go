package upstream

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
	"syscall"
	"time"

	"sluice/internal/backoff"
	"sluice/internal/wait"
)

// tlsConfigs are the configurations for the handshakes with one upstream.
type tlsConfigs struct {
	both  *tls.Config // offers h2 and http/1.1
	http1 *tls.Config // offers http/1.1
	old   *tls.Config // also offers suites without forward secrecy; nil: they are not allowed
}

// newTLSConfigs derives them from the configuration of a service. Suites without forward secrecy are offered only
// after a handshake without them has failed, because old servers prefer them to better ones that they have.
func newTLSConfigs(given *tls.Config, host string) *tlsConfigs {
	all := given.Clone()
	all.ServerName = cmp.Or(all.ServerName, host)
	if all.ClientSessionCache == nil {
		all.ClientSessionCache = tls.NewLRUClientSessionCache(0)
	}
	all.NextProtos = []string{"http/1.1"}
	c := &tlsConfigs{http1: all.Clone()}
	c.http1.CipherSuites = slices.DeleteFunc(slices.Clone(all.CipherSuites), func(id uint16) bool {
		name := tls.CipherSuiteName(id)
		return !strings.HasPrefix(name, "TLS_ECDHE_") || strings.Contains(name, "_CBC_")
	})
	if len(c.http1.CipherSuites) < len(all.CipherSuites) {
		c.old = all
	}
	c.both = c.http1.Clone()
	c.both.NextProtos = []string{"h2", "http/1.1"}
	return c
}

// dial makes a connection for HTTP/1.1. When http2 is set and the upstream chooses HTTP/2, dial remembers that
// and returns errIsHTTP2.
func (e *Endpoint) dial(ctx context.Context, t Timeouts, http2 bool) (*conn, error) {
	e.ensureActive()
	nc, sock, err := e.connect(ctx, t, http2 && e.alpn.Load() != alpnHTTP1)
	if err != nil {
		return nil, err
	}
	if secured, ok := nc.(*tls.Conn); ok && secured.ConnectionState().NegotiatedProtocol == "h2" {
		e.alpn.Store(alpnHTTP2)
		sock.Close() // the HTTP/2 transport makes its own connections
		return nil, errIsHTTP2
	}
	if e.secure && http2 {
		e.alpn.Store(alpnHTTP1)
	}
	return newConn(e.pool, nc, sock), nil
}

// connect returns a new socket, and as nc the same with TLS if the endpoint has that. http2 offers HTTP/2 in the
// handshake.
func (e *Endpoint) connect(ctx context.Context, t Timeouts, http2 bool) (nc, sock net.Conn, err error) {
	ctx, cancel := within(ctx, t.Connect)
	defer cancel()
	sock, err = e.open(ctx, t)
	if err != nil || !e.secure {
		return sock, sock, err
	}
	config := e.tls.http1
	if http2 {
		config = e.tls.both
	}
	nc, err = handshake(ctx, sock, config)
	if err != nil && e.tls.old != nil && mayLackSuite(err) && ctx.Err() == nil {
		if sock, err = e.open(ctx, t); err != nil {
			return nil, nil, err
		}
		nc, err = handshake(ctx, sock, e.tls.old)
	}
	if err != nil {
		e.alpn.CompareAndSwap(alpnHTTP1, alpnUnknown) // the upstream may support other protocols now
		if e.tls.old == nil && mayBeOld(err) {
			err = fmt.Errorf("%w (for an old server, set services.%s.tls.legacy: true)", err, e.id.service)
		}
	}
	return nc, sock, err
}

// open opens a socket.
func (e *Endpoint) open(ctx context.Context, t Timeouts) (net.Conn, error) {
	ctx, cancel := within(ctx, t.Reach)
	defer cancel()
	if e.isUnix {
		return e.openUnix(ctx)
	}
	if e.named != nil {
		return e.openAddress(ctx)
	}
	if err := e.awaitAddress(ctx); err != nil {
		return nil, err // Dial would look the name up again for each request
	}
	if e.isNewShortName() {
		return e.reg.opts.dialShort(ctx, "tcp", e.addr)
	}
	return e.reg.opts.Dial(ctx, "tcp", e.addr)
}

// queuePoll has the pauses between attempts to enter the full listen queue of a Unix socket.
var queuePoll = backoff.Exponential{Min: 2 * time.Millisecond, Max: 100 * time.Millisecond}

// openUnix waits for a place in the listen queue, as TCP does by repeating its SYN. Linux reports a full queue of a
// Unix socket with EAGAIN, and has no way to wait for it without blocking a thread (connect(2)).
func (e *Endpoint) openUnix(ctx context.Context) (net.Conn, error) {
	for attempt := 1; ; attempt++ {
		sock, err := e.reg.opts.Dial(ctx, "unix", e.addr)
		if !errors.Is(err, syscall.EAGAIN) {
			return sock, err
		}
		if wait.Sleep(ctx, backoff.Jitter(queuePoll.After(attempt))) != nil {
			return nil, fmt.Errorf("the listen queue is full: %w", err)
		}
	}
}

// within bounds a context by a time, unless that is 0.
func within(ctx context.Context, most time.Duration) (context.Context, context.CancelFunc) {
	if most <= 0 {
		return ctx, func() {}
	}
	return context.WithTimeout(ctx, most)
}

// handshake starts TLS on sock, and closes that if it fails.
func handshake(ctx context.Context, sock net.Conn, config *tls.Config) (net.Conn, error) {
	secured := tls.Client(sock, config)
	if err := secured.HandshakeContext(ctx); err != nil {
		sock.Close()
		return nil, err
	}
	return secured, nil
}

// mayLackSuite reports whether a handshake has failed as it does without a common cipher suite: most servers send
// an alert, for which crypto/tls has no type, and Windows resets the connection.
func mayLackSuite(err error) bool {
	text := err.Error()
	return connectionLost(err) || text == "EOF" ||
		strings.HasSuffix(text, "handshake failure") || strings.HasSuffix(text, "insufficient security level")
}

// mayBeOld reports whether tls.legacy may help against a failed handshake.
func mayBeOld(err error) bool {
	if mayLackSuite(err) {
		return true
	}
	// Old certificates have their name in the common name alone.
	name, wrongName := errors.AsType[x509.HostnameError](err)
	return wrongName && len(name.Certificate.DNSNames)+len(name.Certificate.IPAddresses) == 0
}
