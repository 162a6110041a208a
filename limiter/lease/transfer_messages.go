package lease

import (
	"slices"
	"time"

	"sluice/limiter/core"
)

// A table has a row for each process that has used its quota within the window, so the table of a monthly quota grows
// with every deploy. Messages are therefore split by their bytes. They are split only between keys, because a
// confirmation stands for all rows of its key.

// maxMessageBytes is the size that no encoded message exceeds, also inside a relay. The cluster carries 1 MiB.
const maxMessageBytes = 1<<20 - 64

const (
	// messageBytes bounds a message with several keys.
	messageBytes = 256 << 10
	// keyBytes and keyItems bound what is sent of one key. Earlier versions read at most maxItems items, each with at most
	// maxNames rows.
	keyBytes = maxMessageBytes - 64
	keyItems = maxItems - itemsEach

	// roundKeys and roundBytes bound what is sent to a member before it confirms it: see roundDue. The cluster's queue
	// for a member has room for twice these bytes.
	roundKeys  = 3 * itemsEach
	roundBytes = 4 << 20
)

// sendRound sends a member the rows of the first keys that it has not confirmed. While Redis is the authority, they are
// whole tables (see departure.go), which earlier versions get as copies, with an item for each row.
func (t *transfer) sendRound(now Instant, to Member, u *unconfirmedKeys) {
	m := Message{Kind: MsgCopy, TermID: t.view.termID}
	if p := t.view.peer(to); t.view.ownersRule() || (p != nil && p.knowsFolds) {
		m.Kind = MsgRows
	}
	var gone []Item // keys of which there is nothing to send any more
	size, total := 0, 0
	flush := func() {
		if len(m.Items) > 0 {
			t.view.post(Envelope{To: to, Reliable: true, Message: m})
		}
		m.Items, size = nil, 0
	}
	for u.sent = 0; u.sent < min(len(u.keys), roundKeys<<u.grown) && total < roundBytes; u.sent++ {
		key := u.keys[u.sent]
		items, bytes := t.itemsOf(now, m.Kind, key)
		if len(items) == 0 {
			gone = append(gone, Item{Key: key})
			continue
		}
		if len(m.Items) >= itemsEach || size+bytes > messageBytes {
			flush()
		}
		m.Items = append(m.Items, items...)
		size += bytes
		total += bytes
	}
	flush()
	if len(gone) > 0 {
		t.confirmed(to, gone)
	}
}

// itemsOf returns what a message of this kind says about a key, and the size of a message that has only that.
func (t *transfer) itemsOf(now Instant, kind MessageKind, key Key) (items []Item, bytes int) {
	if key == lossesKey {
		valid := Limit{Tokens: 1, Window: time.Second} // receivers read no item without a limit
		return t.encode(MsgRows, key, valid, t.losses.rows(now))
	}
	k := t.tables.get(key)
	if k == nil {
		return nil, 0
	}
	wanted := t.view.unpresented
	if !t.view.ownersRule() {
		wanted = nil // all
	}
	rows := k.rows(now, wanted)
	items, bytes = t.encode(kind, key, k.limit(), rows)
	if len(items) <= keyItems && bytes <= keyBytes {
		return items, bytes
	}

	// The receiver gets only some of the rows. In the strict mode, it must not take the others' tokens for free ones.
	t.tooLarge = append(t.tooLarge, TooLarge{Limit: k.limit(), Rows: len(rows)})
	if !t.o.Available {
		k.HoldAll(k.at(now))
		t.tables.journal.tableChanged(k)
		rows = k.rows(now, wanted) // the row of core.Unsent is among the first, because they are sorted
	}
	for count := len(rows); ; count -= count / 8 {
		items, bytes = t.encode(kind, key, k.limit(), rows[:count])
		if len(items) <= keyItems && bytes <= keyBytes {
			return items, bytes
		}
	}
}

// encode returns rows as the items of a message of this kind, and the size of that message.
func (t *transfer) encode(kind MessageKind, key Key, limit Limit, rows []core.PortableRow) (items []Item, bytes int) {
	if kind == MsgRows {
		for part := range slices.Chunk(rows, maxNames) {
			items = append(items, Item{Key: key, Limit: limit, Rows: part})
		}
	} else {
		for _, r := range rows {
			items = append(items, copyItem(key, limit, r.Take(t.view.termID)))
		}
	}
	m := Message{Kind: kind, TermID: t.view.termID, Items: items}
	t.encoded = m.Append(t.encoded[:0])
	return items, len(t.encoded)
}

// TooLarge describes a quota whose table does not fit into a message.
type TooLarge struct {
	Limit Limit
	Rows  int
}

// TooLarge returns the quotas of which only a part could be sent to another node since the last call.
func (n *Node) TooLarge() []TooLarge {
	list := n.transfer.tooLarge
	n.transfer.tooLarge = nil
	return list
}
