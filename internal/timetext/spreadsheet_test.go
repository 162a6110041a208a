package timetext

import (
	"testing"
	"time"
)

// Go's own formats write each day of a leap year. Numbers alone are read only if they have one reading.
func TestDatesOfSpreadsheetsAreReadOrLeftAlone(t *testing.T) {
	for layout, hasName := range map[string]bool{
		"2 Jan 2006": true, "02-Jan-2006": true, "Jan 2, 2006": true, "2. January 2006": true,
		"Jan. 2, 2006": true, "Monday, January 2, 2006": true,
		"02.01.2006": false, "2. 1. 2006": false, "02/01/2006": false, "1/2/2006": false, "01-02-2006": false,
	} {
		for day := time.Date(2028, 1, 1, 0, 0, 0, 0, time.UTC); day.Year() == 2028; day = day.AddDate(0, 0, 1) {
			text := day.Format(layout)
			want := text
			if hasName || day.Day() > 12 || day.Day() == int(day.Month()) {
				want = day.Format(time.DateOnly)
			}
			if got := YearFirst(text); got != want {
				t.Fatalf("%q: got %q, want %q", text, got, want)
			}
		}
	}
}

func TestYearFirstKeepsTheTimeAndGuessesNothing(t *testing.T) {
	for text, want := range map[string]string{
		"31.01.2027 18:00":          "2027-01-31 18:00",
		"SEPT 5, 2027, 18:00:05+01": "2027-09-05 18:00:05+01",
	} {
		if got := YearFirst(text); got != want {
			t.Errorf("%q: got %q, want %q", text, got, want)
		}
	}
	for _, text := range []string{
		"", "2027-01-31", "31-Jan-27", "31.01.27", "31.13.2027", "5 Ju 2027", "5 Mai 2027", "May June 2027", "Jan 2027",
		"31.01.20270",
	} {
		if got := YearFirst(text); got != text {
			t.Errorf("%q has become %q", text, got)
		}
	}
}
