package member

import (
	"cmp"
	"encoding/binary"
	"maps"
	"slices"
	"sync/atomic"

	"sluice/cluster"
	"sluice/limiter/lease"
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
	receive func(from lease.Member, payload []byte) // set before the first member runs

	// Used only by the limiter's goroutine: a buffer, and the members by their limiter's id.
	buf     []byte
	members map[lease.Member]cluster.NodeID

	// inherited are the limiters that the predecessor knew, for the time until the gossip reports them. It
	// does not change once this process is a member.
	inherited map[lease.Member]cluster.NodeID
}

// limitsMember is a member of the cluster and its topic for limits.
type limitsMember struct {
	node  *cluster.Node
	topic *cluster.Topic
}

// attach uses n to send and receive messages. It must be called before n runs.
func (p *peers) attach(n *cluster.Node) {
	t := n.Topic(limitsTopic)
	t.Subscribe(func(from cluster.NodeID, payload []byte) {
		if len(payload) > nonceBytes {
			p.receive(replaceNonce(from, payload), payload[nonceBytes:])
		}
	})
	p.current.Store(&limitsMember{n, t})
}

func (p *peers) detach() { p.current.Store(nil) }

// Self implements limiter.Peers.
func (p *peers) Self() lease.Member { return lease.Member(p.self) }

// Subscribe implements limiter.Peers.
func (p *peers) Subscribe(f func(from lease.Member, payload []byte)) { p.receive = f }

// Members implements limiter.Peers.
func (p *peers) Members() (members []lease.Member, left []uint32) {
	s := p.current.Load()
	if s == nil {
		return nil, nil
	}
	all := s.node.Members()
	for _, m := range all {
		if m.State == cluster.Left || m.Leaving {
			left = append(left, m.ID.Stable())
		}
	}
	p.members = limitersOf(all, p.self)
	return slices.Collect(maps.Keys(p.members)), left
}

// limitersOf returns the members that are alive or suspect, by their limiters. self is this process's limiter.
// Members that are too old count, too: they count this node, and would wait for its vote.
func limitersOf(all []cluster.Member, self cluster.NodeID) map[lease.Member]cluster.NodeID {
	members := make(map[lease.Member]cluster.NodeID, len(all))
	for _, m := range all {
		switch {
		case !m.Present():
		case m.Self:
			members[lease.Member(self)] = m.ID
		case SharesLimits(m.Meta):
			members[replaceNonce(m.ID, m.Meta[metaNonce:])] = m.ID
		}
	}
	return members
}

// Send implements limiter.Peers. It puts the limiter's nonce before payload.
func (p *peers) Send(to lease.Member, payload []byte, reliable bool) error {
	s := p.current.Load()
	if s == nil {
		return ErrNoMember
	}
	member := cmp.Or(p.members[to], p.inherited[to])
	p.buf = append(binary.BigEndian.AppendUint32(p.buf[:0], p.self.Nonce()), payload...)
	if reliable {
		return s.topic.SendReliable(member, p.buf)
	}
	return s.topic.Send(member, p.buf)
}

// Limiters returns the known limiters, for the successor's Inherit.
func (g *Membership) Limiters() (text []byte) {
	for limiter, m := range limitersOf(g.Members(), g.peers.self) {
		text = binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(text, uint64(limiter)), uint64(m))
	}
	return text
}

// Inherit sets the limiters that the predecessor knew.
func (g *Membership) Inherit(text []byte) error {
	g.peers.inherited = make(map[lease.Member]cluster.NodeID)
	for ; len(text) >= 16; text = text[16:] {
		limiter, member := binary.BigEndian.Uint64(text), binary.BigEndian.Uint64(text[8:])
		g.peers.inherited[lease.Member(limiter)] = cluster.NodeID(member)
	}
	return nil
}

// nonceBytes is the size of the nonce, the low half of a limiter's id.
const nonceBytes = 4

// replaceNonce returns a member's id with the nonce at the beginning of text.
func replaceNonce(member cluster.NodeID, text []byte) lease.Member {
	return lease.Member(member)&^0xffffffff | lease.Member(binary.BigEndian.Uint32(text))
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

// SharesLimits reports whether the member's limiter can exchange messages with ours. Fields that a later
// version adds at the end are ignored.
func SharesLimits(meta []byte) bool { return len(meta) >= metaSize && meta[0] == nodeMetaVersion }
