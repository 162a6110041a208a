package cluster

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"sluice/internal/testkit"
	"sluice/test/internal/drill"
	"sluice/test/internal/gateways"
)

// faultyClusterConfig is for a node with one quota that all callers share.
const faultyClusterConfig = `
node: {name: "{{.Name}}", data_dir: "{{.Dir}}/data"}
listeners: [{address: "{{.Listen}}"}]
waf: {mode: off}
admin: {address: "{{.Admin}}"}
cluster: {bind: "{{.Gossip}}", advertise: "{{.Advertise}}", join: [{{.Peers}}], secret: "{{.Secret}}"{{.More}}}
limits: {key: "{{.Key}}", partition: {{.Partition}}, anonymous: {requests: 1000000}}
services: {app: {upstreams: ["{{.Upstream}}"]}}
routes: [{path: /*, service: app, auth: none, limit: {requests: 300, by: route}}]
`

const limitsKey = "0123456789abcdef"

// awaitReadiness waits until a node's /readyz has this status, and this text in its body.
func awaitReadiness(t *testing.T, g *testkit.Gateway, status int, text string) {
	t.Helper()
	g.Eventually(drill.Recovery, func() error {
		r, err := testkit.NewClient(t, g.AdminURL).Try(http.MethodGet, "/readyz")
		if err == nil && (r.Status != status || !strings.Contains(string(r.Body), text)) {
			err = fmt.Errorf("%s is %d %s, want %d and %q", g.Name, r.Status, r.Body, status, text)
		}
		return err
	})
}

func TestANodeWithAnotherLimitsKeyIsNotReady(t *testing.T) {
	t.Parallel()
	nodes := testkit.NewCluster(t, testkit.ClusterOptions{
		Nodes: 2, Config: faultyClusterConfig,
		Vars: map[string]any{"Key": limitsKey, "Partition": "available", "More": "", "Upstream": "http://127.0.0.1:9"},
	}).Nodes
	first, stranger := nodes[0], nodes[1]
	first.Start()
	stranger.Vars["Key"] = "another-" + limitsKey
	stranger.Launch()
	awaitReadiness(t, stranger, http.StatusServiceUnavailable, "gw-1 counts limits under another key")
	awaitReadiness(t, first, http.StatusOK, `"limits key"`)

	stranger.Stop()
	stranger.WriteConfig(t, faultyClusterConfig, map[string]any{"Key": limitsKey})
	stranger.Start()
}

// Gossip goes on over TCP, but the messages about quotas need UDP.
func TestWithoutUDPQuotasHaveNoAuthority(t *testing.T) {
	t.Parallel()
	for partition, want := range map[string]int{"strict": http.StatusTooManyRequests, "available": http.StatusOK} {
		t.Run(partition, func(t *testing.T) {
			t.Parallel()
			up := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
			t.Cleanup(up.Close)
			c := testkit.NewCluster(t, testkit.ClusterOptions{
				Nodes: 3, Config: faultyClusterConfig, GossipProxies: true,
				Vars: map[string]any{"Key": limitsKey, "Partition": partition, "More": ", nodes: 3", "Upstream": up.URL},
			})
			for _, g := range c.Nodes {
				g.GossipProxy.BlockUDP(true)
			}
			c.StartTogether()
			gateways.AwaitMembers(t, c.Nodes)
			g := c.Nodes[0]
			g.WaitOutput("UDP probes failed", drill.Recovery)
			awaitReadiness(t, g, http.StatusOK, "no authority of limits is known")
			r := g.Client(t).Get("/").Want(want)
			if want != http.StatusOK && !strings.Contains(string(r.Body), "quota-unknown") {
				t.Errorf("the rejection is %s, want quota-unknown", r.Body)
			}
			if want == http.StatusOK {
				g.WaitOutput("this node spends its own share", drill.Recovery)
			}

			for _, g := range c.Nodes {
				g.GossipProxy.BlockUDP(false)
			}
			g.Eventually(drill.Recovery, func() error {
				if gateways.Metric(t, g, `sluice_limit_authority{state="home"}`) != 1 || g.Client(t).Get("/").Status != http.StatusOK {
					return fmt.Errorf("%s has no authority that grants tokens", g.Name)
				}
				return nil
			})
		})
	}
}
