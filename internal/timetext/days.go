package timetext

import (
	"strings"
	"time"
)

// daysAgo has the names of days. Only searches accept them, because in a file they would mean another time each day.
var daysAgo = map[string]int{"today": 0, "yesterday": 1}

// WithDate replaces "today" or "yesterday" at the start of a text by that date in the zone of now. named is false if
// the text has neither, and is returned unchanged.
func WithDate(text string, now time.Time) (dated string, named bool) {
	word, timeOfDay, _ := strings.Cut(strings.TrimSpace(text), " ")
	ago, named := daysAgo[strings.ToLower(word)]
	if !named {
		return text, false
	}
	day := time.Date(now.Year(), now.Month(), now.Day()-ago, 0, 0, 0, 0, time.UTC)
	return strings.TrimSpace(day.Format(time.DateOnly) + " " + timeOfDay), true
}

// ParsePast is [Parse] for a search. It also reads "today", "yesterday" and "yesterday 14:00", in the zone of now.
func ParsePast(text string, now time.Time) (time.Time, error) {
	if dated, named := WithDate(text, now); named {
		return ParseIn(dated, now.Location())
	}
	return Parse(text)
}
