package cluster

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/memberlist"
)

// Sequence numbers are counted separately for each way of sending: a stream is seconds slower than a
// datagram, and broadcasts arrive through other nodes.
const (
	byDatagram = iota
	byStream
	byBroadcast
	numSpaces
)

func (f *frame) space() int {
	switch {
	case f.flags&flagBroadcast != 0:
		return byBroadcast
	case f.flags&flagStream != 0:
		return byStream
	}
	return byDatagram
}

// peer is this node's state for one other incarnation.
type peer struct {
	n     *Node
	id    NodeID
	node  atomic.Pointer[memberlist.Node] // where to send; replaced when the node changes
	seq   [2]atomic.Uint64                // last numbers sent to it, by datagram and by stream
	heard atomic.Int64                    // nanoseconds since Node.startedAt: a monotonic clock in one word
	// addressed is when its last frame for this incarnation arrived, like heard; 0: none has. It sends such frames only
	// to its members.
	addressed atomic.Int64

	mu      sync.Mutex // guards the fields below, which receiving uses
	windows [numSpaces]window
	parts   assembly

	// Of the responses to our probes.
	samples  [8]clockSample // the last ones
	echoes   int
	wall     time.Time // what its clock showed in the last one
	wallAt   time.Time // when that arrived
	rootMiss int       // consecutive responses whose entries differed from ours
	synced   time.Time // when we last asked it to compare entries

	reliable reliable
}

func newPeer(n *Node, id NodeID, old inheritedPeer) *peer {
	p := &peer{n: n, id: id, windows: old.windows}
	// After a handover this is above all numbers that the predecessor used; otherwise any number will do.
	base := n.broadcasts.seq.Load()
	p.seq[byDatagram].Store(base)
	p.seq[byStream].Store(base)
	return p
}

// noteHeard records that the peer was heard from.
func (p *peer) noteHeard() { p.heard.Store(int64(time.Since(p.n.startedAt))) }

func (p *peer) heardAt() time.Time { return p.n.startedAt.Add(time.Duration(p.heard.Load())) }

// noteAddressed records that a frame of the peer was addressed to this incarnation. It answers the first with a probe,
// because a peer that is leaving says so in its response, and may be killed before the next round of probes.
func (p *peer) noteAddressed() {
	before := p.addressed.Swap(max(1, int64(time.Since(p.n.startedAt))))
	if before == 0 {
		p.n.probe(p)
	}
}

func (p *peer) addressedUsWithin(d time.Duration) bool {
	at := time.Duration(p.addressed.Load())
	return at != 0 && time.Since(p.n.startedAt)-at <= d
}
