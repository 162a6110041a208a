package httpserver

import (
	"cmp"
	"crypto/tls"
	"errors"
	"io"
	"net"
	"net/http"
	"os"
	"sync/atomic"
	"syscall"
	"time"

	"sluice/proxy/wire/h1"
	"sluice/proxy/wire/h2"
	"sluice/proxy/wire/rawsock"
	"sluice/proxy/wire/serving"
)

// connState is what a connection is doing.
type connState uint64

const (
	stateNew     connState = iota // no data yet, except perhaps a TLS handshake
	stateIdle                     // between two requests
	stateHead                     // a head is being received
	stateServing                  // a request is being served
	stateHTTP2                    // package h2 serves it
	stateClosed                   // the connection is to be closed
	stateMask    connState = 7
)

// stateStep is added at each change of state, so that an unchanged word means that the connection has not left
// its state.
const stateStep = uint64(stateMask) + 1

// nextStateWord returns the state word after a change to state.
func nextStateWord(word uint64, state connState) uint64 {
	changes := word &^ uint64(stateMask)
	return (changes + stateStep) | uint64(state)
}

// conn is one connection. Its goroutine owns it; the fields that the sweeper and Shutdown read are atomic.
// While the connection is idle it holds no buffer and no exchange.
type conn struct {
	serving.Conn
	server *Server
	below  net.Conn        // the TCP connection; closing it never blocks, while closing TLS notifies the client first
	raw    syscall.RawConn // of a plain connection; nil for TLS and for other types than sockets
	in     h1.Reader
	index  int // in the registry, which guards it; -1: not in it

	h2 *h2.Conn // set before stateHTTP2

	// stateWord has the state in its low bits and a count of changes above. Only the connection's goroutine
	// changes it, except for the change to stateClosed.
	stateWord atomic.Uint64
	// reading is odd while a goroutine waits for the body, and writing while one waits for the client to accept
	// data. Each is changed by one goroutine at a time.
	reading, writing atomic.Uint32
	received         atomic.Int64 // bytes of the current body
	bodyRead         atomic.Bool  // the current body was read to its end, or there is none
	// request is the context of the current or an earlier request.
	request atomic.Pointer[serving.Context]
	// timedOut says that the sweeper has made reads fail.
	timedOut atomic.Bool
	// ownRead and ownWrite say that the handler has set a deadline; noRate says that BodyRate does not apply.
	ownRead, ownWrite, noRate atomic.Bool

	progress progress // used only by the sweeper
	move     moveRequest

	hijacked bool // must not be closed here
	lingers  bool // the client may still be sending: see linger
	resets   bool // the client must not mistake the end for a regular one

	fd        atomic.Int64          // file descriptor plus one; 0: unknown
	try       func(fd uintptr) bool // tryRead, stored once to avoid allocation
	send      func(fd uintptr)      // trySend, stored once to avoid allocation
	sending   []byte                // what trySend has to write; afterwards the rest
	sendErr   error                 // result of trySend
	waitErr   error                 // result of tryRead
	sender    rawsock.Sender        // of a plain connection
	firstByte [1]byte               // the byte that wait reads from TLS
}

func newConn(s *Server, sock net.Conn) *conn {
	c := &conn{server: s, below: sock, index: -1}
	c.Conn = serving.Conn{Settings: &s.settings, Sock: sock, LogPrefix: logPrefix}
	c.bodyRead.Store(true)
	if sc, ok := sock.(syscall.Conn); ok {
		if raw, err := sc.SyscallConn(); err == nil {
			c.Socket = raw
			_ = raw.Control(func(fd uintptr) { c.fd.Store(int64(fd) + 1) }) // fails when it is closed already
			if s.tls == nil {
				c.raw = raw
				c.try, c.send = c.tryRead, c.trySend
			}
		}
	}
	if s.tls != nil {
		c.Sock = tls.Server(rawsock.Wrap(sock), s.tls)
	}
	c.in.Reset(c.Sock)
	return c
}

// cancelIf cancels x, if it is still the context of the request that c served when its state word was word.
func (c *conn) cancelIf(x *serving.Context, word uint64) {
	x.CancelIf(&c.Conn, func() bool { return c.stateWord.Load() == word })
}

func (c *conn) state() connState { return connState(c.stateWord.Load()) & stateMask }

// enter changes the state. It fails when the connection is already being closed.
func (c *conn) enter(p connState) bool {
	for {
		old := c.stateWord.Load()
		if connState(old)&stateMask == stateClosed {
			return false
		}
		if c.stateWord.CompareAndSwap(old, nextStateWord(old, p)) {
			return true
		}
	}
}

// closeIf makes the connection's goroutine close it, if it is now in state p. A request that begins at the same
// time is either served completely or not read at all.
func (c *conn) closeIf(p connState) {
	old := c.stateWord.Load()
	if connState(old)&stateMask == p && c.stateWord.CompareAndSwap(old, nextStateWord(old, stateClosed)) {
		_ = c.Sock.SetDeadline(time.Unix(1, 0)) // if it cannot be set, the connection is closed already
	}
}

// serve is the first goroutine of the connection.
func (c *conn) serve() {
	if !c.open() {
		c.end()
		return
	}
	c.serveRequests()
}

// serveRequests serves requests until the connection ends or moves to a new goroutine. Its frame and those below it,
// down to wait, are small, because they are the stack of an idle connection.
func (c *conn) serveRequests() {
	err := c.await()
	for err == nil && c.exchange() {
		err = c.await()
	}
	if err == errMove {
		// The connection stays in the registry, so Shutdown waits for the new goroutine, which owns c from here on.
		go c.serveRequests()
		return
	}
	c.end()
}

// end follows the last request.
func (c *conn) end() {
	c.Slot.Close()
	if c.hijacked {
		return
	}
	if c.lingers {
		c.linger()
	}
	c.close()
}

// open prepares the connection for the first request. It reports whether one can follow.
func (c *conn) open() bool {
	if addr := c.Sock.RemoteAddr(); addr != nil {
		c.Remote = addr.String()
	}
	if c.server.IsProxy != nil && c.server.IsProxy(c.Remote) {
		c.MinIdle = 920 * time.Second // Google's load balancer reuses a connection for 600 s, Cloudflare for 900 s
	}
	if secured, ok := c.Sock.(*tls.Conn); ok {
		return c.handshake(secured)
	}
	return true
}

// close ends the connection, which is not in use any more.
func (c *conn) close() {
	c.enter(stateClosed)
	c.server.registry.remove(c) // before its file descriptor can be reused
	if tcp, ok := c.below.(interface{ SetLinger(int) error }); ok && c.resets {
		_ = tcp.SetLinger(0)
		_ = c.below.Close() // without the close_notify of TLS, which would signal a regular end
	}
	_ = c.Sock.Close() // an error concerns nobody any more
	c.in.Reset(nil)
}

// await waits for the first byte of a request, without a buffer. It returns nil when one has arrived, and
// errMove when a new goroutine is to continue the wait. After any other error, the connection ends.
func (c *conn) await() error {
	if c.server.noReuse.Load() {
		return net.ErrClosed
	}
	if len(c.in.Buffered()) > 0 {
		return c.beginHead()
	}
	c.in.Release()
	if c.state() == stateServing { // after a move the state word stays, so that the idle timeout does not begin again
		// When a connection becomes idle during Shutdown, its client was not told to close it, and may be
		// sending the next request. The sweeper gives it shutdownGrace.
		c.enter(stateIdle)
	}
	err := c.wait()
	if err == nil {
		err = c.beginHead()
	}
	return c.settleMove(err)
}

// beginHead takes the request whose first byte has arrived, unless the connection is being closed.
func (c *conn) beginHead() error {
	if !c.enter(stateHead) {
		return net.ErrClosed
	}
	return nil
}

// wait returns when the reader has data or the connection has ended.
func (c *conn) wait() error {
	if c.raw != nil {
		if err := c.raw.Read(c.try); err != nil {
			return err
		}
		return c.waitErr
	}
	// TLS keeps its own buffers. One byte is read into a field of the connection, and the rest of the record
	// after a buffer has been obtained.
	n, err := c.Sock.Read(c.firstByte[:])
	if n > 0 {
		c.in.Room()[0] = c.firstByte[0]
		c.in.Filled(1)
		return nil
	}
	return cmp.Or(err, io.ErrNoProgress)
}

// tryRead reads what has arrived into a buffer. If there is nothing, it releases the buffer and makes the
// runtime wait.
func (c *conn) tryRead(fd uintptr) (done bool) {
	n, err := rawsock.Recv(fd, c.in.Room())
	switch {
	case n > 0:
		c.in.Filled(n)
	case err == syscall.EAGAIN:
		c.in.Release()
		return false
	case err == nil:
		err = io.EOF
	}
	c.waitErr = err
	return true
}

// write writes all of p. First it writes what the socket accepts immediately, nearly always everything, without
// net.Conn. The rest goes through net.Conn, which waits. So does everything after the handler has set a
// deadline.
func (c *conn) write(p []byte) error {
	if c.raw != nil && !c.ownWrite.Load() {
		c.sending = p
		err := c.raw.Control(c.send)
		p, c.sending = c.sending, nil
		if err == nil {
			err = c.sendErr
		}
		if err != nil || len(p) == 0 {
			return err
		}
	}
	_, err := c.Sock.Write(p)
	return err
}

// trySend writes what the socket accepts immediately.
func (c *conn) trySend(fd uintptr) {
	n, err := c.sender.Send(fd, c.sending)
	if err == syscall.EAGAIN {
		err = nil
	}
	c.sending, c.sendErr = c.sending[n:], err
}

// exchange serves one request, whose first byte has arrived. It reports whether another request may follow.
func (c *conn) exchange() bool {
	x := exchanges.Get().(*exchange)
	keep := c.receive(x)
	if !x.held {
		x.wipe()
		exchanges.Put(x)
	}
	return keep
}

// receive reads a head and serves the request.
func (c *conn) receive(x *exchange) (keep bool) {
	head, err := c.in.ReadRequestHead(c.Limits)
	if err == nil && c.server.H2C && c.TLS == nil && string(head) == prefaceHead {
		c.serveHTTP2(prefaceHead)
		return false
	}
	if err == nil {
		err = h1.ParseRequest(head, &x.Head, c.Limits)
	}
	if !c.enter(stateServing) {
		return false // the connection was closed meanwhile
	}
	if err != nil {
		c.refuse(x, c.blameProxyHeader(head, err))
		return false
	}
	c.in.Release() // unless more than the head has come
	return x.serve(c)
}

// refuse responds to a head that cannot be served, if the client is still connected.
func (c *conn) refuse(x *exchange, err error) {
	if errors.Is(err, os.ErrDeadlineExceeded) && c.timedOut.Load() {
		err = errLate
	}
	wrong, ok := errors.AsType[*h1.Error](err)
	if !ok {
		return
	}
	x.conn = c
	x.w.minor = 1
	x.w.closeAfter = true
	if !c.Refuse(&x.w, "HTTP/1.1", wrong) || c.hijacked {
		x.held = true
		return
	}
	x.w.finish()
	c.lingers = x.w.err == nil
	x.end()
}

var errLate = &h1.Error{Status: http.StatusRequestTimeout, Reason: "the request header did not arrive in time"}

// A client whose input was not read to its end has time to finish and to read its response: lingerTime while it goes
// on sending, and lingerSilence when it does not. These are nginx's defaults. A server that shuts down waits one
// lingerStep.
const (
	lingerTime    = 30 * time.Second
	lingerSilence = 5 * time.Second
	lingerStep    = 500 * time.Millisecond
)

// linger closes the sending side of the connection and reads for a while. The kernel responds to unread input with
// a reset, which can overtake the response (RFC 9112 §9.6), or the alert that says why a TLS handshake has failed.
func (c *conn) linger() {
	sock := c.Sock
	if c.TLS == nil {
		sock = c.below // TLS can neither close one side nor read before its handshake has succeeded
	}
	half, ok := sock.(interface{ CloseWrite() error })
	if !ok || half.CloseWrite() != nil {
		return
	}
	began := time.Now()
	heard := began
	for time.Since(began) < lingerTime && time.Since(heard) < lingerSilence {
		if sock.SetReadDeadline(time.Now().Add(lingerStep)) != nil {
			return
		}
		n, err := io.Copy(io.Discard, sock)
		if !errors.Is(err, os.ErrDeadlineExceeded) || c.server.closing.Load() {
			return
		}
		if n > 0 {
			heard = time.Now()
		}
	}
}
