package usage

import (
	"encoding/csv"
	"encoding/json"
	"errors"
	"fmt"
	"net/url"
	"strings"
	"testing"
	"time"
	_ "time/tzdata"

	"sluice/internal/testkit/race"
)

var now = time.Date(2026, 12, 25, 21, 10, 0, 0, time.UTC)

func parse(text string) (*Query, error) {
	given, err := url.ParseQuery(text)
	if err != nil {
		return nil, err
	}
	return ParseQuery(given, time.UTC, now)
}

func tally(t *testing.T, query string, cells ...Cell) *Report {
	t.Helper()
	q, err := parse(query)
	if err != nil {
		t.Fatal(err)
	}
	sums, err := NewTally(q)
	if err == nil {
		err = sums.Add(cells)
	}
	if err != nil {
		t.Fatal(err)
	}
	return sums.Report()
}

func TestRangesFollowTheCalendar(t *testing.T) {
	for query, want := range map[string]string{
		"":              "2026-12-01T00:00:00Z 598h0m0s",
		"month=2028-02": "2028-02-01T00:00:00Z 696h0m0s",
		"to=2026-12-01": "2026-11-01T00:00:00Z 720h0m0s",
		"from=2026-11-01T13:20&to=2026-11-01T14:00:01Z":               "2026-11-01T13:00:00Z 1h0m0s",
		"from=2026-11-01&to=2026-11-02&time_zone=Asia/Kathmandu":      "2026-10-31T18:15:00Z 24h0m0s",
		"from=yesterday&to=today&time_zone=Asia/Kathmandu":            "2026-12-24T18:15:00Z 24h0m0s",
		"from=2026-03-29&to=2026-03-30&time_zone=Europe/Berlin":       "2026-03-28T23:00:00Z 23h0m0s",
		"from=2026-10-25&to=2026-10-26&time_zone=Europe/Berlin":       "2026-10-24T22:00:00Z 25h0m0s",
		"from=2026-09-06&to=2026-09-07&time_zone=America/Santiago":    "2026-09-06T04:00:00Z 23h0m0s", // no midnight
		"from=2026-11-01&to=2026-11-02&time_zone=America/Havana":      "2026-11-01T04:00:00Z 25h0m0s", // two midnights
		"from=2026-10-04&to=2026-10-05&time_zone=Australia/Lord_Howe": "2026-10-03T13:30:00Z 23h30m0s",
	} {
		r := tally(t, query)
		if got := fmt.Sprint(r.From.UTC().Format(time.RFC3339), " ", r.To.Sub(r.From)); got != want {
			t.Errorf("%q is %s, want %s", query, got, want)
		}
	}
}

func TestEachHourLiesInOneDay(t *testing.T) {
	race.Skip(t)
	for _, name := range []string{"America/Santiago", "America/Havana", "Australia/Lord_Howe", "Pacific/Chatham", "Asia/Beirut"} {
		zone, err := time.LoadLocation(name)
		if err != nil {
			t.Fatal(err)
		}
		for at := now.Unix() - now.Unix()%Quarter; at < now.AddDate(1, 0, 0).Unix(); at += Quarter {
			hour := HourStart(at, zone)
			date := func(unix int64) string { return time.Unix(unix, 0).In(zone).Format(time.DateOnly) }
			if hour > at || at-hour >= Hour || HourStart(hour, zone) != hour || date(hour) != date(at) {
				t.Fatalf("%s: the hour of %v begins at %v", name, time.Unix(at, 0).In(zone), time.Unix(hour, 0).In(zone))
			}
			if day := DayStart(hour, zone); hour == at && (date(day) != date(at) || date(day-1) == date(at)) {
				t.Fatalf("%s: the day of %v begins at %v", name, time.Unix(at, 0).In(zone), time.Unix(day, 0).In(zone))
			}
		}
	}
}

func TestWrongParametersAreNamed(t *testing.T) {
	for query, want := range map[string]string{
		"from=recently": "from", "from=2026-02-30": "from", "from=2027-01-01": "from", "to=9999-12-31": "to",
		"from=2026-11-01&to=2026-11-01": "to", "by=route,colour": "by", "time_zone=CEST": "time_zone",
		"time_zone=Local": "time_zone", "month=2026-13": "month", "month=2026-11&to=2026-12-01": "month",
	} {
		_, err := parse(query)
		if wrong, ok := errors.AsType[*ParameterError](err); !ok || wrong.Parameter != want {
			t.Errorf("%s: %v, want a fault of %s", query, err, want)
		}
	}
}

func TestAnHourThatComesTwiceHasTwoRows(t *testing.T) {
	first := time.Date(2026, 10, 25, 0, 15, 0, 0, time.UTC).Unix()
	r := tally(t, "month=2026-10&by=hour&time_zone=Europe/Berlin", request("a", "/", first+Hour), request("a", "/", first))
	if len(r.Rows) != 2 || r.Rows[0].Of[0] != "2026-10-25T02:00+02:00" || r.Rows[1].Of[0] != "2026-10-25T02:00+01:00" {
		t.Errorf("rows: %+v", r.Rows)
	}
}

func TestCSVHasAColumnForEachUnitAndTheTotals(t *testing.T) {
	paid := request("acme", "/chat", now.Unix())
	paid.Unit, paid.Cost = "USD", AmountOf(0.25)
	r := tally(t, "by=day,route&tenant=acme&month=2026-12", paid, paid, request("acme", "/a,b", now.Unix()), request("other", "/", now.Unix()))
	text, err := json.Marshal(r) // as the command line gets it
	if r = new(Report); err != nil || json.Unmarshal(text, r) != nil {
		t.Fatalf("%s: %v", text, err)
	}
	var b strings.Builder
	r.Tenant = "acme"
	const scope = ",2026-12-01T00:00Z,2027-01-01T00:00Z,acme\r\n"
	const want = "\ufeffday,route,requests,refused,errors,bytes_in,bytes_out,cost,cost_USD,served,from,to,tenant\r\n" +
		"2026-12-25,\"/a,b\",1,0,0,0,100,1,0,1" + scope + "2026-12-25,/chat,2,0,0,0,200,0,0.5,2" + scope +
		"total,,3,0,0,0,300,1,0.5,3" + scope
	if err := r.WriteCSV(&b); err != nil || b.String() != want {
		t.Errorf("got %q, %v; want %q", b.String(), err, want)
	}
}

func TestTextStaysTextInASpreadsheet(t *testing.T) {
	for name, want := range map[string]string{
		"=1+1": "'=1+1", "+1": "'+1", "-1": "'-1", "@SUM(A1)": "'@SUM(A1)", "  =1": "'  =1", "＝1": "'＝1", "\tx": "'\tx",
		"a;=1+1": "a;'=1+1", "a\n=1": "a\n'=1", `a","b`: `a","b`, "007": "'007", "1e5": "'1e5", "1-2": "'1-2",
		"12345678901234567": "'12345678901234567", "42": "42", "org_a-b": "org_a-b", "Zoë": "Zoë",
	} {
		got, err := csv.NewReader(strings.NewReader(csvText(name))).Read()
		if err != nil || len(got) != 1 || got[0] != want {
			t.Errorf("%q is read as %q, %v; want %q", name, got, err, want)
		}
	}
}
