package h2

import "sync"

// queue holds the part of a body that has arrived and was not read. Its memory comes from a pool in blocks, so it is
// hardly more than what it holds, and nothing is moved when it grows.
type queue struct {
	first, last *block
	from        int // in first
	to          int // in last
	size        int
}

type block struct {
	data *[blockBytes]byte
	next *block
}

const blockBytes = 16 << 10

var blocks = sync.Pool{New: func() any { return &block{data: new([blockBytes]byte)} }}

func (q *queue) len() int { return q.size }

func (q *queue) reset() {
	for q.first != nil {
		q.dropFirst()
	}
	*q = queue{}
}

func (q *queue) dropFirst() {
	b := q.first
	q.first = b.next
	q.from = 0
	b.next = nil
	blocks.Put(b)
}

func (q *queue) write(p []byte) {
	q.size += len(p)
	for len(p) > 0 {
		if q.last == nil || q.to == blockBytes {
			q.grow()
		}
		n := copy(q.last.data[q.to:], p)
		q.to += n
		p = p[n:]
	}
}

func (q *queue) grow() {
	b := blocks.Get().(*block)
	if q.last == nil {
		q.first = b
	} else {
		q.last.next = b
	}
	q.last = b
	q.to = 0
}

func (q *queue) read(p []byte) int {
	total := min(len(p), q.size)
	for rest := p[:total]; len(rest) > 0; {
		n := copy(rest, q.first.data[q.from:])
		q.from += n
		rest = rest[n:]
		if q.from == blockBytes {
			q.dropFirst()
		}
	}
	q.size -= total
	if q.size == 0 {
		q.reset()
	}
	return total
}
