package proxy

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"

	"sluice/internal/issuer"
	"sluice/internal/must"
	"sluice/internal/testkit"
)

// bulkheadFixture has a service that works on each request to a path with /slow until the test finishes it.
type bulkheadFixture struct {
	*fixture
	client http.RoundTripper
	acme   string   // a credential
	finish chan int // takes the status of a response

	begun, working, cancelled atomic.Int64 // slow requests; the service works on those that it has read
}

const bulkheadRoutes = `
tiers:
  standard: {requests: 100}
  bursty: {requests: 100, burst: {rate: 1/h, size: 3}}
routes:
  - {path: /api/*, service: app, auth: optional}
  - {path: /other/*, service: app}
  - {path: /brief/*, service: app, timeout: 1s}
  - {path: /measured/*, service: app, cost: {from: "header:X-Cost"}}
  - {path: /mcp/*, service: app, mcp: {audience: "https://api.acme.example"}}
`

// serviceProtocols are the ways to reach a service. With h2c, the clients speak it, too.
var serviceProtocols = []string{"http", "https", "h2c", "h2"}

func newBulkheadFixture(t *testing.T, protocol, settings string) *bulkheadFixture {
	f := &bulkheadFixture{finish: make(chan int)}
	up, client := httptest.NewUnstartedServer(f), new(http.Transport)
	switch protocol {
	case "h2c":
		client.Protocols = new(http.Protocols)
		client.Protocols.SetUnencryptedHTTP2(true)
		up.Config.Protocols = client.Protocols
		settings += ", protocol: h2c"
		up.Start()
	case "http":
		up.Start()
	default:
		up.EnableHTTP2 = protocol == "h2"
		settings += ", tls: {insecure_skip_verify: true}"
		up.StartTLS()
	}
	f.fixture, f.client = newFixtureWithout(t, up, bulkheadRoutes), client
	t.Cleanup(func() { close(f.finish) })
	f.change("app: {", "app: {"+settings+", ")
	f.acme = f.as("acme", "standard")
	return f
}

func (f *bulkheadFixture) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if r.URL.Path == "/sick" {
		w.WriteHeader(http.StatusInternalServerError)
	}
	if !strings.Contains(r.URL.Path, "/slow") {
		return
	}
	f.begun.Add(1)
	if _, err := io.Copy(io.Discard, r.Body); err != nil {
		f.cancelled.Add(1)
		return
	}
	if r.URL.Query().Has("begin") {
		w.(http.Flusher).Flush()
	}
	f.working.Add(1)
	defer f.working.Add(-1)
	select {
	case status := <-f.finish:
		w.Header().Set("X-Cost", "7")
		w.WriteHeader(max(status, http.StatusOK))
	case <-r.Context().Done():
		f.cancelled.Add(1)
	}
}

func (f *bulkheadFixture) change(from, to string) {
	f.text = strings.Replace(f.text, from, to, 1)
	f.apply(f.text)
}

func (f *bulkheadFixture) as(tenant, tier string) string {
	return "Authorization: " + f.token(issuer.Claims{Tenant: tenant, Tier: tier})
}

// openCall is a request in the background.
type openCall struct {
	leave  func()
	status chan int
}

// call begins a GET, or with a body a POST.
func (f *bulkheadFixture) call(path string, body io.Reader, headers ...string) openCall {
	ctx, cancel := context.WithCancel(f.t.Context())
	r := must.Get(http.NewRequestWithContext(ctx, http.MethodGet, f.server.URL+path, body))
	if body != nil {
		r.Method = http.MethodPost
	}
	for _, h := range headers {
		name, value, _ := strings.Cut(h, ": ")
		r.Header.Set(name, value)
	}
	c := openCall{cancel, make(chan int, 1)}
	go func() {
		defer close(c.status)
		if response, err := f.client.RoundTrip(r); err == nil {
			defer response.Body.Close()
			c.status <- response.StatusCode
			io.Copy(io.Discard, response.Body)
		}
	}()
	return c
}

func (f *bulkheadFixture) wantStatus(want int, calls ...openCall) {
	f.t.Helper()
	for i, c := range calls {
		if got := <-c.status; got != want {
			f.t.Fatalf("call %d: status %d, want %d", i, got, want)
		}
	}
}

// awaitSlots waits until so many requests have a slot and are at the service, and so many wait.
func (f *bulkheadFixture) awaitSlots(taken, waiting int) {
	f.t.Helper()
	testkit.Eventually(f.t, testkit.Timeout, func() error {
		s, working := f.Capacities()["app"], int(f.working.Load())
		if s.InFlight != taken || working != taken || s.Waiting != waiting {
			return fmt.Errorf("%+v and %d at the service, want %d in flight and %d waiting", s, working, taken, waiting)
		}
		return nil
	})
}

func (f *bulkheadFixture) awaitCount(what string, count *atomic.Int64, want int64) {
	f.t.Helper()
	testkit.Await(f.t, fmt.Sprintf("%d requests %s", want, what), func() bool { return count.Load() == want })
}

func (f *bulkheadFixture) awaitMetric(line string) {
	f.t.Helper()
	testkit.Await(f.t, "the metrics have "+line, func() bool {
		var text strings.Builder
		f.deps.Metrics.WriteTo(&text)
		return strings.Contains(text.String(), line+"\n")
	})
}
