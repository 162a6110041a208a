package preview

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"sluice/internal/must"
	"sluice/internal/testkit/long"
	"sluice/telemetry/usage"
)

// The judge enforces each limit on the single requests, of which usage has only the sums.
func TestEveryHitIsARealRejection(t *testing.T) {
	long.Test(t)
	const size = 12
	newYork := must.Get(time.LoadLocation("America/New_York"))
	sliding := func(d time.Duration) func(a, b time.Time) bool {
		return func(a, b time.Time) bool { return b.Sub(a) < d }
	}
	shareAWindow := map[string]func(a, b time.Time) bool{
		"1h": sliding(time.Hour), "90m": sliding(90 * time.Minute), "6h": sliding(6 * time.Hour),
		"24h": sliding(24 * time.Hour), "3d": sliding(72 * time.Hour),
		"5h, window: fixed": func(a, b time.Time) bool { return a.Unix()/18000 == b.Unix()/18000 },
		"day, time_zone: America/New_York": func(a, b time.Time) bool {
			return a.In(newYork).YearDay() == b.In(newYork).YearDay()
		},
	}
	for seed, zone := range []string{"UTC", "Asia/Kolkata", "America/New_York"} {
		d := open(t, sqliteURL(t))
		d.zone = must.Get(time.LoadLocation(zone))
		requests, cells := randomTraffic(rand.New(rand.NewPCG(uint64(seed), 0)))
		d.add(t, cells...)
		for per, together := range shareAWindow {
			r := must.Get(Run(t.Context(), queryOf(t, fmt.Sprintf("requests: %d, per: %s", size, per), ""), d))
			if r.Total == 0 {
				t.Errorf("%s in %s: nobody is hit", per, zone)
			}
			for _, hit := range r.Items {
				sent := requests[hit.Tenant]
				if got := rejected(sent, size, together); got < hit.Windows {
					t.Errorf("%s in %s: %+v, but only %d requests are rejected", per, zone, hit, got)
				}
				if rejected(sent, int(hit.Peak)-1, together) == 0 {
					t.Errorf("%s in %s: %+v, but no window has that peak", per, zone, hit)
				}
			}
		}
	}
}

// randomTraffic returns the times of requests by tenant, and their usage. The clocks of New York change in it.
func randomTraffic(random *rand.Rand) (requests map[string][]time.Time, cells []usage.Cell) {
	requests = map[string][]time.Time{}
	for i := range 40 {
		id := fmt.Sprint(i)
		at := november(1, random.IntN(24))
		meanGap := time.Minute << random.IntN(9)
		for range 40 {
			at = at.Add(time.Duration(random.ExpFloat64() * float64(meanGap)))
			requests[id] = append(requests[id], at)
			cells = append(cells, served(id, at.Truncate(15*time.Minute), 1))
		}
	}
	return requests, cells
}

func rejected(requests []time.Time, size int, shareAWindow func(a, b time.Time) bool) int {
	var admitted []time.Time
	for _, at := range requests {
		if len(admitted) < size || !shareAWindow(admitted[len(admitted)-size], at) {
			admitted = append(admitted, at)
		}
	}
	return len(requests) - len(admitted)
}
