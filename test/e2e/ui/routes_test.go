package ui

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"

	"sluice/internal/testkit"
	"sluice/test/internal/browser"
	"sluice/test/internal/gateways"
	"sluice/test/internal/issuers"
)

// TestUIDrainsAnEndpoint drains an endpoint of a service, and asks which route a request takes.
func TestUIDrainsAnEndpoint(t *testing.T) {
	t.Parallel()
	endpoint := func(name string) string {
		s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, name) }))
		t.Cleanup(s.Close)
		return s.URL
	}
	a, b := endpoint("a"), endpoint("b")
	u := &ui{issuer: issuers.Start(t)}
	u.Gateway = testkit.StartGateway(t, uiConfig, map[string]any{"Upstream": a + `", "` + b, "Issuer": u.issuer.URL()})
	u.readToken(t)
	answering := func() string {
		who := map[string]bool{}
		for range 30 {
			who[string(u.Client(t).Get("/public/x").Want(200).Body)] = true
		}
		return fmt.Sprint(who)
	}
	p := u.open(t, "/ui/routes")
	p.Sees("/api/*", "/public/*", a, b, "healthy")
	p.Accessible()
	p.Fill("URL or path", "https://api.example.com/public/%2e%2e/api/x")
	p.Fill("Tenant", "acme")
	p.Click("Test")
	p.Sees("by the route /api/*, service items, tier standard")
	p.Sees("redirect 307 to /public/{path.*}", "maintenance, 503", "instead of items")
	if !strings.Contains(p.Address(), "tenant=acme") {
		t.Errorf("the address lacks the question: %s", p.Address())
	}

	if who := answering(); who != "map[a:true b:true]" {
		t.Errorf("%s answer", who)
	}
	p.Click("Drain " + a)
	p.Fill("Reason", "A new kernel")
	p.Click("Drain")
	p.Sees("safe to shut down", "A new kernel, bootstrap")
	if who := answering(); who != "map[b:true]" {
		t.Errorf("%s answer while a is drained", who)
	}
	p.Gone("Draining " + a) // the message may cover the next button
	p.Click("Drain " + b)
	p.Fill("Reason", "Both")
	p.Click("Drain")
	p.Sees("the last endpoint of items")
	p.Click("Cancel")
	p.Click("End drain")
	p.Click("End drain") // in the question
	p.Sees("is back in rotation")
	testkit.Eventually(t, testkit.Timeout, func() error {
		if who := answering(); who != "map[a:true b:true]" {
			return fmt.Errorf("%s answer after the drain has ended", who)
		}
		return nil
	})
	p.Click("/public/*")
	p.Sees("anyone", "not checked", "only the anonymous quota", "sluice.yaml:")
	p.Accessible()
	p.Go("/ui/routes?url=/old/x")
	p.Sees("by the route /old/*, redirect 307 to /public/{path.*}")
	p.Go("/ui/requests?status=418&since=2026-01-02T03:04:05Z")
	p.Sees("No requests since ")
}

const operationsConfig = `
node: {name: gw-1, data_dir: "{{.Dir}}/data"}
listeners: [{address: "{{.Listen}}"}]
admin: {address: "{{.Admin}}", token: "` + gateways.OperatorToken + `"}
waf: {mode: off}
services: {shop: {upstreams: ["{{.Upstream}}"], openapi: auto}}
routes:
  - {name: rest, path: /*, service: shop, auth: none}
  - {name: item, path: /items/*, methods: [GET], service: shop, auth: none}
  - {name: stripped, path: /v2/search, strip: /v2, service: shop, auth: none}
  - {name: hosted, host: "*.shop.example", path: /items/*, methods: [DELETE], service: shop, auth: none}
logs: {access: {file: "{{.Dir}}/access.log"}}
`

const operationsDocument = `{"openapi": "3.1.0", "info": {"title": "shop", "version": "1"}, "paths": {
	"/items/{id}": {"get": {"responses": {}}, "delete": {"responses": {}}},
	"/search": {"get": {"responses": {}}}}}`

// The page of a route has the operations that the route leads to, and not all of its service.
func TestARouteListsOnlyItsOwnEndpoints(t *testing.T) {
	t.Parallel()
	up := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		fmt.Fprint(w, operationsDocument)
	}))
	t.Cleanup(up.Close)
	g := testkit.StartGateway(t, operationsConfig, map[string]any{"Upstream": up.URL})
	client, admin := g.Client(t), testkit.NewClient(t, g.AdminURL)
	operations := func(query string) []string {
		var endpoints struct{ Items []struct{ Operation string } }
		admin.Get("/api/v1/live/endpoints?"+query, testkit.Bearer(gateways.OperatorToken)).Want(200).JSON(&endpoints)
		var names []string
		for _, e := range endpoints.Items {
			if e.Operation != "" {
				names = append(names, e.Operation)
			}
		}
		slices.Sort(names)
		return names
	}
	testkit.Await(t, "all operations are measured", func() bool {
		client.Get("/items/7")
		client.Do("DELETE", "/items/7")
		client.Get("/v2/search")
		return len(operations("service=shop")) == 3
	})
	for route, want := range map[string][]string{
		"rest":     {"DELETE /items/{id}", "GET /search"},
		"item":     {"GET /items/{id}"},
		"stripped": {"GET /search"},
		"hosted":   {"DELETE /items/{id}"},
	} {
		if got := operations("route=" + route); !slices.Equal(got, want) {
			t.Errorf("the route %s has the operations %q, want %q", route, got, want)
		}
	}

	// Two routes lead to GET /search. Each has its own figures.
	for range 3 {
		client.Get("/search").Want(200)
	}
	testkit.Await(t, "the requests are logged", func() bool {
		var counts struct {
			By struct {
				Operation []struct {
					Value    string
					Requests int
				}
			}
		}
		admin.Get("/api/v1/requests:count?by=operation&route=rest", testkit.Bearer(gateways.OperatorToken)).Want(200).JSON(&counts)
		return strings.Contains(fmt.Sprint(counts), "{GET /search 3}")
	})
	p := (&ui{Gateway: g, token: gateways.OperatorToken}).open(t, "/ui/routes/rest")
	p.Sees("GET /search")
	ofSearch := slices.DeleteFunc(endpointRows(p), func(row string) bool { return !strings.Contains(row, "GET /search") })
	if len(ofSearch) != 1 || !strings.HasPrefix(ofSearch[0], "GET /search 3 ") {
		t.Errorf("the rows are %q, want one with the route's 3 requests", ofSearch)
	}
	browser.Picture(t, p, "route-shared")
}
