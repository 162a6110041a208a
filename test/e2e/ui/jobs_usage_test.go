package ui

import (
	"strings"
	"testing"
	"time"

	"sluice/telemetry/usage"
	"sluice/tenant/store"
	"sluice/test/internal/browser"
)

// useLastMonth writes 28 days of acme's usage for a node that was then killed, and returns the month.
func (d *desk) useLastMonth(t *testing.T) time.Time {
	s, err := store.Open(store.Options{URL: d.database})
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	year, month, _ := time.Now().UTC().Date()
	first := time.Date(year, month-1, 1, 0, 0, 0, 0, time.UTC)
	b := store.UsageBatch{Writer: "w", Node: "gw-0", Number: 1, State: store.WriterKilled}
	for day := range int64(28) {
		b.Through = first.Unix() + (day*24+12)*usage.Hour
		items, ask := 100*(day+1), 50*(day%7)+50
		b.Cells = append(b.Cells, usage.Cell{
			Names: usage.Names{Tenant: "acme", Route: "shop", Endpoint: "GET /shop/items"}, Start: b.Through,
			Counts: usage.Counts{Requests: items, Refused: items / 10, BytesOut: items << 10}, Cost: usage.Amount{Whole: items * 9 / 10},
		}, usage.Cell{
			Names: usage.Names{Tenant: "acme", Route: "ask", Endpoint: "POST /ask", Unit: "USD"}, Start: b.Through,
			Counts: usage.Counts{Requests: ask, Errors: 25}, Cost: usage.AmountOf(0.125),
		})
	}
	if err := s.AddUsage(t.Context(), &b); err != nil {
		t.Fatal(err)
	}
	return first
}

func (d *desk) downloadAMonth(t *testing.T) {
	month := d.useLastMonth(t)
	d.begin()
	d.find("acme", "acme tenant")
	d.click("Usage", "Last month")
	d.Sees("POST /ask", "Quota units", "Cost in USD", "The node gw-0 was killed after")
	browser.Eval[any](d.Page, `void (URL.createObjectURL = (file) => { window.saved = file; return "javascript:"; },
		HTMLAnchorElement.prototype.click = function () { document.title = this.download; })`)
	d.click("Download CSV")
	file := browser.Eval[string](d.Page, `new Promise(function saved(done) {
		window.saved ? done(window.saved.text().then((text) => document.title + "\n" + text)) : setTimeout(saved, 20, done) })`)
	d.done(t, "a month's usage per endpoint, as a file", 5)
	next := month.AddDate(0, 1, 0)
	scope := "," + month.Format(time.DateOnly) + "T00:00Z," + next.Format(time.DateOnly) + "T00:00Z,acme\n"
	want := "acme-usage-" + month.Format(time.DateOnly) + "-" + next.AddDate(0, 0, -1).Format(time.DateOnly) + ".csv\n" +
		"endpoint,requests,refused,errors,bytes_in,bytes_out,cost,cost_USD,served,from,to,tenant\n" +
		"\"GET /shop/items\",40600,4060,0,0,41574400,36540,0,36540" + scope +
		"\"POST /ask\",5600,0,700,0,0,0,3.5,4900" + scope + "total,46200,4060,700,0,41574400,36540,3.5,41440" + scope
	if got := strings.ReplaceAll(file, "\r", ""); got != want {
		t.Errorf("the file is\n%s\nwant\n%s", got, want)
	}
	d.Accessible()
	browser.Picture(t, d.Page, "job-usage")

	d.Go("/ui/tenants/acme?tab=usage&period=dates&first=2026-11-05&last=2026-11-04")
	d.Sees("“Last day” is before “First day”.")

	// Addresses from before the page had tabs show the same part of it.
	d.Go("/ui/tenants/acme?period=" + month.Format("2006-01"))
	d.Sees("POST /ask")
	d.Choose("Period", "This month")
	d.At("/ui/tenants/acme?tab=usage")
}
