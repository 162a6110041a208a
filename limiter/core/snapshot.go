package core

import (
	"cmp"
	"slices"
)

// Snapshot is what a table knows of some incarnations, in a form that another node can merge: with ages
// instead of stamps.
type Snapshot struct {
	Rows []SnapshotRow
}

// SnapshotRow is one incarnation's part of a Snapshot.
type SnapshotRow struct {
	Incarnation Incarnation
	Row         Row
	Seq         uint64
	Reclaimed   bool
	Uses        []Uses // inside the window, in fewer runs than the table's log
}

// Snapshot returns what the table knows of the incarnations for which of returns true, or of all when of is
// nil.
func (g *Table) Snapshot(now Stamp, l Limit, of func(Incarnation) bool) (s Snapshot) {
	g.Prune(now, l)
	for _, row := range g.rows {
		if of == nil || of(row.incarnation) {
			row.log.Expire(now, l.Span)
			s.Rows = append(s.Rows, SnapshotRow{row.incarnation, row.Row, row.seq, row.reclaimed, ages(now, &row.log)})
		}
	}
	slices.SortFunc(s.Rows, func(a, b SnapshotRow) int { return cmp.Compare(a.Incarnation, b.Incarnation) })
	return s
}

// ages returns the runs of a log with ages instead of stamps, for a node with another clock.
func ages(now Stamp, log *Log) (uses []Uses) {
	for _, r := range log.Runs() {
		uses = append(uses, Uses{Age: age(now, r.At), N: int64(r.N)})
	}
	return uses
}

// MergeSnapshot adds what s knows and the table does not, incarnation by incarnation. Nothing that either
// knows to be used or held is lost, in whatever order the snapshots of several nodes come.
func (g *Table) MergeSnapshot(now Stamp, l Limit, s Snapshot, maxRuns int) {
	g.Expire(now, l)
	for i := range s.Rows {
		r := &s.Rows[i]
		row := g.find(r.Incarnation)
		if row == nil {
			row = g.row(r.Incarnation)
			row.Row, row.seq, row.reclaimed, row.seen = r.Row, r.Seq, r.Reclaimed, now
			g.Held += r.Row.Held()
			for _, u := range r.Uses {
				g.put(row, now+1-u.Age, u.N, maxRuns)
			}
			continue
		}
		g.mergeSnapshotRow(now, l, row, r, maxRuns)
	}
}

// mergeSnapshotRow merges the row of an incarnation that both know. In a row that was reclaimed, the held
// tokens were counted as used or as returned, which the incarnation itself never reported. So two such
// rows, or one and the incarnation's last report, may add up to more than was granted. Granted is then
// raised: too much may count as used, never too little.
func (g *Table) mergeSnapshotRow(now Stamp, l Limit, row *tableRow, r *SnapshotRow, maxRuns int) {
	next := row.Merge(r.Row)
	if next.Held() < 0 {
		next.Granted = next.Used + next.Returned
	}
	if row.reclaimed = row.reclaimed || r.Reclaimed; row.reclaimed {
		// A dead incarnation holds nothing, so the rest counts as used.
		next.Used = next.Granted - next.Returned
	}
	g.merge(now, l, row, Take{Row: next, Uses: r.Uses, Complete: !row.reclaimed}, maxRuns)
	row.seq = max(row.seq, r.Seq)
}

// Take is the report that the incarnation itself would send, asking for nothing. It is for an authority that
// does not know the incarnation, when the incarnation can no longer send it.
func (r *SnapshotRow) Take(epoch uint64) Take {
	return Take{From: r.Incarnation, Epoch: epoch, Seq: r.Seq, Row: r.Row, Uses: r.Uses, Complete: true, Want: ReportOnly}
}

// TakeOf is what the table knows of an incarnation, as a report that the incarnation would send to an
// authority that does not know it. The receiver needs no earlier message.
func (g *Table) TakeOf(now Stamp, l Limit, from Incarnation) Take {
	row := g.row(from)
	row.log.Expire(now, l.Span)
	r := SnapshotRow{row.incarnation, row.Row, row.seq, row.reclaimed, ages(now, &row.log)}
	return r.Take(g.Epoch)
}

// Rescale converts the logs to ticks of another length, see Log.Rescale.
func (g *Table) Rescale(now, then Stamp, from, to int64) {
	g.Log.Rescale(now, then, from, to)
	for _, row := range g.rows {
		row.log.Rescale(now, then, from, to)
		ago := int64(int32(now-row.seen)) * from / to
		row.seen = then - Stamp(int32(ago))
	}
}

// CountFreeAsUsed counts all free tokens as used at that time. An authority does so when it lacks the
// allocation table of then and cannot get it, so that it does not know what is free.
func (g *Table) CountFreeAsUsed(at Stamp, l Limit, maxRuns int) {
	if p := g.Pool(l); p > 0 {
		g.Log.Put(at+1, uint32(p), maxRuns)
	}
}
