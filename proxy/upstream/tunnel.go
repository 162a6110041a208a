package upstream

import (
	"bytes"
	"net"
	"net/http"
	"sync"

	"sluice/proxy/wire/h1"
)

// Hijack takes over the connection after status 101. Its Read first returns what the upstream has sent already.
// The watchdog stays active: Timeouts.Idle bounds the idle time, and the end of the context closes the
// connection. Closing the connection ends the exchange. Closing the response is then unnecessary and does
// nothing.
func (in *Response) Hijack() (net.Conn, error) {
	if in.Status != http.StatusSwitchingProtocols || in.c == nil {
		return nil, net.ErrClosed
	}
	t := &tunnel{Conn: in.c.nc, c: in.c, e: in.e, early: bytes.Clone(in.r.Buffered())}
	in.c = nil
	in.e = nil
	in.counted = false
	in.releaseReader()
	return t, nil
}

// Detach drops the head of a response that was hijacked, and the storage for it.
func (in *Response) Detach() { in.Header, in.m = nil, h1.Response{} }

// tunnel is a connection that now carries another protocol. It still counts as a connection of its pool and as
// an exchange in flight.
type tunnel struct {
	net.Conn
	c     *conn
	e     *Endpoint
	early []byte // read before Hijack
	once  sync.Once
	err   error
}

func (t *tunnel) Read(p []byte) (int, error) {
	if len(t.early) > 0 {
		n := copy(p, t.early)
		t.early = t.early[n:]
		return n, nil
	}
	n, err := t.Conn.Read(p)
	t.c.watchdog.progress()
	return n, err
}

func (t *tunnel) Write(p []byte) (int, error) {
	n, err := t.Conn.Write(p)
	t.c.watchdog.progress()
	return n, err
}

// CloseWrite closes the direction to the upstream.
func (t *tunnel) CloseWrite() error {
	if c, ok := t.Conn.(interface{ CloseWrite() error }); ok {
		return c.CloseWrite()
	}
	return t.Close()
}

func (t *tunnel) Close() error {
	t.once.Do(func() {
		t.c.watchdog.end()
		t.err = t.Conn.Close()
		t.c.pool.drop(t.c)
		t.e.load.Add(loadEnd)
	})
	return t.err
}
