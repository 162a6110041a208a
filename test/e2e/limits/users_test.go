package limits

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"sluice/internal/issuer"
	"sluice/internal/testkit"
	"sluice/test/internal/issuers"
)

const usersConfig = `
node: {name: "{{.Name}}", data_dir: "{{.Dir}}/data"}
listeners: [{address: "{{.Listen}}"}]
admin: {address: "{{.Admin}}"}
store: {url: "sqlite://{{.Shared}}/sluice.db"}
cluster: {bind: "{{.Gossip}}", join: ["{{.Seed}}"], nodes: {{.Nodes}}, secret: "{{.Secret}}"}
auth: {api_keys: {}, issuers: [{issuer: "{{.Issuer}}", audience: https://api.acme.example}]}
tiers: {standard: {limits: [{requests: 100}, {{.Side}}]}}
services: {app: {upstreams: ["{{.Upstream}}"]}}
routes: [{path: /a, service: app}, {path: /*, service: app}]
self_service: {path: /account, require: [self], keys: {require: [self]}}
`

const sideLimits = "{name: user, by: subject, requests: 3}, {name: trial, requests: 1, mode: shadow}"

// platform is a cluster whose tier may have side limits.
type platform struct {
	*testkit.Cluster
	t    *testing.T
	user func(tenant string, subject any) testkit.Option
}

func newPlatform(t *testing.T, nodes int, side string) *platform {
	app := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	t.Cleanup(app.Close)
	tokens := issuers.Start(t)
	vars := map[string]any{"Upstream": app.URL, "Issuer": tokens.URL(), "Shared": t.TempDir(), "Side": side}
	user := func(tenant string, subject any) testkit.Option {
		claims := issuer.Claims{Tenant: tenant, Permissions: []string{"self"}, Extra: map[string]any{"sub": subject}}
		return testkit.Bearer(issuers.Token(t, tokens, claims))
	}
	return &platform{testkit.NewCluster(t, testkit.ClusterOptions{Nodes: nodes, Config: usersConfig, Vars: vars}), t, user}
}

// run runs a command of a binary against a node. It must succeed, and print the texts.
func (p *platform) run(binary string, g *testkit.Gateway, command string, texts ...string) string {
	p.t.Helper()
	out, err := exec.Command(binary, append(strings.Fields(command), "-c", g.Config)...).CombinedOutput()
	if err != nil {
		p.t.Fatalf("sluice %s: %v: %s", command, err, out)
	}
	p.wantTexts(string(out), texts...)
	return string(out)
}

// fail is run for a command that must fail.
func (p *platform) fail(binary string, g *testkit.Gateway, command string, texts ...string) {
	p.t.Helper()
	out, err := exec.Command(binary, append(strings.Fields(command), "-c", g.Config)...).CombinedOutput()
	if err == nil {
		p.t.Fatalf("sluice %s succeeds: %s", command, out)
	}
	p.wantTexts(string(out), texts...)
}

func (p *platform) wantTexts(got string, texts ...string) {
	p.t.Helper()
	for _, text := range texts {
		if !strings.Contains(got, text) {
			p.t.Errorf("%q is missing in:\n%s", text, got)
		}
	}
}

// awaitPolicy waits until a node applies these limits to a tenant. Its requests soon get 429, which also names them.
func (p *platform) awaitPolicy(g *testkit.Gateway, tenant, want string) {
	p.t.Helper()
	client, who := g.Client(p.t), p.user(tenant, "probe")
	testkit.Eventually(p.t, testkit.Timeout, func() error {
		got := strings.ReplaceAll(client.Get("/", who).Header.Get("RateLimit-Policy"), ";w=3600", "")
		if got != want {
			return fmt.Errorf("%s gives %s the limits %s, want %s", g.Name, tenant, got, want)
		}
		return nil
	})
}

// useUp sends three requests to different routes, and returns the 429 of the fourth.
func (p *platform) useUp(who testkit.Option, nodes ...*testkit.Gateway) *testkit.Response {
	p.t.Helper()
	for i, path := range []string{"/a", "/b", "/a"} {
		nodes[i%len(nodes)].Client(p.t).Get(path, who).Want(http.StatusOK)
	}
	rejected := nodes[0].Client(p.t).Get("/b", who)
	rejected.Want(http.StatusTooManyRequests)
	return rejected
}

func TestEachUserAndKeyHasALimitWithinItsTenant(t *testing.T) {
	t.Parallel()
	p := newPlatform(t, 3, sideLimits)
	p.StartTogether()
	sluice, g := testkit.Sluice(t), p.Nodes[0]
	client, ann := g.Client(t), p.user("acme", "ann")

	rejected := p.useUp(ann, p.Nodes...)
	p.wantTexts(string(rejected.Body), "This user has used its own limit of 3 requests per hour", `["user"]`)
	p.useUp(p.user("acme", "bob"), p.Nodes...)
	p.useUp(p.user("globex", "ann"), p.Nodes...)
	p.wantTexts(string(p.useUp(p.user("acme", nil), g).Body), "This address")
	p.useUp(p.user("globex", nil), g)

	job := testkit.JSON(map[string]any{"name": "job", "permissions": []string{"self"}})
	made := client.Post("/account/api/v1/keys", ann, job)
	made.Want(http.StatusCreated)
	key := testkit.Header("X-API-Key", string(regexp.MustCompile(`slc_live_\w{50}`).Find(made.Body)))
	testkit.Await(t, "the key works", func() bool { return client.Get("/account/api/v1/limits", key).Status == http.StatusOK })
	p.wantTexts(string(p.useUp(key, g).Body), "The API key")

	var limits string
	testkit.Await(t, "the tenant has used the 12 admitted requests", func() bool {
		limits = strings.Join(strings.Fields(string(client.Get("/account/api/v1/limits", ann).Body)), "")
		return strings.Contains(limits, `"used":12,`)
	})
	p.wantTexts(limits, `"user_limits":[{"name":"user","unit":"requests","limit":3,"per":"1h"}]`)
	if strings.Contains(limits, "trial") {
		t.Errorf("a customer sees the shadow limit: %s", limits)
	}
	id := rejected.Header.Get("X-Request-Id")
	p.run(sluice, g, "explain "+id, "0 of 3 left for this user")
	p.wantTexts(string(client.Get("/account/api/v1/requests/"+id, ann).Body), "This user's own limit of 3 requests")

	p.run(sluice, g, "tenant set acme --limit user --requests 5")
	p.awaitPolicy(g, "acme", `"user";q=5, "tenant";q=100`)
	client.Get("/", ann).Want(http.StatusOK)
	p.run(sluice, g, "tenant raise acme --limit user --requests 8 --for 1h --reason import")
	p.awaitPolicy(g, "acme", `"user";q=8, "tenant";q=100`)
	p.run(sluice, g, "tenant set acme --limit user --unlimited")
	p.awaitPolicy(g, "acme", `"tenant";q=100`)
	p.run(sluice, g, "tenant get acme", "user: unlimited", "trial: 1/1h, in shadow mode")
}

func TestCommandsKeepSideLimits(t *testing.T) {
	t.Parallel()
	p := newPlatform(t, 1, sideLimits)
	p.Start()
	sluice, g := testkit.Sluice(t), p.Nodes[0]
	p.run(sluice, g, "tier set standard --requests 200", "user 3/1h, for each user", "trial 1/1h, in shadow mode")
	p.awaitPolicy(g, "acme", `"user";q=3, "tenant";q=200`)

	for _, more := range []string{
		"set big --create --requests 900", "raise big --requests 999 --for 1h --reason launch",
		"correct acme --reset --reason test",
	} {
		p.run(sluice, g, "tenant "+more, "still has the limit user")
	}
	p.fail(sluice, g, "tenant set acme --limit trial --requests 25", "trial for the limit tenant")
	p.fail(sluice, g, "tenant raise acme --limit trial --requests 25 --for 1h --reason test", "trial for the limit tenant")
	p.fail(sluice, g, "tier set standard --limit trial --mode enforce", "give its size to the other one")

	file := filepath.Join(t.TempDir(), "policies.yaml")
	apply := func(text, flags string) {
		t.Helper()
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		p.run(sluice, g, "config apply -f "+file+flags)
	}
	apply(p.run(sluice, g, "config export", "side_limits"), " --dry-run") // it fails if there is a difference
	for _, tier := range []string{"limits: [{requests: 300}, %s]", "requests: 400, side_limits: [%s]"} {
		text := "tiers: {standard: {" + fmt.Sprintf(tier, sideLimits) + "}}"
		apply(text, "")
		apply(text, " --dry-run")
	}
	p.run(sluice, g, "tier set standard --limit user --mode shadow")
	p.awaitPolicy(g, "acme", `"tenant";q=400`)
	p.run(sluice, g, "tier set standard --limit user --mode enforce")
	p.awaitPolicy(g, "acme", `"user";q=3, "tenant";q=400`)
	p.run(sluice, g, "tier set standard --limit trial --remove", "loses its limit trial")
	apply("tiers: {standard: {limits: [{requests: 400}, {name: user, requests: 9, per: 1m}]}}", "")
	p.awaitPolicy(g, "acme", `"tenant";q=400, "user";q=9;w=60`)
}

func TestSideLimitsWorkBesideTheLastRelease(t *testing.T) {
	t.Parallel()
	sluice, released := testkit.Sluice(t), testkit.Released(t, testkit.LastRelease)
	p := newPlatform(t, 2, "")
	g, old := p.Nodes[0], p.Nodes[1]
	old.Command.Path = released
	p.StartTogether()
	awaitOnBoth := func(tenant, want string) {
		t.Helper()
		p.awaitPolicy(g, tenant, want)
		p.awaitPolicy(old, tenant, want)
	}
	p.run(sluice, g, "tier set standard --limit user --by subject --requests 3")
	p.run(sluice, g, "tenant set small --create --limit user --requests 2")
	p.run(sluice, g, "tenant set machine --create --limit user --unlimited")
	p.run(released, old, "tenant set small --notes edited")
	p.run(released, old, "tenant set machine --notes edited")
	p.run(released, g, "tier set standard --requests 200")
	awaitOnBoth("small", `"user";q=2, "tenant";q=200`)
	awaitOnBoth("machine", `"tenant";q=200`)
	p.run(sluice, old, "tier set standard --limit user --requests 4")
	awaitOnBoth("acme", `"user";q=4, "tenant";q=200`)

	p.run(sluice, g, "tier set standard --limit user --remove", "loses its limit user")
	awaitOnBoth("acme", `"tenant";q=200`)
	old.Stop()
	if strings.Contains(old.Output(), "a tier has lost") {
		t.Error("the last release takes a deliberate change for a loss")
	}
}
