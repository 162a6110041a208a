package upstream

import (
	"errors"
	"io"
	"maps"
	"net/http"
	"sync"

	"sluice/internal/memory"
	"sluice/proxy/wire/h1"
)

// maxReplayBody is how much of a body is buffered until the response begins. An upstream that does not process a stream
// opens no window for it, so what was sent then is at most its initial window: 64 KiB to 1 MiB in common servers.
const maxReplayBody = 2 << 20

var errBodyNotReplayable = errors.New("the body is too large to be sent again")

// streamBody is the body of a request over HTTP/2. The transport reads it in its own goroutines, perhaps until after
// the response has been read, and from the beginning again when the upstream did not process the stream. It ends a
// stream only after its read has returned, so the client's body is read by yet another goroutine, for which a read
// need not wait. After stop nothing accesses the Request.
type streamBody struct {
	out      *Request
	watchdog *watchdog
	trailer  http.Header // for the transport; complete before a read returns io.EOF

	mu        sync.Mutex // guards the following
	changed   sync.Cond
	buffered  []byte // what was read of the body, from start on
	start     int64
	err       error // what follows buffered: io.EOF, or the error of the client's body
	fetching  bool  // a goroutine reads the client's body
	responded bool  // the body is not needed again
	stopped   bool
	sent      int64              // how far the transport has read
	memory    memory.Reservation // for buffered, and the buffer of fetch
}

func newStreamBody(out *Request, w *watchdog) *streamBody {
	b := &streamBody{out: out, watchdog: w, memory: out.Memory.Reservation()}
	b.changed.L = &b.mu
	if out.buffered != nil {
		b.buffered, b.err = out.buffered.b[:out.bufferedSize], io.EOF
	} else if out.mayHaveTrailer() {
		b.trailer = make(http.Header)
		for _, name := range h1.AppendTrailerNames(nil, out.Header["Trailer"]) {
			b.trailer[name] = nil
		}
	}
	return b
}

// mayHaveTrailer reports whether trailer fields are announced, or the body is one after which clients send them
// without that. Waiting for them costs a frame, which gRPC's calls are spared.
func (r *Request) mayHaveTrailer() bool {
	if r.Trailer == nil {
		return false
	}
	if r.Header["Trailer"] != nil {
		return true
	}
	return r.BodyLength < 0 && !r.isCall()
}

// isCall reports whether the request is a call of gRPC.
func (r *Request) isCall() bool { return isGRPC(r.Header) }

// open returns a reader of the body from its beginning.
func (b *streamBody) open() (io.ReadCloser, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.start > 0 {
		return nil, errBodyNotReplayable
	}
	b.sent = 0
	return &bodyReader{body: b}, nil
}

// commit says that the response has begun.
func (b *streamBody) commit() {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.responded = true
	b.dropIfSent()
}

// dropIfSent releases a body that was sent to its end and is not needed again. b.mu is held.
func (b *streamBody) dropIfSent() {
	end := b.start + int64(len(b.buffered))
	isNeeded := !b.responded && b.start == 0
	if !isNeeded && b.err != nil && b.sent == end {
		b.start, b.buffered = end, nil
		b.memory.Release()
	}
}

// beginFetch has the next part of the client's body read, after all of buffered was sent. b.mu is held.
func (b *streamBody) beginFetch() {
	read := b.start + int64(len(b.buffered))
	keeps := !b.responded && b.start == 0 && read <= maxReplayBody
	if !keeps || !b.memory.Resize(read, memory.Retry) {
		b.memory.Release()
		b.start = read
		b.buffered = b.buffered[:0]
		if cap(b.buffered) > size64K {
			b.buffered = nil
		}
	}
	most := int64(size16K)
	if b.out.BodyLength-read > size16K && b.reserveFetch() {
		most = size64K
	}
	if b.out.BodyLength > 0 {
		most = max(1, min(most, b.out.BodyLength-read)) // after the last byte, only to find the trailer
	}
	b.fetching, b.out.bodyRead = true, true
	b.watchdog.client.Store(true)
	go b.fetch(most)
}

// reserveFetch reports whether there is memory to read large parts. They are copied once. b.mu is held.
func (b *streamBody) reserveFetch() bool {
	return !b.memory.Account().Exceeds(memory.Transfer) && b.memory.Resize(b.memory.Bytes()+2*size64K, memory.Transfer)
}

// fetch reads once from the client's body.
func (b *streamBody) fetch(most int64) {
	buf := newBuffer(int(most))
	defer buf.release()
	n, err := b.out.Body.Read(buf.b[:most])
	b.watchdog.client.Store(false)
	b.watchdog.progress()

	b.mu.Lock()
	b.buffered = append(b.buffered, buf.b[:n]...)
	switch missing := b.out.BodyLength - b.start - int64(len(b.buffered)); {
	case err == io.EOF && missing > 0:
		err = io.ErrUnexpectedEOF
	case err == nil && b.out.BodyLength > 0 && missing == 0 && b.trailer == nil:
		err = io.EOF
	}
	b.err = err
	failed := err != nil && err != io.EOF && !b.stopped
	b.mu.Unlock()
	if failed {
		b.watchdog.fail(ClientBody) // calls cut
	}

	b.mu.Lock()
	defer b.mu.Unlock()
	b.fetching = false
	b.changed.Broadcast()
}

// hasFailed reports whether a read of the client's body has failed.
func (b *streamBody) hasFailed() bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	return eofIsNil(b.err) != nil
}

// cut ends reading without waiting for the client's body.
func (b *streamBody) cut() {
	b.mu.Lock()
	defer b.mu.Unlock()
	if !b.stopped && b.fetching && b.err == nil && b.out.Interrupt != nil {
		b.out.Interrupt()
	}
	b.stopped = true
	b.changed.Broadcast()
}

// stop ends reading and waits for that. It returns the error of the client's body, unless stopping has caused it.
func (b *streamBody) stop() error {
	b.mu.Lock()
	err := b.err
	b.mu.Unlock()
	b.cut()
	b.mu.Lock()
	defer b.mu.Unlock()
	for b.fetching {
		b.changed.Wait()
	}
	b.memory.Release()
	return eofIsNil(err)
}

// bodyReader reads a streamBody for one stream.
type bodyReader struct {
	body   *streamBody
	at     int64 // guarded by body.mu
	closed bool  // likewise
}

func (r *bodyReader) Read(p []byte) (int, error) {
	b := r.body
	b.mu.Lock()
	defer b.mu.Unlock()
	for !r.closed && !b.stopped {
		rest := b.buffered[r.at-b.start:]
		lastRead := b.err == io.EOF && len(rest) <= len(p)
		switch {
		case len(rest) > 0 && !lastRead:
			n := copy(p, rest)
			r.at += int64(n)
			b.sent = r.at
			b.watchdog.progress()
			return n, nil
		case lastRead:
			r.at += int64(len(rest))
			if b.trailer != nil {
				maps.Copy(b.trailer, *b.out.Trailer)
			}
			b.watchdog.sent()
			b.sent = r.at
			b.dropIfSent()
			return copy(p, rest), io.EOF
		case b.fetching:
			b.changed.Wait()
		case b.err != nil:
			return 0, b.err
		default:
			b.beginFetch()
		}
	}
	return 0, errStopped
}

// Close tells the reader that the transport needs no more of it.
func (r *bodyReader) Close() error {
	r.body.mu.Lock()
	defer r.body.mu.Unlock()
	r.closed = true
	r.body.changed.Broadcast()
	return nil
}
