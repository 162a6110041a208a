package body

import (
	"errors"
	"io"
	"os"
	"sync/atomic"
	"time"
)

// forwarding is the state of a request body on its way to the service.
type forwarding struct {
	filtered io.Reader // the last filter
	bound    sizeBound // see SetMax
	offset   int       // in what was read ahead
	replaced bool
	begun    bool // Forward was called, so no stage needs what was read ahead
	reserved ReservedFields

	received atomic.Int64 // bytes of the client's body that have passed
	endNS    atomic.Int64 // when its last byte has passed, since epoch; 0: not yet
	tooLarge bool
	timedOut bool
}

// A Filter sees a body on its way. Its Read reads from the source and may end the body with an error. It is called by
// the goroutine that sends the request to the service, which need not be the one of the request.
type Filter interface {
	io.Reader
	SetSource(io.Reader)
}

// Filter puts f after the earlier filters. It sees the body when that is forwarded.
func (b *Request) Filter(f Filter) {
	f.SetSource(b.filtered)
	b.filtered = f
}

// FilterSource puts f before everything but the bound of SetMax, so that stages read ahead only what it has passed.
// Nothing may have been read yet.
func (b *Request) FilterSource(f Filter) {
	if b.maxSize >= 0 {
		b.source = &sizeBound{source: b.source, left: b.maxSize}
	}
	f.SetSource(b.source)
	b.source = f
}

// Replace makes the service get content, without any coding, in place of a complete body. It takes over content.
func (b *Request) Replace(content []byte) {
	n, _ := io.Copy(io.Discard, b.filtered) // for the filters; from memory, so it never fails
	b.received.Store(n)
	b.filtered = (*unfiltered)(b)
	b.ahead.replace(content)
	b.offset = 0
	b.dropDecoded()
	b.replaced = true
}

// Replaced reports whether Replace was called.
func (b *Request) Replaced() bool { return b.replaced }

// ReservedFields are the fields that a client may not send to a service.
type ReservedFields interface {
	Reserves(name string) bool
}

// Forward returns the reader for the service. At the end of the body, it removes the reserved fields from the request's
// trailer, because a service that merges trailers into the header would believe them.
func (b *Request) Forward(reserved ReservedFields) io.Reader {
	b.begun = true
	b.dropDecoded()
	if b.replaced {
		return b.filtered
	}
	b.reserved = reserved
	return (*counted)(b)
}

// Received returns how many bytes of the client's body have been forwarded or replaced. Any goroutine may call it.
func (b *Request) Received() int64 { return b.received.Load() }

// Unfiltered returns the client's bytes that were read ahead and that no filter has seen, and whether the body ends
// with them. Forwarding must not be in progress.
func (b *Request) Unfiltered() (rest []byte, complete bool) {
	if b.replaced {
		return nil, true
	}
	return b.ahead.data[b.offset:], b.complete
}

// epoch lets a monotonic time fit into an atomic integer.
var epoch = time.Now()

// SinceEnd returns how long ago the last byte of the client's body was forwarded, or 0. Any goroutine may call it.
func (b *Request) SinceEnd() time.Duration {
	end := b.endNS.Load()
	if end == 0 {
		return 0
	}
	return time.Since(epoch) - time.Duration(end)
}

// ExceededMax reports whether forwarding has ended with ErrMaxBody.
func (b *Request) ExceededMax() bool { return b.tooLarge }

// TimedOut reports whether forwarding has ended at a deadline: the client was too slow, or the exchange with the
// service was over.
func (b *Request) TimedOut() bool { return b.timedOut }

// unfiltered reads what was read ahead, and then the rest.
type unfiltered Request

func (b *unfiltered) Read(p []byte) (int, error) {
	ahead := b.ahead.data[b.offset:]
	if len(ahead) == 0 && !b.complete {
		return b.source.Read(p)
	}
	n := copy(p, ahead)
	b.offset += n
	if n == len(ahead) && b.begun {
		b.ahead.free() // the response may take minutes
		b.offset = 0
	}
	if n == len(ahead) && b.complete {
		return n, io.EOF // at once, because a reader that knows the length does not read again
	}
	return n, nil
}

// sizeBound is the filter that ends a body with ErrMaxBody. Later filters never see the excess, so the firewall does no
// work for bytes that the route does not take.
type sizeBound struct {
	source io.Reader
	left   int64 // negative: the body is too large
}

func (b *sizeBound) SetSource(r io.Reader) { b.source = r }

func (b *sizeBound) Read(p []byte) (int, error) {
	if b.left < 0 {
		return 0, ErrMaxBody
	}
	n, err := b.source.Read(p)
	b.left -= int64(n)
	if b.left < 0 {
		return n + int(b.left), ErrMaxBody
	}
	return n, err
}

// counted reads from the last filter, and counts what passes.
type counted Request

func (b *counted) Read(p []byte) (int, error) {
	n, err := b.filtered.Read(p)
	received := b.received.Add(int64(n))
	if errors.Is(err, ErrMaxBody) {
		b.tooLarge = true
		return n, err
	}
	if errors.Is(err, os.ErrDeadlineExceeded) {
		b.timedOut = true
	}
	if err == io.EOF || received == b.r.ContentLength {
		b.endNS.Store(int64(time.Since(epoch)))
	}
	if err == io.EOF {
		for name := range b.r.Trailer {
			if b.reserved.Reserves(name) {
				delete(b.r.Trailer, name)
			}
		}
	}
	return n, err
}
