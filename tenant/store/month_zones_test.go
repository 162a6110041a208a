package store

import (
	"testing"
	"time"

	"sluice/internal/must"
)

func TestOnlyANewDatabaseMovesItsMonthsAtOnce(t *testing.T) {
	const zone = "America/Los_Angeles"
	started := time.Date(2026, 12, 28, 0, 0, 0, 0, time.UTC)
	for firstUse, want := range map[time.Duration]string{time.Second: zone, -time.Hour: "UTC"} {
		onEachDatabase(t, func(t *testing.T, another func() *Store) {
			s := another()
			must.Do(s.Record(t.Context(), Entry{Time: started.Add(firstUse)}))
			for range 2 { // as two nodes do
				must.Do(s.MoveMonths(t.Context(), zone, started.Add(time.Minute), started))
			}
			zones := MonthZonesIn(must.Get(s.Get(t.Context(), KindMonthZones, monthZonesID)).Body)
			_, ends := zones.Month(1, started.Add(time.Hour))
			if ends.Location().String() != want || zones.Last() != zone || len(zones) > 2 {
				t.Errorf("first used after %v: the month ends at %v by %+v, want in %s", firstUse, ends, zones, want)
			}
		})
	}
}
