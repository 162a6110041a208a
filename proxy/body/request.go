package body

import (
	"errors"
	"io"
	"net/http"
	"time"

	"sluice/internal/memory"
	"sluice/proxy/wire/coding"
)

// ErrMaxBody is the error of reading a request body beyond the size that SetMax allows.
var ErrMaxBody = errors.New("request body is larger than the route's max_body")

// Request is the body of a client's request. One goroutine uses it at a time, and it must not be copied after Open.
// It allocates nothing for a body that is only forwarded.
type Request struct {
	r       *http.Request
	source  io.Reader // of what has not been read ahead
	maxSize int64     // -1: no limit

	ahead    buffer
	complete bool   // ahead has the whole body
	decoded  []byte // see Decode; nil: not decoded
	waited   time.Duration

	account       memory.Account
	client        memory.Client // nil: a read cannot be interrupted
	decodedMemory memory.Reservation
	replay        *Replay // nil: the body is not kept for a retry

	forwarding
}

// Open makes b the owner of r's body. Nothing else may read that.
func (b *Request) Open(r *http.Request) {
	b.r = r
	b.source = r.Body
	b.maxSize = -1
	b.filtered = (*unfiltered)(b)
}

// Free gives back the memory. What Bytes has returned is invalid then.
func (b *Request) Free() {
	b.ahead.free()
	b.dropDecoded()
	if b.replay != nil {
		b.replay.free()
	}
}

// Detach drops the server's request, of which nothing more is read.
func (b *Request) Detach() { b.r, b.source, b.client = nil, nil, nil }

// SetAccount names the account for all memory that is held for the request. Nothing may have been read yet. Through
// w, an upload can be ended when others need its memory.
func (b *Request) SetAccount(a memory.Account, w http.ResponseWriter) {
	b.account = a
	b.client, _ = w.(memory.Client)
	b.ahead.memory, b.decodedMemory = a.Reservation(), a.Reservation()
}

// Account returns the account of the request.
func (b *Request) Account() memory.Account { return b.account }

// Client returns the sender of the body, for a filter that holds parts of it. It may be nil.
func (b *Request) Client() memory.Client { return b.client }

// SetMax makes reads fail with ErrMaxBody beyond n bytes, also those of filters that are added later. -1 means no limit.
// It is called at most once.
func (b *Request) SetMax(n int64) {
	b.maxSize = n
	if n >= 0 {
		b.bound.left = n
		b.Filter(&b.bound)
	}
}

// Exists reports whether there is a body, or may be one.
func Exists(r *http.Request) bool {
	return r.Body != nil && r.Body != http.NoBody && r.ContentLength != 0
}

// Length returns the length that the client has declared, or -1.
func (b *Request) Length() int64 { return b.r.ContentLength }

// Bytes returns what has been read ahead. The caller must not change it. It is invalid once more is read ahead, or
// forwarding has begun.
func (b *Request) Bytes() []byte { return b.ahead.data }

// Waited returns how long reading ahead has waited for the client.
func (b *Request) Waited() time.Duration { return b.waited }

// Result says why reading ahead has ended.
type Result uint8

// The results of reading ahead.
const (
	// Complete says that Bytes has the whole body. That is larger than the limit if it was in memory already.
	Complete Result = iota + 1
	TooLarge        // the body is larger than the limit
	Stopped         // the caller had no interest in it
)

// ReadAll reads the whole body ahead, if it has at most limit bytes. It reads nothing of one that is declared to be
// larger. An error is ErrMaxBody, [memory.ErrShort] or [memory.ErrEnded], or comes from the client's connection or a
// source filter. After ErrShort, the body can still be forwarded.
func (b *Request) ReadAll(limit int) (Result, error) {
	if !b.complete && b.r.ContentLength > int64(limit) {
		return TooLarge, nil
	}
	return b.ReadPrefix(limit, nil)
}

// SniffBytes is how much of a body is enough to tell what kind it is.
const SniffBytes = 512

// ReadPrefix is ReadAll, but it reads the beginning of a larger body, too. wanted, unless it is nil, gets the beginning
// after each read until it has seen SniffBytes. If it returns false, the rest stays unread.
func (b *Request) ReadPrefix(limit int, wanted func(begin []byte) bool) (Result, error) {
	if b.complete {
		return Complete, nil
	}
	var client memory.Client
	if b.mayWait() {
		client = b.client
		defer b.countWait(time.Now())
	}
	read := func(p []byte) (int, error) { return b.ahead.memory.Read(b.source, p, client) }
	for {
		length := b.r.ContentLength
		if wanted != nil {
			length = -1 // the rest may stay unread
		}
		next, whole := b.ahead.sizes(length, limit)
		if err := b.ahead.grow(next, whole, memory.Required); err != nil {
			return 0, err
		}
		err := b.ahead.readOnce(read)
		if err == memory.ErrEnded {
			b.ahead.free() // at once, because its client may not read the rejection either
			return 0, err
		}
		size := len(b.ahead.data)
		if wanted != nil && !wanted(b.ahead.data) {
			return Stopped, nil
		}
		if size >= SniffBytes {
			wanted = nil
		}
		switch {
		case b.maxSize >= 0 && int64(size) > b.maxSize:
			return 0, ErrMaxBody
		case size > limit:
			return TooLarge, nil
		case err == io.EOF:
			b.complete = true
			return Complete, nil
		case err != nil:
			return 0, err
		}
	}
}

// mayWait reports whether reading may wait for the client. Otherwise it takes no time worth measuring.
func (b *Request) mayWait() bool {
	source, canTell := b.source.(interface{ Arrived() bool })
	return !canTell || !source.Arrived()
}

func (b *Request) countWait(began time.Time) { b.waited += time.Since(began) }

// deadlineReader is a request body that can be read for a bounded time. It returns no error at the deadline.
type deadlineReader interface {
	ReadBefore(p []byte, deadline time.Time) (int, error)
}

// ReadFor reads ahead for at most the time wait, and little more than limit bytes. It reports whether Bytes has the
// whole body then. After [memory.ErrShort], the body can still be forwarded.
func (b *Request) ReadFor(wait time.Duration, limit int, use memory.Use) (complete bool, err error) {
	source, ok := b.source.(deadlineReader)
	if b.complete || !ok {
		return b.complete, nil
	}
	began := time.Now()
	defer b.countWait(began)
	deadline := began.Add(wait)
	read := func(p []byte) (int, error) { return source.ReadBefore(p, deadline) }
	for len(b.ahead.data) <= limit && time.Now().Before(deadline) {
		next, whole := b.ahead.sizes(b.r.ContentLength, limit)
		if err := b.ahead.grow(next, whole, use); err != nil {
			return false, err
		}
		err := b.ahead.readOnce(read)
		if err == io.EOF {
			b.complete = true
			return true, nil
		}
		if err != nil {
			return false, err
		}
	}
	return false, nil
}

// Decode returns a complete body without its codings, or nil; see [Decode]. The error is coding.ErrTooLarge or
// [memory.ErrShort]. A body is decoded once, so the result is larger than limit if an earlier caller has allowed that.
func (b *Request) Decode(limit int) ([]byte, error) {
	if !b.complete || b.replaced || b.decoded != nil || DecodedCodings(b.r.Header) == (Codings{}) {
		return b.decoded, nil
	}
	var err error
	b.decoded, err = Decode(b.r.Header, b.ahead.data, limit, b.ContentRoom())
	b.decodedMemory.Set(int64(cap(b.decoded)))
	return b.decoded, err
}

// ContentRoom returns the room for the decoded body. It is for a caller that decodes what Decode leaves as it is.
func (b *Request) ContentRoom() coding.Room {
	return coding.Room{Memory: &b.decodedMemory, Use: memory.Required}
}

func (b *Request) dropDecoded() {
	b.decoded = nil
	b.decodedMemory.Release()
}

// Content returns the result of Decode if there is one, and else Bytes.
func (b *Request) Content(limit int) ([]byte, error) {
	decoded, err := b.Decode(limit)
	if decoded == nil {
		return b.ahead.data, err
	}
	return decoded, nil
}
