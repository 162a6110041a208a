package timetext

import (
	"testing"
	"time"
)

func TestNamedDaysAreThoseOfTheCallersZone(t *testing.T) {
	now := time.Date(2027, 1, 1, 17, 0, 0, 0, time.FixedZone("", -8*3600)) // 2 January in UTC
	for text, want := range map[string]string{
		"today":               "2027-01-01T08:00:00Z",
		" Yesterday ":         "2026-12-31T08:00:00Z",
		"yesterday 14:30":     "2026-12-31T22:30:00Z",
		"yesterday 14:30 UTC": "2026-12-31T14:30:00Z",
		"2026-12-31":          "2026-12-31T00:00:00Z",
	} {
		at, err := ParsePast(text, now)
		if got := at.UTC().Format(time.RFC3339); err != nil || got != want {
			t.Errorf("%q is %s, %v; want %s", text, got, err, want)
		}
	}
	for _, text := range []string{"", "yesterdays", "yesterday evening", "today 25:00"} {
		if at, err := ParsePast(text, now); err == nil {
			t.Errorf("%q is %v, want an error", text, at)
		}
	}
}
