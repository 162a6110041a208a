package cli

import (
	"cmp"
	"fmt"
	"io"
	"strings"
	"time"

	"sluice/conf"
	"sluice/tenant/store"
)

// limitText returns a limit's text for a table.
func limitText(l *store.Limit) string {
	if l == nil {
		return "-"
	}
	text := fmt.Sprintf("%s/%s", conf.Amount(cmp.Or(l.Budget, float64(l.Requests))), cmp.Or(l.Per, conf.Period(time.Hour)))
	switch {
	case l.TimeZone != "":
		text += " " + l.TimeZone
	case l.Window == "fixed" && !l.Per.Calendar():
		text += " fixed"
	}
	if l.Burst != nil {
		text += ", burst " + l.Burst.Rate.String()
	}
	if l.Concurrent > 0 {
		text += fmt.Sprintf(", %d at once", l.Concurrent)
	}
	return text
}

func orDash(s string) string { return cmp.Or(s, "-") }

// relativeTime returns a time relative to now, such as 3m ago or in 2h. JSON and YAML have the exact time.
func relativeTime(t time.Time) string {
	left := time.Until(t)
	switch {
	case t.IsZero():
		return "-"
	case left > 0:
		return "in " + roundedDuration(left)
	}
	return roundedDuration(-left) + " ago"
}

// roundedDuration returns a duration in a single unit.
func roundedDuration(d time.Duration) string {
	switch {
	case d < 90*time.Second:
		return fmt.Sprintf("%.0fs", d.Seconds())
	case d < 90*time.Minute:
		return fmt.Sprintf("%.0fm", d.Minutes())
	case d < 36*time.Hour:
		return fmt.Sprintf("%.0fh", d.Hours())
	}
	return fmt.Sprintf("%.0fd", d.Hours()/24)
}

// relativeTimeBy returns when a change was made, and by whom.
func relativeTimeBy(t time.Time, by string) string {
	if by == "" {
		return relativeTime(t)
	}
	return relativeTime(t) + " by " + by
}

// printField writes a name and its value, unless the value is empty.
func printField(w io.Writer, name, value string) {
	if value != "" {
		fmt.Fprintf(w, "%s\t%s\n", name, strings.ReplaceAll(value, "\n", "\n\t"))
	}
}

// row writes a row of a table.
func row(w io.Writer, cells ...any) {
	fmt.Fprintf(w, strings.Repeat("\t%v", len(cells))[1:]+"\n", cells...)
}

// tableOf returns a function that prints a head, and then a row for each item of a list.
func tableOf[T any](head string, cells func(T) []any) func(io.Writer, []T) {
	return func(w io.Writer, list []T) {
		fmt.Fprintln(w, head)
		for _, item := range list {
			row(w, cells(item)...)
		}
	}
}

// oneCell returns a text without tabs and line ends, which would start a new column or row.
var oneCell = strings.NewReplacer("\t", " ", "\n", " ").Replace

func plural(n int, what string) string {
	if n != 1 {
		what += "s"
	}
	return fmt.Sprint(n, " ", what)
}
