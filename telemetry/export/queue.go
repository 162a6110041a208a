package export

import (
	"bytes"
	"sync"

	"sluice/internal/wait"
)

// queue holds lines in memory, in chunks that end with a line.
//
// The lines that take has returned still count against the limit, until they are released.
type queue struct {
	wake wait.Signal // wakes the sender

	mu     sync.Mutex
	chunks [][]byte // oldest first
	bytes  int
}

// push appends a copy of lines. It returns false if the queue would then have more than limit bytes.
func (q *queue) push(lines []byte, limit int) bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.bytes+len(lines) > limit {
		return false
	}
	q.bytes += len(lines)
	if n := len(q.chunks); n > 0 && len(q.chunks[n-1])+len(lines) <= cap(q.chunks[n-1]) {
		q.chunks[n-1] = append(q.chunks[n-1], lines...)
	} else {
		q.chunks = append(q.chunks, append(make([]byte, 0, max(len(lines), 128<<10)), lines...))
	}
	q.wake.Send()
	return true
}

func (q *queue) size() int {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.bytes
}

// release makes room for so many bytes of the lines that take has returned.
func (q *queue) release(n int) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.bytes -= n
}

// take removes and returns the oldest lines: at most n bytes, or one chunk.
func (q *queue) take(n int) []byte {
	q.mu.Lock()
	defer q.mu.Unlock()
	if len(q.chunks) == 0 {
		return nil
	}
	count, size := 0, 0
	for count < len(q.chunks) && (count == 0 || size+len(q.chunks[count]) <= n) {
		size += len(q.chunks[count])
		count++
	}
	lines := q.chunks[0]
	if count > 1 {
		lines = bytes.Join(q.chunks[:count], nil)
	}
	clear(q.chunks[:count])
	q.chunks = q.chunks[count:]
	return lines
}

func countLines(lines []byte) uint64 { return uint64(bytes.Count(lines, []byte{'\n'})) }
