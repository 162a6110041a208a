package commands

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"sluice/internal/issuer"
	"sluice/internal/testkit"
	"sluice/test/internal/cli"
	"sluice/test/internal/issuers"
)

const listsConfig = `
node: {name: "{{.Name}}", data_dir: "{{.Dir}}/data", drain_timeout: 1s}
listeners: [{address: "{{.Listen}}"}]
admin: {address: "{{.Admin}}", token: operator-0123456789abcdef}
logs: {access: {file: "{{.Dir}}/access.log"}}
{{if .Peers}}cluster: {bind: "{{.Gossip}}", join: [{{.Peers}}], secret: "{{.Secret}}"}{{end}}
auth: {api_keys: {}, issuers: [{issuer: "{{.Issuer}}", audience: "https://api.example"}]}
tiers: {standard: {requests: 1000, per: 1h}}
waf: {mode: block}
services: {app: {upstreams: ["{{.Upstream}}"]}}
routes: [{path: /*, service: app}]
`

// listedCluster has nodes that are not started yet, and the issuer of their customers.
type listedCluster struct {
	t      *testing.T
	nodes  []*testkit.Gateway
	bearer func(tenant, name string) testkit.Option
}

func newListedCluster(t *testing.T, nodes int) listedCluster {
	tokens := issuers.Start(t)
	app := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	t.Cleanup(app.Close)
	vars := map[string]any{"Issuer": tokens.URL(), "Upstream": app.URL}
	c := testkit.NewCluster(t, testkit.ClusterOptions{Nodes: nodes, Config: listsConfig, Vars: vars})
	return listedCluster{t, c.Nodes, func(tenant, name string) testkit.Option {
		claims := issuer.Claims{Tenant: tenant, Audience: []string{"https://api.example"}}
		if name != "" {
			claims.Extra = map[string]any{"org_name": name}
		}
		return testkit.Bearer(issuers.Token(t, tokens, claims))
	}}
}

// says waits until a command prints all texts.
func (c listedCluster) says(g *testkit.Gateway, line string, texts ...string) {
	c.t.Helper()
	cli.Says(c.t, 0, texts, append(strings.Fields(line), "-c", g.Config)...)
}

// omits expects that a command succeeds without printing a text.
func (c listedCluster) omits(g *testkit.Gateway, line, text string) {
	c.t.Helper()
	out, code := cli.Combined(c.t, append(strings.Fields(line), "-c", g.Config)...)
	if code != 0 || strings.Contains(out, text) {
		c.t.Errorf("sluice %s: exit code %d, want 0 and no %q:\n%s", line, code, text, out)
	}
}

const banDryRun = "ban create 127.0.0.0/24 --for 1h --reason r --dry-run"

func TestListsHaveNamesAndSayWhatTheyLeaveOut(t *testing.T) {
	t.Parallel()
	c := newListedCluster(t, 1)
	g := c.nodes[0]
	g.Start()
	client := testkit.NewClient(t, g.URL)
	c.says(g, "tier set standard --limit trial --requests 1 --per 1h --mode shadow")
	for i := range 120 {
		customer := c.bearer(fmt.Sprint("org_", i), fmt.Sprint("firm-", i))
		for range 3 {
			client.Get("/x", customer).Want(200)
		}
	}
	client.Get("/x", c.bearer("org_7", "firm-7"), testkit.Header("X-Request-ID", "order-4711")).Want(200)
	c.says(g, "tenant set org_7 --name Globex")
	c.says(g, "tenant set org_7 --notes late")

	c.says(g, banDryRun, "org_7 (Globex): 4", "org_0 (firm-0): 3", "and 100 more; --top 120")
	c.omits(g, banDryRun+" --top 120", "more")
	c.says(g, "usage --by tenant", "org_119")
	c.says(g, "tier set standard --requests 1 --dry-run --top 110", "org_7 (Globex)", "and 10 more; --top 120")
	c.says(g, "top --once --window 10m", "and 100 more")
	c.says(g, "explain order-4711", "tenant org_7", "  Globex\n")
	c.says(g, "tenant list", "--all also lists 119 tenants")
	c.says(g, "logs", "more than the last 100 lines")
	c.omits(g, "logs --limit 1000", "more than the last")
	c.says(g, "config audit --limit 2", "more than the last 2 changes")
	c.says(g, "logs capture create slow --tenant Globex --for 1h --reason r -o json", `"tenant": "org_7"`)
	c.says(g, "logs capture create new --tenant firm-1 --create --for 1h --reason r -o json", `"tenant": "firm-1"`)

	for _, line := range []string{"usage --by tenant", "top --once --window 10m", "tenant hits", "logs capture list", "logs"} {
		c.omits(g, line, "Globex")
		args := append([]string{testkit.Sluice(t)}, strings.Fields(line)...)
		testkit.Await(t, "sluice "+line+" shows the name on a terminal", func() bool {
			out, err := cli.InTerminal(t, append(args, "-c", g.Config)...).Output()
			return err == nil && strings.Contains(string(out), "Globex")
		})
	}
}

func TestATenantWithOnlyUsageIsNotNewAfterARestart(t *testing.T) {
	t.Parallel()
	c := newListedCluster(t, 1)
	g := c.nodes[0]
	g.Start()
	testkit.NewClient(t, g.URL).Get("/x", c.bearer("acme", "")).Want(200)
	g.Stop()
	g.Start()
	c.omits(g, "tenant set acme --notes x", "No tenant had")
	c.says(g, "tenant set umbrella --notes x", "No tenant had")
}

func TestChangesHideNoFindingsBesideTheLastRelease(t *testing.T) {
	t.Parallel()
	c := newListedCluster(t, 2)
	current, released := c.nodes[0], c.nodes[1]
	released.Command.Path = testkit.Released(t, testkit.LastRelease)
	current.Start()
	released.Start()
	client := testkit.NewClient(t, released.URL)
	client.Get("/x", c.bearer("acme", "")).Want(200)
	client.Get("/x?q=1%27%20OR%201=1--", c.bearer("acme", "")).Want(403)
	c.says(current, "logs security", " waf ")
	for i := range 6 {
		c.says(c.nodes[i%2], fmt.Sprintf("ban create 192.0.2.%d --for 1h --reason drill", i))
	}

	c.says(current, "logs security --limit 2", " waf ", "leaves out 6 changes")
	c.omits(current, "logs security", "POST")
	c.says(current, "logs security --file "+released.Dir+"/data/security.log", " waf ", "leaves out 3 changes")
	for _, flag := range []string{"--kind audit", "--grep drill", "-o json"} {
		c.says(current, "logs security "+flag, "POST")
	}
	for _, g := range c.nodes {
		c.says(g, "logs security", " waf ")
		c.says(g, "logs security --kind waf --limit 1", " waf ")
		c.says(g, banDryRun, "tenant acme: 1")
		c.says(g, "top --once --window 10m", "acme")
	}
	cli.Says(t, 2, []string{"one of audit"}, "logs", "security", "--kind", "attack", "-c", current.Config)
}
