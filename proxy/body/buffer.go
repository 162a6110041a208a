package body

import (
	"sync"

	"sluice/internal/memory"
)

// buffer holds what was read ahead of a body. Its capacity counts against the node's memory budget.
type buffer struct {
	data   []byte
	pooled *[]byte // nil: data is not from the pool
	memory memory.Reservation
}

const (
	minBuffer       = 4 << 10
	maxPooledBuffer = 64 << 10 // a larger one is left to the garbage collector
)

var buffers = sync.Pool{New: func() any { return new(make([]byte, 0, minBuffer)) }}

// grow makes room for n bytes in all. The error is memory.ErrShort.
func (b *buffer) grow(n int, use memory.Use) error {
	n = max(n, minBuffer)
	if n <= cap(b.data) {
		return nil
	}
	if err := b.memory.Await(int64(n), use); err != nil {
		return err
	}
	if b.data == nil && n <= maxPooledBuffer {
		b.pooled = buffers.Get().(*[]byte)
		b.data = (*b.pooled)[:0]
	}
	if n > cap(b.data) {
		b.data = append(make([]byte, 0, n), b.data...)
	}
	b.memory.Set(int64(cap(b.data)))
	return nil
}

// nextSize returns the capacity that the next read needs. length is that of the body, or -1. At most limit bytes are
// wanted. A body of known length gets all its room at once, so that no two wait for each other's memory.
func (b *buffer) nextSize(length int64, limit int) int {
	enough := limit + 1 // the last byte is for the read that finds the end
	switch {
	case length >= 0 && int64(len(b.data)) <= min(length, int64(limit)):
		return int(min(length+1, int64(enough)))
	case len(b.data) < cap(b.data):
		return cap(b.data)
	}
	return max(min(2*len(b.data), enough), len(b.data)+1)
}

// readOnce appends what one call of read returns. There must be room.
func (b *buffer) readOnce(read func([]byte) (int, error)) error {
	n, err := read(b.data[len(b.data):cap(b.data)])
	b.data = b.data[:len(b.data)+n]
	return err
}

// replace makes content the data. It takes over content.
func (b *buffer) replace(content []byte) {
	b.data = content
	b.memory.Set(int64(cap(content)))
}

// free gives the memory back.
func (b *buffer) free() {
	if b.pooled != nil {
		if cap(b.data) <= maxPooledBuffer {
			*b.pooled = b.data[:0]
		}
		buffers.Put(b.pooled)
	}
	b.data, b.pooled = nil, nil
	b.memory.Release()
}
