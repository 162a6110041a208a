package conf

import (
	"math/rand/v2"
	"testing"
	"time"
)

// A count is named after the date on which its month begins, so each date must come once.
func TestChangesOfTheZoneNeitherRepeatNorSkipAMonth(t *testing.T) {
	names := []string{"UTC", "America/Los_Angeles", "Asia/Kolkata", "Pacific/Kiritimati", "Pacific/Pago_Pago"}
	for seed := range uint64(40) {
		random := rand.New(rand.NewPCG(seed, 0))
		day := []int{1, 1, 17, 31}[seed%4]
		now := time.Date(2026, 12, 20, 0, 0, 0, 0, time.UTC)
		var zones MonthZones
		begins, ends := zones.Month(day, now)
		for range 150 {
			now = now.Add(time.Duration(random.IntN(100)) * time.Hour)
			if random.IntN(4) == 0 && now.Before(ends) { // around the end of the month, where zones differ
				now = ends.Add(-time.Duration(random.IntN(3)) * time.Nanosecond)
			}
			b, e := zones.Month(day, now)
			isNext := b.Equal(ends) && b.Month() == begins.Month()%12+1
			isSame := b.Equal(begins) && e.Equal(ends) && b.Day() == begins.Day()
			if (!isSame && !isNext) || now.Before(b) || !now.Before(e) {
				t.Fatalf("seed %d, %+v: at %v the month is %v to %v, after %v to %v", seed, zones, now, b, e, begins, ends)
			}
			begins, ends = b, e
			if random.IntN(6) == 0 {
				zones = zones.With(names[random.IntN(len(names))], now)
			}
		}
		if later, _ := zones.Month(day, now.AddDate(0, 3, 0)); later.Location().String() != zones.Last() {
			t.Errorf("seed %d: three months later, the month begins at %v, and not in %s", seed, later, zones.Last())
		}
	}
}

func TestAMonthMovesOnlyAtItsEnd(t *testing.T) {
	zones := MonthZones{}.With("America/Los_Angeles", time.Date(2026, 12, 28, 0, 0, 0, 0, time.UTC))
	for at, want := range map[string]string{
		"2026-12-31T23:00:00Z": "2026-12-01T00:00:00Z 2027-01-01T00:00:00Z",
		"2027-01-01T01:00:00Z": "2027-01-01T00:00:00Z 2027-02-01T00:00:00-08:00",
		"2027-02-01T08:00:00Z": "2027-02-01T00:00:00-08:00 2027-03-01T00:00:00-08:00",
	} {
		now, _ := time.Parse(time.RFC3339, at)
		begins, ends := zones.Month(1, now)
		if got := begins.Format(time.RFC3339) + " " + ends.Format(time.RFC3339); got != want {
			t.Errorf("at %s: %s, want %s", at, got, want)
		}
	}
}
