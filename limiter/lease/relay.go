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

// linkIsIdle reports whether the last ping to p was answered directly, and nothing was sent to it since.
func (p *peer) linkIsIdle() bool { return !p.used && p.directNS >= p.pingedNS }

// chooseRoute tries the next member as a relay to p while no way works. It is called before each ping.
func (m *membership) chooseRoute(now Instant, p *peer) {
	direct := now.since(p.directNS) <= routeFor
	if !direct && p.via != 0 && now.since(p.viaNS) <= routeFor {
		return
	}
	last := slices.IndexFunc(m.peers, func(relay *peer) bool { return relay.name == p.via })
	p.via = 0
	for i := 0; i < len(m.peers) && !direct && p.via == 0; i++ {
		if relay := m.peers[(last+1+i)%len(m.peers)]; now.since(relay.directNS) <= routeFor {
			p.via = relay.name
		}
	}
}

// passOn passes on a relayed message that is for another member, once.
func (m *membership) passOn(from Member, relayed *Message) {
	if r := relayed.Relay; r.From == from && m.peer(r.To) != nil {
		m.postVia(0, Envelope{To: r.To, Reliable: r.Kind == MsgRows, Message: *relayed})
	}
}
