package proxy

import (
	"fmt"
	"net/http"
	"sync"
	"sync/atomic"
	"testing"
)

// longKeepalive lets a slow machine reuse connections, too.
const longKeepalive = "timeout: {keepalive: 1h}"

// fillPool leaves idle connections to a service whose handler for /fill waits at the barrier.
func (f *fixture) fillPool(barrier *sync.WaitGroup, connections int) {
	barrier.Add(connections)
	var clients sync.WaitGroup
	for range connections {
		clients.Go(func() { f.get("/fill") })
	}
	clients.Wait()
}

// withBarrier holds requests for /fill until all have come, so that each has its own connection.
func withBarrier(barrier *sync.WaitGroup, next http.HandlerFunc) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/fill" {
			barrier.Done()
			barrier.Wait()
		}
		next(w, r)
	}
}

// oncePerConnection serves the first request of a connection, and closes it when the second has arrived.
func oncePerConnection() http.HandlerFunc {
	var used sync.Map
	return func(w http.ResponseWriter, r *http.Request) {
		if _, again := used.LoadOrStore(r.RemoteAddr, true); again {
			used.Delete(r.RemoteAddr)
			hangUp(w, r)
		}
		fmt.Fprint(w, r.Context().Value(http.LocalAddrContextKey))
	}
}

func TestThePolicyBoundsAndTheLogCountsWhatIsSentOnIdleConnections(t *testing.T) {
	for retry, want := range map[string]int64{
		"{}": 2, "{attempts: 1}": 1, "{attempts: 3}": 3, "{on: [connect]}": 1, "{budget: 0%}": 1,
	} {
		t.Run(retry, func(t *testing.T) {
			var barrier sync.WaitGroup
			var crashes atomic.Int64
			up, _ := counting(t, withBarrier(&barrier, func(w http.ResponseWriter, r *http.Request) {
				if r.URL.Path == "/crash" {
					crashes.Add(1)
					hangUp(w, r)
				}
			}))
			g := forwardFixture(t, fmt.Sprintf("{upstreams: [%q], retry: %s, %s}", up, retry, longKeepalive))
			g.earnRetries()
			g.fillPool(&barrier, 4)
			status := g.get("/crash").StatusCode
			var logged any
			for _, line := range g.lines() {
				if line["path"] == "/crash" {
					logged = line["attempts"]
				}
			}
			if status != 502 || crashes.Load() != want || logged != float64(want) {
				t.Errorf("%d after %d crashes, logged as %v; want 502 after %d", status, crashes.Load(), logged, want)
			}
		})
	}
}

func TestClosedIdleConnectionsFailNoClientAndOpenNoCircuit(t *testing.T) {
	var barrier sync.WaitGroup
	up, _ := counting(t, withBarrier(&barrier, oncePerConnection()))
	g := forwardFixture(t, fmt.Sprintf("{upstreams: [%q], %s}", up, longKeepalive))
	g.earnRetries()
	g.fillPool(&barrier, 4)
	for range 8 {
		if a := g.get("/x"); a.StatusCode != 200 {
			t.Fatalf("got %d %s, want 200", a.StatusCode, a.body)
		}
	}
	for _, service := range g.deps.Upstreams.Status() {
		if n := service.Endpoints[0].Failures; n != 0 {
			t.Errorf("%d failures count against the endpoint, want none", n)
		}
	}
}

func TestAClosedIdleConnectionMovesNoSession(t *testing.T) {
	for _, affinity := range []string{"balance: hash", "sticky: {cookie: at}"} {
		one, _ := counting(t, oncePerConnection())
		two, _ := counting(t, oncePerConnection())
		g := forwardFixture(t, fmt.Sprintf("{upstreams: [%q, %q], %s, %s}", one, two, affinity, longKeepalive))
		g.earnRetries()
		first := g.get("/x")
		next := g.get("/x", "Cookie: "+first.Header.Get("Set-Cookie"))
		if next.StatusCode != 200 || next.body != first.body {
			t.Errorf("%s: got %d from %s, want 200 from %s", affinity, next.StatusCode, next.body, first.body)
		}
	}
}

func TestAClosedIdleConnectionOfTheOnlyAuthorizerFailsNoClient(t *testing.T) {
	var barrier sync.WaitGroup
	up, _ := counting(t, withBarrier(&barrier, oncePerConnection()))
	g := newFixture(t, http.HandlerFunc(seen), fmt.Sprintf(`  other: {upstreams: [%q], %s}
authorizers: {sso: {service: other}}
routes:
  - {path: /fill, service: other, auth: none, cost: 0}
  - {path: /x, service: app, auth: none, cost: 0, authorizer: sso}
`, up, longKeepalive))
	g.earnRetries()
	g.fillPool(&barrier, 4)
	if a := g.get("/x"); a.StatusCode != 200 {
		t.Errorf("got %d %s, want 200", a.StatusCode, a.body)
	}
}
