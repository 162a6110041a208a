package body

import (
	"errors"
	"io"
	"net/http"
	"time"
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
func (b *Request) Free() { b.ahead.free() }

// SetMax makes reads fail with ErrMaxBody beyond n bytes. -1 means no limit.
func (b *Request) SetMax(n int64) { b.maxSize = n }

// Exists reports whether there is a body, or may be one.
func Exists(r *http.Request) bool {
	return r.Body != nil && r.Body != http.NoBody && r.ContentLength != 0
}

// Length returns the length that the client has declared, or -1.
func (b *Request) Length() int64 { return b.r.ContentLength }

// Bytes returns what has been read ahead. The caller must not change it.
func (b *Request) Bytes() []byte { return b.ahead.data }

// InMemory reports whether Bytes has the whole body.
func (b *Request) InMemory() bool { return b.complete }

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
// larger. An error is ErrMaxBody, or comes from the client's connection or a source filter.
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
	b.ahead.open()
	if wanted == nil {
		b.ahead.expect(int(min(b.r.ContentLength, int64(limit))))
	}
	if b.mayWait() {
		defer b.countWait(time.Now())
	}
	for {
		err := b.ahead.readOnce(b.source.Read)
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
// whole body then.
func (b *Request) ReadFor(wait time.Duration, limit int) (complete bool, err error) {
	source, ok := b.source.(deadlineReader)
	if b.complete || !ok {
		return b.complete, nil
	}
	began := time.Now()
	defer b.countWait(began)
	deadline := began.Add(wait)
	read := func(p []byte) (int, error) { return source.ReadBefore(p, deadline) }
	b.ahead.open()
	b.ahead.expect(int(min(b.r.ContentLength, int64(limit))))
	for len(b.ahead.data) <= limit && time.Now().Before(deadline) {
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

// Decode returns a complete body without its codings, or nil; see [Decode]. The error is coding.ErrTooLarge. A body is
// decoded once, so the result is larger than limit if an earlier caller has allowed that.
func (b *Request) Decode(limit int) ([]byte, error) {
	if !b.complete || b.replaced || b.decoded != nil {
		return b.decoded, nil
	}
	var err error
	b.decoded, err = Decode(b.r.Header, b.ahead.data, limit)
	return b.decoded, err
}

// Content returns the result of Decode if there is one, and else Bytes.
func (b *Request) Content(limit int) ([]byte, error) {
	decoded, err := b.Decode(limit)
	if decoded == nil {
		return b.ahead.data, err
	}
	return decoded, nil
}
