package store

import (
	"context"
	"database/sql"
	"maps"
	"math"
	"slices"
	"strings"
	"time"

	"sluice/telemetry/usage"
)

// HasUsage reports whether any request was counted in the database.
func (s *Store) HasUsage(ctx context.Context) (has bool, err error) {
	err = s.queryRow(ctx, "SELECT EXISTS (SELECT 1 FROM usage_hours) OR EXISTS (SELECT 1 FROM usage_queue)", nil, &has)
	return has, err
}

// CopyUsageTo adds the usage of a single node's database to another one, which nodes may be using. It can be
// repeated: the other database knows this one as a writer whose batches are its hours. While the node runs, it leaves
// out the last hour and what is still to be exported, and returns false.
func (s *Store) CopyUsageTo(ctx context.Context, to *Store, zone *time.Location, now time.Time) (all bool, err error) {
	id, err := s.UsageID(ctx)
	if err != nil {
		return false, err
	}
	err = s.inReadTransaction(ctx, func(ctx context.Context, tx *sql.Tx) error {
		var running bool
		err := tx.QueryRowContext(ctx, "SELECT EXISTS (SELECT 1 FROM usage_writers WHERE state = $1 AND through >= $2)",
			WriterRunning, now.Unix()-silentAfter).Scan(&running)
		if err != nil {
			return err
		}
		c := usageCopy{from: tx, to: to, zone: zone, writer: "copy-" + id, now: now.Unix(), until: math.MaxInt64}
		if all = !running; running {
			c.until = usage.HourStart(c.now-silentAfter, zone)
		}
		last, err := c.copyHours(ctx)
		if err != nil || running {
			return err
		}
		return c.once(ctx, last+1, c.copyRest)
	})
	return all, err
}

// usageCopy is one run of CopyUsageTo.
type usageCopy struct {
	from   *sql.Tx
	to     *Store
	zone   *time.Location
	writer string
	now    int64
	until  int64 // hours that begin from then on are left out
}

// once calls f in a transaction of the other database, unless an earlier run has done the step with this
// number: the start of an hour.
func (c *usageCopy) once(ctx context.Context, step int64, f func(context.Context, *sql.Tx) error) error {
	return c.to.inUsageTransaction(ctx, func(ctx context.Context, tx *sql.Tx) error {
		b := UsageBatch{Writer: c.writer, Number: step, Through: c.now, State: WriterEnded}
		if isNew, err := advanceWriter(ctx, tx, &b); err != nil || !isNew {
			return err
		}
		return f(ctx, tx)
	})
}

// copyHours copies rows and queue in the order of time, and returns the last hour. A day whose hours are no longer
// kept counts as its first hour.
func (c *usageCopy) copyHours(ctx context.Context) (last int64, err error) {
	rowsOf := map[int64]period{} // by hour
	var hour, day int64
	var expired bool
	err = eachRow(ctx, c.from, `SELECT start, day, day < hours_from FROM usage_hours, usage_state
		WHERE day >= hours_from OR start IN (SELECT MIN(start) FROM usage_hours GROUP BY day)`,
		nil, []any{&hour, &day, &expired}, func() error {
			if rowsOf[hour] = (period{spanHour, hour}); expired {
				rowsOf[hour] = period{spanDay, day}
			}
			return nil
		})
	if err != nil {
		return 0, err
	}
	queued := map[int64][]usage.Cell{} // by hour
	var closed int64
	var encoded []byte
	err = eachRow(ctx, c.from, "SELECT closed, cells FROM usage_queue WHERE export = $1", []any{toRows},
		[]any{&closed, &encoded}, func() error {
			cells, err := decodeQueued(nil, encoded, closed)
			for _, cell := range cells {
				hour := usage.HourStart(cell.Start, c.zone)
				queued[hour] = append(queued[hour], cell)
			}
			return err
		})
	if err != nil {
		return 0, err
	}
	hours := slices.AppendSeq(slices.Collect(maps.Keys(rowsOf)), maps.Keys(queued))
	slices.Sort(hours)
	for _, last = range slices.Compact(hours) {
		if last >= c.until {
			break
		}
		if err := c.copyHour(ctx, last, rowsOf[last], queued[last]); err != nil {
			return 0, err
		}
	}
	return last, nil
}

// copyHour copies the rows of a period, and some more cells, to an hour.
func (c *usageCopy) copyHour(ctx context.Context, hour int64, rows period, cells []usage.Cell) error {
	var tenant string
	var encoded []byte
	err := eachRow(ctx, c.from, "SELECT tenant, cells FROM usage_rows WHERE span = $1 AND start = $2",
		[]any{rows.span, rows.start}, []any{&tenant, &encoded}, func() (err error) {
			had := len(cells)
			cells, err = decodeCells(cells, encoded)
			for i := had; i < len(cells); i++ {
				cells[i].Tenant, cells[i].Start = tenant, hour
			}
			return err
		})
	if err != nil {
		return err
	}
	return c.once(ctx, hour, func(ctx context.Context, tx *sql.Tx) error {
		for part, some := range byPart(cells) { // all locks first: a fold may wait for this hour with one of them
			if len(some) > 0 {
				if err := c.to.lockPart(ctx, tx, int64(part)); err != nil {
					return err
				}
			}
		}
		return addToRows(ctx, tx, cells, c.zone)
	})
}

// copyRest copies what is still to be exported, and what reports say about the node's processes.
func (c *usageCopy) copyRest(ctx context.Context, tx *sql.Tx) error {
	for _, of := range []struct{ query, insert string }{
		{"SELECT id, export, due, body FROM usage_events", "usage_events (id, export, due, body)"},
		{"SELECT name, part, closed, cells FROM usage_exports JOIN usage_queue ON export IN (name, '')",
			"usage_queue (export, part, closed, cells)"},
		{"SELECT name, '', until, sealed FROM usage_exports", "usage_exports (name, owner, until, sealed)"},
		{"SELECT id, node, batch, through, state, lost, lost_from, lost_to FROM usage_writers",
			"usage_writers (id, node, batch, through, state, lost, lost_from, lost_to)"},
	} {
		values := make([]any, strings.Count(of.insert, ",")+1)
		columns := make([]any, len(values))
		for i := range values {
			columns[i] = &values[i]
		}
		err := eachRow(ctx, c.from, of.query, nil, columns, func() error {
			return insertRows(ctx, tx, "INSERT INTO "+of.insert, len(values), values, "ON CONFLICT DO NOTHING")
		})
		if err != nil {
			return err
		}
	}
	return nil
}
