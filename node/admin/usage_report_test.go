package admin

import (
	"cmp"
	"context"
	"net/http"
	"net/url"
	"strings"
	"testing"
	"time"

	"sluice/telemetry/usage"
	"sluice/tenant/store"
)

func TestUsageReportsKeepToTheDocument(t *testing.T) {
	s, _ := newServer(t, new(bool))
	get := func(query string, status int, text string) http.Header {
		t.Helper()
		w := ask(t, s, "GET", "/api/v1/usage/report?"+query, "Bearer oidc-viewer")
		if w.Code != status || !strings.Contains(w.Body.String(), text) {
			t.Errorf("%s: %d %s; want %d with %q", query, w.Code, w.Body, status, text)
		}
		return w.Header()
	}
	get("", http.StatusConflict, "usage.mode")

	var failure error
	s.usage.Reports = func(_ context.Context, given url.Values) (*usage.Report, error) {
		q, err := usage.ParseQuery(given, time.UTC, time.Now())
		if err != nil {
			return nil, err
		}
		tally, err := usage.NewTally(q)
		if err == nil {
			err = tally.Add([]usage.Cell{{Names: usage.Names{Tenant: q.Tenant}, Start: q.From, Cost: usage.AmountOf(0.5)}})
			tally.Note(usage.Note{Kind: usage.NoteKilled, Node: "gw-1", Time: tally.Time(q.From), Text: "It was killed."})
		}
		return tally.Report(), cmp.Or(err, failure)
	}
	get("by=tenant", http.StatusOK, `"units": 0.5`)
	get("by=colour", http.StatusUnprocessableEntity, "endpoint")
	get("tenant=", http.StatusUnprocessableEntity, "tenant") // and not the usage of all tenants
	h := get("format=csv&month=2026-11&tenant=a%22%0Ab", http.StatusOK, "0,0,0,0,0,0.5")
	if name := h.Get("Content-Disposition"); h.Get("Sluice-Usage-Notes") != "1" ||
		name != "attachment; filename*=utf-8''a%22%0Ab-usage-2026-11-01-2026-11-30.csv" {
		t.Errorf("the file has the header %v", h)
	}
	failure = usage.ErrTooLarge
	get("", http.StatusUnprocessableEntity, "500000 rows")
	failure = store.ErrDown
	get("", http.StatusServiceUnavailable, "go on counting")
}
