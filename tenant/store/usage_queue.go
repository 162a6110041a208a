package store

import (
	"context"
	"iter"
	"math/rand/v2"
	"time"

	"sluice/internal/wait"
	"sluice/telemetry/usage"
)

// drainBatch is how many rows of the queue one transaction takes: three nodes write that many for a part in five
// minutes.
const drainBatch = 200

// usageLock is the first key of PostgreSQL's advisory locks for parts: "slus".
const usageLock = 0x736c7573

// insertQueued begins the statement that adds rows to the queue, whose values come from queueRow.
const (
	insertQueued  = "INSERT INTO usage_queue (export, part, closed, oldest, cells, origins)"
	queueRowWidth = 6
)

// queueRow returns the values of a row of the queue. It has at least one cell.
func queueRow(export string, part, closed int64, cells []usage.Cell) []any {
	oldest := cells[0].Start
	for i := range cells {
		oldest = min(oldest, cells[i].Start)
	}
	return []any{export, part, closed, oldest, usage.Encode(cells), usage.EncodeOrigins(cells)}
}

// enqueue adds cells to the queue of an export. The hours before closed are closed.
func (t *txn) enqueue(export string, closed int64, cells []usage.Cell) {
	var values []any
	for part, some := range byPart(cells) {
		if len(some) > 0 {
			values = append(values, queueRow(export, int64(part), closed, some)...)
		}
	}
	t.insertRows(insertQueued, queueRowWidth, values, "")
}

// drain takes all rows from the queue of an export, and calls f with their cells in the same transaction.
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
			err := s.inTransaction(ctx, func(tx *txn) {
				s.lockPart(tx, p.number)
				cells := s.take(tx, export, p.number)
				if tx.err == nil && len(cells) > 0 {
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

// take deletes some rows of a part from the queue, and returns their cells. The caller has locked the part.
func (s *Store) take(tx *txn, export string, part int64) (cells []usage.Cell) {
	text := s.deleteSome("usage_queue", "export = $1 AND part = $2", drainBatch) + " RETURNING closed, cells, origins"
	for some := range tx.queuedCells(text, export, part) {
		cells = append(cells, some...)
	}
	return cells
}

// queued yields the cells in the queue of an export: all, or with a tenant those of its part. It reuses the slice.
func (t *txn) queued(export, tenant string) iter.Seq[[]usage.Cell] {
	const all = "SELECT closed, cells, origins FROM usage_queue WHERE export = $1"
	if tenant == "" {
		return t.queuedCells(all, export)
	}
	return t.queuedCells(all+" AND part = $2", export, partOf(tenant))
}

// queuedCells yields the cells of each row of the queue that a query returns. It reuses the slice.
func (t *txn) queuedCells(text string, args ...any) iter.Seq[[]usage.Cell] {
	return func(yield func([]usage.Cell) bool) {
		var closed int64 // the hours before it were closed when the row was written
		var encoded, origins []byte
		var cells []usage.Cell
		for range t.rows(text, args, &closed, &encoded, &origins) {
			cells = t.decode(cells[:0], encoded)
			unknown := rand.Uint32() // for a row of an earlier version: it must differ from one with the same numbers
			for i := range cells {
				cells[i].Late = cells[i].Start < closed
				cells[i].Batches = unknown
			}
			if len(origins) > 0 {
				t.failOnFormat(usage.DecodeOrigins(cells, origins))
			}
			if !yield(cells) {
				return
			}
		}
	}
}

// decode appends the cells of a column.
func (t *txn) decode(cells []usage.Cell, encoded []byte) []usage.Cell {
	cells, err := usage.Decode(cells, encoded)
	t.failOnFormat(err)
	return cells
}

func (t *txn) failOnFormat(err error) {
	if err != nil {
		t.fail(&databaseError{err.Error(), nil})
	}
}
