package usage

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"slices"
	"time"
)

// MaxRows is the largest number of rows in a report.
const MaxRows = 500_000

// ErrTooLarge is the error for a report with more than [MaxRows] rows.
var ErrTooLarge = errors.New("usage: the report has too many rows")

// Tally adds up the cells that a query asks for.
type Tally struct {
	q    *Query
	zone *time.Location

	report Report
	rows   map[rowKey]*Row
	labels map[int64]*labels // by the start of a period
}

// rowKey identifies a row.
type rowKey struct {
	of        [8]string // the values of its dimensions, in the order of the query
	deletedMS int64     // when its tenant was deleted afterwards; 0: it was not
}

// labels name the periods that contain one time.
type labels struct{ hour, day, month string }

// NewTally returns an empty tally.
func NewTally(q *Query) (*Tally, error) {
	zone, err := time.LoadLocation(q.Zone)
	if err != nil {
		return nil, fmt.Errorf("usage: %w", err)
	}
	if len(q.By) > len(rowKey{}.of) {
		return nil, fmt.Errorf("usage: a query has %d dimensions", len(q.By))
	}
	t := &Tally{q: q, zone: zone, rows: map[rowKey]*Row{}, labels: map[int64]*labels{}}
	t.report = Report{From: t.Time(q.From), To: t.Time(q.To), TimeZone: q.Zone, By: q.By, Notes: []Note{}}
	return t, nil
}

// Time returns a time in Unix seconds in the zone of the query.
func (t *Tally) Time(unix int64) time.Time { return time.Unix(unix, 0).In(t.zone) }

// Has reports whether a time is in the range of the query.
func (t *Tally) Has(unix int64) bool { return unix >= t.q.From && unix < t.q.To }

// Divides reports whether two times differ in whether, or in which row, they count.
func (t *Tally) Divides(a, b int64) bool {
	if !t.Has(a) || !t.Has(b) {
		return a < t.q.To && b >= t.q.From
	}
	isBetween := func(at time.Time) bool { return a <= at.Unix() && at.Unix() <= b }
	for _, deletions := range t.q.Deletions {
		if slices.ContainsFunc(deletions, isBetween) {
			return true
		}
	}
	return t.key(&Cell{Start: a}) != t.key(&Cell{Start: b})
}

// IsHour reports whether an hour of the query's zone begins at a time.
func (t *Tally) IsHour(start int64) bool { return HourStart(start, t.zone) == start }

func (t *Tally) labelsOf(start int64) *labels {
	l := t.labels[start]
	if l == nil {
		at := t.Time(HourStart(start, t.zone))
		l = &labels{at.Format(hourLayout), at.Format(time.DateOnly), at.Format(monthLayout)}
		t.labels[start] = l
	}
	return l
}

func (t *Tally) key(c *Cell) (k rowKey) {
	for i, name := range t.q.By {
		switch name {
		case "tenant":
			k.of[i] = c.Tenant
		case "key":
			k.of[i] = c.Key
		case "route":
			k.of[i] = c.Route
		case "endpoint":
			k.of[i] = c.Endpoint
		case "model":
			detail, _ := DetailOf(c.Unit)
			k.of[i] = detail.Model
		case "hour":
			k.of[i] = t.labelsOf(c.Start).hour
		case "day":
			k.of[i] = t.labelsOf(c.Start).day
		case "month":
			k.of[i] = t.labelsOf(c.Start).month
		}
	}
	for _, at := range t.q.Deletions[c.Tenant] {
		if c.Last() <= at.Unix() {
			k.deletedMS = at.UnixMilli()
			break
		}
	}
	return k
}

func (t *Tally) row(k rowKey) (*Row, error) {
	row := t.rows[k]
	if row == nil {
		if len(t.rows) == MaxRows {
			return nil, ErrTooLarge
		}
		row = &Row{Of: append([]string{}, k.of[:len(t.q.By)]...)}
		if k.deletedMS != 0 {
			row.Former = &FormerCustomer{Deleted: time.UnixMilli(k.deletedMS).UTC()}
		}
		t.rows[k] = row
	}
	return row, nil
}

// Add counts those of the cells that the query asks for. A cell counts at its start.
func (t *Tally) Add(cells []Cell) error {
	for i := range cells {
		c := &cells[i]
		if !t.Has(c.Start) || !t.q.matches(c) {
			continue
		}
		if c.Late {
			t.report.Late = sum(t.report.Late, c.Requests)
			if t.q.AsClosed {
				continue
			}
		}
		if err := t.addCell(c); err != nil {
			return err
		}
	}
	return nil
}

// addCell adds a cell to its row. The cell of a request has its whole cost and no model. So a report by model moves
// the cost of each model from the row without one to the model's own.
func (t *Tally) addCell(c *Cell) error {
	key := t.key(c)
	row, err := t.row(key)
	if err != nil {
		return err
	}
	row.Add(c)
	detail, isDetail := DetailOf(c.Unit)
	if kind, limit, unit := Reserve(c.Unit); kind != "" && !isDetail {
		t.noteUnit(limit, cmp.Or(unit, requestsUnit))
	}
	if detail.Kind != DetailModelCost {
		return nil
	}
	model := slices.Index(t.q.By, "model")
	if model < 0 {
		return nil
	}
	row.Cost.add(detail.Unit, c.Cost)
	key.of[model] = ""
	withoutModel, err := t.row(key)
	if err != nil {
		return err
	}
	withoutModel.ofModels.add(detail.Unit, c.Cost)
	return nil
}

// requestsUnit is the unit of a limit that counts no measured cost.
const requestsUnit = "requests"

// noteUnit notes the unit of a limit. One whose unit has changed within the report has none, because its sum has none.
func (t *Tally) noteUnit(limit, unit string) {
	if t.report.LimitUnits == nil {
		t.report.LimitUnits = map[string]string{}
	}
	if had, known := t.report.LimitUnits[limit]; known && had != unit {
		unit = ""
	}
	t.report.LimitUnits[limit] = unit
}

// AddReport adds the report of another database for the same query.
func (t *Tally) AddReport(r *Report) error {
	for i := range r.Rows {
		var k rowKey
		copy(k.of[:], r.Rows[i].Of)
		k.deletedMS = r.Rows[i].deletedMS()
		row, err := t.row(k)
		if err != nil {
			return err
		}
		row.addSums(&r.Rows[i].Sums)
	}
	for limit, unit := range r.LimitUnits {
		t.noteUnit(limit, unit)
	}
	t.report.Late = sum(t.report.Late, r.Late)
	if !r.ClosedUntil.IsZero() {
		t.Closed(r.ClosedUntil.Unix())
	}
	for _, n := range r.Notes {
		t.Note(n)
	}
	return nil
}

// Closed says until when the hours of a database are closed. Of several databases, the earliest time counts.
func (t *Tally) Closed(until int64) {
	if was := t.report.ClosedUntil; until > 0 && (was.IsZero() || until < was.Unix()) {
		t.report.ClosedUntil = t.Time(until)
	}
}

// Note adds a note, unless the report has one with its text.
func (t *Tally) Note(n Note) {
	if !slices.ContainsFunc(t.report.Notes, func(had Note) bool { return had.Text == n.Text }) {
		t.report.Notes = append(t.report.Notes, n)
	}
}

// Report returns the result.
func (t *Tally) Report() *Report {
	r := t.report
	r.Rows = make([]Row, 0, len(t.rows))
	for _, row := range t.rows {
		shown := Row{Of: row.Of, Sums: row.Sums, Former: row.Former}
		if len(row.ofModels) > 0 {
			shown.Cost = row.Cost.without(row.ofModels)
		}
		r.Rows = append(r.Rows, shown)
		r.Total.addSums(&shown.Sums)
	}
	if r.Total.EstimatedRequests > 0 {
		t.Note(Note{Kind: NoteEstimated, Text: "Some responses did not say their cost. The cost includes estimates " +
			"for them, which the report shows apart as estimated."})
		r.Notes = t.report.Notes
	}
	// The names of hours do not sort by time where clocks go back.
	hours := make(map[string]int64, len(t.labels))
	at := slices.Index(r.By, "hour")
	for i := 0; at >= 0 && i < len(r.Rows); i++ {
		if name := r.Rows[i].Of[at]; hours[name] == 0 {
			start, _ := time.Parse(hourLayout, name) // labelsOf wrote it
			hours[name] = start.Unix()
		}
	}
	slices.SortFunc(r.Rows, func(a, b Row) int {
		formerFirst := cmp.Compare(cmp.Or(a.deletedMS(), math.MaxInt64), cmp.Or(b.deletedMS(), math.MaxInt64))
		if at < 0 {
			return cmp.Or(slices.Compare(a.Of, b.Of), formerFirst)
		}
		return cmp.Or(slices.Compare(a.Of[:at], b.Of[:at]), cmp.Compare(hours[a.Of[at]], hours[b.Of[at]]),
			slices.Compare(a.Of[at:], b.Of[at:]))
	})
	return &r
}

func (r *Row) deletedMS() int64 {
	if r.Former == nil {
		return 0
	}
	return r.Former.Deleted.UnixMilli()
}
