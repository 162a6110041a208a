package lease

import (
	"cmp"
	"slices"
	"time"

	"sluice/limiter/core"
)

// While Redis keeps the allocation tables, nodes have copies of what they have told it (copier.go). When all nodes that
// keep the copies of a key end together, only Redis knows what their incarnations have used, and a quota by the month
// would be full again on the day on which Redis fails. So every process reads the tables of its keys from Redis when it
// has started, and adds what its copies lack. It does so again when an incarnation has ended that reached only Redis,
// and so had no copies.
//
// Redis has one log for all incarnations. Which of its uses are whose is therefore a guess, unless none has left the
// window. Of two equal rows, a table keeps the uses of the first, so a guess would hide the exact copy of another node.
// A node guesses only when no such copy is likely to exist.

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

// RestoreDue reports whether the node should read its tables from Redis now, and pass them to Restore.
func (n *Node) RestoreDue(now Instant) bool {
	if n.restoredNS != 0 && !n.losses.partitionedEnded(n.restoredNS) {
		return false
	}
	return !n.o.Alone && n.Authority() == "redis" && n.Joined() && n.Ready(now)
}

// Restored says that all tables have been read, from a moment on.
func (n *Node) Restored(began Instant) { n.restoredNS = began.MonoNS }

// KeepsCopy reports whether this node keeps a copy of a key's table while Redis is the authority.
func (n *Node) KeepsCopy(k Key) bool {
	owner, replica := place(n.staying(), k)
	return owner == n.o.Self || replica == n.o.Self
}

// Restore adds what Redis has of ended incarnations and this node's copy lacks.
func (n *Node) Restore(now Instant, stored StoredTable) {
	if stored.Limit.Tokens == 0 {
		return
	}
	t := n.tables.of(now, stored.Key, stored.Limit)
	tick, limit := t.at(now)
	t.Expire(tick, limit)

	var behind []lackingRow
	var onTheWay int64
	for _, r := range stored.Rows {
		if r.Incarnation == core.Recorded { // its uses are as old as the row, so they need no guess
			row := core.PortableRow{Incarnation: r.Incarnation, Row: r.Row, Seq: r.Seq}
			row.Uses = []core.Uses{{Age: core.Stamp(r.Silent / t.limit().Tick()), N: r.Row.Used}}
			t.MergeRows(tick, limit, []core.PortableRow{row}, core.MaxRuns)
			continue
		}
		known := t.Row(r.Incarnation)
		uses := max(0, r.Row.Used-known.Used)
		if n.spends(r.Incarnation) {
			onTheWay += uses
		} else if known.Merge(r.Row) != known {
			behind = append(behind, lackingRow{r, uses, known != core.Row{}})
		}
	}
	missing := stored.Used - t.Log.Used()
	switch {
	case stored.hasAllUses():
		missing = stored.Used
	case n.restoredNS == 0 && n.bothCopiesMayBeGone(now):
		missing -= onTheWay
	default:
		behind = slices.DeleteFunc(behind, func(r lackingRow) bool {
			_, partitioned := n.losses.partitionedNS[r.Incarnation]
			return r.uses > 0 && (!partitioned || n.o.Available)
		})
	}
	t.MergeRows(tick, limit, shareOut(behind, stored.Log, missing, t.limit().Tick()), core.MaxRuns)
}

// hasAllUses reports whether the log has all uses of the rows, and keeps them for so long that their ages hardly matter.
// That is so for periods of the calendar.
func (t *StoredTable) hasAllUses() bool {
	var used int64
	for _, r := range t.Rows {
		used += r.Row.Used
	}
	return used <= t.Used && t.Limit.Window > 24*time.Hour
}

// bothCopiesMayBeGone reports whether two nodes were down together when this one started, or hardly any were running.
func (v *view) bothCopiesMayBeGone(now Instant) bool {
	ranThrough := v.nodesWith(func(p *peer) bool { return p.inTouch(now) && !p.startedToo })
	others := len(ranThrough) - 1
	down := len(v.knownNodes()) - len(ranThrough)
	isPredecessor := func(h Heartbeat) bool {
		return nodeOf(h.Incarnation) == nodeOf(v.o.Self) && h.Incarnation != v.incarnation
	}
	if slices.ContainsFunc(v.redis.alive, isPredecessor) {
		down++
	}
	return down >= 2 || others <= 1
}

// lackingRow is a row in Redis that is newer than its copy.
type lackingRow struct {
	StoredRow
	uses     int64 // that the copy lacks, inside the window or not
	isCopied bool  // the copy has an earlier state of it
}

// spends reports whether an incarnation is that of this node or of another member.
func (m *membership) spends(r core.Incarnation) bool {
	return r == m.incarnation || slices.ContainsFunc(m.peers, func(p *peer) bool { return p.incarnation == r })
}

// shareOut returns the rows with n uses of the log between them. Each row gets the youngest uses that can be its own, so
// the sum is right although a single row may not be.
func shareOut(rows []lackingRow, log []StoredRun, n int64, tick time.Duration) (out []core.PortableRow) {
	if len(rows) == 0 {
		return nil
	}
	slices.SortFunc(rows, func(a, b lackingRow) int {
		return cmp.Or(cmp.Compare(a.Silent, b.Silent), cmp.Compare(a.Incarnation, b.Incarnation))
	})
	log = runsBefore(log, rows[0].Silent, n)
	for _, r := range rows {
		var uses []core.Uses
		for left := min(n, r.uses); left > 0 && len(log) > 0; {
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
		if uses == nil && r.isCopied && !r.Reclaimed {
			// The copy must not claim to know these uses, because another node may yet send their ages.
			r.Row.Granted -= r.uses
			r.Row.Used -= r.uses
		}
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
