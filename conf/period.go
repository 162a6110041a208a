package conf

import (
	"fmt"
	"strings"
	"sync"
	"time"
	_ "time/tzdata" // machines and containers may have no time zones, or old ones
)

// Period is the time over which a quota is counted: a length of time, written as a [Duration], or a calendar
// day, week or month, written as that word.
type Period int64

// The calendar periods are negative; lengths of time are positive.
const (
	CalendarDay Period = -iota - 1
	CalendarWeek
	CalendarMonth
)

// calendarPeriods has their words and greatest lengths. A day has 25 hours when clocks are set back.
var calendarPeriods = map[Period]struct {
	word   string
	length time.Duration
}{
	CalendarDay:   {"day", 25 * time.Hour},
	CalendarWeek:  {"week", (7*24 + 1) * time.Hour},
	CalendarMonth: {"month", (31*24 + 1) * time.Hour},
}

// ParsePeriod reads a duration, or day, week or month.
func ParsePeriod(text string) (Period, error) {
	for p, c := range calendarPeriods {
		if text == c.word {
			return p, nil
		}
	}
	d, err := ParseDuration(text)
	if err != nil {
		return 0, wrongText(text, "is neither a duration nor a period of the calendar", periodHint(text))
	}
	return Period(d), nil
}

// periodHint says how to write a period that somebody wrote in another common form.
func periodHint(text string) string {
	number, _, ok := leadingNumber(text)
	unit := strings.ToLower(strings.TrimSpace(text[len(number):]))
	word := strings.TrimSuffix(unit, "s")
	switch word {
	case "monthly", "mo", "mon", "mth", "calendar month":
		word = "month"
	case "weekly", "w", "wk", "calendar week":
		word = "week"
	case "daily", "calendar day":
		word = "day"
	}
	one := !ok || number == "1"
	length := map[string]string{"day": "1d", "week": "7d", "month": "30d"}[word]
	switch {
	case one && length != "":
		return fmt.Sprintf("write %s for one of the calendar, or %s for any so long", word, length)
	case word == "month" || word == "week":
		return "write it in days, such as 14d or 90d; month, week and day are periods of the calendar"
	case one && durationWord(unit) != "" && unit != "":
		return "write 1" + durationWord(unit)
	case ok && durationWord(unit) != "":
		return "write " + number + durationWord(unit)
	}
	return "write a duration, such as 1m, 1h or 30d, or day, week or month for one of the calendar"
}

// Calendar reports whether p is a calendar period.
func (p Period) Calendar() bool { return p < 0 }

// Std returns the length of p. For a calendar period it is the greatest possible length.
func (p Period) Std() time.Duration {
	if p < 0 {
		return calendarPeriods[p].length
	}
	return time.Duration(p)
}

// String returns p as written in a file.
func (p Period) String() string {
	if p < 0 {
		return calendarPeriods[p].word
	}
	return Duration(p).String()
}

// article returns p for use after "in": 1h, a month.
func (p Period) article() string {
	if p < 0 {
		return "a " + p.String()
	}
	return p.String()
}

// MarshalText is [Period.String], for JSON and YAML.
func (p Period) MarshalText() ([]byte, error) { return []byte(p.String()), nil }

// UnmarshalText is [ParsePeriod].
func (p *Period) UnmarshalText(text []byte) (err error) {
	*p, err = ParsePeriod(string(text))
	return err
}

// Bounds returns the calendar period that contains t, in the time zone zone.
func (p Period) Bounds(t time.Time, zone *time.Location) (begins, ends time.Time) {
	year, month, day := t.In(zone).Date()
	switch p {
	case CalendarWeek:
		day -= (int(t.In(zone).Weekday()) + 6) % 7 // from Monday, as in ISO 8601
		return midnight(year, month, day, zone), midnight(year, month, day+7, zone)
	case CalendarMonth:
		return midnight(year, month, 1, zone), midnight(year, month+1, 1, zone)
	}
	return midnight(year, month, day, zone), midnight(year, month, day+1, zone)
}

// MonthFrom returns the month that contains t, if months begin on a day from 1 to 31. Those that lack the day begin on
// their last one.
func MonthFrom(day int, t time.Time, zone *time.Location) (begins, ends time.Time) {
	year, month, _ := t.In(zone).Date()
	beginning := func(month time.Month) time.Time {
		last := time.Date(year, month+1, 0, 0, 0, 0, 0, time.UTC).Day()
		return midnight(year, month, min(day, last), zone)
	}
	if t.Before(beginning(month)) {
		month--
	}
	return beginning(month), beginning(month + 1)
}

// midnight returns the first moment of a date. Where clocks are set forward at midnight, that is not 00:00, and
// time.Date would return a moment of the day before.
func midnight(year int, month time.Month, day int, zone *time.Location) time.Time {
	t := time.Date(year, month, day, 0, 0, 0, 0, zone)
	if t.Day() != time.Date(year, month, day, 0, 0, 0, 0, time.UTC).Day() {
		if _, change := t.ZoneBounds(); !change.IsZero() {
			return change
		}
	}
	return t
}

// zones caches the time zones that were asked for. There are about 600.
var zones sync.Map // string → *time.Location

// TimeZone returns the time zone with a name of the IANA database, such as Europe/Berlin. For "" it returns
// UTC.
func TimeZone(name string) (*time.Location, error) {
	if zone, known := zones.Load(name); known {
		return zone.(*time.Location), nil
	}
	zone, err := time.LoadLocation(name)
	if err != nil || name == "Local" { // Local would differ between nodes
		return nil, &valueError{
			fmt.Sprintf("there is no time zone %q", name),
			"write a name of the IANA database, such as UTC, Europe/Berlin or America/New_York",
		}
	}
	zones.Store(name, zone)
	return zone, nil
}
