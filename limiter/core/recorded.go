package core

import "cmp"

// A table that has fewer uses than Take.Spent counts the rest in the row of Recorded. That row stands in for rows that
// the table lacks. These may be lost, or only late, as when their node starts after the others. So the row remembers how
// much was spent and when, and shrinks as uses from before then arrive. Later uses count in addition.
//
//	Used      the uses that it stands in for, all under the stamp at which they were last found missing
//	Returned  Take.Spent at that time; 0 in a row that 0.7.0 or earlier has stored, which never shrinks
//	Granted   the sum of both, so that the row holds nothing
//	Seq       how often uses were found missing
//
// Because Used can fall, copies of this row do not merge field by field: the newer one replaces the other.

// Recorded is the incarnation whose row has the uses that a table has learnt from Take.Spent. No node has its name.
const Recorded Incarnation = 1

// standIn is the content of the row of Recorded.
type standIn struct {
	uses, spent int64
	seq         uint64
	at          Stamp
}

// replaces reports whether s is a newer copy than old.
func (s standIn) replaces(old standIn) bool {
	if s.spent == 0 && old.spent == 0 {
		return s.uses > old.uses
	}
	return cmp.Or(cmp.Compare(s.spent, old.spent), cmp.Compare(s.seq, old.seq), cmp.Compare(old.uses, s.uses)) > 0
}

// standIn reads the row of Recorded. Without one, it returns the zero value.
func (g *Table) standIn(now Stamp, l Limit) standIn {
	row := g.find(Recorded)
	if row == nil || row.stale(now, l) {
		return standIn{}
	}
	row.log.Expire(now, l.Span)
	at, _ := row.log.Oldest()
	return standIn{uses: row.log.Used(), spent: row.Returned, seq: row.seq, at: at}
}

// replaceStandIn writes the row of Recorded, which has been read as old.
func (g *Table) replaceStandIn(old, next standIn, maxRuns int) {
	g.Log.removeFrom(old.at, old.uses)
	row := g.row(Recorded)
	row.Row = Row{Granted: next.uses + next.spent, Used: next.uses, Returned: next.spent}
	row.seq = next.seq
	row.seen = next.at - 1
	row.log.Clear()
	g.put(row, next.at, next.uses, maxRuns)
}

// countSpent counts as used what the table lacks of so many uses. Held tokens may be unreported uses.
func (g *Table) countSpent(now Stamp, l Limit, spent int64, maxRuns int) {
	lack := spent - g.Log.Used() - g.Held
	if lack <= 0 {
		return
	}
	old := g.standIn(now, l)
	next := standIn{uses: old.uses + lack, spent: max(old.spent, spent), seq: old.seq + 1, at: now + 1}
	g.replaceStandIn(old, next, maxRuns)
}

// mergeStandIn takes another table's row of Recorded, if that is newer.
func (g *Table) mergeStandIn(now Stamp, l Limit, t Take, maxRuns int) {
	next := standIn{uses: total(t.Uses), spent: t.Row.Returned, seq: t.Seq, at: now + 1}
	if len(t.Uses) > 0 {
		next.at -= t.Uses[0].Age
	}
	if old := g.standIn(now, l); next.replaces(old) {
		g.replaceStandIn(old, next, maxRuns)
		g.shrinkStandIn(now, l, maxRuns)
	}
}

// shrinkStandIn takes those uses out of the row of Recorded that other rows have brought.
func (g *Table) shrinkStandIn(now Stamp, l Limit, maxRuns int) {
	old := g.standIn(now, l)
	if old.uses == 0 || old.spent == 0 {
		return
	}
	// A stamp moves forward with each message, so a use that seems less than a second older may be a later one.
	second := l.recent() / 60 // in a cluster, Limit.Recent is a minute
	before := old.at - second
	arrived := g.Log.usedBefore(before)
	if g.lost != nil {
		arrived -= g.lost.usedBefore(before)
	}
	next := old
	next.uses = max(0, old.spent-arrived)
	if next.uses < old.uses {
		g.replaceStandIn(old, next, maxRuns)
	}
}
