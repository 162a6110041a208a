package core

import "slices"

// A node forgets a key that it has not used for more than a window, and counts from 0 again when the key comes back. By
// then its row is stale at the authority. But a table that has missed the last takes still says that the node holds
// tokens: that of an earlier owner, or of a Redis that was away. Merged with the new row, it would hide uses, and never
// agree with the node. So the new holder skips many sequence numbers, by which each table tells the two rows apart.

// RestartGap is the number of sequence numbers that it skips. No holder sends so many takes within a window. take.lua
// has the same number.
const RestartGap = 1 << 28

// NewHolder returns a holder that holds nothing. seq is at least the SeqAfter of each holder that the incarnation has had
// for the key.
func NewHolder(self Incarnation, termID, seq uint64) Holder {
	return Holder{Self: self, TermID: termID, seq: seq}
}

// SeqAfter is the sequence number for a holder that takes the place of h, which holds nothing and has no uses left.
func (h *Holder) SeqAfter() uint64 { return h.seq + RestartGap }

// currentRow returns the row to which a message of an incarnation with this sequence number adds, or nil. It drops a row
// that is stale or from before a restart of the count. outdated says that the message is from before one.
func (g *Table) currentRow(now Stamp, l Limit, from Incarnation, seq uint64) (_ *tableRow, outdated bool) {
	row := g.find(from)
	if row == nil {
		return nil, false
	}
	if row.stale(now, l) || seq >= row.seq+RestartGap {
		g.drop(row)
		return nil, false
	}
	return row, row.seq >= seq+RestartGap
}

// DropSilent drops the rows that hold tokens and have been silent for so many ticks.
func (g *Table) DropSilent(now, silent Stamp) {
	for i := len(g.rows) - 1; i >= int(g.folded); i-- {
		if row := g.rows[i]; row.Held() > 0 && !now.Before(row.seen+silent) {
			g.drop(row)
		}
	}
}

// drop removes a row, and frees its tokens.
func (g *Table) drop(row *tableRow) {
	g.Return(row.Held())
	g.unfold(row)
	g.rows = slices.DeleteFunc(g.rows, func(r *tableRow) bool { return r == row })
}
