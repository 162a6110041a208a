package node

import (
	"bufio"
	"context"
	"crypto/tls"
	"net"
	"sync"
	"time"
)

// tlsHandshake is the first byte of a client that speaks TLS (RFC 8446 §5.1). No method of HTTP begins with it.
const tlsHandshake = 22

// optionalTLSListener accepts connections with and without TLS on one port, so that probes, Prometheus and commands on
// the machine need no certificate. A server knows TLS by the type of a connection, so Accept returns one only after its
// first byte has come.
type optionalTLSListener struct {
	net.Listener
	config *tls.Config
	wait   time.Duration // for the first byte

	ready   chan accepted
	closing context.Context
	close   context.CancelFunc
	workers sync.WaitGroup
}

type accepted struct {
	conn net.Conn
	err  error
}

func newOptionalTLSListener(inner net.Listener, config *tls.Config, wait time.Duration) *optionalTLSListener {
	l := &optionalTLSListener{Listener: inner, config: config, wait: wait, ready: make(chan accepted)}
	l.closing, l.close = context.WithCancel(context.Background())
	l.workers.Go(func() {
		for l.closing.Err() == nil {
			if c, err := inner.Accept(); err != nil {
				l.deliver(accepted{err: err}) // the server decides whether to go on
			} else {
				l.workers.Go(func() { l.detectTLS(c) })
			}
		}
	})
	return l
}

func (l *optionalTLSListener) deliver(a accepted) bool {
	select {
	case l.ready <- a:
		return true
	case <-l.closing.Done():
		return false
	}
}

func (l *optionalTLSListener) detectTLS(c net.Conn) {
	waiting, cancel := context.WithTimeout(l.closing, l.wait)
	defer cancel()
	keep := context.AfterFunc(waiting, func() { c.Close() })
	r := bufio.NewReaderSize(c, 16)
	first, err := r.Peek(1)
	if !keep() {
		return
	}
	var whole net.Conn = peekedConn{c, r}
	if err == nil && first[0] == tlsHandshake {
		whole = tls.Server(whole, l.config)
	}
	if err != nil || !l.deliver(accepted{conn: whole}) {
		c.Close()
	}
}

func (l *optionalTLSListener) Accept() (net.Conn, error) {
	select {
	case a := <-l.ready:
		return a.conn, a.err
	case <-l.closing.Done():
		return nil, net.ErrClosed
	}
}

func (l *optionalTLSListener) Close() error {
	l.close()
	defer l.workers.Wait()
	return l.Listener.Close()
}

// peekedConn is a connection whose first bytes are in a buffer.
type peekedConn struct {
	net.Conn
	r *bufio.Reader
}

func (c peekedConn) Read(p []byte) (int, error) { return c.r.Read(p) }
