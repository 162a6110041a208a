package proxy

import (
	"context"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"sluice/internal/issuer"
	"sluice/internal/testkit"
	"sluice/internal/testkit/long"
	"sluice/proxy/quota"
	"sluice/tenant/store"
)

// slowService answers requests to /slow one by one, when the test says so, and others at once.
type slowService struct {
	inFlight atomic.Int64
	last     atomic.Pointer[string] // tenant of the last request to /slow
	finish   chan struct{}
}

func (s *slowService) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if r.Header.Get("Upgrade") != "" {
		lasting(w, r)
		return
	}
	if strings.HasSuffix(r.URL.Path, "/slow") {
		tenant := r.Header.Get("X-Tenant-Id")
		s.last.Store(&tenant)
		s.inFlight.Add(1)
		defer s.inFlight.Add(-1)
		select {
		case <-s.finish:
		case <-r.Context().Done():
		}
	}
	w.Write([]byte("done"))
}

// sendSlow sends a request to /slow and returns its status when it has ended.
func (f *fixture) sendSlow(credential string) <-chan int {
	status := make(chan int, 1)
	go func() { status <- f.get("/api/slow", credential).StatusCode }()
	return status
}

func (s *slowService) await(t *testing.T, n int64) {
	t.Helper()
	testkit.Await(t, "the service works on the requests", func() bool { return s.inFlight.Load() == n })
}

func TestATenantHasABoundOfRequestsAtOnce(t *testing.T) {
	long.Test(t)
	s := &slowService{finish: make(chan struct{})}
	const text = `
tiers: {standard: {requests: 100, concurrent: 2}}
limits: {anonymous: {requests: 100, concurrent: 1}}
routes:
  - {path: /api/*, service: app, auth: optional}
  - {name: one, path: /one/slow, service: app, limit: {requests: 10, concurrent: 1, by: route}}
`
	g := newFixture(t, s, text)
	acme, other := "Authorization: "+g.token(issuer.Claims{Tenant: "acme"}), "Authorization: "+g.token(issuer.Claims{Tenant: "other"})
	for range 5 { // these last, and do not count
		g.open("websocket", "", acme)
	}
	first := []<-chan int{g.sendSlow(acme), g.sendSlow(acme)}
	s.await(t, 2)
	refused := func(why string) {
		t.Helper()
		a := g.get("/api/x", acme)
		if p := a.problem(t); a.StatusCode != 429 || !strings.HasSuffix(p.Type, "/too-many-at-once") || a.Header.Get("Retry-After") != "1" {
			t.Errorf("%s: %d %v %s", why, a.StatusCode, a.Header, a.body)
		}
	}
	refused("a third request")
	if left := g.get("/api/x", acme).Header.Get("X-RateLimit-Remaining"); left != "93" {
		t.Errorf("after refusals, %s requests of the quota are left; want 93 after 7 admitted ones", left)
	}
	if a := g.get("/api/x", other); a.StatusCode != 200 {
		t.Errorf("another tenant: %d", a.StatusCode)
	}
	g.apply(strings.Replace(g.text, "requests: 100", "requests: 200", 1))
	refused("after a reload")
	g.UsePolicies([]store.Object{object(t, store.KindTenant, "acme", 1, map[string]any{"limit": map[string]any{"requests": 50}})}, false)
	refused("with a limit of its own")
	g.UsePolicies([]store.Object{object(t, store.KindTenant, "acme", 2, map[string]any{"limit": map[string]any{"requests": 50, "concurrent": 3}})}, false)
	if a := g.get("/api/x", acme); a.StatusCode != 200 {
		t.Errorf("with a bound of its own: %d", a.StatusCode)
	}
	g.UsePolicies([]store.Object{object(t, store.KindTenant, "acme", 3, nil)}, false)
	refused("with its tier's limit again")

	g.UseBypasses([]quota.Bypass{{Tenant: "acme", Until: time.Now().Add(time.Hour)}})
	before := g.get("/api/x", acme)
	if after := g.get("/api/x", acme); after.StatusCode != 200 || limits(before) != limits(after) {
		t.Errorf("with a bypass: %d %s, then %s; want 200 and nothing taken", after.StatusCode, limits(before), limits(after))
	}
	g.UseBypasses(nil)

	for range first {
		s.finish <- struct{}{}
	}
	for _, status := range first {
		if got := <-status; got != 200 {
			t.Errorf("a request within the bound: %d", got)
		}
	}
	testkit.Await(t, "the tenant may send again", func() bool { return g.get("/api/x", acme).StatusCode == 200 })

	anonymous := g.sendSlow("X-Any: 1")
	s.await(t, 1)
	if a := g.get("/api/x"); a.StatusCode != 429 {
		t.Errorf("a second anonymous request: %d", a.StatusCode)
	}
	s.finish <- struct{}{}
	<-anonymous
	g.Streams().EndAll()
	for _, line := range g.lines() {
		if line["origin"] == "too-many-at-once" && line["limit"] != "tenant-concurrent" && line["limit"] != "anonymous-concurrent" {
			t.Errorf("the access log names the limit %v", line["limit"])
		}
	}
}

func TestABusyServiceIsShared(t *testing.T) {
	s := &slowService{finish: make(chan struct{})}
	g := newFixture(t, s, `
tiers: {standard: {requests: 100}, small: {requests: 1}}
routes: [{path: /api/*, service: app}]
`)
	g.text = strings.Replace(g.text, "app: {", "app: {capacity: {requests: 2, wait: 1ms}, ", 1)
	g.apply(g.text)
	caller := func(tenant, tier string) string {
		return "Authorization: " + g.token(issuer.Claims{Tenant: tenant, Tier: tier})
	}
	greedy, usual, spent := caller("greedy", "standard"), caller("usual", "standard"), caller("spent", "small")
	if a := g.get("/api/x", spent); a.StatusCode != 200 {
		t.Fatalf("a request to an idle service: %d", a.StatusCode)
	}
	if a := g.get("/api/x", spent); a.StatusCode != 429 {
		t.Fatalf("a request above the quota: %d", a.StatusCode)
	}
	waits := func(n int) {
		t.Helper()
		testkit.Await(t, "requests wait for the service", func() bool { return g.Capacities()["app"].Waiting == n })
	}
	all := []<-chan int{g.sendSlow(greedy), g.sendSlow(greedy)}
	s.await(t, 2)
	if a := g.get("/api/x", spent); a.StatusCode != 429 {
		t.Errorf("a tenant without quota need not wait to learn that: %d", a.StatusCode)
	}
	// On a slow machine, a wait of 1 ms may only end when another tenant has come, and the request would be rejected.
	g.apply(strings.Replace(g.text, "wait: 1ms", "wait: 1m", 1))
	all = append(all, g.sendSlow(greedy))
	waits(1)
	g.apply(g.text)

	a := g.get("/api/x", greedy)
	if p := a.problem(t); a.StatusCode != 503 || !strings.HasSuffix(p.Type, "/service-busy") || a.Header.Get("Retry-After") != "1" || a.Header.Get("X-RateLimit-Remaining") != "98" {
		t.Errorf("one request too many: %d %v %s; want 503 and two requests taken from the quota", a.StatusCode, a.Header, a.body)
	}

	all = append(all, g.sendSlow(usual)) // has the fewest, so it is not refused
	waits(2)
	ctx, cancel := context.WithCancel(t.Context())
	r, err := http.NewRequestWithContext(ctx, "POST", g.server.URL+"/api/slow", strings.NewReader("body"))
	if err != nil {
		t.Fatal(err)
	}
	r.Header.Set("Authorization", strings.TrimPrefix(caller("gone", "standard"), "Authorization: "))
	go http.DefaultTransport.RoundTrip(r)
	waits(3)
	cancel()
	waits(2)

	s.finish <- struct{}{}
	waits(1)
	testkit.Await(t, "the first free place goes to the tenant without any", func() bool { return *s.last.Load() == "usual" })
	g.apply(strings.Replace(g.text, "requests: 2", "requests: 3", 1))
	waits(0)
	s.await(t, 3)
	g.apply(strings.Replace(g.text, "capacity: {requests: 2, wait: 1ms}, ", "", 1))
	if a := g.get("/api/x", greedy); a.StatusCode != 200 {
		t.Errorf("without a capacity: %d", a.StatusCode)
	}
	for range 3 {
		s.finish <- struct{}{}
	}
	for _, status := range all {
		if got := <-status; got != 200 {
			t.Errorf("a request that got a place: %d", got)
		}
	}
	for _, line := range g.lines() {
		if line["origin"] == "service-busy" && line["error"] == nil {
			t.Error("the access log does not say why the service was busy")
		}
	}
}
