package alert

import (
	"context"
	"fmt"
	"time"
)

// baseline is the usual traffic of an hour of the day, in UTC.
type baseline struct {
	Rate float64 `json:"rate"` // requests per second
	Days int     `json:"days"` // number of days that it was learnt from
	Last string  `json:"last"` // the last of these days
}

const (
	// baselineDays is the length of the moving average: a week, so that each weekday has the same weight.
	baselineDays = 7
	// keepBaseline is how long the baseline of an hour is kept without an update.
	keepBaseline = 30 * 24 * time.Hour
	// maxDayFactor bounds the influence of one day, so that a night of attacks does not change the baseline
	// much.
	maxDayFactor = 3
	// baselineRetry is the time between queries for an hour whose traffic was not known.
	baselineRetry = time.Minute
)

func hourKey(t time.Time) string { return fmt.Sprintf("%02d", t.UTC().Hour()) }

// updateBaseline adds the last full hour to the baseline, unless that was done before. It returns the usual
// number of requests per second for the current hour, or 0 when it is not known.
func (e *Evaluator) updateBaseline(ctx context.Context, now time.Time) float64 {
	all := decode[baseline](e.o.Replicated.All(baselineKind))
	began := now.UTC().Truncate(time.Hour).Add(-time.Hour)
	day := began.Format(time.DateOnly)
	if u := all[hourKey(began)]; (u == nil || u.Last != day) && !now.Before(e.nextBaselineTry) {
		e.nextBaselineTry = now.Add(baselineRetry)
		if rate, ok := e.o.HourRate(ctx, began); ok {
			next := u.withDay(rate, day)
			all[hourKey(began)] = next
			if err := e.set(baselineKind, hourKey(began), next, now.Add(keepBaseline)); err != nil {
				e.o.Log.Warn("the traffic baseline of an hour could not be stored", "error", err)
			}
		}
	}
	if u := all[hourKey(now)]; u != nil {
		return u.Rate
	}
	return 0
}

// withDay returns b with the traffic of another day added.
func (b *baseline) withDay(rate float64, day string) *baseline {
	if b == nil {
		return &baseline{rate, 1, day}
	}
	if b.Rate > 0 {
		rate = min(max(rate, b.Rate/maxDayFactor), b.Rate*maxDayFactor)
	}
	days := min(b.Days+1, baselineDays)
	return &baseline{b.Rate + (rate-b.Rate)/float64(days), days, day}
}
