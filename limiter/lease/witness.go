package lease

// Five voters keep their majority when two of them die, and these may be the owner and the replica of a key. So
// from five voters on, each key also has a witness: a third node with a copy of its allocation table. The replica
// passes each copy on to the witness, which sends the reply in its place.
//
// Earlier versions know no witnesses, and drop Term.Witnessed when they pass a term on. So a term has witnesses
// only while no such node is a member, and nobody relies on them unless every node has said in that epoch that it
// uses them. A node keeps that promise for the whole epoch, also through an upgrade: see stateWitnessed.

// witnessVoters is the least number of voters of a term with witnesses.
const witnessVoters = 5

// keepers returns the owner, the replica and the witness of a key in this term; 0 where there is none.
func (n *Node) keepers(k Key) [3]Member {
	top := rank(n.term.Owners, k)
	if !n.term.Witnessed {
		top[2] = 0
	}
	return top
}

// wantsWitnesses reports whether the term next should have witnesses.
func (n *Node) wantsWitnesses(next *Term) bool {
	for _, p := range n.peers {
		if p.plain {
			return false
		}
	}
	return len(next.Voters) >= witnessVoters && len(next.Owners) >= 3
}

// allUseWitnesses reports whether all owners use witnesses in this epoch, and all other nodes that have sent rows.
func (n *Node) allUseWitnesses() bool {
	for _, m := range n.term.Owners {
		if p := n.peers[m]; m != n.o.Self && (p == nil || p.witnessed != n.epoch) {
			return false
		}
	}
	for _, p := range n.peers {
		if p.transferred == n.epoch && p.witnessed != n.epoch {
			return false
		}
	}
	return n.term.Witnessed
}

// tablesLost reports whether so many of Term.CompleteOwners are missing that all copies of a table may be gone.
func (n *Node) tablesLost() bool {
	copies := 2
	if n.term.CompleteWitnessed {
		copies = 3
	}
	return len(n.missingOwners()) >= copies
}
