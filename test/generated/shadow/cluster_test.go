package shadow

import (
	"cmp"
	"fmt"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"strconv"
	"testing"

	"sluice/internal/issuer"
	"sluice/internal/must"
	"sluice/internal/testkit"
	"sluice/limiter/redis/redistest"
	"sluice/test/internal/cli"
	"sluice/test/internal/drill"
)

const nodes = 3

// Redis has a long timeout, so that a busy machine causes no fault before the test does.
const config = `
node: {name: "{{.Name}}", data_dir: "{{.Dir}}/data"}
listeners: [{address: "{{.Listen}}"}]
admin: {address: "{{.Admin}}"}
waf: {mode: off}
auth: {issuers: [{issuer: "{{.Issuer}}", audience: https://api.acme.example, tier_claim: https://sluice.example/tier}]}
cluster: {bind: "{{.Gossip}}", join: [{{.Peers}}], secret: "{{.Secret}}", nodes: {{.Nodes}}}
redis: {addresses: ["{{.Redis}}"], timeout: 1s}
store: {url: "sqlite://{{.Database}}"}
tiers: {{.Tiers}}
limits: {default_tier: route}
services: {app: {upstreams: ["{{.Upstream}}"]}}
routes:
  - {name: items,  path: /items,  service: app}
  - {name: search, path: /search, service: app, cost: 3}
  - {name: free,   path: /free,   service: app, cost: 0}
  - {name: chat,   path: /chat,   service: app, cost: {from: "header:X-Cost", unit: points, quota: false}}
  - {name: export, path: /export, service: app{{if .Shadows}}, limit: {requests: 1, per: 1h, mode: shadow}{{end}}}
  - {name: tried,  path: /tried,  service: app, limit: {requests: 7, per: 1h{{if .Shadows}}, mode: shadow{{end}}}}
logs: {access: {file: "off"}}
`

type cluster struct {
	t       *testing.T
	nodes   []*testkit.Gateway
	clients []*testkit.Client
	redis   *redistest.Server
}

func serve(w http.ResponseWriter, r *http.Request) {
	w.Header().Set("X-Cost", "7")
	w.WriteHeader(must.Get(strconv.Atoi(cmp.Or(r.FormValue("status"), "200"))))
	fmt.Fprint(w, r.URL.Path)
}

// launch starts a cluster, and does not wait for it.
func launch(t *testing.T, idp *issuer.Issuer, customers []*customer, withShadows bool) *cluster {
	service := httptest.NewServer(http.HandlerFunc(serve))
	t.Cleanup(service.Close)
	c := &cluster{t: t, redis: redistest.Start(t)}
	vars := map[string]any{
		"Issuer": idp.URL(), "Redis": c.redis.Address, "Database": filepath.Join(t.TempDir(), "shared.db"),
		"Upstream": service.URL, "Tiers": tiersOf(customers, withShadows), "Shadows": withShadows,
	}
	c.nodes = testkit.NewCluster(t, testkit.ClusterOptions{Nodes: nodes, Config: config, Vars: vars}).Nodes
	for _, g := range c.nodes {
		g.Launch()
		c.clients = append(c.clients, g.Client(t))
	}
	return c
}

func (c *cluster) awaitAuthority(authority string) {
	c.t.Helper()
	waiter := drill.Cluster{T: c.t}
	for _, g := range c.nodes {
		g.AwaitReady()
		waiter.AwaitAuthority(authority, drill.Takeover, &drill.Member{Gateway: g})
	}
}

// command returns the standard output of a command.
func (c *cluster) command(args ...string) string {
	c.t.Helper()
	stdout, stderr, code := cli.Run(c.t, append(args, "-c", c.nodes[0].Config)...)
	if code != 0 {
		c.t.Fatalf("%q exits with %d: %s", args, code, stderr)
	}
	return stdout
}
