package proxy

import (
	"slices"
	"sync"
)

// bodyBuffer holds what was read of the body of a request or an answer, in memory from a pool.
type bodyBuffer struct {
	buf    []byte
	pooled *[]byte // nil: it is not open
}

var bodies = sync.Pool{New: func() any { return new(make([]byte, 0, 4<<10)) }}

// maxPooledBody is the largest buffer that is kept for another request.
const maxPooledBody = 64 << 10

// open takes memory from the pool, unless b has some.
func (b *bodyBuffer) open() {
	if b.pooled == nil {
		b.pooled = bodies.Get().(*[]byte)
		b.buf = (*b.pooled)[:0]
	}
}

// expect makes room for a body of n bytes, and for the read that finds its end.
func (b *bodyBuffer) expect(n int) {
	if n >= cap(b.buf) {
		b.buf = append(make([]byte, 0, n+1), b.buf...)
	}
}

// readOnce appends what one call of read returns.
func (b *bodyBuffer) readOnce(read func([]byte) (int, error)) error {
	if len(b.buf) == cap(b.buf) {
		b.buf = slices.Grow(b.buf, max(len(b.buf), 4<<10))
	}
	n, err := read(b.buf[len(b.buf):cap(b.buf)])
	b.buf = b.buf[:len(b.buf)+n]
	return err
}

// free gives the memory back. b must be overwritten then.
func (b *bodyBuffer) free() {
	if b.pooled != nil && cap(b.buf) <= maxPooledBody {
		*b.pooled = b.buf[:0]
		bodies.Put(b.pooled)
	}
}
