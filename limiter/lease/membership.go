package lease

import (
	"slices"
	"time"

	"sluice/limiter/core"
)

// membership knows who is in the cluster, what each member has said last, and how messages reach it.
//
// Two members may both reach a third one, but not each other. The gossip keeps them in the cluster, so their
// messages go through the third one, too. That is only a longer way: no rule depends on how a message travels.
// Messages still go the direct way as well, and a pong takes the way of its ping. So a node knows which ways work.
type membership struct {
	o           Options
	incarnation core.Incarnation // the one that spends at this node

	members []Member                   // sorted, with this node
	peers   []*peer                    // the others, in the same order
	left    []uint32                   // nodes that have left
	heard   map[core.Incarnation]int64 // when an incarnation last gave a sign of life

	expected []Member // members that the predecessor of an upgrade knew, and the gossip has not found yet
	expectNS int64    // they count as members until then

	pingNS int64 // when the last pings were sent; 0: the next ones are due
	out    []Envelope
}

// peer is what is known of another member.
type peer struct {
	name        Member
	incarnation core.Incarnation // the one that spends at the member
	joinedNS    int64
	heardNS     int64

	// When the last ping was sent that the member has answered: at all, in our epoch, directly, and through via.
	anyNS, echoNS, directNS, viaNS int64
	via                            Member // 0: the direct way works, or there is no other

	epoch       uint64
	presented   uint64 // the epoch in which it has presented its own rows
	transferred uint64 // the epoch in which it has sent all that it knows
	witnessed   uint64 // the epoch in which it uses witnesses
	plain       bool   // its version knows neither relays nor witnesses
	redisUp     bool
	mayVote     bool
}

// inTouch reports whether the member has answered a recent ping.
func (p *peer) inTouch(now Instant) bool { return now.since(p.anyNS) < QuorumFor }

// expectPeersFor is how long members that a successor has not met yet count as members. Without them, it would lose its
// majority for a moment.
const expectPeersFor = 5 * time.Second

// SetMembers says who is in the cluster now. This node always is: the successor of an upgrade decides before
// the gossip has found any members.
func (m *membership) SetMembers(now Instant, members []Member) {
	if m.expectNS == 0 {
		m.expectNS = now.MonoNS + int64(expectPeersFor)
	}
	m.expected = slices.DeleteFunc(m.expected, func(e Member) bool {
		return now.MonoNS > m.expectNS || slices.ContainsFunc(members, func(x Member) bool { return nodeOf(x) == nodeOf(e) })
	})
	members = slices.Concat(members, m.expected, []Member{m.o.Self})
	slices.Sort(members)
	m.members = slices.Compact(members)
	peers := make([]*peer, 0, len(m.members))
	for _, name := range m.members {
		if p := m.peer(name); p != nil {
			peers = append(peers, p)
		} else if at := now.MonoNS; name != m.o.Self {
			peers = append(peers, &peer{name: name, incarnation: name, joinedNS: at, heardNS: at, directNS: at})
			m.pingNS = 0 // owners may wait until they have heard from it
		}
	}
	m.peers = peers
}

// SetLeft says which nodes have left, by the halves of their names that stay the same over restarts. Those
// that are members again do not count as left.
func (m *membership) SetLeft(nodes []uint32) { m.left = slices.Clone(nodes) }

// Member is the name by which the other nodes know this one.
func (m *membership) Member() Member { return m.o.Self }

// Self is the node's present incarnation.
func (m *membership) Self() core.Incarnation { return m.incarnation }

func (m *membership) nextIncarnation() {
	m.incarnation = m.o.Self&^0xffffffff | core.Incarnation(m.o.Nonce())
}

// peer returns another member, or nil.
func (m *membership) peer(name Member) *peer {
	for _, p := range m.peers {
		if p.name == name {
			return p
		}
	}
	return nil
}

// memberOf returns the member that spends as an incarnation. When that incarnation is not known yet, it
// returns the member with the same node name; 0: there is none.
func (m *membership) memberOf(r core.Incarnation) (found Member) {
	if r == m.incarnation {
		return m.o.Self
	}
	for _, p := range m.peers {
		if p.incarnation == r {
			return p.name
		}
	}
	for _, name := range m.members {
		if nodeOf(name) == nodeOf(r) {
			found = name
		}
	}
	return found
}

// memberNodes returns the nodes of all members, sorted: see nodeOf.
func (m *membership) memberNodes() (nodes []uint32) {
	for _, name := range m.members {
		nodes = append(nodes, nodeOf(name))
	}
	return slices.Compact(nodes)
}

// nodesWith returns this node and those of the peers for which so returns true, sorted.
func (m *membership) nodesWith(so func(*peer) bool) []uint32 {
	nodes := []uint32{nodeOf(m.o.Self)}
	for _, p := range m.peers {
		if so(p) {
			nodes = append(nodes, nodeOf(p.name))
		}
	}
	slices.Sort(nodes)
	return slices.Compact(nodes)
}

func (m *membership) isMember(node uint32) bool {
	return slices.ContainsFunc(m.members, func(name Member) bool { return nodeOf(name) == node })
}

func (m *membership) hasLeft(node uint32) bool {
	return slices.Contains(m.left, node) && !m.isMember(node)
}

// routeFor is how long a way counts as working after a ping went there and back: one ping may get lost.
const routeFor = 2*pingEvery + 100*time.Millisecond

// chooseRoute tries the next member as a relay to p while no way works. It is called before each ping.
func (m *membership) chooseRoute(now Instant, p *peer) {
	direct := p.plain || now.since(p.directNS) <= routeFor
	if !direct && p.via != 0 && now.since(p.viaNS) <= routeFor {
		return
	}
	last := slices.IndexFunc(m.peers, func(relay *peer) bool { return relay.name == p.via })
	p.via = 0
	for i := 0; i < len(m.peers) && !direct && p.via == 0; i++ {
		if relay := m.peers[(last+1+i)%len(m.peers)]; !relay.plain && now.since(relay.directNS) <= routeFor {
			p.via = relay.name
		}
	}
}

// post puts a message into the outbox, for each way to its receiver.
func (m *membership) post(e Envelope) {
	m.postVia(0, e)
	if p := m.peer(e.To); p != nil && p.via != 0 {
		m.postVia(p.via, e)
	}
}

// postVia puts a message into the outbox, for the way through via, or the direct way when via is 0.
func (m *membership) postVia(via Member, e Envelope) {
	if via != 0 {
		e.To, e.Message = via, Message{Kind: MsgRelay, Relay: &Relay{From: m.o.Self, To: e.To, Message: e.Message}}
	}
	m.out = append(m.out, e)
}

// passOn passes on a relayed message that is for another member, once.
func (m *membership) passOn(from Member, relayed *Message) {
	if r := relayed.Relay; r.From == from && m.peer(r.To) != nil {
		m.postVia(0, Envelope{To: r.To, Reliable: r.Kind == MsgSnap, Message: *relayed})
	}
}

// Outbox returns the messages to be sent, and clears the outbox.
func (m *membership) Outbox() (out []Envelope) {
	out, m.out = m.out, nil
	return out
}
