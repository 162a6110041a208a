package lease

import (
	"slices"
	"time"

	"sluice/limiter/core"
)

// copier gives a key's owner and replica copies of what this node has told Redis, while Redis keeps the allocation
// tables. So what a dead node had told is known when Redis fails as well. A copy is sent after Redis has
// answered, and repeated until both nodes confirm it. When a node and Redis end together, only what that node
// was told in its last moments is forgotten.
type copier struct {
	o      *Options
	view   *view
	tables *tables
	leases *keyMap[*lease]

	unsent     batches // see flush
	queue      queue   // leases whose copies may be behind
	uncopiedNS int64   // when Redis was last told something that no copy has
}

// copyUpdate is the last take of a lease that Redis has answered and the copies may lack.
type copyUpdate struct {
	take   core.Take
	to     [2]Member // those that have not confirmed it; 0 for the others
	sentNS int64
}

const (
	copyEvery     = 200 * time.Millisecond // how often an unconfirmed copy is repeated
	copiesPerTick = 64                     // how many are repeated in one tick
)

// copiesLack reports whether a copy has not confirmed the last take.
func (l *lease) copiesLack() bool { return l.uncopied != nil && l.uncopied.to != [2]Member{} }

func copyItem(k Key, limit Limit, t core.Take) Item {
	return Item{Key: k, Limit: limit, Take: t, Reply: core.Reply{To: t.From, Seq: t.Seq, Granted: t.Row.Granted}}
}

// update sends a take that Redis has answered to the key's copies.
func (c *copier) update(now Instant, l *lease, t core.Take, r core.Reply) {
	if len(c.view.peers) == 0 {
		c.uncopiedNS = now.MonoNS
		return
	}
	t = l.account.CompleteTake(l.limit().Stamp(now), t) // the copy may be new, and an earlier update may be lost
	t.Row.Granted = max(t.Row.Granted, r.Granted)
	if l.uncopied == nil {
		l.uncopied, c.queue = &copyUpdate{}, append(c.queue, l)
	}
	l.uncopied.take = t
	c.address(now, l)
	c.sendUpdate(now, l)
}

// address makes the update of a lease due at the present keepers of its copies, and stores it if this node is one.
func (c *copier) address(now Instant, l *lease) {
	owner, replica := place(c.view.staying(), l.key)
	l.uncopied.to = [2]Member{owner, replica}
	if i := slices.Index(l.uncopied.to[:], c.o.Self); i >= 0 {
		l.uncopied.to[i] = 0
		c.tables.learn(now, copyItem(l.key, l.limit(), l.uncopied.take))
	}
}

func (c *copier) sendUpdate(now Instant, l *lease) {
	l.uncopied.sentNS = now.MonoNS
	for _, m := range l.uncopied.to {
		if m != 0 {
			c.unsent.add(m, copyItem(l.key, l.limit(), l.uncopied.take))
		}
	}
}

// flush sends the updates, in one message for each member as far as they fit.
func (c *copier) flush() {
	for _, m := range c.view.members {
		for items := range slices.Chunk(c.unsent[m], itemsEach) {
			c.view.send(m, Message{Kind: MsgCopy, Items: items})
		}
	}
	clear(c.unsent)
}

// store stores copies of what another node has told Redis, and confirms them.
func (c *copier) store(now Instant, from Member, copies []Item) {
	var stored []Item
	for _, it := range copies {
		c.tables.learn(now, it)
		stored = append(stored, Item{Key: it.Key, Reply: core.Reply{To: it.Take.From, Seq: it.Take.Seq}})
	}
	c.view.send(from, Message{Kind: MsgCopied, Items: stored})
}

// confirmed notes which copies are up to date.
func (c *copier) confirmed(from Member, stored []Item) {
	for _, it := range stored {
		l := c.leases.get(it.Key)
		if l == nil || l.uncopied == nil || l.uncopied.take.Seq != it.Reply.Seq || l.uncopied.take.From != it.Reply.To {
			continue
		}
		if i := slices.Index(l.uncopied.to[:], from); i >= 0 {
			l.uncopied.to[i] = 0
		}
	}
}

// awaitsHeirs reports whether a member that stays has yet to confirm a copy.
func (c *copier) awaitsHeirs(now Instant) bool {
	stays := func(m Member) bool {
		p := c.view.peer(m)
		return p != nil && p.stays(now)
	}
	lacks := func(l *lease) bool { return l.uncopied != nil && slices.ContainsFunc(l.uncopied.to[:], stays) }
	return slices.ContainsFunc(c.queue, lacks)
}

// resend repeats unconfirmed copies.
func (c *copier) resend(now Instant) {
	defer c.flush()
	for range min(copiesPerTick, len(c.queue)) {
		if l := c.queue[0]; l.copiesLack() && now.since(l.uncopied.sentNS) < copyEvery+c.view.roundTrip {
			return // the rest of the queue is about as young
		}
		l := c.queue.pop()
		owner, replica := place(c.view.staying(), l.key)
		replaced := func(m Member) bool { return m != 0 && m != owner && m != replica }
		if slices.ContainsFunc(l.uncopied.to[:], replaced) {
			c.uncopiedNS = now.MonoNS
			c.address(now, l)
		}
		if !l.copiesLack() || c.view.ownersRule() || c.leases.get(l.key) != l {
			l.uncopied = nil
			continue
		}
		c.queue = append(c.queue, l)
		c.sendUpdate(now, l)
	}
}
