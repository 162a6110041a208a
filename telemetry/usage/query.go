package usage

import (
	"fmt"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"sluice/internal/timetext"
)

// Dimensions are what a report can be broken down by.
var Dimensions = []string{"tenant", "key", "route", "endpoint", "model", "hour", "day", "month"}

// Query says what a report is about. Nodes send it to each other.
type Query struct {
	From int64    `json:"from"` // Unix seconds; the start of an hour
	To   int64    `json:"to"`   // likewise; not included
	Zone string   `json:"zone"`
	By   []string `json:"by"` // of Dimensions

	// Only requests with these names; "": any.
	Tenant   string `json:"tenant,omitempty"`
	Key      string `json:"key,omitempty"`
	Route    string `json:"route,omitempty"`
	Endpoint string `json:"endpoint,omitempty"`

	// AsClosed leaves out what was added after its hour was closed.
	AsClosed bool `json:"as_closed,omitempty"`

	// Strict leaves out a day that is no longer kept by the hour, and began before From.
	Strict bool `json:"strict,omitempty"`
	// Deletions has the times at which tenants were deleted, oldest first. The usage until each gets rows of its own.
	Deletions map[string][]time.Time `json:"deletions,omitempty"`

	// Only the node that has parsed the query needs these.
	Customers bool `json:"-"` // the report is to have the names and billing ids of its tenants
	Rounded   bool `json:"-"` // from or to was not the start of an hour
}

// ParameterError says what is wrong with a parameter of a query.
type ParameterError struct{ Parameter, Detail string }

func (e *ParameterError) Error() string { return e.Parameter + " " + e.Detail }

// ParseQuery reads the parameters of the API. Times without an offset are in zone, unless the parameter time_zone
// names another. Without from, the query is about the month of now, or about the one before to.
func ParseQuery(given url.Values, zone *time.Location, now time.Time) (*Query, error) {
	q := &Query{
		Tenant: storable(given.Get("tenant")), Key: given.Get("key"), Route: given.Get("route"),
		Endpoint: given.Get("endpoint"),
	}
	if given.Has("tenant") && q.Tenant == "" { // a program that lacks a name must not get the usage of all tenants
		return nil, &ParameterError{"tenant", "is empty; leave it out for the usage of all tenants"}
	}
	var err error
	if name := given.Get("time_zone"); name != "" {
		if zone, err = time.LoadLocation(name); err != nil || name == "Local" {
			return nil, &ParameterError{"time_zone", "is not a name of the IANA database, such as Europe/Berlin"}
		}
	}
	q.Zone = zone.String()
	q.AsClosed, _ = strconv.ParseBool(given.Get("as_closed")) // the API has checked it
	if q.By, err = parseBy(given.Get("by")); err != nil {
		return nil, err
	}
	q.Customers, _ = strconv.ParseBool(given.Get("customers")) // likewise
	if q.Customers && !slices.Contains(q.By, "tenant") {
		q.By = slices.Insert(q.By, 0, "tenant")
	}
	from, to, err := parseRange(given, zone, now)
	if err != nil {
		return nil, err
	}
	// Both bounds move in the same direction, so that consecutive periods add up. They move back, because a report
	// that is made when its period ends cannot have the rest of the hour.
	q.From = HourStart(from, zone)
	q.To = HourStart(to, zone)
	q.Rounded = q.From != from || q.To != to
	if after, err := strconv.ParseInt(given.Get(OnlyAfter), 10, 64); err == nil {
		q.From = max(q.From, hourEnd(after, zone))
		q.To = max(q.To, q.From)
		q.Strict = true
	}
	return q, nil
}

// OnlyAfter is a parameter that the API does not take from its callers: a time in Unix seconds. The report has no
// usage from until then, and so none of that hour.
const OnlyAfter = "only_after"

func parseBy(text string) ([]string, error) {
	by := []string{}
	for name := range strings.SplitSeq(text, ",") {
		name = strings.TrimSpace(name)
		switch {
		case name == "" || slices.Contains(by, name):
		case !slices.Contains(Dimensions, name):
			return nil, &ParameterError{"by", fmt.Sprintf("%q is not one of %s", name, strings.Join(Dimensions, ", "))}
		default:
			by = append(by, name)
		}
	}
	return by, nil
}

// parseRange returns the range that a query names.
func parseRange(given url.Values, zone *time.Location, now time.Time) (from, to int64, err error) {
	month := given.Get("month")
	first, _ := timetext.WithDate(given.Get("from"), now.In(zone))
	last, _ := timetext.WithDate(given.Get("to"), now.In(zone))
	switch {
	case month != "" && first+last != "":
		return 0, 0, &ParameterError{"month", "stands for from and to: leave them out, or month"}
	case month != "":
		t, err := time.Parse(monthLayout, month)
		if err != nil || !isPlausible(t) {
			return 0, 0, &ParameterError{"month", "is not a month, such as 2026-11"}
		}
		return dateStart(t.Date, zone), dateStart(t.AddDate(0, 1, 0).Date, zone), nil
	case last == "":
		to = hourEnd(now.Unix(), zone)
	default:
		if to, err = parseTime("to", last, zone); err != nil {
			return 0, 0, err
		}
	}
	if first == "" {
		local := time.Unix(to-1, 0).In(zone)
		from = dateStart(time.Date(local.Year(), local.Month(), 1, 0, 0, 0, 0, time.UTC).Date, zone)
	} else if from, err = parseTime("from", first, zone); err != nil {
		return 0, 0, err
	}
	switch {
	case from >= to && last == "":
		return 0, 0, &ParameterError{"from", "is in the future"}
	case from >= to:
		return 0, 0, &ParameterError{"to", "must be after from, and is not included: for one day, write the next one"}
	}
	return from, to, nil
}

// Layouts of periods in queries and reports.
const (
	monthLayout = "2006-01"
	hourLayout  = "2006-01-02T15:04Z07:00"
)

func parseTime(parameter, text string, zone *time.Location) (int64, error) {
	if t, err := time.Parse(monthLayout, text); err == nil && isPlausible(t) {
		return dateStart(t.Date, zone), nil
	}
	dateAlone := !strings.Contains(text, ":")
	if t, err := timetext.Parse(text); err == nil && dateAlone && isPlausible(t) {
		return dateStart(t.Date, zone), nil
	}
	if t, err := timetext.ParseIn(text, zone); err == nil && isPlausible(t) {
		return t.Unix(), nil
	}
	return 0, &ParameterError{parameter, "is not a date or time of the years 1970 to 2999, such as 2026-11-01, " +
		"2026-11-01T13:00 or 2026-11-01T13:00:00Z"}
}

func isPlausible(t time.Time) bool { return t.Year() >= 1970 && t.Year() < 3000 }

// matches reports whether the query asks for a cell, whatever its time.
func (q *Query) matches(c *Cell) bool {
	is := func(wanted, name string) bool { return wanted == "" || wanted == name }
	return is(q.Tenant, c.Tenant) && is(q.Key, c.Key) && is(q.Route, c.Route) && is(q.Endpoint, c.Endpoint)
}
