package upstream

import (
	"cmp"
	"errors"
	"io"
	"net"
	"syscall"
	"time"

	"sluice/proxy/wire/rawsock"
)

// errIdleClosed says that an idle connection was closed, or had received unexpected bytes.
var errIdleClosed = errors.New("the connection was closed while it was idle")

// errFull says that the socket has not accepted the whole message at once.
var errFull = errors.New("the socket is full")

// conn is one HTTP/1.1 connection. It belongs to one exchange at a time, and to the pool between exchanges. It
// holds no buffer.
type conn struct {
	pool     *pool
	nc       net.Conn        // a socket, or TLS on one
	sock     net.Conn        // the socket itself
	raw      syscall.RawConn // of sock; nil when sock is not a socket (in tests)
	plain    bool            // nc is sock, and raw is usable
	sender   rawsock.Sender
	watchdog watchdog

	// doStep, sendInBatch and trySend, stored once to avoid allocation.
	stepFunc  func(fd uintptr) bool
	batchFunc func(silent bool)
	sendFunc  func(fd uintptr)

	keepaliveHint time.Duration // how long the upstream says that it keeps the connection; -1: unknown
	idleSince     int64         // by the registry's coarse clock
	born          int64         // likewise
	reused        bool          // an exchange has succeeded on it
	budgeted      bool          // it counts in resources.Sockets
	noReuse       bool          // must be closed after this exchange
	login         *login        // not nil: it serves one caller only
	total         uint64

	// State of the current exchange, written only by its goroutine, or by the batch that sends its message.
	wrote    int    // bytes of the request that were sent
	before   uint64 // total when the exchange began
	received bool   // a byte of the response has come

	firstByte [1]byte // that await reads from TLS
	stepState
}

// stepState has the arguments and results of doStep.
type stepState struct {
	stage    stage
	message  *buffer   // to be sent
	response *Response // gets the first bytes that arrive
	in       []byte    // where to read to
	n        int
	err      error
}

// stage is what doStep does next.
type stage uint8

const (
	stageProbe stage = iota // read, and expect no data
	stageWrite
	stageRead
	stageAwait // read, and hold no buffer while nothing has arrived
	stageTry   // read what has arrived, without waiting
)

func newConn(p *pool, nc, sock net.Conn) *conn {
	c := &conn{pool: p, nc: nc, sock: sock, keepaliveHint: -1, born: p.clock.Load()}
	if s, ok := sock.(syscall.Conn); ok {
		c.raw, _ = s.SyscallConn()
	}
	c.plain = c.raw != nil && nc == sock
	c.stepFunc = c.doStep
	c.batchFunc, c.sendFunc = c.sendInBatch, c.trySend
	c.watchdog.abort = func() { c.sock.Close() }
	c.watchdog.interrupt = func() { _ = c.sock.SetDeadline(time.Unix(1, 0)) } // fails only if the socket is closed
	return c
}

// begin prepares c for an exchange.
func (c *conn) begin() {
	c.wrote = 0
	c.before = c.total
	c.received = false
}

// Read reads from the upstream.
func (c *conn) Read(p []byte) (int, error) {
	n, err := c.nc.Read(p)
	if n > 0 {
		c.received = true
	}
	return n, err
}

// send checks an idle connection, writes the message and releases it.
func (c *conn) send(message *buffer) error {
	defer message.release()
	if err := c.probe(); err != nil {
		return err
	}
	return c.write(message.filled)
}

// sendAndRead is send. On a plain socket it also waits for the response and reads what has arrived into in, all in one
// visit to the poller and three system calls: a read that finds nothing, a write and a read. The first read is the
// check and also arms the poller. Under load, a batch checks and writes instead. No buffer is held while the upstream
// works, so the few that are in use stay in the processor's cache.
func (c *conn) sendAndRead(message *buffer, in *Response) error {
	if !c.plain {
		return c.send(message)
	}
	c.message = message
	c.response = in
	c.stage = stageWrite
	if c.reused {
		c.stage = stageProbe
	}
	n, err := c.step()
	if err == errFull {
		defer message.release()
		_ = c.sock.SetReadDeadline(time.Time{}) // if it cannot be set, the write fails, too
		return c.write(message.filled[c.wrote:])
	}
	in.r.Filled(n)
	c.received = n > 0
	return err
}

// step runs doStep until it is done.
func (c *conn) step() (int, error) {
	err := c.raw.Read(c.stepFunc)
	c.sender.Wait() // the socket may have been closed while the message was in a batch
	n, err := c.n, cmp.Or(c.err, err)
	c.stepState = stepState{}
	return n, err
}

// doStep is called by the poller with the read side locked: immediately, and then whenever data has arrived.
// Data that arrives after the first call wakes it.
func (c *conn) doStep(fd uintptr) (done bool) {
	switch c.stage {
	case stageProbe:
		if c.sender.Later(fd, c.batchFunc) {
			c.stage = stageRead
			return false
		}
		var stray [1]byte
		if _, err := rawsock.Recv(fd, stray[:]); err != syscall.EAGAIN {
			c.err = errIdleClosed // closed, an error, or unexpected bytes
			return true
		}
		fallthrough
	case stageWrite:
		c.trySend(fd)
		c.stage = stageRead
		return c.err != nil
	case stageRead, stageAwait:
		c.sender.Wait()
		if c.err != nil {
			return true
		}
		c.in = c.response.r.Room()
	}
	n, err := rawsock.Recv(fd, c.in)
	switch {
	case err == syscall.EAGAIN && c.stage == stageAwait:
		c.in = nil
		c.response.r.Release()
		return false
	case err == syscall.EAGAIN:
		return c.stage == stageTry
	case err != nil:
		c.err = err
	case n == 0 && len(c.in) > 0:
		c.err = io.EOF
	}
	c.n = n
	return true
}

// trySend writes what the socket accepts of the message at once, and releases the message unless a part is left.
func (c *conn) trySend(fd uintptr) {
	c.wrote, c.err = rawsock.Send(fd, c.message.filled)
	c.total += uint64(c.wrote)
	partial := c.err == nil && c.wrote < len(c.message.filled)
	if partial || c.err == syscall.EAGAIN {
		c.err = errFull
	} else {
		c.message.release()
	}
}

// sendInBatch is trySend for a batch, which has looked at the idle connection. The goroutine of the exchange waits in
// the poller for the response. If none can come, a deadline wakes it.
func (c *conn) sendInBatch(silent bool) {
	if !silent {
		c.err = errIdleClosed
	} else if err := c.raw.Control(c.sendFunc); err != nil {
		c.err = err
	}
	if c.err != nil {
		_ = c.sock.SetReadDeadline(time.Unix(1, 0)) // if it cannot be set, the socket is closed, which wakes it, too
	}
}

// write writes a part of the request without doStep.
func (c *conn) write(b []byte) error {
	n, err := c.nc.Write(b)
	c.wrote += n
	c.total += uint64(n)
	return err
}

// probe returns an error when an idle connection was closed or has unread bytes, which no upstream should send.
// With TLS they are a close notification, without TLS the rest of a response that was longer than declared.
// probe consumes nothing.
func (c *conn) probe() error {
	if !c.reused || c.raw == nil {
		return nil
	}
	alive := false
	err := c.raw.Read(func(fd uintptr) bool {
		var b [1]byte
		_, _, err := syscall.Recvfrom(int(fd), b[:], syscall.MSG_PEEK|syscall.MSG_DONTWAIT) // no wait, so no EINTR
		alive = err == syscall.EAGAIN
		return true
	})
	if err != nil || !alive {
		return errIdleClosed
	}
	return nil
}

// await waits without a buffer until in has something to read. Its reader must be empty.
func (c *conn) await(in *Response) error {
	if c.plain {
		c.response, c.stage = in, stageAwait
		n, err := c.step()
		in.r.Filled(n)
		return err
	}
	in.r.Release()
	n, err := c.nc.Read(c.firstByte[:]) // TLS keeps the rest of the record
	if n == 0 {
		return err
	}
	in.r.Room()[0] = c.firstByte[0]
	in.r.Filled(1)
	return nil
}

// tryRead reads what has arrived, without waiting. It returns 0 and no error when nothing has.
func (c *conn) tryRead(p []byte) (int, error) {
	if !c.plain {
		return 0, nil
	}
	c.in, c.stage = p, stageTry
	n, err := c.step()
	if n > 0 {
		c.watchdog.progress()
	}
	return n, err
}

// notReceived reports whether the upstream certainly did not see the request, after reading failed with err and
// no byte of a response had come.
//
// In the usual case the upstream closed the idle connection while the request was on its way. It had sent its
// end of stream before, so it responded to the request with a reset and never acknowledged it. An end of stream,
// unlike a reset, carries an acknowledgement that the kernel records. A request that was received before it
// would count as acknowledged.
func (c *conn) notReceived(err error) bool {
	if c.login == nil { // else it was kept for longer than the pool would
		c.noteClosedIdle()
	}
	if c.wrote == 0 {
		return true
	}
	if err != io.EOF || !c.plain {
		return false
	}
	acked, ok := rawsock.Acknowledged(c.raw)
	return ok && acked <= c.before+1 // the SYN counts as one byte
}
