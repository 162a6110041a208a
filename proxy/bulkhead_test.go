package proxy

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"sluice/internal/issuer"
	"sluice/internal/testkit/long"
	"sluice/internal/testkit/race"
	"sluice/proxy/inflight"
)

const oneSlot = "capacity: {per_tenant: 1, wait: 1m}"

func TestATenantWaitsOnlyBehindItself(t *testing.T) {
	f := newBulkheadFixture(t, "http", "capacity: {per_tenant: 30, wait: 1m}")
	f.UsePosition(inflight.Node{Before: 4, After: 5})
	f.ScaleCapacities()
	for range 6 {
		f.call("/api/slow", nil, f.acme)
	}
	f.awaitSlots(2, 4)
	f.wantStatus(200, f.call("/other/x", nil, f.acme))
	f.call("/other/slow", nil, f.acme)
	f.call("/other/slow", nil, f.acme)
	f.awaitSlots(3, 5)
	f.wantStatus(200, f.call("/api/x", nil, f.as("globex", "standard")), f.call("/api/x", nil))

	f.UsePosition(inflight.Node{After: 2})
	f.ScaleCapacities()
	f.awaitSlots(8, 0)
}

func TestARejectionFromTheOwnQueueCostsNothingAndIsNoServerError(t *testing.T) {
	f := newBulkheadFixture(t, "http", "capacity: {per_tenant: 1, wait: 1ms}")
	f.call("/other/slow", nil, f.acme)
	f.awaitSlots(1, 0)
	a := f.get("/api/x", f.acme)
	if a.StatusCode != 503 || !strings.Contains(a.problem(t).Detail, "your requests") {
		t.Errorf("%d %s, want 503 for the tenant's own requests", a.StatusCode, a.body)
	}
	f.spent("acme", "standard", 1)
	f.awaitMetric(`sluice_requests_total{route="/api/*",service="app",method="GET",class="4xx"} 1`)
	f.awaitMetric(`sluice_outcomes_total{route="/api/*",outcome="own_queue"} 1`)
}

func TestARejectionBehindAHungServiceIsAServerError(t *testing.T) {
	long.Test(t)
	f := newBulkheadFixture(t, "http", "capacity: {per_tenant: 1, wait: 1ms}")
	f.wantStatus(504, f.call("/brief/slow", nil, f.acme))
	f.awaitSlots(0, 0)
	f.call("/other/slow", nil, f.acme)
	f.awaitSlots(1, 0)
	f.wantStatus(503, f.call("/api/x", nil, f.acme))
	f.awaitMetric(`sluice_requests_total{route="/api/*",service="app",method="GET",class="5xx"} 1`)
}

func TestAWaitingRequestPaysItsBurstOnArrivalAndItsQuotaWithTheSlot(t *testing.T) {
	f := newBulkheadFixture(t, "http", oneSlot)
	bursty := f.as("acme", "bursty")
	first := f.call("/api/slow", nil, bursty)
	f.awaitSlots(1, 0)
	second, third := f.call("/api/x", nil, bursty), f.call("/api/x", nil, bursty)
	f.awaitSlots(1, 2)
	f.wantStatus(429, f.call("/api/x", nil, bursty))
	f.spent("acme", "bursty", 1)
	f.finish <- 200
	f.wantStatus(200, first, second, third)
	f.spent("acme", "bursty", 3)
}

func TestWaitingRequestsSurviveAReloadToAnyCapacity(t *testing.T) {
	const total, replica = "capacity: {requests: 1, wait: 1m}", "capacity: {per_replica: 1, wait: 1m}"
	for _, c := range []struct {
		from, to string
		working  int64 // of three requests, after the reload
	}{
		{oneSlot, oneSlot, 1}, {oneSlot, "capacity: {per_tenant: 3}", 2}, {oneSlot, "via: false", 3},
		{oneSlot, total, 1}, {oneSlot, replica, 1}, {total, oneSlot, 1}, {replica, oneSlot, 1},
	} {
		t.Run(c.from+" to "+c.to, func(t *testing.T) {
			f := newBulkheadFixture(t, "http", c.from)
			var calls []openCall
			for range 3 {
				calls = append(calls, f.call("/measured/slow", nil, f.acme))
			}
			f.awaitSlots(1, 2)
			f.change(c.from, c.to)
			f.wantStatus(200, f.call("/api/x", nil))
			f.awaitCount("are at the service", &f.working, c.working)
			for range calls {
				f.finish <- 200
			}
			f.wantStatus(200, calls...)
			f.awaitSlots(0, 0)
			f.spent("acme", "standard", 3*7)
		})
	}
}

func TestClosedQueuesRejectOnlyRequestsThatWaitForTheirTenant(t *testing.T) {
	const total = "capacity: {requests: 1, wait: 1m}"
	f := newBulkheadFixture(t, "http", oneSlot)
	running := f.call("/api/slow", nil, f.acme)
	f.awaitSlots(1, 0)
	same, other := f.call("/api/slow", nil, f.acme), f.call("/other/slow", nil, f.acme)
	f.awaitSlots(1, 2)
	f.CloseTenantQueues()
	f.awaitSlots(1, 0)
	f.wantStatus(503, same, other, f.call("/api/slow", nil, f.acme))
	f.awaitMetric(`sluice_outcomes_total{route="/api/*",outcome="own_queue"} 2`)
	f.finish <- 200
	f.wantStatus(200, running)
	f.spent("acme", "standard", 1)

	f.change(oneSlot, total)
	first, second := f.call("/api/slow", nil, f.acme), f.call("/api/slow", nil, f.acme)
	f.awaitSlots(1, 1)
	f.finish <- 200
	f.finish <- 200
	f.wantStatus(200, first, second)
}

func TestAMessageThatEndsAnMCPCallDoesNotWaitBehindIt(t *testing.T) {
	f := newBulkheadFixture(t, "http", oneSlot)
	const asJSON = "Content-Type: application/json"
	f.call("/mcp/slow", strings.NewReader(toolCall("search")), f.acme, asJSON)
	f.awaitSlots(1, 0)
	for _, message := range []string{
		`{"jsonrpc":"2.0","method":"notifications/cancelled","params":{"requestId":7}}`,
		`{"jsonrpc":"2.0","id":1,"result":{}}`,
	} {
		f.wantStatus(200, f.call("/mcp/x", strings.NewReader(message), f.acme, asJSON))
	}
	f.call("/mcp/x", strings.NewReader(toolCall("export")), f.acme, asJSON)
	f.awaitSlots(1, 1)
}

func TestASlotOfATenantCostsNoAllocation(t *testing.T) {
	race.Skip(t)
	long.Test(t)
	t.Run("HTTP/1.1", func(t *testing.T) { compareAllocations(t, rawUpstream(t), "") })
	t.Run("HTTP/2", func(t *testing.T) {
		content := make([]byte, 1024)
		up := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.Write(content) }))
		up.Config.Protocols = new(http.Protocols)
		up.Config.Protocols.SetUnencryptedHTTP2(true)
		up.Start()
		compareAllocations(t, up, "protocol: h2c, ")
	})
}

func compareAllocations(t *testing.T, up *httptest.Server, settings string) {
	g := newFixtureWithout(t, up, "tiers: {standard: {requests: 1000000}}\n"+apiRoutes)
	g.text = strings.Replace(g.text, "app: {", "app: {"+settings, 1)
	g.apply(g.text)
	request := "GET /api/x HTTP/1.1\r\nHost: a\r\nAuthorization: " + g.token(issuer.Claims{Tenant: "acme"}) + "\r\n\r\n"
	send := func(left int) {
		sendWhile(t, strings.TrimPrefix(g.server.URL, "http://"), request, func() bool { left--; return left >= 0 })
	}
	send(4096) // traces allocate until their memory is full
	allocations := func() float64 { return testing.AllocsPerRun(1, func() { send(1000) }) / 1000 }
	without := allocations()
	g.apply(strings.Replace(g.text, "app: {", "app: {capacity: {per_tenant: 30}, ", 1))
	with := allocations()
	t.Logf("a request has %.2f allocations with per_tenant, and %.2f without", with, without)
	if with > without+0.5 {
		t.Error("want no more with it")
	}
}

func TestARouteWithoutAQueueTakesNoSlotAndPassesOnADisconnect(t *testing.T) {
	for _, capacity := range []string{oneSlot, "capacity: {requests: 1, wait: 1m}", "capacity: {per_replica: 1, wait: 1m}"} {
		f := newBulkheadFixture(t, "http", capacity)
		f.change("routes:\n", "routes:\n  - {path: /poll/*, service: app, queue: false}\n")
		f.call("/api/slow", nil, f.acme)
		f.awaitSlots(1, 0)
		poll := f.call("/poll/slow", nil, f.acme)
		f.awaitCount("are at the service", &f.working, 2)
		if s := f.Capacities()["app"]; s.InFlight != 1 || s.Waiting != 0 {
			t.Errorf("%s: %+v, want only the slot of the other route", capacity, s)
		}
		poll.leave()
		f.awaitCount("are cancelled", &f.cancelled, 1)
		f.awaitSlots(1, 0)
	}
}
