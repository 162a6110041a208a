package proxy

import (
	"net/http"
	"testing"
)

func TestTheLogHasWhatARequestCosts(t *testing.T) {
	g := newFixture(t, http.HandlerFunc(seen), "limits: {anonymous: {requests: 6, per: 1h}}\nroutes:\n"+
		"  - {path: /costly, service: app, auth: none, cost: 5}\n  - {path: /free, service: app, auth: none, cost: 0}\n")
	for _, path := range []string{"/costly", "/free", "/costly"} { // the second request to /costly is refused
		g.get(path)
	}
	for _, line := range g.lines() { // in any order
		want := map[any]any{"/costly": 5.0}[line["path"]]
		if got := line["cost"]; got != want {
			t.Errorf("cost %v of %v with status %v, want %v", got, line["path"], line["status"], want)
		}
	}
}

func TestAFreeRouteHasItsOwnLimitAndUsesNoQuota(t *testing.T) {
	g := newFixture(t, http.HandlerFunc(seen), `
limits: {anonymous: {requests: 1, per: 1h}}
routes:
  - {path: /login, service: app, auth: none, cost: 0, limit: {requests: 2, per: 1h, by: address}}
  - {path: /fixed, respond: ok, limit: {requests: 2, per: 1h, by: address}}
  - {path: /paid, service: app, auth: none}
`)
	for _, path := range []string{"/login", "/fixed"} {
		for i, want := range []int{200, 200, 429} {
			if got := g.get(path).StatusCode; got != want {
				t.Errorf("request %d to %s gets %d, want %d", i, path, got, want)
			}
		}
	}
	for _, line := range g.lines() {
		if line["cost"] != nil {
			t.Errorf("%v costs %v, want nothing", line["path"], line["cost"])
		}
	}
	if got := g.get("/paid").StatusCode; got != http.StatusOK {
		t.Errorf("the first request that uses the quota gets %d", got)
	}
}
