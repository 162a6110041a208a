package store

import (
	"context"
	"database/sql"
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
	return s.drain(ctx, toRows, func(ctx context.Context, tx *sql.Tx, part int64, cells []usage.Cell) error {
		if err := addToRows(ctx, tx, cells, zone); err != nil {
			return err
		}
		_, err := tx.ExecContext(ctx, `INSERT INTO usage_queue (export, part, closed, cells)
			SELECT name, CAST($1 AS BIGINT), 0, `+s.pick("$2", "CAST($2 AS BYTEA)")+` FROM usage_exports`,
			part, usage.Encode(cells))
		return err
	})
}

// drain takes all rows from the queue of an export, and calls f with their merged cells in the same transaction.
func (s *Store) drain(
	ctx context.Context, export string, f func(ctx context.Context, tx *sql.Tx, part int64, cells []usage.Cell) error,
) error {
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
			err := s.inUsageTransaction(ctx, func(ctx context.Context, tx *sql.Tx) error {
				cells, err := s.take(ctx, tx, export, p.number)
				if err != nil || len(cells) == 0 {
					return err
				}
				return f(ctx, tx, p.number, cells)
			})
			if err != nil {
				return err
			}
			s.yield(ctx, time.Since(began))
		}
	}
	return nil
}

// yield lets other writers of SQLite in after a transaction that took so long. They poll for the lock, at most
// every 100 ms, and would not get it between transactions that follow each other at once.
func (s *Store) yield(ctx context.Context, took time.Duration) {
	if !s.postgres && took >= 10*time.Millisecond {
		_ = wait.Sleep(ctx, min(took, 110*time.Millisecond)) // the next transaction reports that ctx has ended
	}
}

// lockPart makes other transactions wait that change the rows of the part's tenants. SQLite has only one writer.
func (s *Store) lockPart(ctx context.Context, tx *sql.Tx, part int64) (err error) {
	if s.postgres {
		_, err = tx.ExecContext(ctx, "SELECT pg_advisory_xact_lock(CAST($1 AS INT), CAST($2 AS INT))", usageLock, part)
	}
	return err
}

// take deletes some rows of a part from the queue, and returns their cells.
func (s *Store) take(ctx context.Context, tx *sql.Tx, export string, part int64) (cells []usage.Cell, err error) {
	if err := s.lockPart(ctx, tx, part); err != nil {
		return nil, err
	}
	var closed int64
	var encoded []byte
	err = eachRow(ctx, tx,
		s.deleteSome("usage_queue", "export = $1 AND part = $2", drainBatch)+" RETURNING closed, cells",
		[]any{export, part}, []any{&closed, &encoded}, func() (err error) {
			cells, err = decodeQueued(cells, encoded, closed)
			return err
		})
	return usage.Merge(cells), err
}

// decodeQueued appends the cells of a row of the queue, which was written when the hours until closed were closed.
func decodeQueued(cells []usage.Cell, encoded []byte, closed int64) ([]usage.Cell, error) {
	had := len(cells)
	cells, err := decodeCells(cells, encoded)
	for i := had; i < len(cells); i++ {
		cells[i].Late = cells[i].Start < closed
	}
	return cells, err
}

func decodeCells(cells []usage.Cell, encoded []byte) ([]usage.Cell, error) {
	cells, err := usage.Decode(cells, encoded)
	if err != nil {
		return nil, &databaseError{err.Error(), nil}
	}
	return cells, nil
}

// period is an hour or a day.
type period struct {
	span  string
	start int64
}

// addToRows adds cells to the rows of their hours and days. The caller has locked their part.
func addToRows(ctx context.Context, tx *sql.Tx, cells []usage.Cell, zone *time.Location) error {
	periodsOf := map[int64][2]period{} // by the start of a cell
	for i := range cells {
		periodsOf[cells[i].Start] = [2]period{}
	}
	for _, start := range slices.Sorted(maps.Keys(periodsOf)) { // all nodes lock the hours in the same order
		hour := usage.HourStart(start, zone)
		day, err := dayOf(ctx, tx, hour, zone)
		if err != nil {
			return err
		}
		periodsOf[start] = [2]period{{spanHour, hour}, {spanDay, day}}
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
			if err := addToPeriod(ctx, tx, p, some, tenants); err != nil {
				return err
			}
		}
	}
	return nil
}

// dayOf returns the day to which an hour is added. The first node that asks decides it, so that a day is the sum of
// known hours also while the time zone is being changed.
func dayOf(ctx context.Context, tx *sql.Tx, hour int64, zone *time.Location) (day int64, err error) {
	_, err = tx.ExecContext(ctx, "INSERT INTO usage_hours (start, day) VALUES ($1, $2) ON CONFLICT (start) DO NOTHING",
		hour, usage.DayStart(hour, zone))
	if err == nil {
		err = tx.QueryRowContext(ctx, "SELECT day FROM usage_hours WHERE start = $1", hour).Scan(&day)
	}
	return day, err
}

// addToPeriod adds the cells of some tenants to their rows of a period.
func addToPeriod(ctx context.Context, tx *sql.Tx, p period, tenants []string, cells map[string][]usage.Cell) error {
	args := []any{p.span, p.start}
	for _, tenant := range tenants {
		args = append(args, tenant)
	}
	var tenant string
	var encoded []byte
	err := eachRow(ctx, tx,
		"SELECT tenant, cells FROM usage_rows WHERE span = $1 AND start = $2 AND tenant IN "+
			placeholders(3, len(tenants)),
		args, []any{&tenant, &encoded}, func() (err error) {
			cells[tenant], err = decodeCells(cells[tenant], encoded)
			return err
		})
	if err != nil {
		return err
	}
	values := make([]any, 0, 4*len(tenants))
	for _, tenant := range tenants {
		values = append(values, p.span, p.start, tenant, usage.Encode(usage.Merge(cells[tenant])))
	}
	return insertRows(ctx, tx, "INSERT INTO usage_rows (span, start, tenant, cells)", 4, values,
		"ON CONFLICT (span, start, tenant) DO UPDATE SET cells = excluded.cells")
}
