package store

import (
	"context"
	"iter"
	"maps"
	"slices"
	"time"

	"sluice/telemetry/usage"
)

// Spans of usage_rows.
const (
	spanHour = "h"
	spanDay  = "d"
)

// FoldUsage moves the queue to the rows of hours and days, which begin as they do in zone, and to the queues of the
// exports. Several nodes may run it at once.
func (s *Store) FoldUsage(ctx context.Context, zone *time.Location) error {
	var deletions recentDeletions
	ids, err := s.formerIDsOfQueue(ctx, toRows, &deletions)
	if err != nil {
		return err
	}
	return s.drain(ctx, toRows, func(tx *txn, part int64, cells []usage.Cell) {
		ids.separate(cells)
		cells = usage.Merge(cells)
		tx.addToRows(cells, zone, &deletions)
		blobs := s.byDialect("$4, $5", "CAST($4 AS BYTEA), CAST($5 AS BYTEA)")
		tx.exec(insertQueued+" SELECT name, CAST($1 AS BIGINT), CAST($2 AS BIGINT), CAST($3 AS BIGINT), "+blobs+
			" FROM usage_exports", queueRow("", part, 0, cells)[1:]...)
	})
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
				cells[i].LastSec = uint16(cells[i].Start) // see startInRow
			}
			if !yield(start, cells) {
				return
			}
		}
	}
}

// period is an hour or a day.
type period struct {
	span  string
	start int64
}

// addToRows adds cells to the rows of their hours and days. The caller has locked their part.
func (t *txn) addToRows(cells []usage.Cell, zone *time.Location, recent *recentDeletions) {
	periodsOf := map[int64][2]period{} // by the start of a cell
	for i := range cells {
		periodsOf[cells[i].Start] = [2]period{}
	}
	for _, start := range slices.Sorted(maps.Keys(periodsOf)) { // all nodes lock the hours in the same order
		hour := usage.HourStart(start, zone)
		periodsOf[start] = [2]period{{spanHour, hour}, {spanDay, t.dayOf(hour, zone)}}
	}
	var deletions map[string][]Deletion
	if len(periodsOf) > 0 {
		firstHour := usage.HourStart(slices.Min(slices.Collect(maps.Keys(periodsOf))), zone)
		deletions = recent.since(t, firstHour*1000)
	}
	more := map[period]map[string][]usage.Cell{} // by tenant
	for _, c := range cells {
		tenant, last := c.Tenant, c.Last()
		c.Tenant = "" // the row has it
		for _, p := range periodsOf[c.Start] {
			c.Start = startInRow(p, last, deletions[tenant])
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

// startInRow returns the start that a cell has in a row. It is 0, because the row has the time. But usage that follows
// a deletion of its tenant in the same hour is another customer's. It has the second of the hour from which that is so,
// which keeps it in cells of its own. Earlier versions read them like any others.
func startInRow(p period, last int64, deletions []Deletion) (second int64) {
	for _, d := range deletions {
		if at := d.At.Unix(); p.span == spanHour && p.start <= at && at < last {
			second = at + 1 - p.start
		}
	}
	return second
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
	args := append([]any{p.span, p.start}, anySlice(tenants)...)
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
