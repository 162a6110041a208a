package lease

import (
	"cmp"
	"slices"
	"time"

	"sluice/limiter/core"
)

// While Redis keeps the allocation tables, nodes have copies of what they have told it (copier.go). When all nodes that
// keep the copies of a key end together, only Redis knows what their incarnations have used, and a quota by the month
// would be full again on the day on which Redis fails. So every process reads the tables of its keys from Redis once,
// and adds the rows that its copies lack.

// StoredTable is an allocation table as Redis has it.
type StoredTable struct {
	Key        Key
	Limit      Limit
	Held, Used int64
	Log        []StoredRun // inside the window, oldest first
	Rows       []StoredRow
}

// StoredRun is N uses, none of them younger than Age.
type StoredRun struct {
	Age time.Duration
	N   int64
}

// StoredRow is the row of one incarnation, whose last take came Silent ago.
type StoredRow struct {
	Incarnation core.Incarnation
	Row         core.Row
	Seq         uint64
	Silent      time.Duration
	Reclaimed   bool
}

// Allocations returns the table in the form for operators.
func (t *StoredTable) Allocations() Allocations {
	a := Allocations{Authority: "redis", Known: t.Limit.Tokens > 0, Nodes: []Allocation{}}
	a.Limit = t.Limit.Tokens
	a.Used, a.Held = t.Used, t.Held
	for _, r := range t.Rows {
		a.Nodes = append(a.Nodes, Allocation{uint64(r.Incarnation), r.Row.Held(), r.Row.Used, r.Reclaimed})
	}
	slices.SortFunc(a.Nodes, func(a, b Allocation) int { return cmp.Compare(a.Incarnation, b.Incarnation) })
	return a
}

// MayRestore reports whether Redis grants, and this node knows of which keys it keeps copies.
func (n *Node) MayRestore(now Instant) bool {
	return !n.o.Alone && n.Authority() == "redis" && n.Joined() && n.Ready(now)
}

// KeepsCopy reports whether this node keeps a copy of a key's table while Redis is the authority.
func (n *Node) KeepsCopy(k Key) bool {
	owner, replica := place(n.staying(), k)
	return owner == n.o.Self || replica == n.o.Self
}

// Restore adds the rows of ended incarnations that Redis has and this node's copy lacks.
func (n *Node) Restore(now Instant, stored StoredTable) {
	if stored.Limit.Tokens == 0 {
		return
	}
	t := n.tables.of(now, stored.Key, stored.Limit)
	tick, limit := t.at(now)
	t.Expire(tick, limit)

	var unknown []StoredRow
	missing := stored.Used - t.Log.Used()
	for _, r := range stored.Rows {
		known := t.Row(r.Incarnation)
		if known == (core.Row{}) && !n.spends(r.Incarnation) {
			unknown = append(unknown, r)
		} else {
			missing -= max(0, r.Row.Used-known.Used) // their copies are on the way
		}
	}
	t.MergeRows(tick, limit, shareOut(unknown, stored.Log, missing, t.limit().Tick()), core.MaxRuns)
}

// spends reports whether an incarnation is that of this node or of another member.
func (m *membership) spends(r core.Incarnation) bool {
	return r == m.incarnation || slices.ContainsFunc(m.peers, func(p *peer) bool { return p.incarnation == r })
}

// shareOut returns the rows with n uses of the log between them. Redis has one log for all incarnations. So each row
// gets the youngest uses that can be its own, and the sum is right although a single row may not be.
func shareOut(rows []StoredRow, log []StoredRun, n int64, tick time.Duration) (out []core.PortableRow) {
	if len(rows) == 0 {
		return nil
	}
	slices.SortFunc(rows, func(a, b StoredRow) int {
		return cmp.Or(cmp.Compare(a.Silent, b.Silent), cmp.Compare(a.Incarnation, b.Incarnation))
	})
	log = runsBefore(log, rows[0].Silent, n)
	for _, r := range rows {
		var uses []core.Uses
		for left := min(n, r.Row.Used); left > 0 && len(log) > 0; {
			youngest := &log[len(log)-1]
			taken := min(left, youngest.N)
			uses = append(uses, core.Uses{Age: core.Stamp(youngest.Age / tick), N: taken})
			left -= taken
			n -= taken
			youngest.N -= taken
			if youngest.N == 0 {
				log = log[:len(log)-1]
			}
		}
		slices.Reverse(uses)
		out = append(out, core.PortableRow{
			Incarnation: r.Incarnation, Row: r.Row, Seq: r.Seq, Reclaimed: r.Reclaimed, Uses: uses,
		})
	}
	return out
}

// runsBefore returns a copy of the runs that are older than age. It adds younger ones until they have n uses, because
// merging moves uses to later runs.
func runsBefore(log []StoredRun, age time.Duration, n int64) []StoredRun {
	end := 0
	for ; end < len(log) && (log[end].Age > age || n > 0); end++ {
		n -= log[end].N
	}
	return slices.Clone(log[:end])
}
