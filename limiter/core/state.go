package core

import "errors"

// State is everything that a table knows, for a process that goes on with it on the same clock. It has
// stamps, not ages, and every run. [Table.Rows], which goes to other machines, has less.
type State struct {
	Log  []Run
	Rows []RowState
}

// RowState is one incarnation's part of a State.
type RowState struct {
	Incarnation Incarnation
	Row         Row
	Seq         uint64
	Reply       Reply // to Seq, unless another authority gave it
	Seen        Stamp
	Reclaimed   bool
	Log         []Run
}

// State returns the table's state. The runs are shared with the table, and valid until it changes.
func (g *Table) State() State {
	s := State{Log: g.Log.Runs(), Rows: make([]RowState, 0, len(g.rows))}
	for _, row := range g.rows {
		r := RowState{
			Incarnation: row.incarnation, Row: row.Row, Seq: row.seq, Seen: row.seen, Reclaimed: row.reclaimed,
			Log: row.log.Runs(),
		}
		if row.reply != nil {
			r.Reply = *row.reply
		}
		s.Rows = append(s.Rows, r)
	}
	return s
}

var errState = errors.New("limiter: not the state of an allocation table")

// Restore loads a state into an empty table, and keeps its runs. It returns an error for a state that no
// table can have.
func (g *Table) Restore(s State) error {
	if !rising(s.Log) {
		return errState
	}
	next, held := Table{}, int64(0)
	for i := range s.Rows {
		r := &s.Rows[i]
		if r.Row.Held() < 0 || !rising(r.Log) || next.find(r.Incarnation) != nil {
			return errState
		}
		row := next.row(r.Incarnation)
		row.Row = r.Row
		row.seq = r.Seq
		row.seen = r.Seen
		row.reclaimed = r.Reclaimed
		row.log = LoadLog(r.Log)
		if reply := r.Reply; reply.Seq != 0 {
			row.reply = &reply
		}
		held += r.Row.Held()
		if i >= FoldAbove && row.Held() == 0 && row.reply == nil {
			next.foldAt(i)
		}
	}
	g.Log = LoadLog(s.Log)
	g.Held = held
	g.rows = next.rows
	g.folded = next.folded
	return nil
}

// rising reports whether runs can be those of a log: in the order of their stamps, and none empty.
func rising(runs []Run) bool {
	for i, r := range runs {
		inOrder := i == 0 || runs[i-1].At.Before(r.At)
		if r.N == 0 || !inOrder {
			return false
		}
	}
	return len(runs) <= MaxRuns
}
