package telemetry

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"sluice/internal/issuer"
	"sluice/internal/must"
	"sluice/internal/testkit"
	"sluice/test/internal/cli"
	"sluice/test/internal/gateways"
	"sluice/test/internal/issuers"
)

const widespreadConfig = `
node: {name: "{{.Name}}", data_dir: "{{.Dir}}/data"}
listeners: [{address: "{{.Listen}}"}]
store: {url: "sqlite://{{.Shared}}/sluice.db"}
waf: {mode: off}
admin: {address: "{{.Admin}}", token: operator-0123456789abcdef}
{{if .InCluster}}cluster: {bind: "{{.Gossip}}", join: [{{.Peers}}], secret: "{{.Secret}}"}{{end}}
auth: {issuers: [{issuer: "{{.Issuer}}", audience: ` + issuers.Audience + `}]}
tiers: {standard: {requests: 1000000, per: 1h}}
services: {app: {upstreams: ["{{.Upstream}}"]}}
routes:
  - {name: api, path: /api, service: app}
  - {name: open, path: /open, service: app, auth: optional}
{{if not .HasRelease}}  - {name: store, path: /store, service: app, auth: optional, visitors: tenant}{{end}}
alerts: {interval: 200ms, rules: {{.Rules}}}
`

// oneBug is a site whose service fails for the tenant acme. gw-1 evaluates the alerts.
type oneBug struct {
	t      *testing.T
	nodes  []*testkit.Gateway
	tokens *issuer.Issuer
}

// startOneBug starts a node for each commit of a release, or for "" one of this version.
func startOneBug(t *testing.T, rules string, releases ...string) *oneBug {
	service := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Header.Get("X-Tenant-ID") == "acme" {
			w.WriteHeader(http.StatusInternalServerError)
		}
	}))
	t.Cleanup(service.Close)
	tokens := issuers.Start(t)
	c := testkit.NewCluster(t, testkit.ClusterOptions{
		Nodes: len(releases), Config: widespreadConfig,
		Vars: map[string]any{
			"Upstream": service.URL, "Issuer": tokens.URL(), "Rules": rules, "InCluster": len(releases) > 1, "Shared": t.TempDir(),
			"HasRelease": strings.Join(releases, "") != "",
		},
	})
	for i, commit := range releases {
		if commit != "" {
			c.Nodes[i].Command.Path = testkit.Released(t, commit)
		}
	}
	c.Start()
	if len(c.Nodes) > 1 {
		gateways.AwaitMembers(t, c.Nodes)
	}
	return &oneBug{t, c.Nodes, tokens}
}

// await sends requests to the last node until just these rules have an open alert for the route. acme has 10 % of them.
func (b *oneBug) await(route, want string) {
	b.t.Helper()
	as := func(tenant string) string { return issuers.Token(b.t, b.tokens, issuer.Claims{Tenant: tenant}) }
	acme, globex, client := as("acme"), as("globex"), testkit.NewClient(b.t, b.nodes[len(b.nodes)-1].URL)
	testkit.Eventually(b.t, testkit.Timeout, func() error {
		for range 18 {
			client.Get("/"+route, testkit.Bearer(globex)).Want(200)
		}
		for range 2 {
			client.Get("/"+route, testkit.Bearer(acme)).Want(500)
		}
		var alerts []struct {
			Rule   string
			Labels map[string]string
		}
		b.read(&alerts, "alert", "list", "--all")
		var got []string
		for _, a := range alerts {
			if a.Labels["route"] == route && (a.Rule == "error_rate" || a.Rule == "tenant_errors") {
				got = append(got, strings.TrimSuffix(a.Rule+"="+a.Labels["tenant"], "="))
			}
		}
		if fmt.Sprint(got) != want {
			return fmt.Errorf("the route %s has the alerts %v, want %s", route, got, want)
		}
		return nil
	})
}

func (b *oneBug) read(into any, args ...string) {
	b.t.Helper()
	out, problems, code := cli.Run(b.t, append(args, "-o", "json", "-c", b.nodes[len(b.nodes)-1].Config)...)
	if err := json.Unmarshal([]byte(out), into); err != nil || code != 0 {
		b.t.Fatalf("%v: exit %d, %v: %s%s", args, code, err, out, problems)
	}
}

// The default rules take two minutes to fire, so these tests look at pending alerts.
const (
	onlyATicket = "[tenant_errors=acme]"
	alsoAPage   = "[error_rate tenant_errors=acme]"
)

func TestWidespreadWorksBesideTheLastRelease(t *testing.T) {
	t.Parallel()
	for name, releases := range map[string][]string{
		"the release evaluates":  {testkit.LastRelease, ""},
		"this version evaluates": {"", testkit.LastRelease},
	} {
		t.Run(name, func(t *testing.T) {
			b := startOneBug(t, "{}", releases...)
			b.await("api", onlyATicket)
			cli.Says(t, 0, nil, "alert", "rule", "set", "error_rate", "by route > 2% for 2m widespread",
				"--reason", "test", "-c", b.nodes[1].Config)
		})
	}
}

func TestTheGuidesLineLetsOneTenantsFailuresPage(t *testing.T) {
	t.Parallel()
	guide := must.Get(os.ReadFile(filepath.Join(testkit.Root(t), "docs/guides/alerts.md")))
	line := regexp.MustCompile(`(?m)^alerts: \{rules: (\{error_rate: .*\})\}$`).FindSubmatch(guide)
	if line == nil {
		t.Fatal("the guide has no line with only the rule error_rate")
	}
	startOneBug(t, string(line[1]), "").await("api", alsoAPage)
}

func TestVisitorsOfADomainExcuseNoFailure(t *testing.T) {
	t.Parallel()
	b := startOneBug(t, "{}", "")
	b.await("store", onlyATicket)
	cli.Says(t, 0, nil, "tenant", "domain", "create", "globex", "shop.globex.example", "-c", b.nodes[0].Config)
	b.await("store", alsoAPage)
	b.await("open", onlyATicket)
	b.await("api", onlyATicket)
}
