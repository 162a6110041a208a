package alert

import (
	"math"
	"time"

	"sluice/telemetry/series"
)

const (
	// leastCompared is how many requests a rise of 4xx needs in the last minute, and before it.
	leastCompared = 20
	// leastUnauthenticated is how many 401s in a minute always count as usual.
	leastUnauthenticated = 5
	// leastReviving is how many 4xx in a quiet minute show that a fault is back, and not just a stray request.
	leastReviving = 5
)

func isRiseOf4xx(kind string) bool { return kind == ClientErrors || kind == AuthRise }

// riseOf4xx compares all requests of the last minute with those of the rest of the day. was is the rule's alert, or nil.
func (r *Rule) riseOf4xx(m *Measurements, was *Alert, now time.Time) []Sample {
	before := m.Day
	before.Subtract(&m.Minute)
	usual := math.Round(r.shareOf4xx(&before)*1e6) / 1e6
	isComparable := min(m.Minute.Requests(), before.Requests()) >= leastCompared
	if was.keepsUsual(now) {
		usual = was.Usual
		// Few requests, as after a restart, do not show that a fault is over.
		mayBeBack := was.isFiring() && r.countOf4xx(&m.Minute) >= leastReviving
		isComparable = was.State == Firing || mayBeBack || m.Minute.Requests() >= leastCompared
	}
	if !isComparable {
		return nil
	}
	if r.Kind == ClientErrors {
		return []Sample{{Value: r.shareOf4xx(&m.Minute) - usual, Usual: usual}}
	}
	expected := max(usual*float64(m.Minute.Requests()), leastUnauthenticated)
	return []Sample{{Value: float64(m.Minute.Unauthenticated) / expected, Usual: usual}}
}

func (r *Rule) shareOf4xx(p *series.Point) float64 {
	return r.countOf4xx(p) / float64(max(p.Requests(), 1))
}

// countOf4xx returns the responses that the rule counts. Those with 401 and 429 have their own rules.
func (r *Rule) countOf4xx(p *series.Point) float64 {
	if r.Kind == ClientErrors {
		return float64(p.Classes[series.Class4xx]) - float64(p.Unauthenticated) - float64(p.Limited)
	}
	return float64(p.Unauthenticated)
}
