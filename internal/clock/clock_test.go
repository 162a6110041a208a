package clock

import (
	"strings"
	"testing"
	"time"
)

func TestOneWrongClockIsOutvoted(t *testing.T) {
	const day = 24 * time.Hour
	right := time.Date(2026, 11, 30, 23, 0, 0, 0, time.UTC)
	for name, c := range map[string]struct {
		own, steady           time.Duration // how far ahead of the right time
		others                []time.Duration
		now, earliest, latest time.Duration
		confirmed             bool
	}{
		"alone":                       {own: day, now: day, earliest: day, latest: day},
		"all agree":                   {others: []time.Duration{time.Second}, latest: time.Second, confirmed: true},
		"the other is ahead":          {others: []time.Duration{day}, latest: day},
		"the other is behind":         {others: []time.Duration{-day}, earliest: -day},
		"set ahead of the other":      {own: day, others: []time.Duration{0}, latest: day, confirmed: true},
		"set back from the other":     {own: -day, others: []time.Duration{0}, earliest: -day, confirmed: true},
		"ahead since the start":       {own: day, steady: day, others: []time.Duration{0}, now: day, latest: day},
		"ahead of two from the start": {own: day, steady: day, others: []time.Duration{0, 0}, confirmed: true},
		"corrected":                   {steady: day, others: []time.Duration{0}, confirmed: true},
		"one of three is behind":      {others: []time.Duration{0, -day}, confirmed: true},
	} {
		var others []Reading
		for _, d := range c.others {
			others = append(others, Reading{Time: right.Add(d)})
		}
		got := judge(right.Add(c.own), right.Add(c.steady), others)
		want := Time{
			Now: right.Add(c.now), Earliest: right.Add(c.earliest), Latest: right.Add(c.latest),
			Confirmed: c.confirmed, Outvoted: c.now != c.own,
		}
		if got != want {
			t.Errorf("%s:\n got %+v\nwant %+v", name, got, want)
		}
	}
}

func TestTroubleNamesTheClocksThatDiffer(t *testing.T) {
	readings := []Reading{{"gw-2", time.Now()}}
	c := New(func() []Reading { return readings })
	if err := c.Trouble(); err != nil {
		t.Error(err)
	}
	readings = append(readings, Reading{"gw-3", time.Now().Add(-time.Hour)})
	err := c.Trouble()
	if err == nil || !strings.Contains(err.Error(), "node's: that of gw-3 is about 1h0m0s behind;") {
		t.Error(err)
	}
}
