package body

import (
	"errors"
	"io"
	"time"

	"sluice/internal/allowance"
)

// Why a response body was not read to its end. What was read of it is still forwarded.
var (
	ErrTooLarge = errors.New("the body is larger than the limit")
	ErrNoMemory = errors.New("too many bodies are in memory")
	ErrDeadline = errors.New("the body is still being sent")
)

// Response is the body of a service's response. The caller of NewResponse must free it.
type Response struct {
	source io.Reader
	length int64

	ahead    buffer
	complete bool // ahead has the whole body
	waited   time.Duration

	memory   *allowance.Counter
	reserved int64 // of memory
}

// NewResponse returns the owner of a body with a declared length, or -1.
func NewResponse(source io.Reader, length int64) Response {
	return Response{source: source, length: length}
}

// Free gives back the memory. What Bytes has returned is invalid then.
func (b *Response) Free() {
	b.ahead.free()
	if b.reserved > 0 {
		b.memory.Release(b.reserved)
		b.reserved = 0
	}
}

// Length returns the length of the body, or -1 if that is not known yet.
func (b *Response) Length() int64 {
	if b.complete {
		return int64(len(b.ahead.data))
	}
	return b.length
}

// DeclaredEmpty reports whether the head of the response says that no body follows.
func (b *Response) DeclaredEmpty() bool { return b.length == 0 }

// Bytes returns what has been read ahead. Unless Complete, the rest follows in the source.
func (b *Response) Bytes() []byte { return b.ahead.data }

// Complete reports whether Bytes has the whole body.
func (b *Response) Complete() bool { return b.complete }

// Waited returns how long reading ahead has taken.
func (b *Response) Waited() time.Duration { return b.waited }

// Replace makes the client get content in place of a complete body. It takes over content.
func (b *Response) Replace(content []byte) { b.ahead.data = content }

// Limits bound the reading of a response body.
type Limits struct {
	Size     int
	Deadline time.Time // after which no further read begins; zero: none

	// Memory, unless it is nil, counts the bodies that are too large for the pool, up to MaxMemory bytes together.
	Memory    *allowance.Counter
	MaxMemory int64
}

// ReadAll reads the whole body ahead. The error is ErrTooLarge, ErrNoMemory, ErrDeadline, or that of the source.
func (b *Response) ReadAll(l Limits) error {
	if b.Length() > int64(l.Size) {
		return ErrTooLarge
	}
	if b.complete {
		return nil
	}
	began := time.Now()
	defer func() { b.waited += time.Since(began) }()
	if b.length >= maxPooledBuffer && !b.reserve(b.length+1, &l) {
		return ErrNoMemory
	}
	b.ahead.open()
	b.ahead.expect(int(b.length))
	for len(b.ahead.data) <= l.Size {
		if b.ahead.outgrowsPool() && !b.reserve(2*int64(l.Size), &l) {
			return ErrNoMemory
		}
		err := b.ahead.readOnce(b.source.Read)
		switch {
		case len(b.ahead.data) > l.Size:
		case err == io.EOF:
			b.complete = true
			return nil
		case err != nil:
			return err
		case !l.Deadline.IsZero() && time.Now().After(l.Deadline):
			return ErrDeadline
		}
	}
	return ErrTooLarge
}

// reserve reserves n bytes, unless the body has its reservation already. It reports whether reading may go on.
func (b *Response) reserve(n int64, l *Limits) bool {
	if l.Memory == nil || b.reserved > 0 {
		return true
	}
	if !l.Memory.Take(n, l.MaxMemory) {
		return false
	}
	b.memory = l.Memory
	b.reserved = n
	return true
}
