package lease

import (
	"slices"
	"time"

	"sluice/limiter/core"
)

// Counts are events since the Node was made.
type Counts struct {
	Takes, Reports       uint64 // takes that wanted tokens, and others
	Lives                uint64 // how often the node fenced itself
	Epochs, Claims       uint64
	Reclaimed, Recalls   uint64
	RedisFails, RedisOKs uint64
	Granted, GivenBack   int64 // tokens that authorities granted, and those of them that went back unused
	Lent                 int64 // tokens spent of the node's own share
}

// Counts returns the counters.
func (n *Node) Counts() Counts { return n.counts }

// Leases is the number of keys that the node has a lease of.
func (n *Node) Leases() int { return len(n.leases.list) }

// Tables is the number of keys whose allocation table, or a copy of it, is at this node.
func (n *Node) Tables() int { return len(n.tables.list) }

// Overadmission is the greatest excess of used and held tokens over the limit, as a share of the limit, of
// all keys whose allocation tables are here; 0: no limit is exceeded. It is computed every few seconds. In
// the strict mode it is above 0 only after a limit was lowered, for a window at most. In the available mode
// it shows how much more was admitted.
func (n *Node) Overadmission() float64 { return slices.Max(n.tables.overadmission[:]) }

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
	if t := n.currentTable(k); t != nil {
		rows := t.snapshot(now, nil).Rows
		d.Allocations = &Allocations{Limit: t.limit().Tokens, Used: t.Log.Used(), Held: t.Held, Rows: rows}
	}
	return d
}

// currentTable returns this node's table of a key, or nil. One from an earlier epoch may be far behind.
func (n *Node) currentTable(k Key) *keyTable {
	if !n.ownersRule() || !slices.Contains(n.keepers(k), n.o.Self) {
		return nil
	}
	return n.tables.get(k)
}

// Count is what one node knows of the uses of a key inside its window.
type Count struct {
	Own        int64 `json:"o,omitempty"` // by this node
	Unreported int64 `json:"u,omitempty"` // of these, the ones that the authority may not know
	Table      int64 `json:"t,omitempty"` // by all nodes, as far as reported; 0 also when the table is elsewhere
}

// Count returns what this node knows of the uses of a key.
func (n *Node) Count(now Instant, k Key) (c Count) {
	if l := n.leases.get(k); l != nil {
		l.sync(now)
		c.Own = l.account.Used()
		if c.Unreported = min(c.Own, l.account.Unreported()); l.presenting {
			c.Unreported = 0 // most of them are in the tables of the last epoch
		}
	}
	if t := n.currentTable(k); t != nil {
		t.Expire(t.at(now))
		c.Table = t.Log.Used()
	}
	return c
}

// Own returns how many tokens of a key this node has spent in its present incarnation, reported or not, how
// many of these uses are still inside the window, and how long the oldest of them stays there.
func (n *Node) Own(now Instant, k Key) (spent, window int64, reset time.Duration) {
	l := n.leases.get(k)
	if l == nil {
		return 0, 0, 0
	}
	l.sync(now)
	return l.account.Row().Used, l.account.Used(), l.resetAfter(now)
}
