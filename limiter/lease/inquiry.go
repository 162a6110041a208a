package lease

import (
	"slices"

	"sluice/limiter/core"
)

// inquiries let an owner grant a key that requests wait for, while the nodes still present their other keys.
//
//	owner ── MsgInquiry ──▶ each member that has not sent all that it knows
//	owner ◀─ MsgKnown ───── the rows that it has of the key, its own and those of others; or that it has none
//
// When no node is away and all have answered, the owner knows of this key what it will know when the term is complete.
// Each answer also says that its sender follows the term, so nobody acts for an older authority: see view.
//
// The strict mode does without. It notices that all keepers of a table have died by the owners of the last complete
// term, and so would miss what others had granted before the next one was complete: see losses.
type inquiries struct {
	o        *Options
	view     *view
	tables   *tables
	takeover *takeover
	leases   *keyMap[*lease]

	termID uint64 // of byKey
	byKey  map[Key]*inquiry
	unsent batches
}

type inquiry struct {
	answered []Member
	askedNS  int64
}

// rowsEach bounds the rows in one MsgKnown, so that it fits. A key with more is granted when the term is complete.
const rowsEach = 1024

// possible reports whether the term waits only for rows, and this node has heard from all members.
func (q *inquiries) possible() bool {
	unheard := func(p *peer) bool { return !p.heardFrom }
	return q.o.Available && q.takeover.collects() && !slices.ContainsFunc(q.view.peers, unheard)
}

// settled reports whether all members have said what they know of the key of a take. If they have not and requests
// wait for the take, it asks them: flush must follow.
func (q *inquiries) settled(now Instant, take *Item) bool {
	if q.termID != q.view.termID {
		q.termID, q.byKey = q.view.termID, map[Key]*inquiry{}
	}
	// Most terms are complete before an inquiry would be.
	awaited := take.Take.Want > 0 && q.view.termAge(now) > lostAfter
	one := q.byKey[take.Key]
	if (one == nil && !awaited) || !q.possible() {
		return false
	}
	if one == nil {
		one = &inquiry{askedNS: never}
		q.byKey[take.Key] = one
		q.receive(now, q.o.Self, q.ownRows(now, take.Key))
	}
	settled := true
	due := awaited && now.since(one.askedNS) >= lostAfter+q.view.roundTrip
	for _, p := range q.view.peers {
		if p.released || p.transferred == q.termID || slices.Contains(one.answered, p.name) {
			continue
		}
		settled = false
		if due {
			one.askedNS = now.MonoNS
			q.unsent.add(p.name, Item{Key: take.Key, Limit: take.Limit})
		}
	}
	return settled
}

// flush sends the inquiries of one message of takes.
func (q *inquiries) flush() {
	for _, p := range q.view.peers {
		if items := q.unsent[p.name]; items != nil {
			q.view.send(p.name, Message{Kind: MsgInquiry, Items: items})
		}
	}
	clear(q.unsent)
}

// ownRows returns the rows of this node's incarnations, as one item or none.
func (q *inquiries) ownRows(now Instant, k Key) []Item {
	l := q.leases.get(k)
	if l == nil {
		return nil
	}
	own := Item{Key: k, Limit: l.limit()}
	for _, account := range append(slices.Clip(l.former.all()), &l.account) {
		row := account.PortableSent(l.limit().Stamp(now))
		if l.take != nil && l.take.from == account.Self {
			row.Seq = l.take.seq - 1 // a take in flight must not look as if it had been answered
		}
		if row.Row != (core.Row{}) {
			own.Rows = append(own.Rows, row)
		}
	}
	return []Item{own}
}

// othersRows returns the rows that a transfer would send of a key, as one item or none.
func (q *inquiries) othersRows(now Instant, k Key) []Item {
	t := q.tables.get(k)
	if t == nil {
		return nil
	}
	// A member says itself what it holds. If it holds nothing, it does not correct a copy from an earlier term.
	onlyHolds := func(r core.PortableRow) bool { return len(r.Uses) == 0 && q.view.spends(r.Incarnation) }
	return []Item{{Key: k, Limit: t.limit(), Rows: slices.DeleteFunc(t.rows(now, q.view.unpresented), onlyHolds)}}
}

// answer tells an owner what this node knows of some keys. The owner asks again for those that do not fit.
func (q *inquiries) answer(now Instant, to Member, asked []Item) {
	var known []Item
	room := rowsEach
	for _, it := range asked {
		items := append(q.ownRows(now, it.Key), q.othersRows(now, it.Key)...)
		if len(items) == 0 {
			items = []Item{it} // it has no rows
		}
		rows := 0
		for _, one := range items {
			rows += len(one.Rows)
		}
		if rows <= room {
			room -= rows
			known = append(known, items...)
		}
	}
	q.view.send(to, Message{Kind: MsgKnown, Items: known})
}

// receive merges what a member knows, which may be this node.
func (q *inquiries) receive(now Instant, from Member, known []Item) {
	for _, it := range known {
		one := q.byKey[it.Key]
		if one == nil || q.termID != q.view.termID {
			continue
		}
		if len(it.Rows) > 0 {
			q.tables.merge(now, it)
		}
		if !slices.Contains(one.answered, from) {
			one.answered = append(one.answered, from)
		}
	}
}

// tick forgets the inquiries of a term that is over or complete.
func (q *inquiries) tick() {
	if q.termID != q.view.termID || q.termID == q.takeover.completeTermID {
		q.termID, q.byKey = 0, nil
	}
}
