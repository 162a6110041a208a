package stream

import (
	"cmp"
	"io"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"sluice/proxy/outcome"
	"sluice/telemetry"
)

// Sides are two connections after 101 Switching Protocols.
type Sides struct {
	Client, Upstream net.Conn
	Early            []byte // that the client has sent before the 101
	WebSocket        bool
	Meter            Meter // of a WebSocket; may be nil
}

// OpenTunnel registers a tunnel. The caller calls Join, and then Close.
func (r *Registry) OpenTunnel(s Sides, a *Admission) *Tunnel {
	t := newTunnel(s.Client, s.Upstream, s.WebSocket)
	t.registry, t.admission = r, *a
	t.early = s.Early
	if s.Meter != nil {
		t.passedToClient = (&messageReader{meter: s.Meter, tunnel: t}).read
	}
	r.add(t, &t.admission)
	return t
}

// Join passes bytes both ways, unchanged, until both sides have ended or the gateway ends the tunnel. It closes both
// connections, writes into the record who has ended the tunnel, and returns the bytes of each direction.
func (t *Tunnel) Join(rec *telemetry.Record) (up, down int64) {
	defer t.closeSides()
	up, down = t.join(t.early)
	if why := t.reason.Load(); why != nil {
		why.record(rec)
	} else {
		rec.EndedBy = *t.endedBySide.Load()
	}
	return up, down
}

// Cause returns what has ended the tunnel. Call it after Join.
func (t *Tunnel) Cause() outcome.Cause {
	if why := t.reason.Load(); why != nil || t.endedBySide.Load() == &byClient {
		return why.cause()
	}
	// Many services end a WebSocket without a close frame, and a client can make them. So only one that has delivered
	// nothing can have failed.
	if ws := t.toClient; !t.Delivered() && (!ws.closed || ws.frames.closeCode() == closeInternalError) {
		return outcome.Failure
	}
	return outcome.Response
}

// Delivered reports whether the service has sent something other than control frames. Call it after Join.
func (t *Tunnel) Delivered() bool { return t.toClient == nil || t.toClient.hasMessage }

// Close removes the tunnel from the open streams.
func (t *Tunnel) Close() { t.registry.remove(t) }

// Tunnel is a client connection and an upstream connection that are joined. For a WebSocket it follows the frames,
// to be able to close it properly.
type Tunnel struct {
	registry             *Registry
	early                []byte
	admission            Admission
	client, upstream     net.Conn
	toUpstream, toClient *frameWriter           // nil: not a WebSocket
	reason               atomic.Pointer[Reason] // why the gateway ended it; nil: it did not
	closeTimer           *time.Timer            // set before reason
	endedBySide          atomic.Pointer[string] // the side that ended it, as in the access log; nil: neither yet
	passedToClient       func([]byte)           // gets the bytes that the service has sent; may be nil
}

func newTunnel(client, upstream net.Conn, webSocket bool) *Tunnel {
	t := &Tunnel{client: client, upstream: upstream}
	if webSocket {
		// The side that sends the first close frame has ended the tunnel.
		t.toUpstream = &frameWriter{dst: upstream, onClose: func() { t.endedBy(true) }}
		t.toClient = &frameWriter{dst: client, onClose: func() { t.endedBy(false) }}
	}
	t.closeTimer = time.AfterFunc(1<<62, t.closeSides)
	return t
}

func (t *Tunnel) kind() string {
	if t.toUpstream != nil {
		return kindWebSocket
	}
	return kindTunnel
}

// closeGrace is how long both sides of a WebSocket have to answer a close frame.
const closeGrace = 500 * time.Millisecond

// end ends the tunnel. Both sides of a WebSocket get a close frame and have closeGrace to answer; any other
// protocol is closed at once. The service is told that the client goes away.
func (t *Tunnel) end(why *Reason) {
	if !t.reason.CompareAndSwap(nil, why) {
		return
	}
	if t.toUpstream == nil {
		t.closeSides()
		return
	}
	t.closeTimer.Reset(closeGrace)
	// A side that reads nothing must not delay the other side or the drain.
	soon := time.Now().Add(closeGrace)
	_ = t.client.SetWriteDeadline(soon) // fails only if the connection is closed already
	_ = t.upstream.SetWriteDeadline(soon)
	toClient, toServer := closeFrame(why.code, why.text, false), closeFrame(1001, "", true)
	t.toClient.closeFrame.Store(&toClient)
	t.toUpstream.closeFrame.Store(&toServer)
	go t.toClient.end()
	go t.toUpstream.end()
}

// join copies both ways until both directions have ended, and returns the bytes of each. When one side has ended
// its half, the other side is told so; when a copy fails, both connections are closed.
func (t *Tunnel) join(early []byte) (up, down int64) {
	defer t.closeTimer.Stop()
	var wg sync.WaitGroup
	wg.Go(func() { up = t.pump(t.upstream, t.client, t.toUpstream, early) })
	down = t.pump(t.client, t.upstream, t.toClient, nil)
	wg.Wait()
	return up, down
}

// The buffer of a direction is small until a read fills it, because most tunnels are quiet and there may be many.
const (
	idleBufferBytes = 512
	bufferBytes     = 32 << 10
)

var buffers = sync.Pool{New: func() any { return new([bufferBytes]byte) }}

// pump copies from src to dst until src ends, and then ends the direction.
func (t *Tunnel) pump(dst, src net.Conn, ws *frameWriter, early []byte) (n int64) {
	n, err := int64(len(early)), t.pass(dst, ws, early)
	quiet := make([]byte, idleBufferBytes)
	var busy *[bufferBytes]byte // held as long as reads fill it
	for p := quiet; err == nil; {
		k, readErr := src.Read(p)
		n += int64(k)
		err = cmp.Or(t.pass(dst, ws, p[:k]), readErr)
		if dst == t.client && t.passedToClient != nil {
			t.passedToClient(p[:k])
		}
		switch {
		case busy == nil && k == idleBufferBytes && err == nil:
			busy = buffers.Get().(*[bufferBytes]byte)
			p = busy[:]
		case busy != nil && (k < bufferBytes || err != nil):
			buffers.Put(busy)
			busy, p = nil, quiet
		}
	}
	t.endedBy(dst == t.upstream) // the other side has ended, unless a side is recorded already
	if ws != nil {
		ws.end() // src may have ended because of its close frame, before dst has got its own
	}
	if half, ok := dst.(interface{ CloseWrite() error }); !ok || err != io.EOF || half.CloseWrite() != nil {
		t.closeSides()
	}
	return n
}

// pass writes the bytes of one side to the other.
func (t *Tunnel) pass(dst net.Conn, ws *frameWriter, p []byte) (err error) {
	if len(p) == 0 {
		return nil
	}
	closes := false
	if ws == nil {
		_, err = dst.Write(p)
	} else {
		closes, err = ws.write(p)
	}
	if closes && ws == t.toUpstream && t.reason.Load() != nil {
		t.closeSides() // the client has answered the gateway's close frame: there is nothing to wait for
	}
	if err != nil {
		t.endedBy(dst == t.client) // it accepts no more data
	}
	return err
}

var byClient, byUpstream = telemetry.EndedByClient, telemetry.EndedByUpstream

// endedBy records which side ended the tunnel. Only the first call counts.
func (t *Tunnel) endedBy(client bool) {
	side := &byUpstream
	if client {
		side = &byClient
	}
	t.endedBySide.CompareAndSwap(nil, side)
}

func (t *Tunnel) closeSides() {
	t.client.Close()
	t.upstream.Close()
}
