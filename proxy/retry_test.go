package proxy

import (
	"fmt"
	"net/http"
	"sync/atomic"
	"testing"
)

// A service that fails all the time gets at most 1.2 requests for one of a client, also when there are few of them, and
// whatever the settings of service and route.
func TestAFailingServiceGetsFewRetries(t *testing.T) {
	for name, c := range map[string]struct {
		handler http.HandlerFunc
		retry   string
	}{
		"resets":   {hangUp, "{attempts: 10, budget: 100%, backoff: 1ms}"},
		"statuses": {func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(503) }, "{attempts: 10, on: [500, 502, 503, 504], backoff: 1ms}"},
		// Each second request comes over a connection that has been used before, and may be resent for that reason.
		"resets of used connections": {everyOther(hangUp), "{attempts: 10, budget: 100%, backoff: 1ms}"},
	} {
		t.Run(name, func(t *testing.T) {
			up, n := counting(t, c.handler)
			g := newFixture(t, http.HandlerFunc(seen), fmt.Sprintf(`
  other: {upstreams: [%q], retry: %s}
routes:
  - {path: /*, service: other, auth: none, cost: 0}
  - {path: /own/*, service: other, auth: none, cost: 0, retry: %s}
`, up, c.retry, c.retry))
			for i := 1; i <= 60; i++ {
				g.get([]string{"/x", "/own/x"}[i%2])
				if sent := n.Load(); float64(sent) > 1.2*float64(i) {
					t.Fatalf("%d requests for %d of clients", sent, i)
				}
			}
			if sent := n.Load(); sent < 66 {
				t.Errorf("%d requests for 60 of clients: the budget is not used", sent)
			}
		})
	}
}

// everyOther answers each second request, and passes the others to h.
func everyOther(h http.HandlerFunc) http.HandlerFunc {
	var n atomic.Int64
	return func(w http.ResponseWriter, r *http.Request) {
		if n.Add(1)%2 == 0 {
			h(w, r)
		}
	}
}

func TestARouteHasItsOwnRetries(t *testing.T) {
	up, n := counting(t, hangUp)
	g := newFixture(t, http.HandlerFunc(seen), fmt.Sprintf(`
  other: {upstreams: [%q], retry: {attempts: 1}}
routes:
  - {path: /*, service: other, auth: none, cost: 0}
  - {path: /report, service: other, auth: none, cost: 0, retry: {attempts: 3, backoff: 1ms}}
  - {path: /order, service: other, auth: none, cost: 0, retry: {attempts: 3, on: [connect]}}
`, up))
	g.earnRetries()
	for path, want := range map[string]int64{"/x": 1, "/report": 3, "/order": 1} {
		n.Store(0)
		if g.get(path); n.Load() != want {
			t.Errorf("%s: %d tries, want %d", path, n.Load(), want)
		}
	}
}
