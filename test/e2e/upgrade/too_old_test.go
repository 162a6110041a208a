package upgrade

import (
	"bytes"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"sluice/internal/must"
	"sluice/internal/testkit"
	"sluice/internal/testkit/long"
	"sluice/limiter/redis/redistest"
	"sluice/test/internal/cli"
	"sluice/test/internal/gateways"
)

// release010 is the commit of 0.10.0, which is also the version of its build.
const release010 = "f2c7db6"

const tooOldConfig = `
node: {name: "{{.Name}}", data_dir: "{{.Dir}}/data", drain_timeout: 1s}
listeners: [{address: "{{.Listen}}"}]
admin: {address: "{{.Admin}}", token: the-operator-of-this-test}
{{if .Peers}}
cluster: {bind: "{{.Gossip}}", join: [{{.Peers}}], secret: "{{.Secret}}", nodes: {{.Nodes}}}
{{end}}
{{.Redis}}
auth: {api_keys: {}}
limits: {partition: strict}
routes: [{path: /*, respond: ok, auth: none, cost: 1, limit: {requests: 100000, per: 1h, by: route}}]
`

// tooOldRelease returns the binary of 0.10.0 in a long run. Other runs build only the last release, so they get a copy
// of it that calls itself 0.10.0.
func tooOldRelease(t *testing.T) string {
	if long.On() {
		return testkit.Released(t, release010)
	}
	released := must.Get(os.ReadFile(testkit.Released(t, testkit.LastRelease)))
	path := filepath.Join(t.TempDir(), "sluice")
	testkit.WriteProgram(t, path, bytes.ReplaceAll(released, []byte(testkit.LastRelease), []byte(release010)))
	return path
}

// startTooOld starts nodes of 0.10.0, each from a binary of its own.
func startTooOld(t *testing.T, nodes int, redis string) *testkit.Cluster {
	c := testkit.NewCluster(t, testkit.ClusterOptions{Nodes: nodes, Config: tooOldConfig, Vars: map[string]any{"Redis": redis}})
	old := tooOldRelease(t)
	for _, g := range c.Nodes {
		g.Command.Path = filepath.Join(t.TempDir(), "sluice")
		testkit.CopyProgram(t, old, g.Command.Path)
	}
	c.StartTogether()
	return c
}

func TestAnUpgradeInPlaceWithAVersionThatIsTooOldFails(t *testing.T) {
	t.Parallel()
	g := startTooOld(t, 1, "").Nodes[0]
	refused := func(binary string) {
		t.Helper()
		pid := gateways.PID(t, g)
		testkit.CopyProgram(t, binary, g.Command.Path)
		advice := []string{release010 + " is too old", "bring all nodes to 0.11.0 first", "a restart suffices"}
		cli.Says(t, 1, advice, "reload", "--upgrade", "-c", g.Config)
		g.Client(t).Get("/").Want(http.StatusOK)
		if now := gateways.PID(t, g); now != pid {
			t.Errorf("process %d serves, and no longer %d", now, pid)
		}
	}
	refused(testkit.Sluice(t))

	g.Stop()
	g.Start()
	g.Client(t).Get("/").Want(http.StatusOK)
	refused(tooOldRelease(t)) // the way back
}

// Such a gateway would import a revoked key like a new one.
func TestNoKeyIsImportedIntoAGatewayThatIsTooOld(t *testing.T) {
	long.Only(t, "released")
	t.Parallel()
	g := startTooOld(t, 1, "").Nodes[0]
	file := filepath.Join(t.TempDir(), "keys.csv")
	gateways.ReplaceFile(t, file, []byte("tenant,name,key\nacme,shop,mR4t9ZkQ2vX7bN1cL8sD5fG3hJ6pW0yA\n"))
	cli.Says(t, 1, []string{"restore_revoked"}, "key", "import", file, "-c", g.Config)
	if out, _, _ := cli.Run(t, "key", "list", "-c", g.Config); strings.Contains(out, "shop") {
		t.Errorf("the key was imported: %s", out)
	}
}

func TestANodeStaysUnreadyBesideNodesThatAreTooOld(t *testing.T) {
	t.Parallel()
	t.Run("two nodes", func(t *testing.T) { startBesideTooOld(t, 2, "") })
	t.Run("three nodes", func(t *testing.T) { startBesideTooOld(t, 3, "") })
	t.Run("redis", func(t *testing.T) {
		startBesideTooOld(t, 3, fmt.Sprintf("redis: {addresses: [%q]}", redistest.Start(t).Address))
	})
}

func startBesideTooOld(t *testing.T, size int, redis string) {
	nodes := startTooOld(t, size, redis).Nodes
	current, old := nodes[0], nodes[1:]
	current.Stop()
	testkit.CopyProgram(t, testkit.Sluice(t), current.Command.Path)
	current.Launch()
	current.WaitOutput("the cluster has nodes that are too old", testkit.Timeout)
	advice := fmt.Sprintf("gw-%d (version %s): bring all nodes to 0.11.0 first", size, release010)

	// All nodes grant quotas, also while three versions run. The advice works: the node becomes ready by itself.
	for _, g := range old {
		awaitReadiness(t, current, http.StatusServiceUnavailable, advice)
		awaitReadiness(t, g, http.StatusOK, "")
		awaitQuotas(t, nodes)
		testkit.CopyProgram(t, testkit.Released(t, testkit.LastRelease), g.Command.Path)
		gateways.Upgrade(t, g)
	}
	current.AwaitReady()

	// A node that is too old comes back. The running node names it, and keeps serving.
	last := nodes[size-1]
	last.Stop()
	testkit.CopyProgram(t, tooOldRelease(t), last.Command.Path)
	last.Launch()
	awaitReadiness(t, current, http.StatusOK, advice)
	last.AwaitReady()
	awaitQuotas(t, nodes)
}

// awaitQuotas waits until each node admits a request that needs a quota.
func awaitQuotas(t *testing.T, nodes []*testkit.Gateway) {
	t.Helper()
	for _, g := range nodes {
		client := g.Client(t)
		testkit.Await(t, g.Name+" admits a request", func() bool {
			r, err := client.Try(http.MethodGet, "/")
			return err == nil && r.Status == http.StatusOK && r.Header.Get("X-Ratelimit-Remaining") != ""
		})
	}
}

// awaitReadiness waits until /readyz returns a status, and has a text.
func awaitReadiness(t *testing.T, g *testkit.Gateway, status int, text string) {
	t.Helper()
	admin := testkit.NewClient(t, g.AdminURL)
	testkit.Eventually(t, testkit.Timeout, func() error {
		r, err := admin.Try(http.MethodGet, "/readyz")
		if err == nil && (r.Status != status || !strings.Contains(string(r.Body), text)) {
			return fmt.Errorf("%s: %d %s; want %d and %q", g.Name, r.Status, r.Body, status, text)
		}
		return err
	})
}
