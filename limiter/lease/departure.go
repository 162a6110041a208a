package lease

import "slices"

// departure leaves all that a node knows with the nodes that stay, its heirs. Its pings say that it is leaving, so
// several nodes can leave at once without relying on each other.
//
// While owners keep the allocation tables, the next term has only heirs as owners, and the usual transfer brings them
// up to date. The node is released when they have all seen that term complete. While Redis keeps the tables, the
// node sends its copies to the heirs until they confirm them. It keeps its vote until it announces that it leaves.
//
// When no node stays, the tables are only in the nodes' journals: see saved.go.
type departure struct {
	o        *Options
	view     *view
	tables   *tables
	transfer *transfer

	beganNS int64 // when Depart was first called

	heirs  []Member // for which the copies are being sent
	sentIn uint64   // the term in which they are
	unsent int      // tables that have yet to be queued, from the start of their list
}

// Depart is Leave for a node without a successor. It should go on until Flushed, and while AwaitsHeirs. It
// may be called again, when the requests in flight have ended.
func (n *Node) Depart(now Instant) {
	n.Leave(now)
	if !n.departing {
		n.departing, n.departure.beganNS = true, now.MonoNS
	}
	n.pingSoon()
	n.departure.handOnCopies()
}

// AwaitsHeirs reports whether nodes that stay, or a Redis that fails, still lack counts of this one.
func (n *Node) AwaitsHeirs(now Instant) bool { return n.authority().awaitsHeirs(now) }

// RedisLacksTakes reports whether Redis is the authority, and has failed before it got this node's last takes.
func (n *Node) RedisLacksTakes() bool {
	return !n.ownersRule() && n.termID != 0 && n.redis.down && !n.holder.quiet()
}

// HasReceiver reports whether anybody takes the counts of a departing node: Redis, or a node that stays.
func (n *Node) HasReceiver(now Instant) bool {
	if n.ownersRule() {
		return n.hasHeirs(now)
	}
	return n.termID != 0 && (n.RedisUp() || n.hasHeirs(now))
}

// stays reports whether a member is alive, and not leaving.
func (p *peer) stays(now Instant) bool { return !p.leaving && now.since(p.heardNS) < QuorumFor }

// hasHeirs reports whether any member stays.
func (m *membership) hasHeirs(now Instant) bool {
	return slices.ContainsFunc(m.peers, func(p *peer) bool { return p.stays(now) })
}

// leaves reports whether a member, which may be this node, is leaving.
func (m *membership) leaves(name Member) bool {
	if name == m.o.Self {
		return m.departing
	}
	p := m.peer(name)
	return p != nil && p.leaving
}

// withoutLeaving returns those of the members that are not leaving, or all if all are.
func (m *membership) withoutLeaving(members []Member) []Member {
	if !m.departing && !slices.ContainsFunc(m.peers, func(p *peer) bool { return p.leaving }) {
		return members
	}
	staying := slices.DeleteFunc(slices.Clone(members), m.leaves)
	if len(staying) == 0 {
		return members
	}
	return staying
}

// releaseLeaving notes which leaving members no later term needs to wait for. The present term must be complete.
func (v *view) releaseLeaving() {
	for _, p := range v.peers {
		if p.leaving && p.transferred == v.termID && !slices.Contains(v.term.Owners, p.name) {
			p.released = true
		}
	}
}

// staying returns the members that keep copies while Redis is the authority.
func (m *membership) staying() []Member { return m.withoutLeaving(m.members) }

// awaitsOwners is AwaitsHeirs while owners keep the allocation tables.
func (d *departure) awaitsOwners(now Instant) bool {
	if !d.view.hasHeirs(now) {
		return false
	}
	// A member that leaves, too, may propose the next term. Unless it has seen this one complete, that term names
	// earlier owners, and takes their stops for a loss.
	incomplete := func(p *peer) bool { return now.since(p.heardNS) < QuorumFor && p.completed != d.view.termID }
	owns := slices.Contains(d.view.term.Owners, d.o.Self)
	return owns || !d.transfer.done() || slices.ContainsFunc(d.view.peers, incomplete)
}

// awaitsCopies is AwaitsHeirs while Redis keeps the allocation tables.
func (d *departure) awaitsCopies(now Instant) bool {
	unconfirmed := func(p *peer) bool {
		u := d.transfer.unconfirmed[p.name]
		return p.stays(now) && u != nil && len(u.keys) > 0
	}
	return d.view.hasHeirs(now) && (d.unsent > 0 || slices.ContainsFunc(d.view.peers, unconfirmed))
}

// handOnCopies queues some copies for the heirs. It begins again when these or the term have changed.
func (d *departure) handOnCopies() {
	if !d.view.departing || d.view.ownersRule() {
		return
	}
	if heirs := d.view.staying(); !slices.Equal(heirs, d.heirs) || d.sentIn != d.view.termID {
		d.heirs = slices.Clone(heirs)
		d.sentIn = d.view.termID
		d.unsent = len(d.tables.list)
		d.transfer.unconfirmed = nil
	}
	d.unsent = min(d.unsent, len(d.tables.list))
	for range min(d.unsent, 256+len(d.tables.list)/16) {
		d.unsent--
		d.handOn(d.tables.list[d.unsent].key)
	}
}

func (d *departure) handOn(k Key) {
	owner, replica := place(d.heirs, k)
	d.transfer.queue(k, []Member{owner, replica})
}

// passOnCopies hands on copies from a node that had not heard yet that this one is leaving.
func (d *departure) passOnCopies(copies []Item) {
	if len(d.heirs) == 0 || d.view.leaves(d.heirs[0]) {
		return
	}
	for i := range copies {
		d.handOn(copies[i].Key)
	}
}
