package body

import (
	"math/bits"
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
	usualLimit      = 1 << 20  // is assumed for a large body of unknown length
)

// buffers has a pool for each power of two from minBuffer to maxPooledBuffer.
var buffers [5]sync.Pool

// poolFor returns the pool of the smallest buffers that have room for n bytes, and their size.
func poolFor(n int) (*sync.Pool, int) {
	doublings := bits.Len(uint(n-1) / minBuffer)
	return &buffers[doublings], minBuffer << doublings
}

// grow makes room for n bytes in all, of a body that will need whole. The error is memory.ErrShort.
func (b *buffer) grow(n, whole int, use memory.Use) error {
	if n <= cap(b.data) {
		return nil
	}
	var pool *sync.Pool
	if n <= maxPooledBuffer {
		pool, n = poolFor(n)
	}
	if err := b.memory.AwaitPart(int64(n), int64(whole), use); err != nil {
		return err
	}
	if pool == nil {
		b.moveTo(make([]byte, 0, n), nil)
		return nil
	}
	pooled, _ := pool.Get().(*[]byte)
	if pooled == nil {
		pooled = new(make([]byte, 0, n))
	}
	b.moveTo(*pooled, pooled)
	return nil
}

// moveTo copies the data into an empty slice, and returns the old one to its pool.
func (b *buffer) moveTo(larger []byte, pooled *[]byte) {
	b.data = append(larger, b.data...)
	b.unpool()
	b.pooled = pooled
}

func (b *buffer) unpool() {
	if b.pooled != nil {
		pool, _ := poolFor(cap(*b.pooled))
		pool.Put(b.pooled)
		b.pooled = nil
	}
}

// sizes returns the capacity that the next read needs if the buffer grows with what arrives, and the capacity that the
// whole body needs. length is that of the body, or -1. At most limit bytes are wanted.
func (b *buffer) sizes(length int64, limit int) (next, whole int) {
	size := len(b.data)
	isKnown := length >= int64(size)
	if isKnown {
		limit = int(min(length, int64(limit)))
	}
	enough := max(limit, size) + 1 // the last byte is for the read that finds the end
	switch {
	case size < cap(b.data):
		next = cap(b.data)
	case max(2*size, minBuffer) >= limit:
		next = enough
	default:
		next = max(2*size, minBuffer)
	}
	switch {
	case isKnown:
		return next, enough
	case next > maxPooledBuffer:
		return next, min(enough, usualLimit+1)
	}
	return next, next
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
	b.unpool()
	b.data = nil
	b.memory.Release()
}
