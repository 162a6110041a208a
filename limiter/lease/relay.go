package lease

import (
	"slices"
	"time"
)

// Two members may both reach a third one, but not each other. The gossip keeps them in the cluster, so their
// messages go through the third one, too. That is only a longer way: no rule depends on how a message travels.
// Messages still go the direct way as well, and a pong takes the way of its ping. So a node knows which ways work.

// routeFor is how long a way counts as working after a ping went there and back: one ping may get lost.
const routeFor = 2*pingEvery + 100*time.Millisecond

// route is how messages reach a peer. Moments are those at which a ping was sent that has been answered.
type route struct {
	directNS int64
	via      Member // 0: the direct way works, or there is no other
	viaNS    int64
}

// answered notes that a ping was answered through via, or directly when via is 0.
func (r *route) answered(via Member, sentNS int64) {
	if via == 0 {
		r.directNS = max(r.directNS, sentNS)
	} else if via == r.via {
		r.viaNS = max(r.viaNS, sentNS)
	}
}

// chooseRoute tries the next member as a relay to p while no way works. It is called before each ping.
func (n *Node) chooseRoute(now Instant, to Member, p *peer) {
	works := func(answeredNS int64) bool { return now.MonoNS-answeredNS <= int64(routeFor) }
	switch {
	case p.plain || works(p.directNS):
		p.via = 0
		return
	case p.via != 0 && works(p.viaNS):
		return
	}
	last := slices.Index(n.members, p.via)
	p.via = 0
	for i := range n.members {
		m := n.members[(last+1+i)%len(n.members)]
		if relay := n.peers[m]; m != to && relay != nil && !relay.plain && works(relay.directNS) {
			p.via = m
			return
		}
	}
}

// post puts a message into the outbox, for each way to its receiver.
func (n *Node) post(e Envelope) {
	n.postVia(0, e)
	if p := n.peers[e.To]; p != nil && p.via != 0 {
		n.postVia(p.via, e)
	}
}

// postVia puts a message into the outbox, for the way through via, or the direct way when via is 0.
func (n *Node) postVia(via Member, e Envelope) {
	if via != 0 {
		e.To, e.Message = via, Message{Kind: MsgRelay, Relay: &Relay{From: n.o.Self, To: e.To, Message: e.Message}}
	}
	n.out = append(n.out, e)
}

// receiveRelay processes a relayed message that is for this node, and passes others on, once.
func (n *Node) receiveRelay(now Instant, from Member, m *Message) {
	switch r := m.Relay; {
	case r.To == n.o.Self:
		n.receive(now, r.From, from, &r.Message)
	case r.From == from && n.peers[r.To] != nil:
		n.postVia(0, Envelope{To: r.To, Reliable: r.Kind == MsgSnap, Message: *m})
	}
}
