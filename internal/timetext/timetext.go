// Package timetext reads points in time as people, spreadsheets and databases write them. Commands, files and the admin
// API all read times through it, so that one text means one time everywhere.
package timetext

import (
	"errors"
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"time"
)

// Forms is advice for a text that is no time.
const Forms = "write 2026-12-31, 2026-12-31 18:00 (both in UTC) or 2026-12-31T18:00:00+01:00"

// form matches a date that begins with its year, an optional time of day, and after that an optional zone.
var form = regexp.MustCompile(`(?i)^(\d{4})[-/.](\d\d?)[-/.](\d\d?)` +
	`(?:(?:T| +)(\d\d?):(\d\d)(?::(\d\d)([.,]\d+)?)?` + ` *(Z|UTC|GMT|[-+]\d\d(?::?\d\d)?)?)?$`)

// yearLast matches dates such as 01/02/2027, which are in January or in February, depending on the country.
var yearLast = regexp.MustCompile(`^\d\d?[-/.]\d\d?[-/.]\d\d(\d\d)?\b`)

// Parse reads a time. One without a zone is in UTC, and a date alone is the beginning of that day.
func Parse(text string) (time.Time, error) { return ParseIn(text, time.UTC) }

// ParseIn is [Parse] with another zone for a time that names none.
func ParseIn(text string, zone *time.Location) (time.Time, error) {
	text = strings.TrimSpace(text)
	parts := form.FindStringSubmatch(text)
	if parts == nil && yearLast.MatchString(text) {
		return time.Time{}, fmt.Errorf("%.60q does not begin with the year, so day and month may be mixed up; %s",
			text, Forms)
	}
	if parts == nil {
		return time.Time{}, fmt.Errorf("%.60q is not a time; %s", text, Forms)
	}
	var numbers []any
	for _, digits := range parts[1:7] {
		n, _ := strconv.Atoi(digits) // an absent part is 0
		numbers = append(numbers, n)
	}
	local := fmt.Sprintf("%04d-%02d-%02dT%02d:%02d:%02d", numbers...) + parts[7]
	at, err := time.ParseInLocation("2006-01-02T15:04:05", local, zone)
	if parts[8] != "" {
		at, err = time.Parse(time.RFC3339, local+offset(parts[8]))
	}
	if wrong, ok := errors.AsType[*time.ParseError](err); ok {
		return time.Time{}, fmt.Errorf("%.60q is not a time%s", text, wrong.Message)
	}
	return at, err
}

// offset returns a zone as RFC 3339 writes it.
func offset(zone string) string {
	if zone[0] != '+' && zone[0] != '-' {
		return "Z"
	}
	digits := strings.ReplaceAll(zone, ":", "") + "00"
	return digits[:3] + ":" + digits[3:5]
}
