package report

import (
	"errors"
	"fmt"
	"slices"
)

// quietP99 is the highest p99 of a quiet host, in microseconds. Above it, the host's pauses decide every row's p99.
const quietP99 = 2000

// Noise returns an error unless the day's row without a proxy shows that the host was quiet.
func (d Day) Noise() error {
	i := slices.IndexFunc(d.Rows, func(r DayRow) bool { return r.Direct && r.invalid() == "" })
	if i < 0 {
		return noise(nil)
	}
	return noise(d.Rows[i].of(p99))
}

// Noise is [Day.Noise] for the saturated tables.
func (r Report) Noise() error {
	i := slices.IndexFunc(r.Small, func(r Row) bool { return !r.Proxy && r.Valid() })
	if i < 0 {
		return noise(nil)
	}
	return noise(r.Small[i].Of(P99))
}

// noise judges the p99 of each round without a proxy.
func noise(rounds []float64) error {
	if len(rounds) == 0 {
		return errors.New("the row without a proxy was not measured, so the host may have been noisy")
	}
	if median := SpreadOf(rounds).Median; median > quietP99 {
		return fmt.Errorf("the host was noisy: p99 without a proxy is %.0f µs, and may be at most %d", median, quietP99)
	}
	return nil
}
