package telemetry

import (
	"context"
	"io"
	"os"
	"sync"

	"sluice/internal/wait"
)

// maxQueuedBytes bounds the lines in a LogQueue: some thousands of them.
const maxQueuedBytes = 1 << 20

// LogQueue is a writer of lines that never waits. It drops and counts those that its output does not take in time.
// Unlike a [Stream], it keeps their order and writes at once, so that the last lines before a crash are not lost.
type LogQueue struct {
	to io.Writer

	mu      sync.Mutex // guards the following
	lines   [][]byte
	bytes   int           // of lines, and of the one that is being written
	drained chan struct{} // closed when the goroutine that writes has ended; nil: there is none
	dropped uint64
}

// Stderr is the queue of standard error. [NewLogger] writes there through it.
var Stderr = &LogQueue{to: os.Stderr}

// Write queues one line. It never fails.
func (q *LogQueue) Write(line []byte) (int, error) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.bytes+len(line) > maxQueuedBytes {
		q.dropped++
		return len(line), nil
	}
	q.lines = append(q.lines, append([]byte(nil), line...))
	q.bytes += len(line)
	if q.drained == nil {
		q.drained = make(chan struct{})
		go q.drain()
	}
	return len(line), nil
}

// drain writes until the queue is empty. Each line is one write, because two processes share a pipe during an upgrade.
func (q *LogQueue) drain() {
	q.mu.Lock()
	defer q.mu.Unlock()
	for len(q.lines) > 0 {
		line := q.lines[0]
		q.lines = q.lines[1:]
		q.mu.Unlock()
		_, err := q.to.Write(line)
		q.mu.Lock()
		q.bytes -= len(line)
		if err != nil {
			q.dropped++
		}
	}
	close(q.drained)
	q.lines, q.drained = nil, nil
}

// Flush waits until the queue is empty. It returns the error of ctx if that ends before.
func (q *LogQueue) Flush(ctx context.Context) error {
	q.mu.Lock()
	drained := q.drained
	q.mu.Unlock()
	if drained == nil {
		return nil
	}
	return wait.For(ctx, drained)
}

// Collect emits the queue's metrics.
func (q *LogQueue) Collect(emit Emit) {
	q.mu.Lock()
	dropped := q.dropped
	q.mu.Unlock()
	emit("sluice_log_dropped_total", float64(dropped), "process")
}
