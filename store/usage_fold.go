package store

import (
	"context"
	"iter"
	"maps"
	"math/rand/v2"
	"slices"
	"time"

	"sluice/internal/wait"
	"sluice/telemetry/usage"
)

// Spans of usage_rows.
const (
	spanHour = "h"
	spanDay  = "d"
)

// drainBatch is how many rows of the queue one transaction takes: three nodes write that many for a part in five
// minutes.
const drainBatch = 200

// usageLock is the first key of PostgreSQL's advisory locks for parts: "slus".
const usageLock = 0x736c7573

// FoldUsage moves the queue to the rows of hours and days, which begin as they do in zone, and to the queues of the
// exports. Several nodes may run it at once.
func (s *Store) FoldUsage(ctx context.Context, zone *time.Location) error {
	return s.drain(ctx, toRows, func(tx *txn, part int64, cells []usage.Cell) {
		tx.addToRows(cells, zone)
		tx.exec(`INSERT INTO usage_queue (export, part, closed, cells)
			SELECT name, CAST($1 AS BIGINT), 0, `+s.byDialect("$2", "CAST($2 AS BYTEA)")+` FROM usage_exports`,
			part, usage.Encode(cells))
	})
}

// drain takes all rows from the queue of an export, and calls f with their merged cells in the same transaction.
func (s *Store) drain(ctx context.Context, export string, f func(tx *txn, part int64, cells []usage.Cell)) error {
	type part struct{ number, rows int64 } // rows that are added meanwhile wait for the next call
	waiting, err := query(ctx, s, func(p *part) []any { return []any{&p.number, &p.rows} },
		"SELECT part, COUNT(*) FROM usage_queue WHERE export = $1 GROUP BY part", export)
	if err != nil {
		return err
	}
	// Nodes that drain at the same time begin with different parts, and seldom wait for each other.
	rand.Shuffle(len(waiting), func(i, j int) { waiting[i], waiting[j] = waiting[j], waiting[i] })
	for _, p := range waiting {
		for ; p.rows > 0; p.rows -= drainBatch {
			began := time.Now()
			err := s.inUsageTransaction(ctx, func(tx *txn) {
				if cells := s.take(tx, export, p.number); tx.err == nil && len(cells) > 0 {
					f(tx, p.number, cells)
				}
			})
			if err != nil {
				return err
			}
			s.yield(ctx, time.Since(began))
		}
	}
	return nil
}

// yield pauses after a transaction of SQLite that took so long. Other writers poll for the lock, at most every
// 100 ms, and would not get it between transactions that follow each other at once. Nor would requests get the
// processor, if there is only one.
func (s *Store) yield(ctx context.Context, took time.Duration) {
	if !s.postgres {
		_ = wait.Sleep(ctx, min(took, 110*time.Millisecond)) // the next transaction reports that ctx has ended
	}
}

// lockPart makes other transactions wait that change the rows of the part's tenants. SQLite has only one writer.
func (s *Store) lockPart(tx *txn, part int64) {
	if s.postgres {
		tx.exec("SELECT pg_advisory_xact_lock(CAST($1 AS INT), CAST($2 AS INT))", usageLock, part)
	}
}

// take deletes some rows of a part from the queue, and returns their cells.
func (s *Store) take(tx *txn, export string, part int64) (cells []usage.Cell) {
	s.lockPart(tx, part)
	text := s.deleteSome("usage_queue", "export = $1 AND part = $2", drainBatch) + " RETURNING closed, cells"
	for some := range tx.queuedCells(text, export, part) {
		cells = append(cells, some...)
	}
	return usage.Merge(cells)
}

// queueQuery selects the rows of an export's queue, for queuedCells.
const queueQuery = "SELECT closed, cells FROM usage_queue WHERE export = $1"

// queuedCells yields the cells of each row of the queue that a query returns. It reuses the slice.
func (t *txn) queuedCells(text string, args ...any) iter.Seq[[]usage.Cell] {
	return func(yield func([]usage.Cell) bool) {
		var closed int64 // the hours before it were closed when the row was written
		var encoded []byte
		var cells []usage.Cell
		for range t.rows(text, args, &closed, &encoded) {
			cells = t.decode(cells[:0], encoded)
			for i := range cells {
				cells[i].Late = cells[i].Start < closed
			}
			if !yield(cells) {
				return
			}
		}
	}
}

// rowCells yields the start and the cells of each row of usage_rows that meets a condition. It reuses the slice.
func (t *txn) rowCells(where string, args ...any) iter.Seq2[int64, []usage.Cell] {
	return func(yield func(int64, []usage.Cell) bool) {
		var start int64
		var tenant string
		var encoded []byte
		var cells []usage.Cell
		for range t.rows("SELECT start, tenant, cells FROM usage_rows WHERE "+where, args, &start, &tenant, &encoded) {
			cells = t.decode(cells[:0], encoded)
			for i := range cells {
				cells[i].Tenant = tenant
			}
			if !yield(start, cells) {
				return
			}
		}
	}
}

// decode appends the cells of a column.
func (t *txn) decode(cells []usage.Cell, encoded []byte) []usage.Cell {
	cells, err := usage.Decode(cells, encoded)
	if err != nil {
		t.fail(&databaseError{err.Error(), nil})
		return nil
	}
	return cells
}

// period is an hour or a day.
type period struct {
	span  string
	start int64
}

// addToRows adds cells to the rows of their hours and days. The caller has locked their part.
func (t *txn) addToRows(cells []usage.Cell, zone *time.Location) {
	periodsOf := map[int64][2]period{} // by the start of a cell
	for i := range cells {
		periodsOf[cells[i].Start] = [2]period{}
	}
	for _, start := range slices.Sorted(maps.Keys(periodsOf)) { // all nodes lock the hours in the same order
		hour := usage.HourStart(start, zone)
		periodsOf[start] = [2]period{{spanHour, hour}, {spanDay, t.dayOf(hour, zone)}}
	}
	more := map[period]map[string][]usage.Cell{} // by tenant
	for _, c := range cells {
		tenant, periods := c.Tenant, periodsOf[c.Start]
		c.Tenant, c.Start = "", 0 // the row has them
		for _, p := range periods {
			if more[p] == nil {
				more[p] = map[string][]usage.Cell{}
			}
			more[p][tenant] = append(more[p][tenant], c)
		}
	}
	for p, tenants := range more {
		for some := range slices.Chunk(slices.Sorted(maps.Keys(tenants)), statementRows) {
			t.addToPeriod(p, some, tenants)
		}
	}
}

// dayOf returns the day to which an hour is added. The first node that asks decides it, so that a day is the sum of
// known hours also while the time zone is being changed.
func (t *txn) dayOf(hour int64, zone *time.Location) (day int64) {
	t.exec("INSERT INTO usage_hours (start, day) VALUES ($1, $2) ON CONFLICT (start) DO NOTHING",
		hour, usage.DayStart(hour, zone))
	t.row("SELECT day FROM usage_hours WHERE start = $1", []any{hour}, &day)
	return day
}

// addToPeriod adds the cells of some tenants to their rows of a period.
func (t *txn) addToPeriod(p period, tenants []string, cells map[string][]usage.Cell) {
	args := []any{p.span, p.start}
	for _, tenant := range tenants {
		args = append(args, tenant)
	}
	var tenant string
	var encoded []byte
	text := "SELECT tenant, cells FROM usage_rows WHERE span = $1 AND start = $2 AND tenant IN "
	for range t.rows(text+placeholders(3, len(tenants)), args, &tenant, &encoded) {
		cells[tenant] = t.decode(cells[tenant], encoded)
	}
	values := make([]any, 0, 4*len(tenants))
	for _, tenant := range tenants {
		values = append(values, p.span, p.start, tenant, usage.Encode(usage.Merge(cells[tenant])))
	}
	t.insertRows("INSERT INTO usage_rows (span, start, tenant, cells)", 4, values,
		"ON CONFLICT (span, start, tenant) DO UPDATE SET cells = excluded.cells")
}
