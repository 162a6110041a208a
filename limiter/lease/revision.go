package lease

import "slices"

// While Redis is the authority, a change of voters keeps the term's ID, because a new ID would make all nodes present
// their leases again. So each list of voters has a number, its revision, and the greater one applies. Pings tell it,
// and a node sends its term to a peer that is behind. That repairs a lost announcement. A node that was cut off has a
// lower revision than the nodes that went on, so they ignore its voters, and it proposes nothing until it has theirs.

// revision is that of the present term's voters. It is 0 unless Redis is the authority and this node knows the term.
func (v *view) revision() uint64 {
	if v.term.By != ByRedis || !v.knowsTerm() {
		return 0
	}
	return v.term.Revision
}

// nextRevision returns a revision above all that this node knows of, which no other node would choose.
func (v *view) nextRevision() uint64 {
	highest := v.term.Revision
	for _, p := range v.peers {
		raise(&highest, p.revision, p.termID == v.termID)
	}
	return v.numberAfter(highest)
}

// missesVoters reports whether a peer in touch has newer voters for the present term. It is about to send them.
func (v *view) missesVoters(now Instant) bool {
	own := v.revision()
	return slices.ContainsFunc(v.peers, func(p *peer) bool {
		return p.revision > own && p.termID == v.termID && p.inTouch(now)
	})
}

// numberVoters gives a revision to voters that have come without one (see wire.go), if a majority of them is in touch.
// Nodes that differ in such voters would otherwise never notice.
func (v *view) numberVoters(now Instant) {
	unnumbered := v.term.Revision == 0 && v.term.By == ByRedis && v.term.ID != 0 && v.knowsTerm()
	if unnumbered && v.majorityInTouch(now, v.term.Voters) {
		v.term.Revision = v.nextRevision()
	}
}

// receiveVoters processes a message with the present term, in which Redis is the authority.
func (v *view) receiveVoters(t Term) {
	if t.Revision > v.term.Revision {
		v.changeVoters(t)
	}
}
