package proxy

import (
	"bufio"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"strings"
	"testing"

	"sluice/internal/issuer"
	"sluice/internal/testkit"
	"sluice/test/internal/browser"
	"sluice/test/internal/cli"
	"sluice/test/internal/expect"
	"sluice/test/internal/gateways"
	"sluice/test/internal/issuers"
)

const healthChecksConfig = `
node: {name: "{{.Name}}", data_dir: "{{.Dir}}/data", drain_timeout: 1s}
listeners: [{address: "{{.Listen}}"}]
waf: {mode: off}
admin: {address: "{{.Admin}}", token: operator-0123456789abcdef}
logs: {access: {file: "{{.Dir}}/access.log"{{if .OnlyFailed}}, health_checks: failed{{end}} }}
{{if .Peers}}cluster: {bind: "{{.Gossip}}", join: [{{.Peers}}], secret: "{{.Secret}}"}{{end}}
auth: {issuers: [{issuer: "{{.Issuer}}", audience: "https://wrong.example"}]}
services: {app: {upstreams: ["{{.Upstream}}"]}}
routes:
  - {name: own, host: own.example, path: /healthz, service: app, auth: none}
  - {name: api, path: /*, service: app}
alerts: {interval: 200ms, rules: {auth_failures: "{{.Rule}}"}}
`

// checkedCluster has a wrong audience, and a load balancer that checks it.
type checkedCluster struct {
	t      *testing.T
	nodes  []*testkit.Gateway
	bearer testkit.Option // of a customer
}

func newCheckedCluster(t *testing.T, nodes int, authFailures string) *checkedCluster {
	app := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	t.Cleanup(app.Close)
	tokens := issuers.Start(t)
	c := testkit.NewCluster(t, testkit.ClusterOptions{Nodes: nodes, Config: healthChecksConfig, Vars: map[string]any{
		"Issuer": tokens.URL(), "Upstream": app.URL, "Rule": authFailures, "OnlyFailed": false,
	}})
	return &checkedCluster{t, c.Nodes, testkit.Bearer(issuers.Token(t, tokens, issuer.Claims{Tenant: "acme"}))}
}

// send sends 60 health checks, and 5 requests of a customer.
func (c *checkedCluster) send(g *testkit.Gateway) {
	client := testkit.NewClient(c.t, g.URL)
	for range 30 {
		client.Get("/readyz").Want(200)
		client.Get("/healthz").Want(200)
	}
	for range 5 {
		client.Get("/items", c.bearer).Want(401)
	}
}

var checksOperator = testkit.Bearer("operator-0123456789abcdef")

// awaitCounts waits until each way to count the cluster's requests at g has the result want.
func (c *checkedCluster) awaitCounts(g *testkit.Gateway, query string, want int) {
	c.t.Helper()
	type count struct{ Requests int }
	admin := testkit.NewClient(c.t, g.AdminURL)
	testkit.Eventually(c.t, testkit.Timeout, func() (err error) {
		for path, part := range map[string]string{
			"live?window=10m": "total", "live?window=10m&top=9": "routes", "live/history?window=10m": "steps",
			"requests:count?since=10m": "total",
		} {
			var body map[string]json.RawMessage
			admin.Get("/api/v1/"+path+query, checksOperator).Want(200).JSON(&body)
			var counts []count
			list := "[" + strings.Trim(string(body[part]), "[]") + "]"
			err = errors.Join(err, json.Unmarshal([]byte(list), &counts))
			sum := 0
			for _, n := range counts {
				sum += n.Requests
			}
			if sum != want {
				err = errors.Join(err, fmt.Errorf("%s%s has %d requests in %s, want %d", path, query, sum, part, want))
			}
		}
		return err
	})
}

// lines returns the number of lines that a search of all access logs finds.
func (c *checkedCluster) lines(g *testkit.Gateway, query string) int {
	var page struct{ Items []json.RawMessage }
	admin := testkit.NewClient(c.t, g.AdminURL)
	admin.Get("/api/v1/logs/access?scope=cluster&limit=1000"+query, checksOperator).Want(200).JSON(&page)
	return len(page.Items)
}

// streamed returns the number of requests in the first event of the live stream.
func (c *checkedCluster) streamed(g *testkit.Gateway, query string) int {
	resp := testkit.NewClient(c.t, g.AdminURL).Stream(c.t.Context(), "GET", "/api/v1/live/stream"+query, checksOperator)
	defer resp.Body.Close()
	var event struct{ Total struct{ Requests int } }
	for lines := bufio.NewScanner(resp.Body); lines.Scan(); {
		if data, ok := strings.CutPrefix(lines.Text(), "data: "); ok && json.Unmarshal([]byte(data), &event) == nil {
			break
		}
	}
	return event.Total.Requests
}

func (c *checkedCluster) cli(g *testkit.Gateway, args ...string) string {
	c.t.Helper()
	out, code := cli.Combined(c.t, append(args, "-c", g.Config)...)
	if code != 0 {
		c.t.Fatalf("sluice %v: exit %d: %s", args, code, out)
	}
	return out
}

func TestAccessLogLeavesOutOnlyPassedHealthChecks(t *testing.T) {
	t.Parallel()
	c := newCheckedCluster(t, 1, "> 50% over 10m")
	g := c.nodes[0]
	g.Vars["OnlyFailed"] = true
	g.Start()
	c.send(g)
	client := testkit.NewClient(t, g.URL)
	client.Get("/healthz", testkit.Header("Host", "own.example")).Want(200)
	client.Get("/readyz/../items").Want(401)
	client.Get("/items?/readyz", testkit.Header("User-Agent", "kube-probe/1.31")).Want(401)

	testkit.Await(t, "the other 8 requests are logged", func() bool { return c.lines(g, "&health_checks=false") == 8 })
	if n := c.lines(g, "&status=2xx"); n != 1 {
		t.Errorf("%d successful requests are logged, want only the service's own /healthz", n)
	}
}

// TestHealthChecksDoNotHideAnOutage: alerts leave health checks out, and the admin API does so when it is asked to.
func TestHealthChecksDoNotHideAnOutage(t *testing.T) {
	t.Parallel()
	c := newCheckedCluster(t, 1, "> 50% over 10m min 5")
	g := c.nodes[0]
	g.Start()
	c.send(g)
	testkit.Raw(t, strings.TrimPrefix(g.URL, "http://"), "OPTIONS * HTTP/1.0\r\n\r\n", testkit.Timeout)

	// These only look like health checks.
	client := testkit.NewClient(t, g.URL)
	client.Get("/healthz", testkit.Header("Host", "own.example")).Want(200)
	client.Get("/readyz/").Want(401)
	client.Get("/items?/readyz", testkit.Header("User-Agent", `kube-probe/1.31 ","origin":"endpoint","path":"/readyz`)).Want(401)

	const requests, checks = 8, 61
	c.awaitCounts(g, "", requests+checks)
	c.awaitCounts(g, "&health_checks=false", requests)
	if all, without := c.lines(g, ""), c.lines(g, "&health_checks=false"); all != requests+checks || without != requests {
		t.Errorf("%d lines, and %d without health checks", all, without)
	}
	testkit.Eventually(t, testkit.Timeout, func() error {
		return expect.Contains(c.cli(g, "alert", "list"), "87.5% of the requests are rejected with 401")
	})
	if out := c.cli(g, "top", "--once", "--window", "10m"); strings.Contains(out, "\nnone ") || !strings.Contains(out, "\napi ") {
		t.Errorf("top shows health checks:\n%s", out)
	}
	if out := c.cli(g, "top", "--once", "--window", "10m", "-o", "json"); !strings.Contains(out, `"name": "none"`) {
		t.Errorf("top has no health checks for scripts:\n%s", out)
	}

	c.cli(g, "reload", "--upgrade")
	c.awaitCounts(g, "", requests+checks)
	c.awaitCounts(g, "&health_checks=false", requests)

	testkit.Eventually(t, testkit.Timeout, func() error { // the stream has only the last minute
		for range requests + 1 {
			client.Get("/readyz").Want(200)
		}
		if all, without := c.streamed(g, ""), c.streamed(g, "?health_checks=false"); all <= requests || without > requests {
			return fmt.Errorf("the stream has %d requests, and %d without health checks", all, without)
		}
		return nil
	})
}

// TestHealthChecksBesideANodeOfTheLastRelease: no count is lost.
func TestHealthChecksBesideANodeOfTheLastRelease(t *testing.T) {
	t.Parallel()
	released := testkit.Released(t, testkit.LastRelease)
	c := newCheckedCluster(t, 2, "off")
	current, old := c.nodes[0], c.nodes[1]
	old.Command.Path = filepath.Join(t.TempDir(), "sluice")
	testkit.CopyProgram(t, released, old.Command.Path)
	current.Start()
	old.Start()
	gateways.AwaitMembers(t, c.nodes)
	c.send(current)
	c.send(old)

	c.awaitCounts(current, "", 130)
	c.awaitCounts(old, "", 130)
	c.awaitCounts(current, "&health_checks=false", 5+5)
	if n := c.lines(current, "&health_checks=false"); n != 10 {
		t.Errorf("%d lines without health checks, want 10", n)
	}
	if out := c.cli(old, "top", "--once", "--window", "10m"); !strings.Contains(out, "\napi ") {
		t.Errorf("top at the old node:\n%s", out)
	}

	testkit.CopyProgram(t, testkit.Sluice(t), old.Command.Path)
	c.cli(old, "reload", "--upgrade")
	c.awaitCounts(current, "", 130)
}

// TestUIIsNotGreenWhileCustomersAreRejected needs no alert for that.
func TestUIIsNotGreenWhileCustomersAreRejected(t *testing.T) {
	t.Parallel()
	c := newCheckedCluster(t, 1, "off")
	g := c.nodes[0]
	g.Start()
	p := browser.Open(t, strings.TrimSpace(c.cli(g, "ui")))
	p.Sees("No alerts are firing, and all nodes are up.")
	c.send(g)
	p.Sees("Most requests are rejected", "5 of 5 responses in the last minute were 4xx, mostly 401.")
	p.Go("/ui/requests")
	p.Sees("/items")
	if text := p.Text(); strings.Contains(text, "/readyz") {
		t.Errorf("the list has health checks:\n%s", text)
	}
	p.Choose("Health checks", "Shown")
	p.Sees("/readyz")
}
