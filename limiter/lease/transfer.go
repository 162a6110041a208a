package lease

import (
	"slices"
	"time"

	"sluice/limiter/core"
)

// transfer brings the authority of a new term up to date. That knows nothing for certain, and learns the rows from
// two sides.
//
// Every node presents its own rows and uses: see holder.present. An incarnation that has died or is cut off
// cannot. Its rows are in the allocation tables of earlier owners, in the copies of their replicas, and in
// the copies of what Redis was told. Every node that has such a row sends it to the key's owner and replica,
// and repeats it until they confirm. Then it says in its pings that it has sent all that it knows. Owners
// begin to grant when all nodes in touch have said so. If Redis is the authority, every node that has such a
// row presents it there in the name of the incarnation.
//
// Whether an incarnation presents its rows itself is certain only when it has done so: one that follows the
// term may die before. So the other nodes wait until it says so (Message.Presented) or is silent. Only then
// do they send what they know of it.
type transfer struct {
	o      *Options
	view   *view
	holder *holder
	tables *tables
	losses *losses

	unconfirmed     map[Member]*unconfirmedKeys
	lossesSent      uint64 // the term whose owners get the losses, or have them
	orphans         []Item // takes to be presented to Redis for incarnations that cannot present them
	orphansInFlight int

	presentedTo Term // the last term, if its owners are those to which the leases were presented

	left      int   // rows and tables at the last tick
	shrankNS  int64 // when they last became fewer
	advancing bool  // some are left, and that was within QuorumFor

	tooLarge []TooLarge // see Node.TooLarge
	encoded  []byte     // reused to measure messages
}

// unconfirmedKeys are the keys whose rows a member is to get and has not confirmed.
type unconfirmedKeys struct {
	keys    []Key
	sent    int // so many of them, from the start, have been sent
	sentNS  int64
	backoff int // doublings of transferEvery
	grown   int // doublings of roundKeys
}

// roundDue reports whether a round is to be sent now: the next one, or the last one again. Rounds grow while they are
// confirmed in time.
func (u *unconfirmedKeys) roundDue(now Instant, roundTrip time.Duration) bool {
	took := now.since(u.sentNS) - roundTrip
	switch {
	case len(u.keys) == 0, u.sent > 0 && took < transferEvery<<u.backoff:
		return false
	case u.sent > 0:
		u.backoff = min(u.backoff+1, maxDoublings)
	case took < lostAfter:
		u.backoff, u.grown = 0, min(u.grown+1, maxDoublings)
	default:
		u.grown = max(0, u.grown-1)
	}
	u.sentNS = now.MonoNS
	return true
}

// progress is how far a node is with the transfer of a term.
type progress struct{ presenting, presented, transferred, complete bool }

const (
	transferEvery = 250 * time.Millisecond // how often unconfirmed rows are sent again
	maxDoublings  = 3                      // of that time, and of a round
	// presentMax is how long nodes in touch have to present their rows before others do it for them, unless they say
	// that they get on with it. A node that does not reach the authority cannot present them.
	presentMax = 4 * time.Second
	// manyRows is the number of rows above which they have far more runs than the log in Redis can keep. Its script
	// takes long to merge them, and a Redis that is late counts as down, so the node merges them before.
	manyRows = 16
)

// done reports whether this node has sent all that it knows in this term.
func (t *transfer) done() bool {
	for _, u := range t.unconfirmed {
		if len(u.keys) > 0 {
			return false
		}
	}
	return t.holder.presenting+len(t.orphans)+t.orphansInFlight == 0 && t.tables.transferredTo >= len(t.tables.list) &&
		!t.owesLosses()
}

// backlog is the number of tables that have yet to be sent or confirmed.
func (t *transfer) backlog() int {
	n := len(t.tables.list) - t.tables.transferredTo
	for _, u := range t.unconfirmed {
		n += len(u.keys)
	}
	return n
}

// owesLosses reports whether the other owners have yet to get the losses.
func (t *transfer) owesLosses() bool {
	return t.lossesSent != t.view.termID && t.view.ownersRule() && !t.o.Available &&
		len(t.losses.list)+len(t.losses.partitionedNS) > 0
}

// begin enters a new term, and begins its transfer.
func (t *transfer) begin(now Instant, termID uint64) {
	t.view.enter(now, termID)
	t.restart()
	t.shrankNS, t.advancing = now.MonoNS, true
	before := t.presentedTo
	t.presentedTo = Term{}
	if t.view.ownersRule() {
		t.presentedTo = t.view.term
	}
	sameKeepers := func(k Key) bool { return t.view.ownersRule() && before.keepers(k) == t.view.term.keepers(k) }
	t.holder.present(t.view.term.By == ByOwners, sameKeepers) // a reply of an owner would be of an older term
}

// restart begins again with the first allocation table, because of a new term.
func (t *transfer) restart() {
	t.tables.transferredTo = 0
	t.unconfirmed = nil
	t.orphans = nil
}

// unpresented reports whether an incarnation has not presented its rows in this term.
func (v *view) unpresented(r core.Incarnation) bool {
	i := slices.IndexFunc(v.peers, func(p *peer) bool { return p.incarnation == r })
	return r != v.incarnation && (i < 0 || v.peers[i].presented != v.termID)
}

// noteProgress notes whether the transfer gets on.
func (t *transfer) noteProgress(now Instant) {
	left := t.holder.presenting + len(t.orphans) + t.orphansInFlight + t.backlog()
	raise(&t.shrankNS, now.MonoNS, left < t.left)
	t.left = left
	t.advancing = left > 0 && now.since(t.shrankNS) < QuorumFor
}

// advance continues the transfer: it looks at some more tables, and sends rows that are due.
func (t *transfer) advance(now Instant) {
	t.noteProgress(now)
	if t.view.awaitsRedisIdentity() {
		return
	}
	mayPresent := func(p *peer) bool {
		inTime := t.view.termAge(now) < presentMax || (p.presenting && p.termID == t.view.termID)
		return inTime && p.presented != t.view.termID && !p.released && now.since(p.heardNS) < QuorumFor
	}
	if !slices.ContainsFunc(t.view.peers, mayPresent) {
		if t.owesLosses() {
			t.lossesSent = t.view.termID
			t.queue(lossesKey, t.view.term.Owners)
		}
		rest := t.tables.list[t.tables.transferredTo:]
		for _, k := range rest[:min(len(rest), 256+len(t.tables.list)/16)] {
			t.queueTable(now, k)
			t.tables.transferredTo++
		}
	}
	for _, p := range t.view.peers {
		if u := t.unconfirmed[p.name]; u != nil && u.roundDue(now, t.view.roundTrip) {
			t.sendRound(now, p.name, u)
		}
	}
}

// queueTable queues the rows of one key that their incarnations have not presented.
func (t *transfer) queueTable(now Instant, k *keyTable) {
	if t.o.Available {
		t.releaseEnded(now, k)
	}
	tick, limit := k.at(now)
	if t.view.ownersRule() {
		if k.HasRow(tick, limit, t.view.unpresented) {
			t.queue(k.key, t.view.keepers(k.key))
		}
		return
	}
	// Other nodes may have the same rows, but this one cannot rely on them.
	rows := k.Rows(tick, limit, t.view.unpresented)
	for _, r := range rows {
		if t.redisLacks(r) {
			if len(rows) > manyRows {
				r.Coarsen(limit.Span / core.MaxRuns)
			}
			t.orphans = append(t.orphans, Item{Key: k.key, Limit: k.limit(), Take: r.Take(t.view.termID)})
		}
	}
}

// releaseEnded returns the tokens of incarnations that have ended. A new authority has not seen them die, and would wait
// for ReclaimAfter once more. Redis would even wait for those that were replaced, because it takes the arrival of a row
// for a sign of life.
func (t *transfer) releaseEnded(now Instant, k *keyTable) {
	for _, r := range k.Holders() {
		heardNS, met := t.view.heard[r]
		if !met || t.view.spends(r) {
			continue
		}
		if now.since(heardNS) > ReclaimAfter || (!t.view.ownersRule() && t.view.replaced(now, r)) {
			k.Release(r, 0)
		}
	}
}

// redisLacks reports whether Redis may lack something of a row.
func (t *transfer) redisLacks(r core.PortableRow) bool {
	if slices.Contains(t.view.former.incarnations, r.Incarnation) {
		return true // it may have ended with uses and returns that it had not reported
	}
	matters := r.Counts() || r.Incarnation == core.Recorded // an empty one replaces the old copies of other nodes
	// Presenting all rows would also repair a snapshot, but each start would cost Redis tenants × ended processes.
	return !t.view.sameRedisAsBefore() && matters
}

// queue notes that the others of these members are to get the rows of a key.
func (t *transfer) queue(k Key, members []Member) {
	if t.unconfirmed == nil {
		t.unconfirmed = map[Member]*unconfirmedKeys{}
	}
	for _, m := range members {
		if m == 0 || m == t.o.Self {
			continue
		}
		if t.unconfirmed[m] == nil {
			t.unconfirmed[m] = &unconfirmedKeys{}
		}
		t.unconfirmed[m].keys = append(t.unconfirmed[m].keys, k)
	}
}

// merge merges the rows that another node knows, and confirms them.
func (t *transfer) merge(now Instant, from Member, items []Item) {
	merged := make([]Item, len(items))
	for i, it := range items {
		merged[i].Key = it.Key
		top := rank(t.view.term.Owners, it.Key)
		if it.Key == lossesKey {
			t.losses.learn(now, it.Rows)
		} else if !t.view.ownersRule() || slices.Contains(top[:], t.o.Self) {
			t.tables.merge(now, it)
		}
	}
	t.view.send(from, Message{Kind: MsgMerged, Items: merged})
}

// confirmed removes the keys that a member has confirmed.
func (t *transfer) confirmed(from Member, items []Item) {
	u := t.unconfirmed[from]
	if u == nil {
		return
	}
	had := make(map[Key]bool, len(items))
	for i := range items {
		had[items[i].Key] = true
	}
	// A confirmation for a key that has not been sent is about another message.
	waiting := slices.DeleteFunc(u.keys[:u.sent], func(k Key) bool { return had[k] })
	u.keys = u.keys[u.sent-len(waiting):] // the many that are not sent yet stay in their place
	u.sent = copy(u.keys, waiting)
}
