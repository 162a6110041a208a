package upstream

import (
	"context"
	"io"
	"net/http"
	"time"

	"sluice/internal/memory"
	"sluice/proxy/wire/h1"
)

// Response is the response of an upstream. Its owner makes one, uses it for one exchange after another, and
// must not copy it. After Do returned nil, Close must be called. Before that, the body is read with Read or
// WriteTo, or the connection is taken with Hijack. Only one goroutine may use it at a time.
type Response struct {
	// On1xx, if not nil, is called within Do for each interim response except 100 and 101. The header is valid
	// only during the call. A 100 is visible only by the fact that Request.Body is read.
	On1xx func(status int, header http.Header)

	// Header is the caller's storage. Do clears it and fills it with the head of the final response, without
	// fields for one hop (RFC 9110 §7.6.1). After a 101 it has Connection and Upgrade. Content-Length stays,
	// and so does Trailer, which announces trailer fields. If nil, it is made. After an error it is empty.
	//
	// Its slices are valid until Do is called again; its strings stay valid.
	Header http.Header

	// Tap, if not nil, is written each part of the body when it is read. Its errors are ignored.
	Tap io.Writer

	Status int
	// BodyLength is the number of body bytes: 0 when there is no body (HEAD, 204, 304, 101), -1 when the length
	// is not known before the end.
	BodyLength int64
	// Trailer has the trailer fields, or nil. It is valid after the body has been read to its end, until Do is
	// called again.
	Trailer http.Header

	e        *Endpoint      // nil: no exchange
	number   uint64         // of the exchange, by the count of e.load
	counted  bool           // e.load still includes this exchange
	accepted bool           // the upstream may want the rest of the request after its response
	probe    bool           // a health check, which does not affect the counts of exchanges
	heldUp   bool           // as the watchdog said at its end
	client   Client         // of the request; may be nil
	account  memory.Account // of the request
	watchdog watchdog       // for exchanges without a conn
	err      error          // sticky: what Read returns from now on

	// HTTP/1.1.
	c    *conn // nil after the connection was released
	up   *upload
	r    h1.Reader
	m    h1.Response
	body h1.Body

	// HTTP/2.
	h2 *stream
}

// open begins an exchange with e.
func (in *Response) open(e *Endpoint) {
	in.Status = 0
	in.BodyLength = 0
	in.Trailer = nil

	in.e = e
	in.err = nil
	in.counted = true
	in.probe = false
	in.heldUp = false
	in.accepted = false
	in.number = e.load.Add(loadBegin) >> loadBits
}

// Bind makes the rest of the exchange end with ctx. It is called after Do. Unless the response is a 101, ctx must
// descend from the context that Do was given.
func (in *Response) Bind(ctx context.Context) {
	w := in.activeWatchdog()
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.ctx != nil { // else the exchange has ended already
		w.ctx = ctx
	}
}

// AllowSilence lifts Timeouts.Idle for the rest of the exchange. It is called after Do. TCP keep-alive still finds an
// upstream that is gone.
func (in *Response) AllowSilence() {
	w := in.activeWatchdog()
	w.mu.Lock()
	defer w.mu.Unlock()
	w.idle = 0
}

// Commit says that out is not sent again, and releases the buffer of its small body.
func (in *Response) Commit(out *Request) {
	if out.buffered != nil && in.h2 == nil { // HTTP/2 may still be sending it
		out.buffered.release()
		out.buffered = nil
	}
}

// countDone stops counting the exchange as in flight. Writing to the client what the upstream has already
// delivered is not part of it.
func (in *Response) countDone() {
	if in.counted {
		in.counted = false
		in.e.load.Add(loadEnd)
	}
}

// Close ends the exchange. The connection goes back to the pool when both messages are complete, else it is
// closed. Afterwards nothing accesses the Request or the context.
func (in *Response) Close() error {
	if in.e == nil {
		return nil
	}
	if in.h2 != nil {
		_ = in.h2.close(in)
	} else {
		in.releaseConn(false)
		in.releaseReader()
	}
	in.countDone()
	in.e, in.accepted = nil, false
	in.client = nil
	if in.err == nil {
		in.err = errClosed
	}
	return nil
}

// releaseReader frees the read buffer and discards its content.
func (in *Response) releaseReader() {
	in.r.Discard(len(in.r.Buffered()))
	in.r.Release()
}

// releaseConn releases the connection. complete says that the response was read to its end and nothing came
// after it. releaseConn returns why the exchange was aborted, or 0.
func (in *Response) releaseConn(complete bool) (cause Kind, why error) {
	c := in.c
	if c == nil {
		return 0, nil
	}
	in.c, in.accepted = nil, false
	if in.up != nil {
		grace := uploadGrace
		if !complete {
			grace = 0
		}
		complete = in.up.finish(grace) && complete
		in.up = nil
	}
	in.heldUp = c.watchdog.heldUp.Load()
	cause, why = c.watchdog.end()
	if complete && cause == 0 {
		c.pool.put(c)
	} else {
		c.pool.drop(c)
	}
	return cause, why
}

// Head returns the head as an upstream of HTTP/1.1 sent it, for its reason phrase and its layout; nil for HTTP/2. It
// is valid as long as Header is, and during On1xx.
func (in *Response) Head() *h1.Response {
	if in.h2 != nil {
		return nil
	}
	return &in.m
}

// Uploading reports whether the request's body is still being sent to an upstream that has responded with success and
// a length, if the request has Completes. The caller may pass the whole response on, and call AwaitUpload.
func (in *Response) Uploading() bool {
	if !in.accepted {
		return false
	}
	select {
	case <-in.uploaded():
		return false
	default:
		return true
	}
}

func (in *Response) uploaded() <-chan struct{} {
	if in.h2 != nil {
		return in.h2.sent
	}
	return in.up.done
}

// AwaitUpload waits, after the response was read, until the request's body is sent or has failed. Timeouts.Idle and
// the context bound that.
func (in *Response) AwaitUpload() {
	if !in.accepted {
		return
	}
	in.activeWatchdog().enter(receiving)
	<-in.uploaded()
	in.releaseConn(in.canReuseConn())
}

// acceptsRest reports whether the upstream may want the rest of a body whose sending has begun.
func (in *Response) acceptsRest(out *Request) bool {
	return out.Completes && in.Status/100 == 2 && in.BodyLength >= 0
}

// HeldUp reports whether an exchange that has ended had to wait long for its client.
func (in *Response) HeldUp() bool { return in.heldUp }

// Arrived reports whether the whole response has arrived.
func (in *Response) Arrived() bool { return in.c == nil && in.h2 == nil }

// Read reads the body. It returns io.EOF only at the proper end. A truncated body is an *[Error].
func (in *Response) Read(p []byte) (int, error) {
	if in.err != nil {
		return 0, in.err
	}
	if in.h2 != nil {
		n, err := in.h2.read(in, p)
		in.tap(p[:n])
		return n, err
	}
	n, err := in.body.Read(p)
	in.tap(p[:n])
	if n > 0 && in.c != nil {
		in.c.watchdog.progress()
	}
	if err != nil {
		err = in.endBody(err)
	}
	return n, err
}

func (in *Response) tap(p []byte) {
	if in.Tap != nil && len(p) > 0 {
		_, _ = in.Tap.Write(p)
	}
}

// endBody handles err, which reading the body returned.
func (in *Response) endBody(err error) error {
	if err == io.EOF {
		in.Trailer = in.body.Trailer()
		if !in.Uploading() {
			in.releaseConn(in.canReuseConn())
			in.countDone()
		}
		in.err = io.EOF
		return io.EOF
	}
	f, _ := in.failConn(err)
	in.countDone()
	f.Sent, f.BodyRead = true, true
	if f.Kind == Reset || f.Kind == Malformed {
		in.judgeFailure(f)
	}
	in.err = f
	return f
}

// failConn releases the connection after err, and classifies that. It also returns why the exchange was aborted, or 0.
func (in *Response) failConn(err error) (*Error, Kind) {
	up := in.up
	slow := up != nil && in.c.watchdog.awaitsClient()
	stalls := slow && in.c.watchdog.clientStalls()
	cause, why := in.releaseConn(false)
	f := failure(err, cause, why, slow)
	f.midUpload = up != nil && !up.complete
	switch {
	case cause == ClientBody:
		f.Cause = up.err
	case stalls && f.Kind == Reset: // servers have a timeout for reading, too
		return &Error{Kind: ClientBody, Cause: errClientSlow}, ClientBody
	}
	return f, cause
}

// canReuseConn reports whether the connection can serve another exchange after the body has been read. If any
// bytes follow the response, the connection is never used again.
func (in *Response) canReuseConn() bool {
	framed204 := in.m.Status == http.StatusNoContent && in.m.Has(h1.KnownContentLength|h1.KnownTransferEncoding)
	return !in.m.Close && len(in.r.Buffered()) == 0 && !framed204
}

// failure classifies an error of reading from or writing to a connection. slow says that the exchange was
// waiting for the client.
func failure(err error, cause Kind, why error, slow bool) *Error {
	switch {
	case cause == Canceled:
		return &Error{Kind: Canceled, Cause: why}
	case slow && (cause == Timeout || cause == IdleTimeout):
		return &Error{Kind: ClientBody, Cause: errClientSlow}
	case cause != 0:
		return &Error{Kind: cause}
	}
	switch err.(type) {
	case *h1.Error, malformed:
		return &Error{Kind: Malformed, Cause: err}
	}
	return &Error{Kind: Reset, Cause: err}
}

// WriteTo writes the rest of the body to w. A body that has arrived with its head is written in one call. If w has a
// method FlushError() error or Flush(), w is flushed whenever the upstream pauses within the body. It is also flushed
// before the first byte, unless that follows the head at once. The error is an *[Error] when the upstream is at
// fault, else that of w.
func (in *Response) WriteTo(w io.Writer) (written int64, err error) {
	if in.err != nil {
		return 0, eofIsNil(in.err)
	}
	if in.Arrived() {
		return in.writeArrived(w)
	}
	size := int64(size16K)
	if in.h2 == nil {
		size = in.body.Remaining()
	}
	buf := newTransferBuffer(size, in.account)
	defer func() { buf.release() }()
	if !in.bodyFollows() {
		// The client may wait for the head before it continues.
		if err := flush(w); err != nil {
			return 0, err
		}
	}
	for drained := true; ; {
		tookOneByte := false
		if drained && in.mayFallSilent() {
			tookOneByte = !in.c.plain
			buf.release()
			err := in.awaitBody()
			buf = newBuffer(size16K)
			if err != nil {
				return written, err
			}
		}
		more := len(in.r.Buffered()) > 0 && in.BodyLength > 0
		n, err := in.Read(buf.b)
		if more && err == nil {
			n, err = in.readMore(buf.b, n)
		}
		// With TLS, awaitBody takes one byte of a record. That is no pause, or the whole body would go byte by byte.
		restOfRecordWaits := tookOneByte && n == 1
		drained = n < len(buf.b)/2 && !restOfRecordWaits
		held := in.activeWatchdog()
		held.enter(delivering)
		if n > 0 {
			k, werr := w.Write(buf.b[:n])
			written += int64(k)
			if werr != nil {
				return written, werr
			}
		}
		if err != nil {
			return written, eofIsNil(err)
		}
		mayPause := written != in.BodyLength && len(in.r.Buffered()) == 0
		if in.h2 != nil || mayPause {
			if err := flush(w); err != nil {
				return written, err
			}
		}
		held.enter(receiving)
	}
}

// mayFallSilent reports whether the next read waits for a body of HTTP/1.1 that may never end.
func (in *Response) mayFallSilent() bool {
	return in.c != nil && in.BodyLength < 0 && len(in.r.Buffered()) == 0
}

// awaitBody waits for the next bytes of the body without a buffer.
func (in *Response) awaitBody() error {
	err := in.c.await(in)
	if err == nil || err == io.EOF { // the next read finds the end again, and knows whether it is a proper one
		return nil
	}
	return in.endBody(err)
}

// bodyGap is how long a head waits for a body of known length. Many servers write the two apart, uvicorn among them,
// and one write to the client is enough for both.
const bodyGap = 5 * time.Millisecond

// bodyFollows reports whether the beginning of the body is there, or its end.
func (in *Response) bodyFollows() bool {
	switch {
	case len(in.r.Buffered()) > 0 || in.BodyLength == 0:
		return true
	case in.BodyLength < 0 || in.c == nil:
		return false
	}
	// If a deadline cannot be set, the connection is closed. The next read finds that, or any other error, again.
	_ = in.c.nc.SetReadDeadline(time.Now().Add(bodyGap))
	err := in.r.Fill()
	_ = in.c.nc.SetReadDeadline(time.Time{})
	return err == nil
}

// activeWatchdog returns the watchdog of the current exchange.
func (in *Response) activeWatchdog() *watchdog {
	if in.c != nil {
		return &in.c.watchdog
	}
	return &in.watchdog
}

// writeArrived writes the rest of a body that is completely in the read buffer.
func (in *Response) writeArrived(w io.Writer) (int64, error) {
	in.err = io.EOF
	b, _, ok := in.body.Direct()
	if !ok {
		return 0, nil
	}
	in.tap(b)
	n, err := w.Write(b)
	return int64(n), err
}

// readMore fills the rest of b, whose first n bytes came with the head, with what has arrived since. It does
// not wait, so that nothing is delayed.
func (in *Response) readMore(b []byte, n int) (int, error) {
	buffered, left, ok := in.body.Direct()
	if !ok || len(buffered) > 0 || left == 0 || in.c == nil {
		return n, nil
	}
	room := b[n:min(int64(len(b)), int64(n)+left)]
	k, err := in.c.tryRead(room)
	if k > 0 {
		in.tap(room[:k])
		in.body.Took(int64(k))
		if in.body.Done() {
			return n + k, in.endBody(io.EOF)
		}
	}
	if err == io.EOF {
		err = io.ErrUnexpectedEOF
	}
	if err != nil {
		return n + k, in.endBody(err)
	}
	return n + k, nil
}

func eofIsNil(err error) error {
	if err == io.EOF {
		return nil
	}
	return err
}

// flush sends what w holds, if w has a method for that.
func flush(w io.Writer) error {
	switch f := w.(type) {
	case interface{ FlushError() error }:
		return f.FlushError()
	case http.Flusher:
		f.Flush()
	}
	return nil
}
