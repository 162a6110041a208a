package cluster

import (
	"slices"
	"sync"
	"time"

	"sluice/internal/wait"
)

const (
	maxPending      = 64      // messages that wait for a stream to one peer
	maxPendingBytes = 8 << 20 // their bytes
)

// reliable is the queue of frames that wait for a stream to one peer.
type reliable struct {
	mu      sync.Mutex
	queue   [][]byte
	bytes   int
	running bool
}

// stream queues a frame for the goroutine that opens streams to this peer, and starts the goroutine when it
// is not running. So a peer that does not answer delays no other, and a peer without messages costs
// nothing.
func (p *peer) stream(b []byte) error {
	r := &p.reliable
	r.mu.Lock()
	defer r.mu.Unlock()
	if len(r.queue) >= maxPending || r.bytes+len(b) > maxPendingBytes {
		return ErrQueueFull
	}
	if !r.running {
		if !p.n.spawn(p.sendStreams) {
			return ErrNotRunning
		}
		r.running = true
	}
	r.queue = append(r.queue, b)
	r.bytes += len(b)
	return nil
}

// sendStreams sends the queued frames, and ends when the queue is empty.
func (p *peer) sendStreams() {
	r := &p.reliable
	for {
		r.mu.Lock()
		if len(r.queue) == 0 {
			r.running = false
			r.mu.Unlock()
			return
		}
		b := r.queue[0]
		r.queue = slices.Delete(r.queue, 0, 1)
		r.bytes -= len(b)
		r.mu.Unlock()
		if err := p.sendStream(b); err != nil {
			p.n.counters.reliableFailed.Add(1)
			p.n.counters.reliableLog.Warn(p.n.log, "message not delivered", attrNode(p), attrError(err))
		}
	}
}

// sendStream makes three attempts.
func (p *peer) sendStream(b []byte) (err error) {
	for pause := 100 * time.Millisecond; ; pause *= 4 {
		err = p.n.list.Load().SendReliable(p.node.Load(), b)
		if err == nil || pause > time.Second || wait.Sleep(p.n.ctx, pause) != nil {
			return err
		}
	}
}
