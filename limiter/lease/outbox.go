package lease

import (
	"slices"
	"time"
)

// Two members may both reach a third one, but not each other. The gossip keeps them in the cluster, so their
// messages go through the third one, too. That is only a longer way: no rule depends on how a message travels.
// Messages still go the direct way as well, and a pong takes the way of its ping. So a node knows which ways work.

// send sends a message of this epoch. Rows need a stream, because there may be many.
func (v *view) send(to Member, m Message) {
	m.Epoch = v.epoch
	v.post(Envelope{To: to, Reliable: m.Kind == MsgSnap, Message: m})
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
