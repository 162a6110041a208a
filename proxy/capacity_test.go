package proxy

import (
	"fmt"
	"net/http/httptest"
	"strings"
	"testing"

	"sluice/conf"
	"sluice/internal/issuer"
	"sluice/internal/testkit"
	"sluice/proxy/inflight"
	"sluice/proxy/upstream"
)

func TestCapacityFollowsEndpointsAndNodes(t *testing.T) {
	g := newFixture(t, new(slowService), "routes: [{path: /api/*, service: app}]")
	const first, second, backup = "http://127.0.0.1:1", "http://127.0.0.1:2", "http://127.0.0.1:3" // get no request
	pods := fmt.Sprintf("  pods: {upstreams: [%q, %q, {url: %q, backup: true}], capacity: {per_replica: 10}}\n",
		first, second, backup)
	text := strings.Replace(g.text, "  app: {", pods+"  app: {capacity: 40, ", 1)
	text = strings.Replace(text, "routes: [", "routes: [{path: /pods, service: pods}, ", 1)
	g.apply(text)
	want := func(when string, places int) {
		t.Helper()
		g.ScaleCapacities()
		if all := g.Capacities(); all["pods"].Capacity != places || all["app"].Capacity != 40 {
			t.Errorf("%s: %+v, want %d places, and 40 for the fixed capacity", when, all, places)
		}
	}
	want("with two endpoints and a backup", 20)
	g.UsePosition(inflight.Node{Before: 1, After: 1})
	want("as the second of three nodes", 7)
	g.apply(strings.Replace(text, "per_replica: 10", "per_replica: 30", 1))
	want("after a reload", 20)
	g.deps.Upstreams.Drain([]upstream.EndpointName{{Service: "pods", URL: first}})
	want("with a drained endpoint", 10)
	g.apply(strings.Replace(text, "per_replica: 10", "requests: 5", 1))
	want("as a fixed capacity", 5)
}

func TestRequestsAtARemovedEndpointDoNotStarveTheOthers(t *testing.T) {
	old, next := &slowService{finish: make(chan struct{})}, &slowService{finish: make(chan struct{})}
	replacement := httptest.NewServer(next)
	defer replacement.Close()
	g := newFixture(t, old, "tiers: {standard: {requests: 100}}\nroutes: [{path: /api/*, service: app}]")
	g.apply(strings.Replace(g.text, "app: {", "app: {capacity: {per_replica: 2, wait: 1m}, ", 1))
	acme := "Authorization: " + g.token(issuer.Claims{Tenant: "acme"})
	var all []<-chan int
	for range 5 {
		all = append(all, g.sendSlow(acme))
	}
	old.await(t, 2)
	if err := g.deps.Upstreams.Update("app", []conf.Upstream{{URL: replacement.URL}}); err != nil {
		t.Fatal(err)
	}
	g.ScaleCapacities()
	next.await(t, 2)
	close(old.finish)
	testkit.Await(t, "only the new endpoint has places", func() bool {
		return g.Capacities()["app"] == inflight.Stats{Capacity: 2, InFlight: 2, Waiting: 1}
	})
	close(next.finish)
	for _, status := range all {
		if got := <-status; got != 200 {
			t.Errorf("a request got %d, want 200", got)
		}
	}
}
