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

	// Opening a stream takes a round trip. So that a far peer gets as many messages a second as a near one, it has one
	// more stream at a time for each rttPerStream of that, up to maxStreamsToPeer.
	rttPerStream     = 10 * time.Millisecond
	maxStreamsToPeer = 16

	// maxRTT is the library's timeout for a probe. A longer measurement is of a busy node, not of distance.
	maxRTT = 500 * time.Millisecond
)

// reliable is the queue of frames that wait for a stream to one peer.
type reliable struct {
	mu      sync.Mutex
	queue   [][]byte
	bytes   int
	senders int // goroutines that run sendStreams
}

// stream queues a frame for the goroutines that open streams to this peer, and starts one if there may be more. So a
// peer that does not respond delays no other, and a peer without messages costs nothing.
func (p *peer) stream(b []byte) error {
	maxSenders := p.maxSenders()
	r := &p.reliable
	r.mu.Lock()
	defer r.mu.Unlock()
	if len(r.queue) >= maxPending || r.bytes+len(b) > maxPendingBytes {
		return ErrQueueFull
	}
	if r.senders < maxSenders {
		if !p.n.spawn(p.sendStreams) {
			return ErrNotRunning
		}
		r.senders++
	}
	r.queue = append(r.queue, b)
	r.bytes += len(b)
	p.n.drain.inFlight.Add(1)
	return nil
}

// maxSenders is how many streams to the peer may be open at once. Those to all peers leave half of maxStreams.
func (p *peer) maxSenders() int {
	forDistance := 1 + int(p.bestSample().rtt/rttPerStream)
	share := maxStreams / 2 / max(1, len(p.n.members.others()))
	return max(1, min(forDistance, share, maxStreamsToPeer))
}

// ExchangeTime is how long the network takes for a reliable message to a member and its reliable reply, by the measured
// round trip. Each needs one to open a stream and half of one to arrive; one more is for jitter and for TCP's slow
// start. It is 0 before the first measurement. Callers add it to timeouts that are meant for one data center.
func (n *Node) ExchangeTime(id NodeID) time.Duration {
	p := n.members.byID(id)
	if p == nil {
		return 0
	}
	return 4 * min(p.bestSample().rtt, maxRTT)
}

// sendStreams sends the queued frames, and ends when the queue is empty.
func (p *peer) sendStreams() {
	r := &p.reliable
	for {
		r.mu.Lock()
		if len(r.queue) == 0 {
			r.senders--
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
		p.n.drain.inFlight.Add(-1)
	}
}

// sendStream makes three attempts.
func (p *peer) sendStream(b []byte) error {
	send := func() error { return p.n.list.Load().SendReliable(p.node.Load(), b) }
	err := send()
	for _, delay := range []time.Duration{100 * time.Millisecond, 400 * time.Millisecond} {
		if err == nil || wait.Sleep(p.n.ctx, delay) != nil {
			break
		}
		err = send()
	}
	return err
}
