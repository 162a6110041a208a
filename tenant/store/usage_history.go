package store

import (
	"cmp"
	"context"
	"iter"
	"slices"
	"strconv"
	"strings"
	"time"

	"sluice/internal/wait"
	"sluice/telemetry/usage"
)

// UsageHistory reads one number for each tenant and day, and for the hours of some of them. Unlike a report, it lets
// its caller choose the few hours that are worth reading. All its results are of one moment. After an error they are
// empty, and [Store.ReadUsageHistory] fails.
type UsageHistory struct {
	Days []UsageDay // with traffic, oldest first

	tx     *txn
	weigh  Weigh
	queued map[int64]map[string]float64 // is not folded yet; by hour and tenant
}

// Weigh returns how much a cell adds to its tenant's number.
type Weigh func(*usage.Cell) float64

// UsageDay is a day with traffic. Its times are in Unix seconds.
type UsageDay struct {
	Start        int64
	Hours        []int64 // the starts of those in which any tenant had traffic, in order
	HoursExpired bool    // only the sums of the whole day are kept
}

// ReadUsageHistory calls read with the days that have begun since a time. zone is that of invoices. read may be called
// again, and must not keep the history.
func (s *Store) ReadUsageHistory(
	ctx context.Context, since time.Time, zone *time.Location, weigh Weigh, read func(*UsageHistory),
) error {
	return s.inReadTransaction(ctx, func(tx *txn) {
		h := &UsageHistory{tx: tx, weigh: weigh, queued: map[int64]map[string]float64{}}
		h.readQueue(zone)
		h.listDays(since.Unix(), zone)
		read(h)
	})
}

func (h *UsageHistory) readQueue(zone *time.Location) {
	for cells := range h.tx.queued(toRows, "") {
		for i := range cells {
			hour := usage.HourStart(cells[i].Start, zone)
			if h.queued[hour] == nil {
				h.queued[hour] = map[string]float64{}
			}
			h.queued[hour][cells[i].Tenant] += h.weigh(&cells[i])
		}
	}
}

func (h *UsageHistory) listDays(since int64, zone *time.Location) {
	var hoursFrom, daysFrom int64
	h.tx.row("SELECT hours_from, days_from FROM usage_state", nil, &hoursFrom, &daysFrom)
	dayOf := map[int64]int64{}
	for hour := range h.queued {
		dayOf[hour] = usage.DayStart(hour, zone)
	}
	var hour, day int64
	for range h.tx.rows("SELECT start, day FROM usage_hours WHERE start >= $1", []any{since}, &hour, &day) {
		dayOf[hour] = day
	}
	hoursOf := map[int64][]int64{}
	for hour, day := range dayOf {
		if day >= max(since, daysFrom) {
			hoursOf[day] = append(hoursOf[day], hour)
		}
	}
	for day, hours := range hoursOf {
		slices.Sort(hours)
		h.Days = append(h.Days, UsageDay{Start: day, Hours: hours, HoursExpired: hours[0] < hoursFrom})
	}
	slices.SortFunc(h.Days, func(a, b UsageDay) int { return cmp.Compare(a.Start, b.Start) })
}

// Totals returns the number of each tenant for a whole day.
func (h *UsageHistory) Totals(day UsageDay) map[string]float64 {
	totals := map[string]float64{}
	for _, row := range h.readRows("span = $1 AND start = $2", spanDay, day.Start) {
		totals[row.tenant] = row.amount
	}
	for _, hour := range day.Hours {
		for tenant, amount := range h.queued[hour] {
			totals[tenant] += amount
		}
	}
	return totals
}

// Hours yields each of the tenants with its numbers for day.Hours.
func (h *UsageHistory) Hours(day UsageDay, tenants []string) iter.Seq2[string, []float64] {
	return func(yield func(string, []float64) bool) {
		for some := range slices.Chunk(tenants, statementRows) {
			for tenant, amounts := range h.readHours(day.Hours, some) {
				if !yield(tenant, amounts) {
					return
				}
			}
		}
	}
}

func (h *UsageHistory) readHours(hours []int64, tenants []string) map[string][]float64 {
	amounts := make(map[string][]float64, len(tenants))
	for _, tenant := range tenants {
		queued := make([]float64, len(hours))
		for i, hour := range hours {
			queued[i] = h.queued[hour][tenant]
		}
		amounts[tenant] = queued
	}
	starts := make([]string, len(hours))
	for i, hour := range hours {
		starts[i] = strconv.FormatInt(hour, 10)
	}
	where := "span = $1 AND start IN (" + strings.Join(starts, ",") + ") AND tenant IN " + placeholders(2, len(tenants))
	args := append([]any{spanHour}, anySlice(tenants)...)
	for _, row := range h.readRows(where, args...) {
		amounts[row.tenant][slices.Index(hours, row.start)] += row.amount
	}
	return amounts
}

// weighedRow is a row of usage_rows with the sum of its cells.
type weighedRow struct {
	start   int64
	tenant  string
	encoded []byte
	amount  float64
}

// readRows returns the rows that meet a condition. While it decodes them, requests get the CPU first.
func (h *UsageHistory) readRows(where string, args ...any) []weighedRow {
	columns := func(r *weighedRow) []any { return []any{&r.start, &r.tenant, &r.encoded} }
	rows := allRows(h.tx, columns, "SELECT start, tenant, cells FROM usage_rows WHERE "+where, args...)
	var cells []usage.Cell
	for i, row := range wait.InSlices(rows) {
		cells = h.tx.decode(cells[:0], row.encoded)
		for j := range cells {
			rows[i].amount += h.weigh(&cells[j])
		}
	}
	return rows
}
