package lease

import (
	"slices"
	"time"

	"sluice/limiter/core"
)

// keyTable is a key's allocation table at its owner, or the copy at its replica. While Redis keeps the
// allocation tables, the key's owner and replica have copies of what each node has told Redis.
type keyTable struct {
	key Key
	limitHandle
	table         core.Table
	countedFreeIn uint64 // the last epoch in which its free tokens were checked against losses
}

func (t *keyTable) name() Key { return t.key }

const (
	askAgain  = 100 * time.Millisecond // a take without a reply is sent again
	itemsEach = 24                     // items in a message, so that it fits into a datagram
)

// ownersRule reports whether owners keep the allocation tables now.
func (n *Node) ownersRule() bool {
	return n.term.By == ByOwners && n.term.Epoch == n.epoch && n.epoch != 0
}

// grantsFromNS is when this node, as an owner, begins to grant. It is computed once in 50 ms: what changes in
// between is far less than HoldDown − QuorumFor.
func (n *Node) grantsFromNS(now Instant) int64 {
	if n.grantsFromEpoch != n.epoch || now.MonoNS-n.grantsFromAsOf > int64(50*time.Millisecond) {
		n.grantsFromEpoch, n.grantsFromAsOf = n.epoch, now.MonoNS
		n.grantsFrom = n.computeGrantsFrom(now)
	}
	return n.grantsFrom
}

func (n *Node) computeGrantsFrom(now Instant) int64 {
	if !n.quorate(now) {
		n.quorateNS = 0
		return now.MonoNS + int64(100*time.Millisecond)
	}
	if n.quorateNS == 0 {
		n.quorateNS = now.MonoNS
	}
	away, waits := n.absent(now)
	if !away && !waits && n.transferred() {
		// Every node follows this term and has sent all that it knows. The hold-down is over, whoever joins now.
		n.quorateNS = min(n.quorateNS, now.MonoNS-int64(HoldDown))
	}
	opens := n.quorateNS + int64(HoldDown)
	// Nodes that are absent have fenced themselves by then. While a copy of each table is left, it says what
	// every node holds.
	if away && (len(n.term.CompleteOwners) == 0 || n.tablesLost()) {
		opens = max(opens, n.quorateNS+int64(FenceDown))
	}
	// Once this node grants, it goes on: a node that comes back later has been fenced in the meantime, and
	// what it held is in the allocation tables.
	if n.completeEpoch != n.epoch && (waits || !n.transferred()) {
		opens = max(opens, now.MonoNS+int64(100*time.Millisecond))
	}
	if opens <= now.MonoNS && n.completeEpoch != n.epoch {
		n.completeEpoch = n.epoch
		if n.allUseWitnesses() {
			n.witnessedEpoch = n.epoch
		}
		n.noteLoss(now)
	}
	return opens
}

// absent reports whether a node is away that may hold tokens, and whether a node in touch has not yet sent
// all that it knows.
func (n *Node) absent(now Instant) (away, waits bool) {
	for _, p := range n.peers {
		switch {
		case p.epoch == n.epoch && p.transferred == n.epoch:
		case now.MonoNS-p.anyNS < int64(QuorumFor):
			waits = true
		default:
			away = true
		}
	}
	for _, v := range n.remainingVoters(n.term.Voters) {
		if !slices.Contains(n.memberNodes(), v) && now.MonoNS-n.lastSeen(v) < int64(time.Minute) {
			away = true
		}
	}
	return away || n.wasPartitioned(now, time.Minute), waits
}

// Dispatch sends takes to the owners of their keys.
func (n *Node) Dispatch(now Instant) {
	n.askAgain(now)
	if !n.ownersRule() {
		return
	}
	var takes batches
	for range 4 * itemsEach {
		h := n.pop()
		if h == nil {
			break
		}
		var t core.Take
		t, now = n.nextTake(now, h) // a take to this node itself is served as of that moment
		h.inFlight, h.request = true, &openTake{Take: t, sentNS: now.MonoNS}
		n.takesInFlight.push(h)
		owner, _ := place(n.term.Owners, h.key)
		if t.Want != core.ReportOnly && owner != n.o.Self {
			h.request.againNS = now.MonoNS + int64(resendWait)
			n.resends.push(h)
		}
		takes.add(owner, Item{Key: h.key, Limit: h.limit(), Take: t})
	}
	for _, m := range n.term.Owners {
		for items := range slices.Chunk(takes[m], itemsEach) {
			if m == n.o.Self {
				n.serve(now, m, &Message{Kind: MsgTake, Epoch: n.epoch, Items: items})
			} else {
				n.send(m, Message{Kind: MsgTake, Items: items})
			}
		}
	}
}

// resendTakes repeats takes that got no reply.
func (n *Node) resendTakes(now Instant) {
	for !n.takesInFlight.empty() {
		h := n.takesInFlight.items[n.takesInFlight.head]
		if h.request != nil && now.MonoNS-h.request.sentNS < int64(askAgain) {
			return
		}
		n.takesInFlight.pop()
		if h.request != nil {
			h.inFlight, h.request = false, nil
			n.push(h, h.askedMS != 0)
		}
	}
}

// Receive processes a message from another member. It checks whether the member may send it: only the owner
// of a key in this epoch grants its tokens.
func (n *Node) Receive(now Instant, from Member, m *Message) { n.receive(now, from, 0, m) }

// receive is Receive for a message that came through via, or directly when via is 0.
func (n *Node) receive(now Instant, from, via Member, m *Message) {
	if from == n.o.Self || !slices.Contains(n.members, from) {
		return
	}
	switch m.Kind {
	case MsgPing, MsgPong:
		n.receivePing(now, from, via, m)
	case MsgRelay:
		n.receiveRelay(now, from, m)
	case MsgTerm:
		if m.Term != nil {
			n.receiveTerm(now, *m.Term)
		}
	case MsgTake:
		n.serve(now, from, m)
	case MsgGrant:
		if !n.ownersRule() || m.Epoch != n.epoch {
			return
		}
		for i := range m.Items {
			it := &m.Items[i]
			h := n.leases.get(it.Key)
			if top := rank(n.term.Owners, it.Key); h != nil && slices.Contains(top[:], from) {
				n.receiveReply(now, h, it.Reply)
			}
		}
	case MsgCopy:
		if m.Epoch == n.epoch && n.ownersRule() {
			n.receiveCopies(now, from, m)
		} else if m.Epoch == n.epoch {
			n.confirmCopies(now, from, m)
		}
	case MsgCopied:
		n.copyConfirmed(from, m)
	case MsgRecall:
		n.recalled(now, m)
	case MsgSnap:
		n.receiveTransfer(now, from, m)
	case MsgSnapped:
		n.transferConfirmed(from, m)
	}
}

// receiveTerm processes a term that another node has sent.
func (n *Node) receiveTerm(now Instant, d Term) {
	switch {
	case d.Epoch > n.epoch, d.Epoch == n.epoch && n.term.Epoch != n.epoch:
		n.follow(now, d)
	case d.Epoch == n.epoch && d.By == ByRedis && !slices.Equal(d.Voters, n.term.Voters):
		n.term = d // Redis still keeps the allocation tables, with other voters
	}
}

// receiveReply processes a reply of an owner, unless it is to an earlier take.
func (n *Node) receiveReply(now Instant, h *lease, r core.Reply) {
	if !h.inFlight || h.request == nil || r.Seq != h.request.Seq || r.To != h.request.From {
		// Late or repeated. The next reply contains what this one grants.
		return
	}
	n.answered(now, h, r, h.request.Want)
}

// tableOf returns the allocation table of a key, and makes it if there is none.
func (n *Node) tableOf(now Instant, k Key, l Limit) *keyTable {
	b := n.tables.get(k)
	if b == nil {
		b = &keyTable{key: k}
		b.setLimit(l)
		if n.transferAt == len(n.tables.list) {
			n.transferAt++ // what comes later, other nodes have as well
		}
		n.tables.add(b)
	}
	if l.Version >= b.limit().Version && l != b.limit() {
		if l.Tick() != b.limit().Tick() {
			b.table.Rescale(b.limit().Stamp(now), l.Stamp(now), int64(b.limit().Tick()), int64(l.Tick()))
		}
		b.setLimit(l)
	}
	b.table.Epoch = n.epoch
	b.table.Lenient = n.o.Available
	return b
}

// dead reports whether an incarnation certainly no longer spends. Its fence counts from an answer of ours, so
// what matters is when we last heard of it, or that it has left.
func (n *Node) dead(now Instant, r core.Incarnation) bool {
	if r == n.self {
		return false
	}
	if slices.Contains(n.left, nodeOf(r)) && !slices.Contains(n.memberNodes(), nodeOf(r)) {
		return true
	}
	if n.o.Available && n.replaced(now, r) {
		return true
	}
	return now.MonoNS-max(n.heard[r], n.epochNS) > int64(ReclaimAfter)
}

// replaced reports whether the same node has a newer incarnation, and this one had time to send its last
// takes.
func (n *Node) replaced(now Instant, r core.Incarnation) bool {
	if now.MonoNS-n.heard[r] < int64(QuorumFor) {
		return false
	}
	if nodeOf(r) == nodeOf(n.o.Self) {
		return true
	}
	for _, p := range n.peers {
		if nodeOf(p.incarnation) == nodeOf(r) && p.incarnation != r && n.heard[p.incarnation] > n.heard[r] {
			return true
		}
	}
	return false
}

// serve answers takes for keys that this node owns.
func (n *Node) serve(now Instant, from Member, m *Message) {
	if !n.ownersRule() || m.Epoch > n.epoch {
		return
	}
	if m.Epoch < n.epoch {
		d := n.term
		n.send(from, Message{Kind: MsgTerm, Term: &d})
		return
	}
	dead := func(r core.Incarnation) bool { return n.dead(now, r) }
	var replies []Item
	var copies batches
	for i := range m.Items {
		it := &m.Items[i]
		owner, replica := place(n.term.Owners, it.Key)
		if owner != n.o.Self {
			continue
		}
		b := n.tableOf(now, it.Key, it.Limit)
		n.heard[it.Take.From] = now.MonoNS // a new incarnation may ask before its first ping arrives
		tick, l := b.limit().Stamp(now), b.limit().core(now)
		b.table.Closed = 0
		if wait := n.grantsFromNS(now) - now.MonoNS; wait > 0 {
			b.table.Closed = core.Stamp(wait/int64(b.limit().Tick()) + 1)
		}
		if b.table.Closed == 0 && b.countedFreeIn != n.epoch && !n.o.Available {
			b.countedFreeIn = n.epoch
			atNS := n.forgottenNS(now, it.Key, b.limit().Window)
			if n.wasPartitioned(now, b.limit().Window) {
				atNS = now.MonoNS
			}
			if atNS != 0 {
				b.table.Expire(tick, l)
				b.table.CountFreeAsUsed(tick-core.Stamp((now.MonoNS-atNS)/int64(b.limit().Tick())), l, core.MaxRuns)
			}
		}
		b.table.Dead = dead
		r, ok := b.table.Serve(tick, l, it.Take, core.MaxRuns)
		b.table.Dead = nil // it is needed only here, and there may be millions of tables
		if !ok {
			continue
		}
		if replica == 0 || r.Verdict > core.Closed {
			replies = append(replies, Item{Key: it.Key, Reply: r})
			continue
		}
		// The replica must have a grant before the asking node hears of it. If this node dies, the replica
		// must not grant the same tokens again. So the replica sends the reply, which also saves a message.
		c := Item{Key: it.Key, Limit: b.limit(), Take: it.Take, Reply: r}
		if n.o.Available {
			c.Take = b.table.TakeOf(tick, l, it.Take.From) // an earlier copy may have got lost
		}
		if n.o.Available && b.table.Closed == 0 {
			// This node replies at once. Not so while nodes present their rows: no other copy may follow.
			replies, c.Reply.To = append(replies, Item{Key: it.Key, Reply: r}), 0
		}
		copies.add(replica, c)
	}
	n.sendCopies(copies)
	n.reply(now, from, replies)
}

func (n *Node) reply(now Instant, to Member, items []Item) {
	if len(items) == 0 || to == 0 {
		return
	}
	if to != n.o.Self {
		n.send(to, Message{Kind: MsgGrant, Items: items})
		return
	}
	for _, it := range items {
		if h := n.leases.get(it.Key); h != nil {
			n.receiveReply(now, h, it.Reply)
		}
	}
}

// receiveCopies stores copies of what an owner has done, and passes them on to the witness, or sends the owner's
// replies to the node that asked.
func (n *Node) receiveCopies(now Instant, from Member, m *Message) {
	var replies []Item
	var onward batches
	for _, it := range m.Items {
		top := rank(n.term.Owners, it.Key)
		replica := from == top[0] && n.o.Self == top[1]
		if witness := from == top[1] && n.o.Self == top[2]; !replica && !witness {
			continue
		}
		t := it.Take
		t.Row.Granted = max(t.Row.Granted, it.Reply.Granted)
		n.storeCopy(now, it.Key, it.Limit, t)
		if replica && n.term.Witnessed {
			onward.add(top[2], it)
		} else if it.Reply.To != 0 {
			replies = append(replies, Item{Key: it.Key, Reply: it.Reply})
		}
	}
	n.sendCopies(onward)
	if len(replies) > 0 {
		n.reply(now, n.memberOf(replies[0].Reply.To), replies) // all takes of a message are from one node
	}
}

// batches are items by their receiver.
type batches map[Member][]Item

func (b *batches) add(to Member, it Item) {
	if *b == nil {
		*b = batches{}
	}
	(*b)[to] = append((*b)[to], it)
}

// sendCopies sends copies to owners, in the order of their names.
func (n *Node) sendCopies(copies batches) {
	for _, m := range n.term.Owners {
		if items := copies[m]; items != nil {
			n.send(m, Message{Kind: MsgCopy, Items: items})
		}
	}
}

// memberOf returns the member that spends as an incarnation. When that incarnation is not known yet, it
// returns the member with the same node name; 0: there is none.
func (n *Node) memberOf(r core.Incarnation) (m Member) {
	for _, m2 := range n.members {
		if m2 == n.o.Self && r == n.self || n.peers[m2] != nil && n.peers[m2].incarnation == r {
			return m2
		}
		if nodeOf(m2) == nodeOf(r) {
			m = m2
		}
	}
	return m
}

// Overadmission is the greatest excess of used and held tokens over the limit, as a share of the limit, of
// all keys whose allocation tables are here; 0: no limit is exceeded. It is computed every few seconds. In
// the strict mode it is above 0 only after a limit was lowered, for a window at most. In the available mode
// it shows how much more was admitted.
func (n *Node) Overadmission() float64 { return max(n.overadmission[0], n.overadmission[1]) }

// collectGarbage drops empty allocation tables. Each call looks at a few.
func (n *Node) collectGarbage(now Instant) {
	if n.transferAt < len(n.tables.list) {
		return // transfer.go needs the list in its order
	}
	for range min(len(n.tables.list), 16+len(n.tables.list)/256) {
		if n.collectAt++; n.collectAt >= len(n.tables.list) {
			n.collectAt, n.overadmission = 0, [2]float64{0, n.overadmission[0]}
		}
		b := n.tables.list[n.collectAt]
		l := b.limit().core(now)
		empty := b.table.Prune(b.limit().Stamp(now), l)
		b.table.ForgetReplies(b.limit().Stamp(now), l)
		if l.Tokens > 0 {
			n.overadmission[0] = max(n.overadmission[0], float64(-b.table.Pool(l))/float64(l.Tokens))
		}
		if empty {
			n.tables.drop(n.collectAt)
			n.transferAt = min(n.transferAt, len(n.tables.list))
		}
		if len(n.tables.list) == 0 {
			return
		}
	}
}

// sortedPeers yields the peers in the order of their names, so that equal inputs give equal outputs.
func (n *Node) sortedPeers() func(yield func(Member, *peer) bool) {
	return func(yield func(Member, *peer) bool) {
		for _, m := range n.members {
			if p := n.peers[m]; p != nil && !yield(m, p) {
				return
			}
		}
	}
}
