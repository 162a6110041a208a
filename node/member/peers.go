package member

import (
	"encoding/binary"
	"errors"
	"iter"
	"sync/atomic"

	"sluice/cluster"
)

// limitsTopic is the topic for the limiters' messages.
const limitsTopic = "limits"

// peers sends the limiter's messages to the other nodes. It implements limiter.Peers with this process's
// current membership. While the process is not a member, as before it joins and for a moment during an
// upgrade, there are no peers and messages are lost. The limiter can handle that.
//
// The gossip's member keeps its id in an upgrade. But the limiter is a new one when it has not received its
// predecessor's state, as while Redis has the allocation tables. So a limiter has its own id: the member's
// id with another low half. It publishes the low half in the member's meta data and sends it with each
// message.
type peers struct {
	self    cluster.NodeID // the id of this process's limiter, or of the predecessor's that it continues
	current atomic.Pointer[limitsMember]
	receive func(from uint64, payload []byte) // set before the first member runs

	// Used only by the limiter's goroutine: a buffer, and the members by their limiter's id.
	buf     []byte
	members map[uint64]cluster.NodeID

	// inherited are the limiters that the predecessor knew, for the time until the gossip reports them. It
	// does not change once this process is a member.
	inherited map[uint64]cluster.NodeID
}

// limitsMember is a member of the cluster and its topic for limits.
type limitsMember struct {
	node  *cluster.Node
	topic *cluster.Topic
}

var errNoMember = errors.New("not in the cluster at the moment")

// attach uses n to send and receive messages. It must be called before n runs.
func (p *peers) attach(n *cluster.Node) {
	t := n.Topic(limitsTopic)
	t.Subscribe(func(from cluster.NodeID, payload []byte) {
		if len(payload) > nonceBytes {
			p.receive(uint64(replaceNonce(from, payload)), payload[nonceBytes:])
		}
	})
	p.current.Store(&limitsMember{n, t})
}

func (p *peers) detach() { p.current.Store(nil) }

// Self implements limiter.Peers.
func (p *peers) Self() uint64 { return uint64(p.self) }

// Subscribe implements limiter.Peers.
func (p *peers) Subscribe(f func(from uint64, payload []byte)) { p.receive = f }

// Members implements limiter.Peers.
func (p *peers) Members(to []uint64) []uint64 {
	s := p.current.Load()
	if s == nil {
		return to
	}
	if p.members == nil {
		p.members = make(map[uint64]cluster.NodeID)
	}
	clear(p.members)
	for limiter, m := range limitersOf(s.node, p.self) {
		p.members[limiter] = m
		to = append(to, limiter)
	}
	return to
}

// Left implements limiter.Peers.
func (p *peers) Left(to []uint32) []uint32 {
	if s := p.current.Load(); s != nil {
		for _, m := range s.node.Members() {
			if m.State == cluster.Left {
				to = append(to, m.ID.Stable())
			}
		}
	}
	return to
}

// limitersOf yields the limiters of the members that are alive or suspect, with their members. self is this
// process's limiter.
func limitersOf(n *cluster.Node, self cluster.NodeID) iter.Seq2[uint64, cluster.NodeID] {
	return func(yield func(uint64, cluster.NodeID) bool) {
		for _, m := range n.Members() {
			limiter := self
			switch {
			case m.State != cluster.Alive && m.State != cluster.Suspect:
				continue
			case m.Self:
			case validMeta(m.Meta):
				limiter = replaceNonce(m.ID, m.Meta[metaNonce:])
			default:
				continue
			}
			if !yield(uint64(limiter), m.ID) {
				return
			}
		}
	}
}

// Limiters returns the known limiters, for the successor's inherit.
func (g *Membership) Limiters() (text []byte) {
	if n := g.Current(); n != nil {
		for limiter, m := range limitersOf(n, g.id) {
			text = binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(text, limiter), uint64(m))
		}
	}
	return text
}

// inherit sets the limiters that the predecessor knew.
func (p *peers) inherit(text []byte) error {
	p.inherited = make(map[uint64]cluster.NodeID)
	for ; len(text) >= 16; text = text[16:] {
		p.inherited[binary.BigEndian.Uint64(text)] = cluster.NodeID(binary.BigEndian.Uint64(text[8:]))
	}
	return nil
}

// member returns the member to which a limiter belongs.
func (p *peers) member(limiter uint64) cluster.NodeID {
	if m, ok := p.members[limiter]; ok {
		return m
	}
	return p.inherited[limiter]
}

// Send implements limiter.Peers.
func (p *peers) Send(to uint64, payload []byte) error {
	s := p.current.Load()
	if s == nil {
		return errNoMember
	}
	return s.topic.Send(p.member(to), p.withNonce(payload))
}

// SendReliable implements limiter.Peers.
func (p *peers) SendReliable(to uint64, payload []byte) error {
	s := p.current.Load()
	if s == nil {
		return errNoMember
	}
	return s.topic.SendReliable(p.member(to), p.withNonce(payload))
}

// withNonce puts the limiter's nonce before payload. It reuses buf, because only the limiter's goroutine
// sends.
func (p *peers) withNonce(payload []byte) []byte {
	p.buf = append(binary.BigEndian.AppendUint32(p.buf[:0], p.self.Nonce()), payload...)
	return p.buf
}

// nonceBytes is the size of the nonce, the low half of a limiter's id.
const nonceBytes = 4

// replaceNonce returns a member's id with the nonce at the beginning of text.
func replaceNonce(member cluster.NodeID, text []byte) cluster.NodeID {
	return member&^0xffffffff | cluster.NodeID(binary.BigEndian.Uint32(text))
}

// A node publishes as its meta data: a version, the fingerprint of its key for limits, and the low half of
// its limiter's id.
const (
	nodeMetaVersion = 2
	metaKey         = 1
	metaNonce       = metaKey + 8
	metaSize        = metaNonce + nonceBytes
)

// nodeMeta encodes the meta data.
func nodeMeta(limitsKey [8]byte, limiter cluster.NodeID) []byte {
	return binary.BigEndian.AppendUint32(append([]byte{nodeMetaVersion}, limitsKey[:]...), limiter.Nonce())
}

// SharesLimits reports whether the limiter of another member can exchange messages with ours.
func SharesLimits(m *cluster.Member) bool { return validMeta(m.Meta) }

// validMeta reports whether the member's limiter can exchange messages with ours. Fields that a later
// version adds at the end are ignored.
func validMeta(meta []byte) bool { return len(meta) >= metaSize && meta[0] == nodeMetaVersion }
