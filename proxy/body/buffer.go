package body

import (
	"slices"
	"sync"
)

// buffer holds what was read ahead of a body, in memory from a pool.
type buffer struct {
	data   []byte
	pooled *[]byte // nil: it is not open
}

const (
	minBuffer       = 4 << 10
	maxPooledBuffer = 64 << 10 // a larger one is left to the garbage collector
)

var buffers = sync.Pool{New: func() any { return new(make([]byte, 0, minBuffer)) }}

// open takes memory from the pool, unless b has some.
func (b *buffer) open() {
	if b.pooled == nil {
		b.pooled = buffers.Get().(*[]byte)
		b.data = (*b.pooled)[:0]
	}
}

// expect makes room for a body of n bytes, and for the read that finds its end.
func (b *buffer) expect(n int) {
	if n >= cap(b.data) {
		b.data = append(make([]byte, 0, n+1), b.data...)
	}
}

// readOnce appends what one call of read returns.
func (b *buffer) readOnce(read func([]byte) (int, error)) error {
	if len(b.data) == cap(b.data) {
		b.data = slices.Grow(b.data, max(len(b.data), minBuffer))
	}
	n, err := read(b.data[len(b.data):cap(b.data)])
	b.data = b.data[:len(b.data)+n]
	return err
}

// outgrowsPool reports whether the next read makes the buffer larger than those of the pool.
func (b *buffer) outgrowsPool() bool {
	return len(b.data) == cap(b.data) && 2*len(b.data) > maxPooledBuffer
}

// free gives the memory back.
func (b *buffer) free() {
	if b.pooled != nil && cap(b.data) <= maxPooledBuffer {
		*b.pooled = b.data[:0]
		buffers.Put(b.pooled)
	}
	*b = buffer{}
}
