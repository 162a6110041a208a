package upstream

import (
	"net/http"
	"sync"
	"sync/atomic"
	"time"
)

// maxAbandonedWait bounds the wait for an abandoned call whose own timeout is long. Some handlers end only when their
// connection closes.
const maxAbandonedWait = 5 * time.Minute

// Abandoned is a call whose client has left, while the upstream has the whole request and has not responded. It has
// only the connection or stream, and nothing of the Request or Response. It counts as in flight at its endpoint, but
// its result does not count. Its owner calls Await once.
type Abandoned struct {
	e       *Endpoint
	timeout time.Duration // the rest of the try's
	await   func()        // returns with the head of the response or a failure, and frees the connection or stream
	abort   func()        // makes await return
}

// Await returns when the upstream responds or fails, when the timeout of the try ends, or after Abort, which the
// endpoint may call, too. It discards the response.
func (a *Abandoned) Await() (timedOut bool) {
	a.e.abandoned.add(a)
	defer a.e.abandoned.remove(a)
	a.e.ensureActive()
	timer := time.AfterFunc(a.timeout, a.abort)
	a.await()
	return !timer.Stop()
}

// Abort cancels the call at the upstream.
func (a *Abandoned) Abort() { a.abort() }

// abandonedSet has the abandoned calls of an endpoint.
type abandonedSet struct {
	count atomic.Int64
	calls sync.Map // its keys are *Abandoned
}

func (s *abandonedSet) add(a *Abandoned) {
	s.calls.Store(a, nil)
	s.count.Add(1)
}

func (s *abandonedSet) remove(a *Abandoned) {
	s.calls.Delete(a)
	s.count.Add(-1)
}

// checkAbandoned cancels the abandoned calls if e gets no new requests. They then only keep their tenants from the
// other endpoints. The ticker calls it.
func (e *Endpoint) checkAbandoned() {
	if e.abandoned.count.Load() == 0 {
		return
	}
	if owner := e.state.owner.Load(); owner != nil && owner.Find(e.ID(), nil) != nil {
		return
	}
	for call := range e.abandoned.calls.Range {
		call.(*Abandoned).Abort()
	}
}

// outlastsClient reports whether the call may become Abandoned. Servers of gRPC stop working on a cancelled call.
func (r *Request) outlastsClient() bool { return r.OutlastsClient && !r.isCall() }

// abandonConn ends a try over HTTP/1.1 that the watchdog has interrupted, and keeps its connection open.
func (in *Response) abandonConn(method string, timeout time.Duration) *Error {
	c := in.c
	if in.up != nil {
		<-in.up.done // it has sent its last byte
	}
	in.c, in.up = nil, nil
	in.releaseReader()
	_, why := c.watchdog.end()
	_ = c.sock.SetDeadline(time.Time{}) // if it cannot be set, the read fails at once
	await := func() {
		var discarded Response
		discarded.r.Reset(c)
		_ = discarded.readHead(&Request{Method: method}) // a failure ends the call, too
		discarded.releaseReader()
		c.pool.drop(c)
	}
	return &Error{Kind: Canceled, Cause: why, Sent: true, Abandoned: &Abandoned{in.e, timeout, await, c.watchdog.abort}}
}

// Values of stream.progress.
const (
	streamUnwritten uint32 = iota // the transport may still read the Request
	streamWritten
	streamAbandoned
)

// signalInterruption returns a channel that is closed when the watchdog interrupts the next try.
func (in *Response) signalInterruption() chan struct{} {
	interrupted := make(chan struct{})
	in.watchdog.interrupt = func() { close(interrupted) }
	return interrupted
}

// roundTripApart is roundTrip for a call that outlasts its client. The transport cannot be interrupted without
// cancelling the stream, so it runs in another goroutine. The error is an *Error if the call was abandoned.
func (in *Response) roundTripApart(r *http.Request, interrupted <-chan struct{}) (*http.Response, error) {
	e, s := in.e, in.h2
	done := make(chan struct{})
	go func() {
		defer close(done)
		s.response, s.err = e.h2.roundTrip(e, r, s)
	}()
	select {
	case <-done:
	case <-interrupted:
	}
	timeout := in.watchdog.endInterruptions()
	if timeout > 0 && s.progress.CompareAndSwap(streamWritten, streamAbandoned) {
		return nil, in.abandonStream(done, timeout)
	}
	if timeout > 0 {
		in.watchdog.abort()
	}
	<-done
	return s.response, s.err
}

// abandonStream ends a try over HTTP/2, and keeps its stream open. done is closed when roundTrip has returned.
func (in *Response) abandonStream(done <-chan struct{}, timeout time.Duration) *Error {
	e, s := in.e, in.h2
	in.h2 = nil
	_, why := in.http2End()
	if s.body != nil {
		_ = s.body.stop() // it was sent to its end
	}
	await := func() {
		<-done
		s.reset()
		e.h2.end(s)
	}
	abort := func() { s.cancel(errAborted) }
	return &Error{Kind: Canceled, Cause: why, Sent: true, Abandoned: &Abandoned{e, timeout, await, abort}}
}
