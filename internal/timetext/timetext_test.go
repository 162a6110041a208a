package timetext

import (
	"strings"
	"testing"
	"time"
)

func TestTimesAsPeopleWriteThem(t *testing.T) {
	for text, want := range map[string]string{
		"2027-01-31":                    "2027-01-31T00:00:00Z",
		" 2027/1/31 ":                   "2027-01-31T00:00:00Z",
		"2027-01-31 18:00":              "2027-01-31T18:00:00Z",
		"2027-01-31 8:05:09":            "2027-01-31T08:05:09Z",
		"2027-01-31T18:00":              "2027-01-31T18:00:00Z",
		"2027-01-31t18:00:00z":          "2027-01-31T18:00:00Z",
		"2027-01-31 18:00:00 UTC":       "2027-01-31T18:00:00Z",
		"2027-01-31T18:00:00+01:00":     "2027-01-31T17:00:00Z",
		"2027-01-31 18:00:00.25+01":     "2027-01-31T17:00:00.25Z", // PostgreSQL
		"2027-01-31 18:00:00 -0530":     "2027-01-31T23:30:00Z",
		"2027-01-31T18:00:00.000000001": "2027-01-31T18:00:00.000000001Z",
	} {
		at, err := Parse(text)
		if got := at.UTC().Format(time.RFC3339Nano); err != nil || got != want {
			t.Errorf("%q: got %s, %v; want %s", text, got, err, want)
		}
	}
}

func TestWhatIsNoTimeSaysWhy(t *testing.T) {
	for text, want := range map[string]string{
		"":                      "is not a time; write",
		"next spring":           "is not a time; write",
		"1798761600":            "is not a time; write",
		"2027-01-31 18:00 CET":  "is not a time; write",
		"2027-01-31 06:00 PM":   "is not a time; write",
		"01/02/2027":            "does not begin with the year",
		"31.01.27 18:00":        "does not begin with the year",
		"2027-02-30":            "day out of range",
		"2027-01-31 25:00":      "hour out of range",
		"2027-01-31T18:00+30:0": "is not a time",
	} {
		if _, err := Parse(text); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: got %v, want %s", text, err, want)
		}
	}
}

func TestOnlyATimeWithoutAZoneIsInTheGivenOne(t *testing.T) {
	zone := time.FixedZone("", 2*3600)
	for text, want := range map[string]int{"2027-01-31 18:00": 16, "2027-01-31 18:00Z": 18} {
		if at, err := ParseIn(text, zone); err != nil || at.UTC().Hour() != want {
			t.Errorf("%q: got %v, %v; want the hour %d in UTC", text, at, err, want)
		}
	}
}
