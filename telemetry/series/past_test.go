package series

import (
	"testing"
	"time"
)

func TestAPeriodThatEndsInThePast(t *testing.T) {
	s, k := New(Options{}), Key{Kind: Total}
	began := time.Date(2026, 11, 25, 22, 0, 0, 0, time.UTC)
	for minute := range 5 * 60 {
		s.Add(began.Unix()+int64(minute)*60, k, &Point{Classes: [classes]uint64{Class2xx: 1}})
	}
	now := began.Add(5 * time.Hour)
	for skip, want := range map[time.Duration]time.Duration{0: 5 * time.Hour, 3 * time.Hour: 2 * time.Hour, 6 * time.Hour: 0} {
		r, requests := s.Past(now, 24*time.Hour, skip), uint64(0)
		if p := r.Series[k]; p != nil {
			requests = p.Requests()
		}
		if r.Covered != want || requests != uint64(want/time.Minute) {
			t.Errorf("without the last %s: %d requests in %s, want one a minute in %s", skip, requests, r.Covered, want)
		}
	}
}

func TestPastHasOnlyTheKindsThatAreAskedFor(t *testing.T) {
	s, now := New(Options{}), time.Now()
	for _, k := range []Key{{Total, ""}, {Route, "api"}, {Tenant, "acme"}} {
		s.Add(now.Unix(), k, &Point{Classes: [classes]uint64{Class2xx: 1}})
	}
	r := s.Past(now, time.Minute, 0, Total, Tenant)
	if len(r.Series) != 2 || r.Series[Key{Route, "api"}] != nil {
		t.Errorf("%d series, want the total and the tenant", len(r.Series))
	}
}
