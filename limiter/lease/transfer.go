package lease

import (
	"slices"
	"time"

	"sluice/limiter/core"
)

// When an epoch begins, its authority knows nothing for certain. It learns the rows from two sides.
//
// Every node presents its own rows and uses: see Node.enter. An incarnation that has died or is cut off
// cannot. Its rows are in the allocation tables of earlier owners, in the copies of their replicas, and in
// the copies of what Redis was told. Every node that has such a row sends it to the key's owner and replica,
// and repeats it until they confirm. Then it says in its pings that it has sent all that it knows. Owners
// begin to grant when all nodes in touch have said so. If Redis is the authority, every node that has such a
// row presents it there in the name of the incarnation.
//
// Whether an incarnation presents its rows itself is certain only when it has done so: one that follows the
// epoch may die before. So the other nodes wait until it says so (Message.Presented) or is silent. Only then
// do they send what they know of it.

// transfer has the keys whose rows a member is to get and has not confirmed.
type transfer struct {
	keys   []Key
	sentNS int64
}

// orphanRow is a row to be presented to Redis for an incarnation that cannot present it.
type orphanRow struct {
	key   Key
	limit Limit
	take  core.Take
}

// transferEvery is how often unconfirmed rows are sent again.
const transferEvery = 250 * time.Millisecond

// presentMax is how long nodes in touch have to present their rows before others do it for them. A node that does
// not reach the authority cannot present them.
const presentMax = 4 * time.Second

// hasPresented reports whether an incarnation has presented its rows in this epoch.
func (n *Node) hasPresented(r core.Incarnation) bool {
	if r == n.self {
		return true
	}
	for _, p := range n.peers {
		if p.incarnation == r {
			return p.presented == n.epoch
		}
	}
	return false
}

// awaitsPresenters reports whether a node in touch may yet present its rows itself.
func (n *Node) awaitsPresenters(now Instant) bool {
	since := now.MonoNS - n.epochNS
	for _, p := range n.peers {
		if p.presented != n.epoch && now.MonoNS-p.heardNS < int64(QuorumFor) && since < int64(presentMax) {
			return true
		}
	}
	return false
}

// rowsNotPresented returns the rows of a table that their incarnations have not presented.
func (n *Node) rowsNotPresented(now Instant, b *keyTable) core.Snapshot {
	return b.table.Snapshot(b.limit().Stamp(now), b.limit().core(now), func(r core.Incarnation) bool { return !n.hasPresented(r) })
}

// restartTransfer begins again with the first allocation table, because of a new epoch.
func (n *Node) restartTransfer() {
	n.transferAt = 0
	n.transfers = nil
	n.orphanRows = nil
}

// sendTransfers continues the transfer: it looks at some more tables, and sends rows that are due.
func (n *Node) sendTransfers(now Instant) {
	if n.mustSendLosses() && !n.awaitsPresenters(now) {
		n.lossesSent = n.epoch
		for _, m := range n.term.Owners {
			if m != n.o.Self {
				n.queueTransfer(m, lossesKey)
			}
		}
	}
	if n.transferAt < len(n.tables.list) && !n.awaitsPresenters(now) {
		for range 256 + len(n.tables.list)/64 {
			if n.transferAt >= len(n.tables.list) {
				break
			}
			n.transferTable(now, n.tables.list[n.transferAt])
			n.transferAt++
		}
	}
	for m, s := range n.sortedTransfers() {
		if len(s.keys) == 0 || now.MonoNS-s.sentNS < int64(transferEvery) {
			continue
		}
		s.sentNS = now.MonoNS
		for keys := range slices.Chunk(s.keys[:min(len(s.keys), 64*itemsEach)], itemsEach) {
			var items []Item
			for _, k := range keys {
				if k == lossesKey {
					items = append(items, Item{Key: k, Limit: Limit{Tokens: 1, Window: time.Second}, Snap: n.lossesSnapshot(now)})
				} else if b := n.tables.get(k); b != nil {
					items = append(items, Item{Key: k, Limit: b.limit(), Snap: n.rowsNotPresented(now, b)})
				}
			}
			n.post(Envelope{To: m, Reliable: true, Message: Message{Kind: MsgSnap, Epoch: n.epoch, Items: items}})
		}
	}
}

// transferTable queues the rows of one key that other nodes need.
func (n *Node) transferTable(now Instant, b *keyTable) {
	snap := n.rowsNotPresented(now, b)
	if len(snap.Rows) == 0 {
		return
	}
	if !n.ownersRule() {
		// Other nodes may have the same rows, but this one cannot rely on them.
		for i := range snap.Rows {
			r := &snap.Rows[i]
			if r.Row.Held() > 0 || len(r.Uses) > 0 {
				n.orphanRows = append(n.orphanRows, orphanRow{b.key, b.limit(), r.Take(n.epoch)})
			}
		}
		return
	}
	for _, to := range n.keepers(b.key) {
		if to != 0 && to != n.o.Self {
			n.queueTransfer(to, b.key)
		}
	}
}

func (n *Node) queueTransfer(m Member, k Key) {
	if n.transfers == nil {
		n.transfers = map[Member]*transfer{}
	}
	s := n.transfers[m]
	if s == nil {
		s = &transfer{}
		n.transfers[m] = s
	}
	s.keys = append(s.keys, k)
}

// transferred reports whether this node has sent all that it knows in this epoch.
func (n *Node) transferred() bool {
	if n.presenting > 0 || n.transferAt < len(n.tables.list) || len(n.orphanRows) > 0 || n.orphanRowsInFlight > 0 || n.mustSendLosses() {
		return false
	}
	for _, s := range n.transfers {
		if len(s.keys) > 0 {
			return false
		}
	}
	return true
}

// transferConfirmed removes the keys that a member has confirmed.
func (n *Node) transferConfirmed(from Member, m *Message) {
	s := n.transfers[from]
	if m.Epoch != n.epoch || s == nil {
		return
	}
	had := make(map[Key]bool, len(m.Items))
	for i := range m.Items {
		had[m.Items[i].Key] = true
	}
	s.keys = slices.DeleteFunc(s.keys, func(k Key) bool { return had[k] })
	s.sentNS = 0 // send the rest at once
}

// receiveTransfer merges the rows that another node knows.
func (n *Node) receiveTransfer(now Instant, from Member, m *Message) {
	if m.Epoch != n.epoch || !n.ownersRule() {
		return
	}
	back := make([]Item, 0, len(m.Items))
	for i := range m.Items {
		it := &m.Items[i]
		if it.Key == lossesKey {
			n.learnLosses(now, it.Snap)
		} else if top := rank(n.term.Owners, it.Key); slices.Contains(top[:], n.o.Self) {
			b := n.tableOf(now, it.Key, it.Limit)
			b.table.MergeSnapshot(b.limit().Stamp(now), b.limit().core(now), it.Snap, core.MaxRuns)
		}
		back = append(back, Item{Key: it.Key})
	}
	n.send(from, Message{Kind: MsgSnapped, Items: back})
}

// missingOwners returns the absent ones of Term.CompleteOwners. Each may have known something that nobody
// else knows.
func (n *Node) missingOwners() (owners []Member) {
	for _, m := range n.term.CompleteOwners {
		if p := n.peers[m]; m != n.o.Self && (p == nil || p.transferred != n.epoch) {
			owners = append(owners, m)
		}
	}
	return owners
}

// sortedTransfers yields the transfers in the order of the members' names.
func (n *Node) sortedTransfers() func(yield func(Member, *transfer) bool) {
	return func(yield func(Member, *transfer) bool) {
		for _, m := range n.members {
			if s := n.transfers[m]; s != nil && !yield(m, s) {
				return
			}
		}
	}
}
