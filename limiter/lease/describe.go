package lease

import (
	"slices"
	"time"
)

// Counts are events since the Node was made.
type Counts struct {
	Takes, Reports       uint64 // takes that wanted tokens, and others
	Lives                uint64 // how often the node fenced itself
	Terms                uint64 `json:"Epochs"`
	Claims               uint64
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

// LostQuotas reports whether this node owns quotas whose free tokens are written off, because uses may be unknown.
func (n *Node) LostQuotas() bool { return n.tables.lost != [2]int{} }

// Voters returns the voters of the present term, by the halves of their names that stay the same over restarts. It
// returns nil while the node does not know them.
func (n *Node) Voters() []uint32 {
	if !n.knowsTerm() {
		return nil
	}
	return slices.Clone(n.term.Voters)
}

// Allocations says how many of a key's tokens each node holds, for operators.
type Allocations struct {
	Authority string `json:"authority"` // local, redis, home, none
	// Owner and Replica keep the allocation table while Redis does not; 0 otherwise.
	Owner   uint64 `json:"home,omitempty"`
	Replica uint64 `json:"standby,omitempty"`
	// Known says whether the key has an allocation table that this node can read: at its owner and its
	// replica, or in Redis. Otherwise the fields below are zero.
	Known bool  `json:"known"`
	Limit int64 `json:"limit"`
	// Used is what was used inside the window and reported. Held is the sum of what nodes hold, including
	// unreported uses, and what is written off. Limit - Used - Held is free.
	Used  int64        `json:"used"`
	Held  int64        `json:"held"`
	Nodes []Allocation `json:"nodes"`
}

// Allocation is one incarnation's part.
type Allocation struct {
	Incarnation uint64 `json:"replica"`
	Held        int64  `json:"held"`      // may still be spent, or was spent and not reported yet
	Used        int64  `json:"used"`      // reported since the incarnation began
	Reclaimed   bool   `json:"reclaimed"` // the incarnation is dead, and its tokens were reclaimed
}

// NodeUsage is what one incarnation itself knows of its uses of a key. The allocation table may be behind it.
type NodeUsage struct {
	Incarnation uint64 `json:"replica"`
	Used        int64  `json:"used"`   // since the incarnation began, reported or not
	Window      int64  `json:"window"` // of these, still inside the window
	// Reset is the time until the oldest of them leaves the window. 0: none is inside.
	Reset time.Duration `json:"reset,omitempty"`
}

// AddUnreported adds the uses that an incarnation has and the allocation table lacks, because nodes with
// little traffic report late. It does not matter which of the two is newer.
func (a *Allocations) AddUnreported(o NodeUsage) {
	i := slices.IndexFunc(a.Nodes, func(n Allocation) bool { return n.Incarnation == o.Incarnation })
	if i < 0 {
		if o.Window == 0 {
			return
		}
		i = len(a.Nodes)
		a.Nodes = append(a.Nodes, Allocation{Incarnation: o.Incarnation})
	}
	n := &a.Nodes[i]
	late := min(o.Used-n.Used, o.Window)
	if late <= 0 || n.Reclaimed { // the allocation table already counts what a dead incarnation held
		return
	}
	held := min(late, n.Held)
	n.Used, n.Held = n.Used+late, n.Held-held
	a.Used, a.Held = a.Used+late, a.Held-held
}

// Describe returns who keeps the allocation table of a key, and its content if it is here.
func (n *Node) Describe(now Instant, k Key) Allocations {
	a := Allocations{Authority: n.Authority(), Nodes: []Allocation{}}
	if n.ownersRule() {
		owner, replica := place(n.term.Owners, k)
		a.Owner, a.Replica = uint64(owner), uint64(replica)
	}
	if t := n.currentTable(k); t != nil {
		for _, r := range t.rows(now, nil) {
			a.Nodes = append(a.Nodes, Allocation{uint64(r.Incarnation), r.Row.Held(), r.Row.Used, r.Reclaimed})
		}
		a.Known = true
		a.Limit = t.limit().Tokens
		a.Used = t.Log.Used() - t.Lost()
		a.Held = t.Held + t.Lost()
	}
	return a
}

// currentTable returns this node's table of a key, or nil. One from an earlier term may be far behind.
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
	Unsent     int64 `json:"s,omitempty"` // of these, the ones that it cannot know
	Table      int64 `json:"t,omitempty"` // by all nodes, as far as reported; 0 also when the table is elsewhere
	Lent       int64 `json:"l,omitempty"` // of this node's own share; the authority may not even know them as held
}

// Count returns what this node knows of the uses of a key.
func (n *Node) Count(now Instant, k Key) (c Count) {
	if l := n.leases.get(k); l != nil {
		l.sync(now)
		c.Own = l.account.Used()
		c.Unreported = min(c.Own, l.account.Unreported())
		c.Unsent = min(c.Own, l.account.Unsent())
		if l.share != nil {
			c.Lent = l.share.lent
		}
		if l.presenting {
			c.Unreported = c.Unsent // replies are slow now, so a table probably has the others
		}
	}
	if t := n.currentTable(k); t != nil {
		t.Expire(t.at(now))
		c.Table = t.Log.Used() - t.Lost()
	}
	return c
}

// Own returns what this node has spent of a key in its present incarnation.
func (n *Node) Own(now Instant, k Key) NodeUsage {
	own := NodeUsage{Incarnation: uint64(n.incarnation)}
	if l := n.leases.get(k); l != nil {
		l.sync(now)
		own.Used = l.account.Row().Used
		own.Window = l.account.Used()
		own.Reset = l.resetAfter(now)
	}
	return own
}
