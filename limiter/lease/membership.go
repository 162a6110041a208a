package lease

import (
	"slices"
	"time"

	"sluice/limiter/core"
)

// membership knows who is in the cluster, what each member has said last, and how messages reach it (relay.go).
type membership struct {
	o           *Options
	incarnation core.Incarnation // the one that spends at this node

	members []Member                   // sorted, with this node
	peers   []*peer                    // the others, in the same order
	left    []uint32                   // nodes that have left, or have announced it
	heard   map[core.Incarnation]int64 // when an incarnation last gave a sign of life

	expected []Member // members that the predecessor of an upgrade knew, and the gossip has not found yet
	expectNS int64    // they count as members until then

	departing bool // this node is leaving: see departure.go

	pingNS int64 // when the last pings were sent; 0: the next ones are due
	out    []Envelope
}

// peer is what is known of another member.
type peer struct {
	name        Member
	incarnation core.Incarnation // the one that spends at the member
	joinedNS    int64
	heardNS     int64
	heardFrom   bool // this process has got a ping or a pong from it

	// When the last ping was sent that the member has answered: at all, in our term, directly, and through via.
	anyNS, echoNS, directNS, viaNS int64
	via                            Member // 0: the direct way works, or there is no other
	pingedNS                       int64  // when the last ping was sent
	used                           bool   // other messages were sent to it since

	termID      uint64
	presented   uint64 // the term in which it has presented its own rows
	transferred uint64 // the term in which it has sent all that it knows
	witnessed   uint64 // the term in which it uses witnesses
	roundTrip   distance
	redisUp     bool
	mayVote     bool
	startedToo  bool // it had no vote at a time when this node had none

	revision   uint64 // of its voters in the term termID: see revision.go
	presenting bool   // see Status.Presenting
	redis      uint64 // see view.redisIdentity
	completed  uint64 // the term in which it has seen all nodes send all that they know
	leaving    bool   // see departure.go
	released   bool   // it is leaving, and a complete term has all that it knew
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
		met := func(x Member) bool { return nodeOf(x) == nodeOf(e) } // in any of its incarnations
		return now.MonoNS > m.expectNS || slices.ContainsFunc(members, met)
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

// SetLeft says which nodes have left or have announced it, by the halves of their names that stay the same over
// restarts. This node may be among them.
func (m *membership) SetLeft(nodes []uint32) { m.left = slices.Clone(nodes) }

// pingSoon makes the next pings due, because they have news.
func (m *membership) pingSoon() { m.pingNS = 0 }

// noteAlive notes a sign of life of an incarnation that has not come with a ping.
func (m *membership) noteAlive(r core.Incarnation, atNS int64) { m.heard[r] = atNS }

// Member is the name by which the other nodes know this one.
func (m *membership) Member() Member { return m.o.Self }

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

// replaced reports whether the same node has a newer incarnation, and this one had time to send its last
// takes.
func (m *membership) replaced(now Instant, r core.Incarnation) bool {
	newer := func(p *peer) bool {
		return nodeOf(p.incarnation) == nodeOf(r) && m.heard[p.incarnation] > m.heard[r]
	}
	hasNewer := nodeOf(r) == nodeOf(m.o.Self) || slices.ContainsFunc(m.peers, newer)
	return hasNewer && now.since(m.heard[r]) >= QuorumFor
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
	nodes := append(make([]uint32, 0, 1+len(m.peers)), nodeOf(m.o.Self))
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

// givesUpVote reports whether a node has left, or has announced it.
func (m *membership) givesUpVote(node uint32) bool { return slices.Contains(m.left, node) }

func (m *membership) hasLeft(node uint32) bool { return m.givesUpVote(node) && !m.isMember(node) }
