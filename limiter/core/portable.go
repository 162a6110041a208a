package core

import (
	"cmp"
	"slices"
)

// PortableRow is what a table knows of one incarnation, in a form that another node can merge: with ages instead of
// stamps.
type PortableRow struct {
	Incarnation Incarnation
	Row         Row
	Seq         uint64
	Reclaimed   bool
	// Uses are those inside the window, in fewer runs than the table's log. A row that has none and holds nothing may
	// have one entry without uses, whose age says when its incarnation was last heard of. Otherwise each new copy
	// would keep the row for another window.
	Uses []Uses
}

// Counts reports whether the row holds tokens or has uses inside the window.
func (r *PortableRow) Counts() bool { return r.Row.Held() > 0 || total(r.Uses) > 0 }

// Rows returns what the table knows of the incarnations for which of returns true, or of all when of is nil.
func (g *Table) Rows(now Stamp, l Limit, of func(Incarnation) bool) (rows []PortableRow) {
	g.Prune(now, l)
	wanted := make([]*tableRow, 0, FoldAbove)
	for _, row := range g.rows {
		if !row.stale(now, l) && (of == nil || of(row.incarnation)) {
			wanted = append(wanted, row)
		}
	}
	slices.SortFunc(wanted, func(a, b *tableRow) int { return cmp.Compare(a.incarnation, b.incarnation) })
	rows = slices.Grow(rows, len(wanted))
	for _, row := range wanted {
		rows = append(rows, row.aged(now, l))
	}
	return rows
}

// HasRow reports whether Rows would return any.
func (g *Table) HasRow(now Stamp, l Limit, of func(Incarnation) bool) bool {
	g.Prune(now, l)
	return slices.ContainsFunc(g.rows, func(row *tableRow) bool { return of(row.incarnation) })
}

// aged is portable, with the age of a row that no longer counts.
func (r *tableRow) aged(now Stamp, l Limit) PortableRow {
	p := r.portable(now, l)
	if !p.Counts() {
		p.Uses = []Uses{{Age: age(now, r.seen)}}
	}
	return p
}

// portable returns the row for a node with another clock.
func (r *tableRow) portable(now Stamp, l Limit) PortableRow {
	p := PortableRow{Incarnation: r.incarnation, Row: r.Row, Seq: r.seq, Reclaimed: r.reclaimed}
	r.log.Expire(now, l.Span)
	for _, run := range r.log.Runs() {
		p.Uses = append(p.Uses, Uses{Age: age(now, run.At), N: int64(run.N)})
	}
	return p
}

// MergeRows adds what rows know and the table does not, incarnation by incarnation. Nothing that either
// knows to be used or held is lost, in whatever order the rows of several nodes come.
func (g *Table) MergeRows(now Stamp, l Limit, rows []PortableRow, maxRuns int) {
	g.Expire(now, l)
	for i := range rows {
		r := &rows[i]
		if r.Incarnation == Recorded {
			g.mergeStandIn(now, l, Take{Row: r.Row, Seq: r.Seq, Uses: r.Uses}, maxRuns)
			continue
		}
		row, outdated := g.currentRow(now, l, r.Incarnation, r.Seq)
		if outdated || g.hasFolded(r) {
			continue
		}
		if row == nil {
			row = g.addRow(now, r, maxRuns)
			g.shrinkStandIn(now, l, maxRuns)
		} else {
			g.mergeRow(now, l, row, r, maxRuns)
		}
		g.fold(now, l, row)
	}
}

// addRow adds the row of an incarnation that the table does not know.
func (g *Table) addRow(now Stamp, r *PortableRow, maxRuns int) *tableRow {
	row := g.row(r.Incarnation)
	row.Row = r.Row
	row.seq = r.Seq
	row.reclaimed = r.Reclaimed
	row.seen = now
	if !r.Counts() && len(r.Uses) == 1 {
		row.seen -= r.Uses[0].Age
	}
	g.Held += r.Row.Held()
	for _, u := range r.Uses {
		g.put(row, now+1-u.Age, u.N, maxRuns)
	}
	return row
}

// mergeRow merges the row of an incarnation that both know. In a row that was reclaimed, the held tokens were
// counted as returned (in some stored rows, as used), which the incarnation itself never reported. So two such
// rows, or one and the incarnation's last report, may add up to more than was granted. Granted is then
// raised: too much may count as used, never too little.
func (g *Table) mergeRow(now Stamp, l Limit, row *tableRow, r *PortableRow, maxRuns int) {
	next := row.Merge(r.Row)
	if next.Held() < 0 {
		next.Granted = next.Used + next.Returned
	}
	row.reclaimed = row.reclaimed || r.Reclaimed
	if row.reclaimed {
		// A dead incarnation holds nothing, so the rest counts as used.
		next.Used = next.Granted - next.Returned
	}
	if next.Used != row.Used && !row.writtenOff {
		row.seen = now // if the row went stale before these uses leave the window, another copy would bring them again
	}
	g.merge(now, l, row, Take{Row: next, Uses: r.Uses, Complete: !row.reclaimed}, maxRuns)
	row.writtenOff = row.writtenOff && !row.reclaimed
	row.seq = max(row.seq, r.Seq)
}

// Take is the report that the incarnation itself would send, asking for nothing. It is for an authority that
// does not know the incarnation, when the incarnation can no longer send it.
func (r *PortableRow) Take(termID uint64) Take {
	t := Take{From: r.Incarnation, TermID: termID, Seq: r.Seq, Row: r.Row, Complete: true, Want: ReportOnly}
	if r.Counts() {
		t.Uses = r.Uses
	}
	return t
}

// Coarsen merges uses that are less than step apart under the youngest of their ages. So they stay in the window less
// than step longer, and never shorter.
func (r *PortableRow) Coarsen(step Stamp) {
	var merged []Uses
	var oldest Stamp // the age of the first uses in the last of merged
	for _, u := range r.Uses {
		if last := len(merged) - 1; last >= 0 && oldest-u.Age < step {
			merged[last] = Uses{Age: u.Age, N: merged[last].N + u.N}
			continue
		}
		merged = append(merged, u)
		oldest = u.Age
	}
	r.Uses = merged
}

// TakeOf is what the table knows of an incarnation, as a report that the incarnation would send to an
// authority that does not know it. The receiver needs no earlier message.
func (g *Table) TakeOf(now Stamp, l Limit, from Incarnation) Take {
	r := g.row(from).portable(now, l)
	return r.Take(g.TermID)
}

// Rescale converts the logs to ticks of another length, see Log.Rescale.
func (g *Table) Rescale(now, then Stamp, from, to int64) {
	g.Log.Rescale(now, then, from, to)
	if g.lost != nil {
		g.lost.Rescale(now, then, from, to)
	}
	for _, row := range g.rows {
		row.log.Rescale(now, then, from, to)
		ago := int64(int32(now-row.seen)) * from / to
		row.seen = then - Stamp(int32(ago))
	}
}
