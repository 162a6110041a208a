package cluster

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"

	"sluice/internal/testkit"
	"sluice/test/internal/cli"
	"sluice/test/internal/gateways"
)

const badReleaseConfig = `
node: {name: "{{.Name}}", data_dir: "{{.Dir}}/data"}
listeners: [{address: "{{.Listen}}"}]
admin: {address: "{{.Admin}}"}
cluster: {bind: "{{.Gossip}}", join: [{{.Peers}}], secret: "{{.Secret}}", nodes: {{.Nodes}}}
services:
  items: {upstreams: ["{{.Good}}"], health: {path: /health, interval: 100ms}}
  items-next: {upstreams: ["{{.Bad}}"]}
routes:
  - {path: /*, service: items, auth: none, cost: 0, split: [{service: items-next, headers: {X-Canary: "1"}}]}
tests:
  - {request: GET /x, headers: {X-Canary: "1"}, expect: {service: items-next}}
`

// TestABadReleaseIsFoundAndStoppedWithOneCommand follows the guide, beside a node of the last release.
func TestABadReleaseIsFoundAndStoppedWithOneCommand(t *testing.T) {
	t.Parallel()
	var sick atomic.Bool
	good := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if sick.Load() && r.URL.Path == "/health" {
			w.WriteHeader(http.StatusServiceUnavailable)
		}
		io.WriteString(w, "good")
	}))
	defer good.Close()
	bad := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.WriteHeader(http.StatusInternalServerError)
	}))
	defer bad.Close()
	c := testkit.NewCluster(t, testkit.ClusterOptions{
		Nodes: 3, Config: badReleaseConfig, Vars: map[string]any{"Good": good.URL, "Bad": bad.URL},
	})
	c.Nodes[2].Command.Path = testkit.Released(t, testkit.LastRelease)
	c.StartTogether()
	gateways.AwaitMembers(t, c.Nodes)
	config := "--config=" + c.Nodes[0].Config
	canaryGets := func(status int) {
		t.Helper()
		for _, g := range c.Nodes[:2] {
			testkit.Await(t, fmt.Sprint("the canary's callers get ", status), func() bool {
				return g.Client(t).Get("/x", testkit.Header("X-Canary", "1")).Status == status
			})
		}
	}
	awaitList := func(pattern string) (found []string) {
		t.Helper()
		testkit.Eventually(t, testkit.Timeout, func() error {
			list, _ := cli.Combined(t, "service", "list", config)
			found = regexp.MustCompile(pattern).FindStringSubmatch(list)
			if found == nil {
				return fmt.Errorf("the list lacks %s:\n%s", pattern, list)
			}
			return nil
		})
		return found
	}
	drain := func(service, url string) []string {
		return []string{"service", "drain", service, url, "--reason", "it returns 500", config}
	}

	canaryGets(http.StatusInternalServerError)
	awaitList(`FAILURES +5XX +DRAIN\n.* 0 +0 +-\nitems-next .* 2 +0 +2 +-\n`)
	cli.Says(t, 1, []string{"last endpoint of items ", "would still get requests"}, drain("items", good.URL)...)

	sick.Store(true)
	awaitList(`items +\S+ +unhealthy +0`)
	cli.Says(t, 1, []string{"items, which would get its callers, has no healthy endpoint on gw-1, gw-2, gw-3"},
		drain("items-next", bad.URL)...)
	sick.Store(false)
	awaitList(`items +\S+ +healthy +0`)

	cli.Says(t, 0, []string{"its splits get items.", "0.11.0 still send requests to all endpoints of items-next: gw-3."},
		drain("items-next", bad.URL)...)
	canaryGets(http.StatusOK)

	// The file's test still expects the canary, and a drain must not reject a reload.
	c.Nodes[0].WriteConfig(t, strings.Replace(badReleaseConfig, "cost: 0,", "cost: 0, timeout: 9s,", 1), nil)
	cli.Says(t, 0, nil, "reload", config)
	canaryGets(http.StatusOK)

	id := awaitList(`items-next .* (\w{10})\n`)[1]
	cli.Says(t, 0, nil, "service", "undrain", id, config)
	canaryGets(http.StatusInternalServerError)
}
