package body

import (
	"errors"
	"io"
	"time"

	"sluice/internal/memory"
	"sluice/proxy/bounded"
	"sluice/proxy/wire/coding"
)

// Why a response body was not read to its end. What was read of it is still forwarded.
var (
	ErrTooLarge = errors.New("the body is larger than the limit")
	ErrDeadline = errors.New("the body is still being sent")
)

// Response is the body of a service's response. The caller of NewResponse must free it.
type Response struct {
	Filter ResponseFilter // nil: the client gets the body as it is

	source io.Reader
	length int64

	ahead    buffer
	complete bool // ahead has the whole body
	waited   time.Duration

	account  memory.Account
	held     *bounded.Counter // see Limits.Held
	reserved int64            // of held
}

// A ResponseFilter changes a body while it passes. The request's goroutine calls Begin, writes the body, and calls End.
type ResponseFilter interface {
	io.Writer
	Begin(client io.Writer)
	// End gets the error that has ended the body, or nil. It returns the bytes sent, and the first error.
	End(error) (int64, error)
}

// NewResponse returns the owner of a body with a declared length, or -1.
func NewResponse(source io.Reader, length int64, account memory.Account) Response {
	return Response{source: source, length: length, account: account, ahead: buffer{memory: account.Reservation()}}
}

// Account returns the account of the response.
func (b *Response) Account() memory.Account { return b.account }

// Free gives back the memory. What Bytes has returned is invalid then.
func (b *Response) Free() {
	b.ahead.free()
	if b.reserved > 0 {
		b.held.Release(b.reserved)
		b.reserved = 0
	}
}

// Length returns the length of the body, or -1 if that is not known yet.
func (b *Response) Length() int64 {
	if b.Filter != nil {
		return -1
	}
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

// Replace makes the client get content in place of a complete body. It takes over content. The error is
// [memory.ErrShort], if content is much larger than the body and there is no room for it.
func (b *Response) Replace(content []byte) error {
	size := int64(cap(content))
	if size > b.ahead.memory.Bytes()+maxPooledBuffer && !b.ahead.memory.Resize(size, memory.Response) {
		return memory.ErrShort
	}
	b.ahead.replace(content)
	return nil
}

// Limits bound the reading of a response body.
type Limits struct {
	Size     int
	Deadline time.Time // after which no further read begins; zero: none
	Detects  bool      // the body is read only for detect mode, so it gets memory only if there is plenty

	// Held, unless it is nil, counts the bodies that are too large for the pool, up to MaxHeld bytes together.
	Held    *bounded.Counter
	MaxHeld int64
}

func (l *Limits) use() memory.Use {
	if l.Detects {
		return memory.Detect
	}
	return memory.Response
}

// ReadAll reads the whole body ahead. The error is ErrTooLarge, ErrDeadline, [memory.ErrShort], or that of the source.
func (b *Response) ReadAll(l Limits) error {
	if b.Length() > int64(l.Size) {
		return ErrTooLarge
	}
	if b.complete {
		return nil
	}
	began := time.Now()
	defer func() { b.waited += time.Since(began) }()
	for len(b.ahead.data) <= l.Size {
		if err := b.makeRoom(&l); err != nil {
			return err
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

// Decode reads the content of a complete body in a coding into decoded, which the caller must free. Its bytes stay
// valid after that. The error is that of ReadAll, or says that the body does not match the coding.
func (b *Response) Decode(c coding.Coding, l Limits, decoded *Response) error {
	*decoded = NewResponse(nil, -1, b.account)
	content, err := c.Decompress(b.Bytes(), l.Size, coding.Room{Memory: &decoded.ahead.memory, Use: l.use()})
	if err == coding.ErrTooLarge {
		return ErrTooLarge
	}
	if err != nil {
		return err
	}
	decoded.ahead.replace(content)
	decoded.complete = true
	return decoded.countHeld(len(content), &l)
}

// makeRoom makes room for the next read. The error is memory.ErrShort.
func (b *Response) makeRoom(l *Limits) error {
	size, whole := b.ahead.sizes(b.length, l.Size)
	if b.length >= 0 { // a service sends the length that it announces
		size = whole
	}
	if err := b.countHeld(size, l); err != nil {
		return err
	}
	return b.ahead.grow(size, whole, l.use())
}

// countHeld counts the body with a new size in l.Held. The error is memory.ErrShort.
func (b *Response) countHeld(size int, l *Limits) error {
	if more := int64(size) - b.reserved; l.Held != nil && size > maxPooledBuffer && more > 0 {
		if !l.Held.Take(more, l.MaxHeld) {
			return memory.ErrShort
		}
		b.held = l.Held
		b.reserved += more
	}
	return nil
}
