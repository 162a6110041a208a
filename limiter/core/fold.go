package core

import (
	"cmp"
	"slices"
)

// Each process that has used a quota leaves a row for a window. A table with many rows folds those that hold no tokens:
// it sorts them into the front of its list, where takes and the journal do not look at them, and shortens their logs.
//
// A folded row keeps its name and its numbers, and is opened again when something new is known of it. So copies merge
// as they would without folds. Rows are not added up into one, because a node that does not know which rows the sum
// contains would count those of an old copy a second time.

// FoldAbove is the number of rows up to which a table folds none. take.lua has the same number.
const FoldAbove = 16

// open returns the rows that are not folded. Only these may hold tokens.
func (g *Table) open() []*tableRow { return g.rows[g.folded:] }

// searchFolded returns the position at which the folded row of an incarnation is, or would be.
func (g *Table) searchFolded(from Incarnation) (at int, found bool) {
	return slices.BinarySearchFunc(g.rows[:g.folded], from, func(row *tableRow, from Incarnation) int {
		return cmp.Compare(row.incarnation, from)
	})
}

// fold folds the rows that hold nothing and are not active. reported is a row whose incarnation has not asked for
// tokens, or nil. It is folded at once if many rows are active, as when a new authority learns those of a whole month.
func (g *Table) fold(now Stamp, l Limit, reported *tableRow) {
	if len(g.rows) <= FoldAbove {
		return
	}
	crowded := g.activeHolders(now, l) > FoldAbove
	for i := int(g.folded); i < len(g.rows); i++ {
		row := g.rows[i]
		idle := !row.active(now, l) || (crowded && row == reported)
		if idle && row.Held() == 0 && !row.writtenOff {
			row.log.Expire(now, l.Span)
			row.log.coarsen(l.Span / reportGrain)
			g.foldAt(i)
		}
	}
}

// foldAt folds the open row at a position. The rows after it stay where they are.
func (g *Table) foldAt(i int) {
	row := g.rows[i]
	at, _ := g.searchFolded(row.incarnation)
	copy(g.rows[at+1:], g.rows[at:i])
	g.rows[at] = row
	g.folded++
	row.reply = nil
	row.saved = false
	g.foldSaved = false
}

// unfold opens a row that is about to change.
func (g *Table) unfold(row *tableRow) {
	at, found := g.searchFolded(row.incarnation)
	if !found {
		return
	}
	copy(g.rows[at:], g.rows[at+1:g.folded])
	g.folded--
	g.rows[g.folded] = row
}

// hasFolded reports whether the table has a folded row to which r would add nothing.
func (g *Table) hasFolded(r *PortableRow) bool {
	at, found := g.searchFolded(r.Incarnation)
	if !found {
		return false
	}
	row := g.rows[at]
	return row.Merge(r.Row) == row.Row && r.Seq <= row.seq && (row.reclaimed || !r.Reclaimed)
}

// dropStale drops stale rows. It looks at the folded ones only a thousand times in a window.
func (g *Table) dropStale(now Stamp, l Limit) {
	stale := func(row *tableRow) bool { return row.stale(now, l) }
	open := slices.DeleteFunc(g.open(), stale)
	g.rows = g.rows[:int(g.folded)+len(open)]
	if now-g.swept < l.Span/reportGrain {
		return
	}
	g.swept = now
	g.rows = slices.DeleteFunc(g.rows, stale)
	g.folded = int32(len(g.rows) - len(open))
}

// UnsavedRows is Rows for a journal. It leaves out the folded rows that an earlier call has returned.
func (g *Table) UnsavedRows(now Stamp, l Limit) (rows []PortableRow) {
	g.Prune(now, l)
	first := 0
	if g.foldSaved {
		first = int(g.folded)
	}
	for i := first; i < len(g.rows); i++ {
		if row := g.rows[i]; i >= int(g.folded) || !row.saved {
			rows = append(rows, row.aged(now, l))
			row.saved = true
		}
	}
	g.foldSaved = true
	return rows
}

// Unsave makes UnsavedRows return all rows once more.
func (g *Table) Unsave() {
	for _, row := range g.rows {
		row.saved = false
	}
	g.foldSaved = false
}
