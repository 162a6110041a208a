package alert

import (
	"context"
	"math"
	"testing"
	"time"

	"sluice/conf"
	"sluice/telemetry/series"
)

func responses(good, notFound, unauthenticated, limited uint64) series.Point {
	p := series.Point{Unauthenticated: unauthenticated, Limited: limited}
	p.Classes[series.Class2xx] = good
	p.Classes[series.Class4xx] = notFound + unauthenticated + limited
	return p
}

func minuteAfter(before, minute series.Point) *Measurements {
	before.Merge(&minute)
	return &Measurements{Minute: minute, Day: before}
}

// TestTheLastMinuteIsComparedWithTheDay has a thousand requests per minute for an hour, and then one minute
// that is different.
func TestTheLastMinuteIsComparedWithTheDay(t *testing.T) {
	samples := func(kind string, m *Measurements) []Sample {
		r := Rule{AlertRule: conf.AlertRule{Kind: kind}}
		return r.riseOf4xx(m, nil, noon)
	}
	for name, c := range map[string]struct {
		now             series.Point
		errors, refused float64
	}{
		"as usual":                        {responses(980, 10, 10, 0), 0, 1},
		"a wrong route":                   {responses(480, 510, 10, 0), .5, 1},
		"a tenant over its limit":         {responses(480, 10, 10, 500), 0, 1},
		"a few guesses from each address": {responses(1900, 20, 80, 0), 0, 4},
		"twice the traffic":               {responses(1960, 20, 20, 0), 0, 1},
	} {
		m := minuteAfter(responses(980*60, 10*60, 10*60, 0), c.now)
		for kind, want := range map[string]float64{ClientErrors: c.errors, AuthRise: c.refused} {
			if got := samples(kind, m); len(got) != 1 || math.Abs(got[0].Value-want) > 1e-9 {
				t.Errorf("%s: %s has %+v, want %v", name, kind, got, want)
			}
		}
	}
	if got := samples(ClientErrors, minuteAfter(responses(10, 0, 0, 0), responses(100, 0, 0, 0))); got != nil {
		t.Errorf("ten requests are enough for a comparison: %+v", got)
	}
}

func TestARiseOf4xxKeepsItsBaseline(t *testing.T) {
	good := responses(200, 0, 0, 0)
	for rule, bad := range map[string]func(n uint64) series.Point{
		ClientErrors: func(n uint64) series.Point { return responses(0, n, 0, 0) },
		AuthRise:     func(n uint64) series.Point { return responses(0, 0, n, 0) },
	} {
		for _, isRepaired := range []bool{true, false} {
			p := newPlatform(t, 1)
			m := minuteAfter(good, bad(200))
			p.o.Measure = func(context.Context, Periods) *Measurements { return m }
			p.expect(t, 2*time.Minute, "firing "+rule+" ")
			m = minuteAfter(bad(20000), bad(200)) // the fault fills the day
			p.expect(t, 10*time.Minute)

			c := p.config.Load()
			p.Evaluator = New(p.o) // a restart, after which a quiet node has few requests and no past
			p.SetConfig(c)
			m = minuteAfter(series.Point{}, bad(15))
			p.expect(t, 10*time.Minute)

			m = minuteAfter(bad(20000), good)
			want := []string{"resolved " + rule + " "}
			if !isRepaired {
				m = minuteAfter(bad(20000), bad(200))
				p.now = p.now.Add(pastSpan)
				want = []string{"recovering " + rule + " ", want[0]} // the repetition is due, too
			}
			p.expect(t, 6*time.Minute, want...)
		}
	}
}

func TestOnAQuietSiteALastingFaultRevivesARiseAndAStray404DoesNot(t *testing.T) {
	good := responses(200, 0, 0, 0)
	p := newPlatform(t, 1)
	m := minuteAfter(good, responses(0, 200, 0, 0))
	p.o.Measure = func(context.Context, Periods) *Measurements { return m }
	p.expect(t, 2*time.Minute, "firing client_errors ")
	m = minuteAfter(good, series.Point{})
	p.expect(t, time.Minute)
	m = minuteAfter(good, responses(0, 15, 0, 0))
	p.expect(t, 10*time.Minute)
	m = minuteAfter(good, responses(6, 0, 0, 0))
	p.expect(t, time.Minute)
	m = minuteAfter(good, responses(6, 1, 0, 0))
	p.expect(t, 6*time.Minute, "resolved client_errors ")
}
