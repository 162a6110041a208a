package consumption

import (
	"testing"
	"time"

	"sluice/internal/clock"
	"sluice/telemetry/usage"
)

func TestUsageCountsAtTheTimeThatTheClocksAgreeOn(t *testing.T) {
	right := time.Date(2026, 11, 30, 23, 0, 3, 0, time.UTC)
	quarter := right.Truncate(15 * time.Minute)
	m := &Meter{o: Options{Clock: clock.New(func() []clock.Reading {
		return []clock.Reading{{Name: "gw-2", Time: right}, {Name: "the database", Time: right}}
	})}}
	for name, c := range map[string]struct{ own, stamped, want time.Time }{
		"right":           {right, quarter.Add(-15 * time.Minute), quarter.Add(-15 * time.Minute)},
		"ahead":           {right.AddDate(3, 0, 0), quarter.AddDate(3, 0, 0), quarter},
		"behind":          {right.AddDate(0, 0, -1), quarter.AddDate(0, 0, -1), quarter},
		"ahead until now": {right, quarter.AddDate(0, 0, 1), quarter},
	} {
		cells := []usage.Cell{{Start: c.stamped.Unix()}}
		if now := m.restamp(cells, c.own); !now.Equal(right) || cells[0].Start != c.want.Unix() {
			t.Errorf("%s: it is %v, and the cell begins at %v", name, now, time.Unix(cells[0].Start, 0).UTC())
		}
	}
}
