package lease

import (
	"slices"

	"sluice/limiter/core"
)

// owner serves takes while owners keep the allocation tables, and stores the copies of other owners.
//
//	take ──▶ owner ──copy──▶ replica ──copy──▶ witness (if the term has witnesses)
//	                                               │
//	the node that asked ◀──────── reply ───────────┘
//
// The copies must have a grant before the asking node hears of it. If the owner dies, they must not grant the same
// tokens again. So the last of them sends the reply, which also saves a message. In the available mode, the owner
// replies at once.
type owner struct {
	*view
	tables   *tables
	takeover *takeover
	losses   *losses
}

// serve answers takes for keys that this node owns, and returns the replies that need not wait for copies.
func (o *owner) serve(now Instant, takes []Item) (replies []Item) {
	var copies batches
	for i := range takes {
		it := &takes[i]
		owner, replica := place(o.term.Owners, it.Key)
		if owner != o.o.Self {
			continue
		}
		t := o.tables.of(now, it.Key, it.Limit)
		r, ok := o.grant(now, t, it.Take)
		if !ok {
			continue
		}
		if replica == 0 || r.Verdict > core.Closed {
			replies = append(replies, Item{Key: it.Key, Reply: r})
			continue
		}
		c := Item{Key: it.Key, Limit: t.limit(), Take: it.Take, Reply: r}
		if o.o.Available {
			tick, limit := t.at(now)
			c.Take = t.TakeOf(tick, limit, it.Take.From) // an earlier copy may have got lost
		}
		if o.o.Available && t.Closed == 0 { // not while nodes present their rows: no other copy may follow
			replies, c.Reply.To = append(replies, Item{Key: it.Key, Reply: r}), 0
		}
		copies.add(replica, c)
	}
	o.sendCopies(copies)
	return replies
}

// grant has an allocation table serve a take. ok is false when the take is older than what the table knows.
func (o *owner) grant(now Instant, t *keyTable, take core.Take) (_ core.Reply, ok bool) {
	o.heard[take.From] = now.MonoNS // a new incarnation may ask before its first ping arrives
	tick, limit := t.at(now)
	t.Closed = 0
	if wait := o.takeover.grantsIn(now); wait > 0 {
		t.Closed = core.Stamp(wait/t.limit().Tick() + 1)
	} else if t.countedFreeIn != o.epoch && !o.o.Available {
		t.countedFreeIn = o.epoch
		if atNS := o.losses.forgottenNS(now, t.key, t.limit().Window); atNS != 0 {
			t.Expire(tick, limit)
			t.CountFreeAsUsed(tick-core.Stamp(now.since(atNS)/t.limit().Tick()), limit, core.MaxRuns)
		}
	}
	t.Dead = func(r core.Incarnation) bool { return o.dead(now, r) }
	defer func() { t.Dead = nil }() // there may be millions of tables
	return t.Serve(tick, limit, take, core.MaxRuns)
}

// storeCopies stores copies of what an owner has done. It passes them on to the witness, or returns the owner's
// replies for the node that asked.
func (o *owner) storeCopies(now Instant, from Member, copies []Item) (replies []Item) {
	var onward batches
	for _, it := range copies {
		top := rank(o.term.Owners, it.Key)
		replica := from == top[0] && o.o.Self == top[1]
		if witness := from == top[1] && o.o.Self == top[2]; !replica && !witness {
			continue
		}
		o.tables.learn(now, it)
		if replica && o.term.Witnessed {
			onward.add(top[2], it)
		} else if it.Reply.To != 0 {
			replies = append(replies, Item{Key: it.Key, Reply: it.Reply})
		}
	}
	o.sendCopies(onward)
	return replies
}

// sendCopies sends copies to owners, in the order of their names.
func (o *owner) sendCopies(copies batches) {
	for _, m := range o.term.Owners {
		if items := copies[m]; items != nil {
			o.send(m, Message{Kind: MsgCopy, Items: items})
		}
	}
}

// dead reports whether an incarnation certainly no longer spends. Its fence counts from an answer of ours, so
// what matters is when we last heard of it, or that it has left.
func (o *owner) dead(now Instant, r core.Incarnation) bool {
	silent := now.since(max(o.heard[r], o.epochNS)) > ReclaimAfter
	return r != o.incarnation && (silent || o.hasLeft(nodeOf(r)) || o.o.Available && o.replaced(now, r))
}

// replaced reports whether the same node has a newer incarnation, and this one had time to send its last
// takes.
func (o *owner) replaced(now Instant, r core.Incarnation) bool {
	newer := func(p *peer) bool { return nodeOf(p.incarnation) == nodeOf(r) && o.heard[p.incarnation] > o.heard[r] }
	return now.since(o.heard[r]) >= QuorumFor && (nodeOf(r) == nodeOf(o.o.Self) || slices.ContainsFunc(o.peers, newer))
}
