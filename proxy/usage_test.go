package proxy

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"math"
	"net/http"
	"slices"
	"strings"
	"testing"

	"sluice/internal/issuer"
	"sluice/internal/must"
	"sluice/internal/testkit"
	"sluice/telemetry/usage"
)

func TestUsageHasOutcomesAndCostsByRoute(t *testing.T) {
	g := newFixture(t, http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.Header().Set("X-Cost", "2.5") }), `
limits: {anonymous: {requests: 1000}}
routes:
  - {name: declared, path: /declared/*, service: app, auth: none,
     limit: {budget: 100, by: address, cost: {from: "header:X-Cost", unit: USD}}}
  - {name: fixed, path: /fixed, service: app, auth: none, cost: 5, limit: {requests: 5, by: address}}
  - {name: gone, path: /gone, auth: none, respond: {status: 410}}
`)
	for _, path := range []string{"/declared/1", "/declared/2", "/fixed", "/fixed", "/gone", "/no-route"} {
		g.get(path)
	}
	g.lines() // the requests have ended
	cells := g.deps.Usage.Collect()
	for i := range cells {
		cells[i].Start = 0
	}
	var got []string
	for _, c := range usage.Merge(cells) {
		got = append(got, fmt.Sprintf("%s: %d, %d refused, %v%s", c.Endpoint, c.Requests, c.Refused, c.Cost, c.Unit))
	}
	want := []string{
		"/declared/*: 0, 0 refused, 2", "/declared/*: 2, 0 refused, 5USD", "/fixed: 2, 1 refused, 5",
		"/gone: 1, 0 refused, 0",
	}
	if !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

// usageReport waits until so many requests have been counted, and compares the rows of their report with want.
func (f *fixture) usageReport(requests int64, by string, want ...string) {
	f.t.Helper()
	tally := must.Get(usage.NewTally(&usage.Query{To: math.MaxInt32, Zone: "UTC", By: []string{by}}))
	testkit.Eventually(f.t, testkit.Timeout, func() error {
		must.Do(tally.Add(f.deps.Usage.Collect()))
		report := tally.Report()
		var got []string
		for _, row := range report.Rows {
			var members map[string]any
			must.Do(json.Unmarshal(must.JSON(row), &members))
			for _, name := range []string{"bytes_in", "bytes_out", "requests", "refused", "errors", "of"} {
				delete(members, name)
			}
			got = append(got, fmt.Sprintf("%s: %d served, %s", row.Of[0], row.Served(), must.JSON(members)))
		}
		if report.Total.Requests != requests || !slices.Equal(got, want) {
			return fmt.Errorf("%d requests:\n%s\nwant %d:\n%s",
				report.Total.Requests, strings.Join(got, "\n"), requests, strings.Join(want, "\n"))
		}
		return nil
	})
}

func TestAFixedCostHasTheUnitOfTheQuota(t *testing.T) {
	g := newFixture(t, http.HandlerFunc(declaring), `routes:
  - {name: measured, path: /measured, service: app, cost: {from: "header:X-Cost", unit: credits}}
  - {name: fixed, path: /fixed, service: app, cost: 3}
  - {name: both, path: /both, service: app, cost: 5, limit: {budget: 100, cost: {from: "header:X-Cost", unit: USD}}}
`)
	for _, path := range []string{"/measured", "/fixed", "/both"} {
		g.get(path+"?n=7", "Authorization: "+g.token(issuer.Claims{Tenant: "acme"}))
	}
	g.usageReport(3, "route",
		`both: 1 served, {"cost":{"USD":7,"credits":5}}`,
		`fixed: 1 served, {"cost":{"credits":3}}`,
		`measured: 1 served, {"cost":{"credits":7}}`)
}

func TestAFixedCostIsNotAddedToAMeasuredOneOfTheSameUnit(t *testing.T) {
	for unit, quotaCost := range map[string]string{"units": "1", "tokens": `{from: "header:X-Cost", unit: tokens}`} {
		g := newFixture(t, http.HandlerFunc(declaring), fmt.Sprintf(`routes:
  - {name: other, path: /other, service: app, cost: %s}
  - {name: model, path: /model, service: app, limit: {budget: 100000, cost: {from: "header:X-Cost", unit: %s}}}
`, quotaCost, unit))
		for range 4 {
			g.get("/model?n=1234", "Authorization: "+g.token(issuer.Claims{Tenant: "acme"}))
		}
		g.usageReport(4, "route", fmt.Sprintf(`model: 4 served, {"cost":{%q:4936},"fixed":{%[1]q:4}}`, unit))
	}
}

func TestAFailureIsNotBilledButAHangUpIs(t *testing.T) {
	ctx, leave := context.WithCancel(t.Context())
	g := newFixture(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/left" {
			leave()
			<-r.Context().Done()
			return
		}
		w.Header().Set("X-Cost", "2")
		w.WriteHeader(http.StatusInternalServerError)
	}), `routes:
  - {name: left, path: /left, service: app, cost: 3}
  - {name: failed, path: /failed, service: app, cost: 5, limit: {budget: 9, cost: {from: "header:X-Cost", unit: USD}}}
`)
	acme := g.token(issuer.Claims{Tenant: "acme"})
	g.get("/failed", "Authorization: "+acme)
	r := must.Get(http.NewRequestWithContext(ctx, http.MethodGet, g.server.URL+"/left", nil))
	r.Header.Set("Authorization", acme)
	if resp, err := http.DefaultTransport.RoundTrip(r); err == nil {
		resp.Body.Close()
		t.Fatal("the client that left got a response")
	}
	g.usageReport(2, "route",
		`failed: 0 served, {"cost":{},"unbilled":{"USD":2,"units":5}}`,
		`left: 1 served, {"cost":{"units":3}}`)
}

func TestUsageHasTokensAndEstimatesByModel(t *testing.T) {
	g := newFixture(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { io.Copy(w, r.Body) }), `routes:
  - path: /*
    service: app
    limit:
      budget: 1000
      cost: {from: usage, unit: USD, per: 1000, each: 1, prices: {a: {input: 1, output: 2}, "b:8b": {input: 10}}}
`)
	for _, body := range []string{
		`{"model":"a","usage":{"input_tokens":10,"cache_read_input_tokens":20,"output_tokens":30}}`,
		`{"model":"b:8b","text":"8 bytes."}`, // 34 bytes
	} {
		g.do(http.MethodPost, "/", strings.NewReader(body), "Authorization: "+g.token(issuer.Claims{Tenant: "acme"}))
	}
	g.usageReport(2, "model",
		`: 2 served, {"cost":{"USD":2,"units":2},"estimated":{"USD":0.09},"estimated_requests":1}`,
		`a: 0 served, {"cost":{"USD":0.09},"tokens":{"a":{"cache_read":20,"cache_write":0,"input":10,"output":30}}}`,
		`b:8b: 0 served, {"cost":{"USD":0.09},"tokens":{"b:8b":{"cache_read":0,"cache_write":0,"input":9,"output":2}}}`)
}
