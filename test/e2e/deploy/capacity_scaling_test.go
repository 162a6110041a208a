package deploy

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"

	"sluice/internal/testkit"
	"sluice/test/internal/cli"
	"sluice/test/internal/gateways"
)

const scalingConfig = `
node: {name: "{{.Name}}", data_dir: "{{.Dir}}/data"}
listeners: [{address: "{{.Listen}}"}]
waf: {mode: off}
admin: {address: "{{.Admin}}"}
cluster: {bind: "{{.Gossip}}", join: ["{{.Seed}}"], secret: "{{.Secret}}"}
services:
  app:
    upstreams: ["{{.Steady}}", "{{.Failing}}"]
    health: {path: /health, interval: 200ms, timeout: 1m}
    capacity: {per_replica: 11}
routes: [{path: /*, service: app, auth: none}]
`

func TestCapacityFollowsPodsAndNodes(t *testing.T) {
	t.Parallel()
	var fails atomic.Bool
	steady := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	t.Cleanup(steady.Close)
	failing := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		if fails.Load() {
			w.WriteHeader(http.StatusServiceUnavailable)
		}
	}))
	t.Cleanup(failing.Close)
	c := testkit.NewCluster(t, testkit.ClusterOptions{
		Nodes: 3, Config: scalingConfig, Vars: map[string]any{"Steady": steady.URL, "Failing": failing.URL},
	})
	one, two, three := c.Nodes[0], c.Nodes[1], c.Nodes[2]
	want := func(shares string, nodes ...*testkit.Gateway) {
		t.Helper()
		testkit.Eventually(t, testkit.Timeout, func() error {
			var got []any
			for _, g := range nodes {
				got = append(got, gateways.Metric(t, g, `sluice_capacity{service="app"}`))
			}
			if fmt.Sprint(got) != shares {
				return fmt.Errorf("the nodes have %v, want %s", got, shares)
			}
			return nil
		})
	}
	one.Start()
	want("[22]", one)
	two.Start()
	three.Start()
	want("[8 7 7]", one, two, three)
	fails.Store(true)
	want("[4 4 3]", one, two, three)
	if out, code := cli.Combined(t, "reload", "--upgrade", "-c", three.Config); code != 0 {
		t.Fatalf("exit %d: %s", code, out)
	}
	want("[4 4 3]", one, two, three)
	one.Stop()
	want("[6 5]", two, three)
	fails.Store(false)
	want("[11 11]", two, three)
}
