// Package story has the one test of the built binary that make test runs. It needs only Go.
package story

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os/exec"
	"sync"
	"sync/atomic"
	"testing"

	"sluice/internal/issuer"
	"sluice/internal/testkit"
	"sluice/internal/testkit/midnight"
)

func TestMain(m *testing.M) { testkit.Main(m) }

// quota is the number of requests that the tier standard has in an hour.
const quota = 1000

// The mode is strict, because the default may admit more than the quota on an overloaded machine.
const config = `
node: {name: "{{.Name}}", data_dir: "{{.Dir}}/data"}
listeners: [{address: "{{.Listen}}"}]
admin: {address: "{{.Admin}}"}
cluster: {bind: "{{.Gossip}}", join: [{{.Peers}}], secret: "{{.Secret}}", nodes: {{.Nodes}}}
auth:
  issuers: [{issuer: "{{.Issuer}}", audience: https://api.acme.example, tier_claim: https://sluice.example/tier}]
tiers:
  standard: {requests: 1000, per: 1h}
  large:    {requests: 100000000, per: 1h}
limits: {partition: strict}
services: {app: {upstreams: ["{{.Service}}"]}}
routes: [{path: /*, service: app}]
logs: {access: {file: "off"}}
`

// Three nodes verify tokens and share a quota and a ban, and an upgrade of each loses no request, count or ban.
func TestThreeNodesShareAQuotaAndABanThroughAnUpgrade(t *testing.T) {
	midnight.Avoid(t, 0) // no limit here ends with the day, so the processes need not wait for the next one
	p := startPlatform(t)
	acme, globex, initech := p.token("acme", "standard"), p.token("globex", "standard"), p.token("initech", "large")

	p.wantOnEveryNode(http.StatusUnauthorized, testkit.Bearer("forged"))
	p.wantOnEveryNode(http.StatusOK, globex)
	p.spend(acme, 400)

	p.sluice(p.cluster.Nodes[0], "ban", "create", "tenant=globex", "--for", "1h", "--reason", "a test")
	for _, node := range p.clients {
		testkit.Await(t, "the ban reaches each node", func() bool {
			return node.Get("/orders", globex).Status == http.StatusForbidden
		})
	}

	p.underLoad(initech, func() {
		for _, node := range p.cluster.Nodes {
			p.sluice(node, "reload", "--upgrade")
		}
	})
	for _, node := range p.cluster.Nodes {
		if node.Wait(testkit.Timeout) != 0 {
			t.Errorf("the first process of %s has failed", node.Name)
		}
	}

	p.wantOnEveryNode(http.StatusForbidden, globex)
	p.spend(acme, quota-400)
	p.wantOnEveryNode(http.StatusTooManyRequests, acme)
	if got := p.servedAcme.Load(); got != quota {
		t.Errorf("the service got %d requests of acme, want %d", got, quota)
	}
}

// platform is three nodes with their token issuer and their service.
type platform struct {
	t          *testing.T
	cluster    *testkit.Cluster
	clients    []*testkit.Client // one for each node
	issuer     *issuer.Issuer
	servedAcme atomic.Int64
}

func startPlatform(t *testing.T) *platform {
	p := &platform{t: t}
	provider := httptest.NewUnstartedServer(nil)
	issuerURL := "http://" + provider.Listener.Addr().String() + "/"
	var err error
	p.issuer, err = issuer.New(issuer.Options{URL: issuerURL, Audience: "https://api.acme.example"})
	if err != nil {
		t.Fatal(err)
	}
	provider.Config.Handler = p.issuer
	provider.Start()
	t.Cleanup(provider.Close)

	service := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		if r.Header.Get("X-Tenant-Id") == "acme" {
			p.servedAcme.Add(1)
		}
	}))
	t.Cleanup(service.Close)

	vars := map[string]any{"Issuer": issuerURL, "Service": service.URL}
	p.cluster = testkit.NewCluster(t, testkit.ClusterOptions{Nodes: 3, Config: config, Vars: vars})
	p.cluster.StartTogether()
	for _, node := range p.cluster.Nodes {
		p.clients = append(p.clients, node.Client(t))
	}
	return p
}

func (p *platform) token(tenant, tier string) testkit.Option {
	p.t.Helper()
	token, err := p.issuer.Token(issuer.Claims{Subject: "ann@" + tenant, Tenant: tenant, Tier: tier})
	if err != nil {
		p.t.Fatal(err)
	}
	return testkit.Bearer(token)
}

// sluice runs a command against a node.
func (p *platform) sluice(node *testkit.Gateway, args ...string) {
	p.t.Helper()
	cmd := exec.Command(testkit.Sluice(p.t), append(args, "--config", node.Config)...)
	if out, err := cmd.CombinedOutput(); err != nil {
		p.t.Fatalf("%v: %v\n%s", cmd, err, out)
	}
}

func (p *platform) wantOnEveryNode(status int, credential testkit.Option) {
	p.t.Helper()
	for _, node := range p.clients {
		node.Get("/orders", credential).Want(status)
	}
}

// spend sends n requests to the nodes in turn, and each must be served.
func (p *platform) spend(credential testkit.Option, n int) {
	p.t.Helper()
	for i := range n {
		p.clients[i%len(p.clients)].Get("/orders", credential).Want(http.StatusOK)
	}
}

// underLoad sends requests to every node while work runs, and each must be served. They are POSTs, because the client
// would repeat a GET that a closed connection has lost.
func (p *platform) underLoad(credential testkit.Option, work func()) {
	ctx, stop := context.WithCancel(p.t.Context())
	var senders sync.WaitGroup
	defer senders.Wait()
	defer stop()
	for _, node := range p.clients {
		node.Post("/orders", credential).Want(http.StatusOK)
		senders.Go(func() {
			for ctx.Err() == nil {
				if err := order(node, credential); err != nil {
					p.t.Errorf("during the upgrades: %v", err)
					return
				}
			}
		})
	}
	work()
}

func order(node *testkit.Client, credential testkit.Option) error {
	response, err := node.Try(http.MethodPost, "/orders", credential)
	if err == nil && response.Status != http.StatusOK {
		err = fmt.Errorf("status %d: %s", response.Status, response.Body)
	}
	return err
}
