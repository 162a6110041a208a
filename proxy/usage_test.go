package proxy

import (
	"fmt"
	"net/http"
	"slices"
	"testing"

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
	want := []string{"/declared/*: 2, 0 refused, 5USD", "/fixed: 2, 1 refused, 5", "/gone: 1, 0 refused, 0"}
	if !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
