package lease

import (
	"slices"
	"time"

	"sluice/limiter/core"
)

// cluster is all that a node's leases know of the other nodes. They can change neither the members nor the term, and do
// not know who the authority is. view implements it.
type cluster interface {
	TermID() uint64
	termAge(now Instant) time.Duration
	startedNS() int64
	restoring(now Instant) bool

	// spender is the incarnation that spends at this node, until nextIncarnation.
	spender() core.Incarnation
	nextIncarnation()

	size() int
	knownNodes() []uint32
	nodesInTouch(now Instant) []uint32
	allVotersInTouch(now Instant) bool
	sumInTouch(now Instant) core.Incarnation
	spends(r core.Incarnation) bool
	heardLately(now Instant, r core.Incarnation) bool
	RoundTrip() time.Duration
	leasesStand() bool
	awaitsRows(now Instant) bool

	sendToSpenders(are func(core.Incarnation) bool, m Message) (sent bool)
	sendTallies(updates []TallyUpdate)
}

func (v *view) startedNS() int64 { return v.startNS }

func (v *view) spender() core.Incarnation { return v.incarnation }

// size is the number of members, with this node.
func (v *view) size() int { return len(v.members) }

// leasesStand reports whether nodes may hold tokens of idle keys. They may when the other nodes can recall them, and
// gossip their tallies.
func (v *view) leasesStand() bool { return !v.o.Alone }

// awaitsRows reports whether this node or a member in touch has yet to send all that it knows in this term.
func (v *view) awaitsRows(now Instant) bool {
	sends := func(p *peer) bool { return p.inTouch(now) && p.transferred != v.termID }
	return !v.told.transferred || slices.ContainsFunc(v.peers, sends)
}

// sumInTouch returns a number that changes when an incarnation comes or goes.
func (v *view) sumInTouch(now Instant) core.Incarnation {
	sum := v.incarnation
	for _, p := range v.peers {
		if p.inTouch(now) {
			sum += p.incarnation
		}
	}
	return sum
}

// sendToSpenders sends a message to the members at which certain incarnations spend.
func (v *view) sendToSpenders(are func(core.Incarnation) bool, m Message) (sent bool) {
	for _, p := range v.peers {
		if are(p.incarnation) {
			v.send(p.name, m)
			sent = true
		}
	}
	return sent
}

// sendTallies sends updates to all other members.
func (v *view) sendTallies(updates []TallyUpdate) {
	for _, p := range v.peers {
		v.send(p.name, Message{Kind: MsgTallies, Tallies: updates})
	}
}
