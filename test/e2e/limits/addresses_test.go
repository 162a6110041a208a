package limits

import (
	"fmt"
	"net/http"
	"testing"

	"sluice/internal/testkit"
	"sluice/test/internal/cli"
	"sluice/test/internal/gateways"
)

// A request to /peek costs more than the limit. So it is rejected, and shows the anonymous count without changing it.
const sharedAddressesConfig = `
node: {name: {{.Name}}, data_dir: "{{.Dir}}/data"}
listeners: [{address: "{{.Listen}}", trusted_proxies: [127.0.0.1/32]}]
admin: {address: "{{.Admin}}"}
cluster: {bind: "{{.Gossip}}", join: [{{.Peers}}], secret: "{{.Secret}}", nodes: {{.Nodes}}}
limits: { {{.Limits}} }
routes:
  - {path: /open, respond: ok, auth: none, cost: 1}
  - {path: /peek, respond: ok, auth: none, cost: 101}
  - {path: /shop, respond: ok, auth: none, cost: 1, limit: {requests: 1, by: "cookie:session"}}
`

func TestAddressesAreSharedWithTheLastRelease(t *testing.T) {
	t.Parallel()
	c := testkit.NewCluster(t, testkit.ClusterOptions{
		Nodes: 3, Config: sharedAddressesConfig, Vars: map[string]any{"Limits": ""},
	})
	first, second, released := c.Nodes[0], c.Nodes[1], c.Nodes[2]
	second.Vars["Limits"] = "share_addresses: false"
	released.Vars["Limits"] = "share_addresses: true"
	released.Command.Path = testkit.Released(t, testkit.LastRelease)
	c.StartTogether()
	gateways.AwaitMembers(t, c.Nodes)

	get := func(g *testkit.Gateway, path string) *testkit.Response {
		return g.Client(t).Get(path, testkit.Header("X-Forwarded-For", "198.51.100.1"),
			testkit.Header("Cookie", "session=a"), testkit.Header("Connection", "close"))
	}
	awaitRemaining := func(g *testkit.Gateway, want string) {
		t.Helper()
		testkit.Eventually(t, testkit.Timeout, func() error {
			if got := get(g, "/peek").Header.Get("X-RateLimit-Remaining"); got != want {
				return fmt.Errorf("%s has %q remaining, want %s", g.Name, got, want)
			}
			return nil
		})
	}
	awaitOne := func(g *testkit.Gateway, metric string) {
		t.Helper()
		testkit.Await(t, metric, func() bool { return gateways.Metric(t, g, metric) == 1 })
	}

	// The second node counts alone until its file has the default, too.
	get(first, "/open").Want(http.StatusOK)
	awaitRemaining(released, "99")
	awaitOne(second, `sluice_limit_address_counts_dropped_total{reason="off"}`)
	awaitRemaining(second, "100")
	second.WriteConfig(t, sharedAddressesConfig, map[string]any{"Limits": ""})
	if out, code := cli.Combined(t, "reload", "-c", second.Config); code != 0 {
		t.Fatalf("reload: exit %d: %s", code, out)
	}

	get(first, "/shop").Want(http.StatusOK)
	awaitRemaining(second, "99")
	get(first, "/open").Want(http.StatusOK) // the cookie's report leaves no later than this one
	awaitRemaining(second, "98")
	get(second, "/shop").Want(http.StatusTooManyRequests)
	awaitRemaining(released, "97")
	get(released, "/shop").Want(http.StatusTooManyRequests)

	gateways.Upgrade(t, second)
	gateways.AwaitOneProcess(t, second)
	gateways.AwaitMembers(t, c.Nodes)
	get(second, "/open").Want(http.StatusOK)
	get(first, "/open").Want(http.StatusOK)
	awaitRemaining(first, "95")
	awaitRemaining(second, "96")
	awaitRemaining(released, "95")
	get(released, "/open").Want(http.StatusOK)
	awaitRemaining(first, "94")
}
