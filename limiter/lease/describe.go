package lease

import (
	"slices"
	"time"

	"sluice/limiter/core"
)

// KeyStatus is what this node knows of a key's allocation table, for operators.
type KeyStatus struct {
	Owner, Replica Member       // 0 while Redis keeps the allocation tables
	Allocations    *Allocations // nil: the table is elsewhere, or the key was never used
}

// Allocations are what an authority knows of a key, for operators.
type Allocations struct {
	Limit      int64
	Used, Held int64
	Rows       []core.SnapshotRow
}

// Describe returns who keeps the allocation table of a key, and its content if it is here.
func (n *Node) Describe(now Instant, k Key) (d KeyStatus) {
	if !n.ownersRule() {
		return d
	}
	d.Owner, d.Replica = place(n.term.Owners, k)
	if b := n.tables.get(k); b != nil && n.keeps(k) {
		l := b.limit().core(now)
		s := b.table.Snapshot(b.limit().Stamp(now), l, nil)
		d.Allocations = &Allocations{Limit: l.Tokens, Used: b.table.Log.Used(), Held: b.table.Held, Rows: s.Rows}
	}
	return d
}

// keeps reports whether this node's table of a key is up to date. One from an earlier epoch may be far behind.
func (n *Node) keeps(k Key) bool {
	keepers := n.keepers(k)
	return n.ownersRule() && slices.Contains(keepers[:], n.o.Self)
}

// Count is what one node knows of the uses of a key inside its window.
type Count struct {
	Own        int64 `json:"o,omitempty"` // by this node
	Unreported int64 `json:"u,omitempty"` // of these, the ones that the authority may not know
	Table      int64 `json:"t,omitempty"` // by all nodes, as far as reported; 0 also when the table is elsewhere
}

// Count returns what this node knows of the uses of a key.
func (n *Node) Count(now Instant, k Key) (c Count) {
	if h := n.leases.get(k); h != nil {
		h.sync(now)
		c.Own = h.holder.Used()
		if c.Unreported = min(c.Own, h.holder.Unreported()); h.presenting {
			c.Unreported = 0 // most of them are in the tables of the last epoch
		}
	}
	if b := n.tables.get(k); b != nil && n.keeps(k) {
		b.table.Expire(b.limit().Stamp(now), b.limit().core(now))
		c.Table = b.table.Log.Used()
	}
	return c
}

// Own returns how many tokens of a key this node has spent in its present incarnation, reported or not, how
// many of these uses are still inside the window, and how long the oldest of them stays there.
func (n *Node) Own(now Instant, k Key) (spent, window int64, reset time.Duration) {
	h := n.leases.get(k)
	if h == nil {
		return 0, 0, 0
	}
	h.sync(now)
	return h.holder.Row().Settled, h.holder.Used(), h.resetAfter(now)
}
