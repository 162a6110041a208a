package lease

import (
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
	// keyBytes bounds what is sent of one key.
	keyBytes = maxMessageBytes - 64

	// roundKeys and roundBytes bound what is sent to a member before it confirms it: see roundDue. The cluster's queue
	// for a member has room for twice these bytes.
	roundKeys  = 3 * itemsEach
	roundBytes = 4 << 20
)

// sendRound sends a member the rows of the first keys that it has not confirmed. While Redis is the authority, they are
// whole tables: see departure.go.
func (t *transfer) sendRound(now Instant, to Member, u *unconfirmedKeys) {
	m := Message{Kind: MsgRows, TermID: t.view.termID}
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
		it, bytes := t.itemOf(now, key)
		if len(it.Rows) == 0 {
			gone = append(gone, Item{Key: key})
			continue
		}
		if len(m.Items) >= itemsEach || size+bytes > messageBytes {
			flush()
		}
		m.Items = append(m.Items, it)
		size += bytes
		total += bytes
	}
	flush()
	if len(gone) > 0 {
		t.confirmed(to, gone)
	}
}

// itemOf returns what a MsgRows says about a key, and the size of a message that has only that.
func (t *transfer) itemOf(now Instant, key Key) (it Item, bytes int) {
	if key == lossesKey {
		valid := Limit{Tokens: 1, Window: time.Second} // receivers read no item without a limit
		return t.encode(key, valid, t.losses.rows(now))
	}
	k := t.tables.get(key)
	if k == nil {
		return Item{}, 0
	}
	wanted := t.view.unpresented
	if !t.view.ownersRule() {
		wanted = nil // all
	}
	rows := k.rows(now, wanted)
	it, bytes = t.encode(key, k.limit(), rows)
	if bytes <= keyBytes {
		return it, bytes
	}

	// The receiver gets only some of the rows. In the strict mode, it must not take the others' tokens for free ones.
	t.tooLarge = append(t.tooLarge, TooLarge{Limit: k.limit(), Rows: len(rows)})
	if !t.o.Available {
		k.HoldAll(k.at(now))
		t.tables.journal.tableChanged(k)
		rows = k.rows(now, wanted) // the row of core.Unsent is among the first, because they are sorted
	}
	for count := len(rows); ; count -= count / 8 {
		it, bytes = t.encode(key, k.limit(), rows[:count])
		if bytes <= keyBytes {
			return it, bytes
		}
	}
}

// encode returns rows as an item, and the size of a message that has only that.
func (t *transfer) encode(key Key, limit Limit, rows []core.PortableRow) (it Item, bytes int) {
	it = Item{Key: key, Limit: limit, Rows: rows}
	m := Message{Kind: MsgRows, TermID: t.view.termID, Items: []Item{it}}
	t.encoded = m.Append(t.encoded[:0])
	return it, len(t.encoded)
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
