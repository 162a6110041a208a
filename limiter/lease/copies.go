package lease

import (
	"slices"
	"time"

	"sluice/limiter/core"
)

// While Redis keeps the allocation tables, a key's owner and replica have copies of what each node has told
// Redis. So what a dead node had told is known when Redis fails as well. A copy is sent after Redis has
// answered, and repeated until both nodes confirm it. When a node and Redis end together, only what that node
// was told in its last moments is forgotten.

// copyUpdate is the last take of a lease that Redis has answered and the copies may lack.
type copyUpdate struct {
	take   core.Take
	to     [2]Member
	sentNS int64
}

// copyEvery is how often an unconfirmed copy is repeated, and copiesPerTick how many are repeated in one
// tick.
const (
	copyEvery     = 200 * time.Millisecond
	copiesPerTick = 64
)

// updateCopies sends a take that Redis has answered to the key's copies.
func (n *Node) updateCopies(now Instant, h *lease, t core.Take, r core.Reply) {
	if r.Verdict > core.Closed {
		return
	}
	if len(n.members) <= 1 {
		n.uncopiedNS = now.MonoNS
		return
	}
	t = h.holder.CompleteTake(h.limit().Stamp(now), t) // the copy may be new, and an earlier update may be lost
	t.Row.Granted = max(t.Row.Granted, r.Granted)
	if h.uncopied == nil {
		h.uncopied = &copyUpdate{}
		n.copyQueue.push(h)
	}
	owner, replica := place(n.members, h.key)
	*h.uncopied = copyUpdate{t, [2]Member{owner, replica}, now.MonoNS}
	for i, m := range h.uncopied.to {
		if m == n.o.Self {
			h.uncopied.to[i] = 0
			n.storeCopy(now, h.key, h.limit(), t)
		}
	}
	n.sendCopy(h)
}

func (n *Node) sendCopy(h *lease) {
	t := &h.uncopied.take
	for _, m := range h.uncopied.to {
		if m != 0 {
			n.send(m, Message{Kind: MsgCopy, Items: []Item{{Key: h.key, Limit: h.limit(), Take: *t, Reply: core.Reply{To: t.From, Seq: t.Seq, Granted: t.Row.Granted}}}})
		}
	}
}

// storeCopy adds a take that Redis has answered to the copy at this node.
func (n *Node) storeCopy(now Instant, k Key, l Limit, t core.Take) {
	b := n.tableOf(now, k, l)
	b.table.Learn(b.limit().Stamp(now), b.limit().core(now), t, core.MaxRuns)
}

// confirmCopies stores copies of what Redis was told, and confirms them.
func (n *Node) confirmCopies(now Instant, from Member, m *Message) {
	var stored []Item
	for _, it := range m.Items {
		t := it.Take
		t.Row.Granted = max(t.Row.Granted, it.Reply.Granted)
		n.storeCopy(now, it.Key, it.Limit, t)
		stored = append(stored, Item{Key: it.Key, Reply: core.Reply{To: t.From, Seq: t.Seq}})
	}
	n.send(from, Message{Kind: MsgCopied, Items: stored})
}

// resendCopies repeats unconfirmed copies.
func (n *Node) resendCopies(now Instant) {
	for range min(copiesPerTick, n.copyQueue.len()) {
		h := n.copyQueue.items[n.copyQueue.head]
		if h.uncopied.to != [2]Member{} && now.MonoNS-h.uncopied.sentNS < int64(copyEvery) {
			return // the rest of the queue is about as young
		}
		n.copyQueue.pop()
		owner, replica := place(n.members, h.key)
		for i, m := range h.uncopied.to {
			if m != owner && m != replica {
				if m != 0 {
					n.uncopiedNS = now.MonoNS
				}
				h.uncopied.to[i] = 0 // the member is gone
			}
		}
		if h.uncopied.to == [2]Member{} || n.ownersRule() || n.leases.get(h.key) != h {
			h.uncopied = nil
			continue
		}
		h.uncopied.sentNS = now.MonoNS
		n.copyQueue.push(h)
		n.sendCopy(h)
	}
}

// copyConfirmed notes which copies are up to date.
func (n *Node) copyConfirmed(from Member, m *Message) {
	if m.Epoch != n.epoch {
		return
	}
	for i := range m.Items {
		h := n.leases.get(m.Items[i].Key)
		if h == nil || h.uncopied == nil || h.uncopied.take.Seq != m.Items[i].Reply.Seq || h.uncopied.take.From != m.Items[i].Reply.To {
			continue
		}
		for i, to := range h.uncopied.to {
			if to == from {
				h.uncopied.to[i] = 0
			}
		}
	}
}

// Depart is Leave for a node without a successor. While Redis keeps the allocation tables, the node also
// sends its copies to others. Otherwise, after a rolling restart, nobody would have copies, and owners that
// take over from Redis would grant used tokens again.
func (n *Node) Depart(now Instant) {
	n.Leave(now)
	if !n.ownersRule() && !n.o.Alone {
		n.copiesLeft = len(n.tables.list)
	}
}

// handOnCopies sends some copies of this node to the members that will keep them when it has left.
func (n *Node) handOnCopies(now Instant) {
	others := slices.DeleteFunc(slices.Clone(n.members), func(m Member) bool { return m == n.o.Self })
	n.copiesLeft = min(n.copiesLeft, len(n.tables.list))
	if len(others) == 0 || n.ownersRule() {
		n.copiesLeft = 0
	}
	items := map[Member][]Item{}
	for range min(n.copiesLeft, 256+len(n.tables.list)/16) {
		n.copiesLeft--
		b := n.tables.list[n.copiesLeft]
		s := b.table.Snapshot(b.limit().Stamp(now), b.limit().core(now), nil)
		owner, replica := place(others, b.key)
		for i := range s.Rows {
			t := s.Rows[i].Take(n.epoch)
			it := Item{Key: b.key, Limit: b.limit(), Take: t, Reply: core.Reply{To: t.From, Seq: t.Seq, Granted: t.Row.Granted}}
			items[owner] = append(items[owner], it)
			if replica != 0 {
				items[replica] = append(items[replica], it)
			}
		}
	}
	for _, m := range others {
		for part := range slices.Chunk(items[m], itemsEach) {
			n.post(Envelope{To: m, Reliable: true, Message: Message{Kind: MsgCopy, Epoch: n.epoch, Items: part}})
		}
	}
}
