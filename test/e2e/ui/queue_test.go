package ui

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"

	"sluice/internal/issuer"
	"sluice/internal/testkit"
	"sluice/test/internal/cli"
	"sluice/test/internal/gateways"
	"sluice/test/internal/issuers"
)

func TestUINamesWhoHoldsTheSlots(t *testing.T) {
	t.Parallel()
	finished := make(chan struct{})
	service := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { <-finished }))
	t.Cleanup(service.Close)
	u := &ui{issuer: issuers.Start(t)}
	config := strings.Replace(uiConfig, "{items: {", "{items: {capacity: 3, timeout: {request: 10m}, ", 1)
	u.Gateway = testkit.StartGateway(t, config, map[string]any{"Upstream": service.URL, "Issuer": u.issuer.URL()})
	u.readToken(t)
	p := u.open(t, "/ui/routes?service=items")
	p.Sees("0 of 3 slots in use")

	var requests sync.WaitGroup
	finish := sync.OnceFunc(func() {
		close(finished)
		requests.Wait()
	})
	defer finish()
	send := func(path string, options ...testkit.Option) {
		requests.Go(func() { _, _ = u.Client(t).Try(http.MethodGet, path, options...) })
	}
	as := func(tenant string) testkit.Option {
		return testkit.Bearer(issuers.Token(t, u.issuer, issuer.Claims{Tenant: tenant}))
	}
	send("/api/report", as("globex"))
	send("/api/report", as("globex"))
	send("/public/report")
	p.Sees("globex holds 2, 127.0.0.1 holds 1")
	send("/api/item", as("acme"), testkit.Header("X-Request-ID", "acme-waits"))
	testkit.Await(t, "acme waits", func() bool {
		return gateways.Metric(t, u.Gateway, `sluice_capacity_waiting{service="items"}`) == 1
	})
	p.Accessible()
	finish()
	p.Go("/ui/requests/acme-waits")
	p.Sees("ms while globex held 2 of 3 slots")
}

func TestUIAndCommandsSayThatSlotsAreForEachTenant(t *testing.T) {
	t.Parallel()
	finished := make(chan struct{})
	service := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { <-finished }))
	t.Cleanup(service.Close)
	u := &ui{issuer: issuers.Start(t)}
	const settings = "capacity: {per_tenant: 3, wait: 10m}, timeout: {request: 10m}, "
	config := strings.Replace(uiConfig, "{items: {", "{items: {"+settings, 1)
	u.Gateway = testkit.StartGateway(t, config, map[string]any{"Upstream": service.URL, "Issuer": u.issuer.URL()})
	u.readToken(t)

	var requests sync.WaitGroup
	finish := sync.OnceFunc(func() {
		close(finished)
		requests.Wait()
	})
	defer finish()
	send := func(tenant, id string) {
		token := testkit.Bearer(issuers.Token(t, u.issuer, issuer.Claims{Tenant: tenant}))
		requests.Go(func() {
			_, _ = u.Client(t).Try(http.MethodGet, "/api/report", token, testkit.Header("X-Request-ID", id))
		})
	}
	for _, tenant := range []string{"acme", "acme", "globex", "globex"} {
		send(tenant, "")
	}
	p := u.open(t, "/ui/routes?service=items")
	p.Sees("4 in flight, up to 3 for each tenant")
	send("acme", "acme-waits")
	p.Sees("1 queued behind the same tenant's requests")
	p.Accessible()
	if n := gateways.Metric(t, u.Gateway, `sluice_capacity_per_tenant{service="items"}`); n != 3 {
		t.Errorf("sluice_capacity_per_tenant is %v, want 3", n)
	}
	if out, _ := cli.Combined(t, "service", "list", "-c", u.Config); !strings.Contains(out, "3 for each tenant") {
		t.Errorf("service list does not say what the capacity means:\n%s", out)
	}
	finish()
	p.Go("/ui/requests/acme-waits")
	p.Sees("behind its caller's own requests, which held 2 of the 3 slots")
}
