package lease

import (
	"math/bits"
	"slices"
	"time"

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
	o        *Options
	view     *view
	tables   *tables
	takeover *takeover
	losses   *losses
	transfer *transfer

	inquiries inquiries
	replyHere func(now Instant, from Member, replies []Item) // gets the replies to takes of this node
}

// serve answers the takes of a member for keys that this node owns.
func (o *owner) serve(now Instant, from Member, takes []Item) {
	var copies batches
	var replies []Item // that need not wait for copies
	wait := o.takeover.grantsIn(now)
	for i := range takes {
		it := &takes[i]
		owner, replica := place(o.view.term.Owners, it.Key)
		if owner != o.o.Self {
			continue
		}
		closedFor := wait
		if wait > 0 && o.inquiries.settled(now, it) {
			closedFor = 0
		}
		t := o.tables.of(now, it.Key, it.Limit)
		take := it.Take
		take.Uses = it.Limit.usesFor(t.limit(), take.Uses)
		r, ok := o.grant(now, t, take, closedFor)
		if !ok {
			continue
		}
		r = t.limit().replyFor(it.Limit, r)
		if replica == 0 || r.Verdict > core.Closed {
			replies = append(replies, Item{Key: it.Key, Reply: r})
			continue
		}
		c := Item{Key: it.Key, Limit: t.limit(), Take: take, Reply: r}
		if o.o.Available {
			tick, limit := t.at(now)
			c.Take = t.TakeOf(tick, limit, it.Take.From) // an earlier copy may have got lost
		}
		if o.o.Available && wait <= 0 { // not while nodes present their rows: no other copy may follow
			replies = append(replies, Item{Key: it.Key, Reply: r})
			c.Reply.To = 0
		}
		copies.add(replica, c)
	}
	o.inquiries.flush()
	o.sendCopies(copies)
	o.reply(now, from, replies)
}

// grant has an allocation table serve a take, without tokens if wait is above 0. ok is false when the take is older
// than what the table knows.
func (o *owner) grant(now Instant, t *keyTable, take core.Take, wait time.Duration) (_ core.Reply, ok bool) {
	o.view.noteAlive(take.From, now.MonoNS) // a new incarnation may ask before its first ping arrives
	tick, limit := t.at(now)
	t.Closed = 0
	if wait > 0 {
		t.Closed = core.Stamp(wait/t.limit().Tick() + 1)
	} else if t.countedFreeIn != o.view.termID && !o.o.Available {
		t.countedFreeIn = o.view.termID
		if atNS := o.losses.forgottenNS(now, t.key, t.limit().Window); atNS != 0 {
			t.Expire(tick, limit)
			t.WriteOffFree(tick-core.Stamp(now.since(atNS)/t.limit().Tick()), limit, core.MaxRuns)
			o.tables.lost[0] += int(min(1, t.Lost()))
		}
	}
	t.Dead = func(r core.Incarnation) bool { return o.dead(now, r) }
	defer func() { t.Dead = nil }() // there may be millions of tables
	recorded := t.Row(core.Recorded)
	r, ok := t.Serve(tick, limit, take, core.MaxRuns)
	if t.Row(core.Recorded) != recorded { // no node reports this row, so the copy of the take lacks it
		o.transfer.queue(t.key, o.view.keepers(t.key))
		o.tables.journal.drainedNS = never
	}
	r.Held, r.WrittenOff = t.Totals()
	return r, ok
}

// storeCopies stores copies of what an owner has done. It passes them on to the witness, or sends the owner's
// replies to the node that asked.
func (o *owner) storeCopies(now Instant, from Member, copies []Item) {
	var onward batches
	var replies []Item
	for _, it := range copies {
		top := rank(o.view.term.Owners, it.Key)
		replica := from == top[0] && o.o.Self == top[1]
		if witness := from == top[1] && o.o.Self == top[2]; !replica && !witness {
			continue
		}
		o.tables.learn(now, it)
		if replica && o.view.term.Witnessed {
			onward.add(top[2], it)
		} else if it.Reply.To != 0 {
			replies = append(replies, Item{Key: it.Key, Reply: it.Reply})
		}
	}
	o.sendCopies(onward)
	if len(replies) > 0 {
		o.reply(now, o.view.memberOf(replies[0].Reply.To), replies) // all takes of a message are from one node
	}
}

// sendCopies sends copies to owners, in the order of their names.
func (o *owner) sendCopies(copies batches) {
	for _, m := range o.view.term.Owners {
		if items := copies[m]; items != nil {
			o.view.send(m, Message{Kind: MsgCopy, Items: items})
		}
	}
}

// reply passes replies to the member that has asked, which may be this node.
func (o *owner) reply(now Instant, to Member, replies []Item) {
	switch {
	case len(replies) == 0 || to == 0:
	case to == o.o.Self:
		o.replyHere(now, to, replies)
	default:
		o.view.send(to, Message{Kind: MsgGrant, Items: replies})
	}
}

// dead reports whether an incarnation certainly no longer spends. Its fence counts from a reply of ours, so
// what matters is when we last heard of it. One that counts as having left may still drain behind a partition.
func (o *owner) dead(now Instant, r core.Incarnation) bool {
	if r == o.view.incarnation {
		return false
	}
	silent := now.since(max(o.view.heard[r], o.view.termNS)) > ReclaimAfter
	return silent || (o.o.Available && o.view.replaced(now, r))
}

// tables are the allocation tables that this node keeps as the owner, the replica or the witness of their keys. While
// Redis is the authority, they are copies of what each node has told Redis.
type tables struct {
	o    *Options
	view *view
	keyMap[*keyTable]
	transferredTo int        // position of the next table that the transfer of this term looks at
	collectedTo   int        // position of the last table that collectGarbage has looked at
	overadmission [2]float64 // of this round of collectGarbage and of the last one: see Node.Overadmission
	lost          [2]int     // likewise: see Node.LostQuotas
	journal       *journal
}

// keyTable is the allocation table of one key.
type keyTable struct {
	key Key
	limitHandle
	core.Table
	countedFreeIn uint64 // the last term in which its free tokens were checked against losses
	unsaved       bool
}

func (k *keyTable) name() Key { return k.key }

// rows returns the rows of the incarnations for which of returns true, or of all when of is nil.
func (k *keyTable) rows(now Instant, of func(core.Incarnation) bool) []core.PortableRow {
	tick, limit := k.at(now)
	return k.Rows(tick, limit, of)
}

// of returns the allocation table of a key, and makes it if there is none.
func (t *tables) of(now Instant, key Key, limit Limit) *keyTable {
	k := t.get(key)
	if k == nil {
		k = &keyTable{key: key}
		k.setLimit(limit)
		if t.transferredTo == len(t.list) {
			t.transferredTo++ // what comes later, other nodes have as well
		}
		t.add(k)
	}
	if was := k.limit(); limit != was && was.yieldsTo(limit, now) {
		if limit.Tick() != was.Tick() {
			was.rescale(now, limit, k)
		}
		if limit.Window != was.Window {
			k.Unsave() // the journal's records end with the window that they have
		}
		k.setLimit(limit)
	}
	k.TermID, k.Lenient = t.view.termID, t.o.Available
	t.journal.tableChanged(k)
	return k
}

// merge adds what the rows of an item know to the table of its key.
func (t *tables) merge(now Instant, it Item) {
	k := t.of(now, it.Key, t.limitForRows(it))
	if it.Limit.Tick() != k.limit().Tick() {
		it.Rows = slices.Clone(it.Rows)
		for i := range it.Rows {
			it.Rows[i].Uses = it.Limit.usesFor(k.limit(), it.Rows[i].Uses)
		}
	}
	tick, limit := k.at(now)
	k.MergeRows(tick, limit, it.Rows, core.MaxRuns)
}

// limitForRows returns the limit with which the rows of an item are merged. They may be from a journal or a copy that is
// older than a change of tier, which has no version. Either limit may be the right one, so the result forgets no use
// that one of them counts. The next take brings the right one.
func (t *tables) limitForRows(it Item) Limit {
	k := t.get(it.Key)
	if k == nil || it.Limit.Version != k.limit().Version {
		return it.Limit
	}
	limit, was := it.Limit, k.limit()
	if limit.Window < was.Window {
		limit = was
	}
	limit.Fixed = it.Limit.Fixed && was.Fixed
	return limit
}

// learn stores the copy of a take that an authority has answered, and of what the reply has granted.
func (t *tables) learn(now Instant, it Item) {
	it.Take.Row.Granted = max(it.Take.Row.Granted, it.Reply.Granted)
	k := t.of(now, it.Key, it.Limit)
	it.Take.Uses = it.Limit.usesFor(k.limit(), it.Take.Uses)
	tick, limit := k.at(now)
	k.Learn(tick, limit, it.Take, core.MaxRuns)
}

// collectGarbage drops empty allocation tables. Each call looks at a few.
func (t *tables) collectGarbage(now Instant) {
	if t.transferredTo < len(t.list) {
		return // the transfer needs the list in its order
	}
	if len(t.list) == 0 {
		t.lost = [2]int{}
	}
	for range sweepPerTick(len(t.list)) {
		t.collectedTo++
		if t.collectedTo >= len(t.list) {
			t.collectedTo = 0
			t.overadmission = [2]float64{0, t.overadmission[0]}
			t.lost = [2]int{0, t.lost[0]}
		}
		k := t.list[t.collectedTo]
		tick, limit := k.at(now)
		// Whoever holds tokens renews them, but not with a node that kept the table in an earlier term.
		k.DropSilent(tick, core.Stamp((k.limit().Window+2*renewAfter)/k.limit().Tick()))
		empty := k.Prune(tick, limit)
		k.ForgetReplies(tick, limit)
		unsent := k.Row(core.Unsent).Held()
		if limit.Tokens > 0 {
			t.overadmission[0] = max(t.overadmission[0], float64(-k.Pool(limit)-unsent)/float64(limit.Tokens))
		}
		if k.Lost()+unsent > 0 && t.view.ownersRule() && t.view.keepers(k.key)[0] == t.o.Self {
			t.lost[0]++
		}
		if empty {
			t.drop(t.collectedTo)
			t.transferredTo = min(t.transferredTo, len(t.list))
		}
	}
}

// rank returns the three owners with the highest scores for a key; 0 where there are fewer. A score is two folded
// multiplications over the half of the owner's name that stays the same over restarts (rendezvous hashing).
func rank(owners []Member, k Key) (top [3]Member) {
	var scores [len(top)]uint64
	for _, m := range owners {
		hi, lo := bits.Mul64(uint64(nodeOf(m))^0xa0761d6478bd642f, k[0]^0xe7037ed1a0b428db)
		hi, lo = bits.Mul64(hi^lo^0x8ebc6af09c88c6e3, k[1]+0x589965cc75374cc3)
		for i := range top {
			if top[i] == 0 || hi^lo > scores[i] {
				copy(top[i+1:], top[i:])
				copy(scores[i+1:], scores[i:])
				top[i], scores[i] = m, hi^lo
				break
			}
		}
	}
	return top
}

// place returns a key's owner and its replica; 0 where there is none.
func place(owners []Member, k Key) (owner, replica Member) {
	top := rank(owners, k)
	return top[0], top[1]
}

// keepers returns the owner, the replica and the witness of a key; 0 where there is none.
func (t *Term) keepers(k Key) [3]Member {
	top := rank(t.Owners, k)
	if !t.Witnessed {
		top[2] = 0
	}
	return top
}

// keepers returns those of a key in this term.
func (v *view) keepers(k Key) []Member {
	top := v.term.keepers(k)
	return top[:]
}
