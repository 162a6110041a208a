package telemetry

import (
	"encoding/json"
	"fmt"
	"io"
	"math"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"sluice/internal/issuer"
	"sluice/internal/testkit"
	"sluice/internal/testkit/pgtest"
	"sluice/limiter/redis/redistest"
	"sluice/test/internal/catest"
	"sluice/test/internal/cli"
	"sluice/test/internal/issuers"
)

const dashboardsConfig = `
node: {name: "{{.Name}}", data_dir: "{{.Dir}}/data"}
listeners:
  - {address: "{{.Listen}}"}
  - {address: "{{.TLS}}", tls: {certificates: [{cert: "{{.Certs}}/api.pem", key: "{{.Certs}}/api-key.pem"}]}}
admin: {address: "{{.Admin}}", token: operator-0123456789abcdef}
{{if .Peers}}cluster: {bind: "{{.Gossip}}", join: [{{.Peers}}], secret: "{{.Secret}}"}
redis: {addresses: ["{{.Redis}}"]}{{end}}
store: {url: "{{.Store}}"}
auth: {api_keys: {}, issuers: [{issuer: "{{.Issuer}}", audience: ` + issuers.Audience + `}]}
tiers: {standard: {requests: 100000, per: 1h}, tiny: {requests: 20, per: 5s}}
limits: {default_tier: standard, anonymous: {requests: 100000, per: 1h}}
services:
  app: {upstreams: ["{{.Upstream}}"], capacity: {per_tenant: 30}, openapi: auto}
  frail: {capacity: 40, upstreams: ["{{.Upstream}}", "http://127.0.0.1:9"], retry: {attempts: 2, budget: 100%, on: [connect, 503]}, health: {path: /works, interval: 500ms, timeout: 200ms}, eject: {errors: 3, for: 1s}}
routes:
  - {name: works, path: /works, service: app}
  - {name: fails, path: /fails, service: app}
  - {name: frail, path: /frail, service: frail, auth: none}
  - {name: few, path: /few, service: app, auth: none, limit: {requests: 5, per: 1h, by: route}}
waf: {mode: block, detector: {mode: observe}}
logs:
  access: {file: "{{.Dir}}/access.log"}
  outputs: {collector: {type: json, url: "{{.Upstream}}/works"}}
alerts:
  interval: 500ms
  group_wait: 0s
  webhooks: [{name: ops, url: "{{.Upstream}}/works"}]
  rules: {certificate: "< 30d severity ticket"}
`

// dashboardsDocument is the OpenAPI document of the service app. The service frail has none.
const dashboardsDocument = `{"openapi": "3.1.0", "info": {"title": "app", "version": "1"},
	"paths": {"/works": {"get": {}, "post": {}}, "/fails": {"get": {}}, "/few": {"get": {}}}}`

// monitored is two nodes of a cluster with every optional dependency, and a single node whose database is down.
// Clients send all kinds of traffic through them, and a Prometheus scrapes them.
type monitored struct {
	t          *testing.T
	nodes      []*testkit.Gateway
	prometheus string
	stop       []func() // of the clients

	acme, small string // the Authorization of these tenants

	mu      sync.Mutex
	answers map[responseKey]int // counted by the clients; guarded by mu
}

// responseKey has the properties by which clients count responses.
type responseKey struct {
	node, caller, path string
	status             int
}

// counted returns the number of responses for which f returns true.
func (m *monitored) counted(f func(responseKey) bool) (n float64) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for a, k := range m.answers {
		if f(a) {
			n += float64(k)
		}
	}
	return n
}

func startMonitored(t *testing.T) *monitored {
	t.Helper()
	up := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		io.Copy(io.Discard, r.Body)
		switch r.URL.Path {
		case "/openapi.json":
			io.WriteString(w, dashboardsDocument)
		case "/fails":
			w.WriteHeader(http.StatusInternalServerError)
		case "/frail":
			w.WriteHeader(http.StatusServiceUnavailable)
		default:
			io.WriteString(w, "ok")
		}
	}))
	t.Cleanup(up.Close)
	certs, tokens := t.TempDir(), issuers.Start(t)
	catest.WriteCert(t, certs, "api", 1, "api.example")
	vars := map[string]any{
		"Redis": redistest.Start(t).Address, "Store": pgtest.Start(t).URL, "Issuer": tokens.URL(), "Upstream": up.URL,
		"Certs": certs,
	}
	pair := testkit.NewCluster(t, testkit.ClusterOptions{Nodes: 2, Config: dashboardsConfig, Vars: vars})
	vars["Name"], vars["Store"] = "alone", "postgres://nobody@"+testkit.FreeAddr(t)+"/none"
	alone := testkit.NewCluster(t, testkit.ClusterOptions{Config: dashboardsConfig, Vars: vars})
	w := &monitored{t: t, nodes: slices.Concat(pair.Nodes, alone.Nodes), answers: map[responseKey]int{}}
	for _, g := range w.nodes {
		g.Vars["TLS"] = testkit.FreeAddr(t)
		g.Start()
	}
	for _, args := range [][]string{
		{"ban", "create", "203.0.113.9", "--for", "1h", "--reason", "test"},
		{"ban", "exception", "create", "203.0.113.10", "--for", "1h", "--reason", "test"},
		{"tenant", "set", "small", "--tier", "tiny"},
	} {
		if out, code := cli.Combined(t, append(args, "-c", w.nodes[0].Config)...); code != 0 {
			t.Fatalf("sluice %v: exit %d: %s", args, code, out)
		}
	}
	w.prometheus = startPrometheus(t, w.nodes)
	bearer := func(tenant string) string {
		return "Bearer " + issuers.Token(t, tokens, issuer.Claims{Tenant: tenant, TTL: time.Hour})
	}
	acme, small := bearer("acme"), bearer("small")
	w.acme, w.small = acme, small
	for _, g := range w.nodes {
		admin := testkit.NewClient(t, g.AdminURL)
		testkit.Await(t, "the node has the OpenAPI document", func() bool {
			metrics := admin.Get("/metrics", testkit.Bearer("operator-0123456789abcdef")).Body
			return strings.Contains(string(metrics), `sluice_openapi_operations{service="app"} 4`)
		})
		w.send(g, []clientRequest{
			{"GET", "/works", acme, ""}, {"POST", "/works", acme, `{"note": "hello"}`}, {"GET", "/works", small, ""}, {"GET", "/works", "Bearer wrong.wrong.wrong", ""},
			{"GET", "/fails", acme, ""}, {"GET", "/frail", "", ""}, {"GET", "/few", "", ""}, {"GET", "/nowhere", "", ""},
			{"GET", "/works?q=" + url.QueryEscape(`1' OR '1'='1' -- `), acme, ""},
		})
	}
	return w
}

type clientRequest struct{ method, path, authorization, body string }

// send sends the requests repeatedly until stop is called or the test ends.
func (m *monitored) send(g *testkit.Gateway, all []clientRequest) {
	end := make(chan struct{})
	var done sync.WaitGroup
	done.Go(func() {
		tick := time.NewTicker(200 * time.Millisecond)
		for round := 0; ; round++ {
			for _, o := range all {
				r, err := http.NewRequest(o.method, g.URL+o.path, strings.NewReader(o.body))
				if err != nil {
					m.t.Error(err)
					return
				}
				if o.authorization != "" {
					r.Header.Set("Authorization", o.authorization)
				}
				r.Header.Set("Content-Type", "application/json")
				r.Header.Set("X-Round", strconv.Itoa(round)) // the detector counts a repeated attack only once
				resp, err := http.DefaultClient.Do(r)
				if err != nil {
					m.t.Error(err)
					return
				}
				io.Copy(io.Discard, resp.Body)
				resp.Body.Close()
				m.mu.Lock()
				m.answers[responseKey{g.AdminURL, o.authorization, o.path, resp.StatusCode}]++
				m.mu.Unlock()
			}
			select {
			case <-end:
				tick.Stop()
				return
			case <-tick.C:
			}
		}
	})
	stop := sync.OnceFunc(func() { close(end); done.Wait() })
	m.stop = append(m.stop, stop)
	m.t.Cleanup(stop)
}

// startPrometheus starts a real Prometheus with the shipped rules, which scrapes the nodes every second.
func startPrometheus(t *testing.T, nodes []*testkit.Gateway) (base string) {
	t.Helper()
	dir, addr := t.TempDir(), testkit.FreeAddr(t)
	var targets []string
	for _, g := range nodes {
		targets = append(targets, strings.TrimPrefix(g.AdminURL, "http://"))
	}
	config := fmt.Sprintf(`
global: {scrape_interval: 1s, evaluation_interval: 1s}
rule_files: [%q]
scrape_configs:
  - job_name: sluice
    authorization: {credentials: operator-0123456789abcdef}
    static_configs: [{targets: [%s]}]
`, filepath.Join(testkit.Root(t), "deploy/prometheus/rules.yaml"), strings.Join(targets, ", "))
	if err := os.WriteFile(filepath.Join(dir, "prometheus.yml"), []byte(config), 0o600); err != nil {
		t.Fatal(err)
	}
	base = "http://" + addr
	testkit.Start(t, testkit.Command{Path: "prometheus", Dir: dir, Args: []string{"--config.file=prometheus.yml", "--storage.tsdb.path=" + dir, "--web.listen-address=" + addr}}).WaitReady(base + "/-/ready")
	return base
}

// ask sends a query to Prometheus. It has no time-out, because a busy machine may answer late.
func (m *monitored) ask(path string, form url.Values, answer any) error {
	resp, err := http.Get(m.prometheus + path + "?" + form.Encode())
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	return json.NewDecoder(resp.Body).Decode(answer)
}

// value returns the sum of an expression's series, or 0 if there are none.
func (m *monitored) value(expression string) (sum float64, err error) {
	var answer struct {
		Data struct {
			Result []struct{ Value [2]any }
		}
	}
	if err := m.ask("/api/v1/query", url.Values{"query": {expression}}, &answer); err != nil {
		return 0, err
	}
	for _, r := range answer.Data.Result {
		text, _ := r.Value[1].(string)
		v, err := strconv.ParseFloat(text, 64)
		if err != nil {
			return 0, err
		}
		sum += v
	}
	return sum, nil
}

// compareWithClients stops the clients and compares the metrics in Prometheus with their counts.
func (m *monitored) compareWithClients() {
	m.t.Helper()
	for _, stop := range m.stop {
		stop()
	}
	instance := strings.TrimPrefix(m.nodes[0].AdminURL, "http://")
	inCluster := func(a responseKey) bool { return a.node == m.nodes[0].AdminURL || a.node == m.nodes[1].AdminURL }
	ofEndpoint := func(panel, operation string) string {
		const form = `%s and on (operation) sluice_operation_seconds_total{operation=%q}`
		return fmt.Sprintf(form, panelQuery(m.t, "overview", panel, ""), operation)
	}
	withoutEndpoints := panelQuery(m.t, "overview", `Services without endpoints: add "openapi: auto" to the service`, "")
	for expression, want := range map[string]float64{
		`sum(sluice_requests_total)`:                                            m.counted(func(responseKey) bool { return true }),
		`sum(sluice_requests_total{route="fails", class="5xx"})`:                m.counted(func(a responseKey) bool { return a.path == "/fails" }),
		`sum(sluice_tenant_responses_total{tenant="small", status="429"})`:      m.counted(func(a responseKey) bool { return a.caller == m.small && a.status == 429 }),
		`sum(sluice_tenant_responses_total{tenant="acme", status="500"})`:       m.counted(func(a responseKey) bool { return a.caller == m.acme && a.status == 500 }),
		`sum(sluice_tenant_route_requests_total{tenant="acme", route="works"})`: m.counted(func(a responseKey) bool { return a.caller == m.acme && a.path != "/fails" }),
		`sum(sluice_route_refusals_total{status="401"})`:                        m.counted(func(a responseKey) bool { return a.status == 401 }),
		`round(100000 * sluice_tenant_quota_used_ratio{tenant="acme", instance="` + instance + `"})`: m.counted(func(a responseKey) bool {
			return inCluster(a) && a.caller == m.acme && a.status != 403 && a.status != 429
		}),
		panelQuery(m.t, "tenants", "429 by tenant", "small"):           m.counted(func(a responseKey) bool { return a.caller == m.small && a.status == 429 }),
		panelQuery(m.t, "tenants", "Busiest routes by tenant", "acme"): m.counted(func(a responseKey) bool { return a.caller == m.acme }),
		panelQuery(m.t, "tenants", "5xx by tenant and route", "acme"):  m.counted(func(a responseKey) bool { return a.caller == m.acme && a.status >= 500 }),

		ofEndpoint("Busiest endpoints", "GET /fails"): m.counted(func(a responseKey) bool { return a.path == "/fails" }),
		ofEndpoint("5xx by endpoint", "GET /fails"): m.counted(func(a responseKey) bool { return a.path == "/fails" && a.status >= 500 }) /
			m.counted(func(a responseKey) bool { return a.path == "/fails" }),
		withoutEndpoints: m.counted(func(a responseKey) bool { return a.path == "/frail" }),
	} {
		testkit.Eventually(m.t, testkit.Timeout, func() error {
			if got, err := m.value(expression); err != nil || got != want {
				return fmt.Errorf("%s is %v, but clients counted %v; %v", expression, got, want, err)
			}
			return nil
		})
	}
}

// rate matches a rate in the query of a panel.
var rate = regexp.MustCompile(`rate\(([^\[]+)\[\$__rate_interval\]\)`)

// panelQuery returns the query of a panel for one tenant, with the total count instead of the rate.
func panelQuery(t *testing.T, board, title, tenant string) string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(testkit.Root(t), "deploy/grafana", board+".json"))
	if err != nil {
		t.Fatal(err)
	}
	var d dashboard
	if err := json.Unmarshal(text, &d); err != nil {
		t.Fatal(err)
	}
	for _, p := range d.Panels {
		if p.Title == title {
			return strings.NewReplacer("$tenant", tenant, "$instance", ".*").Replace(rate.ReplaceAllString(p.Targets[0].Expr, "($1)"))
		}
	}
	t.Fatalf("%s has no panel %s", board, title)
	return ""
}

// query returns how many series of an expression have a number now.
func (m *monitored) query(expression string) (n int, err error) {
	var answer struct {
		Status, Error string
		Data          struct {
			Result []struct{ Value [2]any }
		}
	}
	if err := m.ask("/api/v1/query", url.Values{"query": {expression}}, &answer); err != nil {
		return 0, err
	}
	if answer.Status != "success" {
		return 0, fmt.Errorf("%s: %s", expression, answer.Error)
	}
	for _, r := range answer.Data.Result {
		text, _ := r.Value[1].(string)
		if v, err := strconv.ParseFloat(text, 64); err == nil && !math.IsNaN(v) {
			n++
		}
	}
	return n, nil
}

// dashboard has the fields of a dashboard that the test reads.
type dashboard struct {
	Title      string
	Templating struct {
		List []struct{ Name, Type, Definition string }
	}
	Panels []struct {
		ID      int
		Type    string
		Title   string
		GridPos struct{ X, Y, W, H int }
		Targets []struct{ Expr string }
	}
}

// TestEveryQueryOfEveryDashboardHasData runs the queries of the shipped dashboards
// against a real Prometheus that scrapes real nodes.
func TestEveryQueryOfEveryDashboardHasData(t *testing.T) {
	t.Parallel()
	files, err := filepath.Glob(filepath.Join(testkit.Root(t), "deploy/grafana/*.json"))
	if err != nil || len(files) != 4 {
		t.Fatalf("dashboards: %v, %v", files, err)
	}
	w := startMonitored(t)
	waiting := map[string]string{} // by expression: the panel or variable
	for _, file := range files {
		text, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		var d dashboard
		if err := json.Unmarshal(text, &d); err != nil {
			t.Fatalf("%s: %v", file, err)
		}
		queries := 0
		names := []string{"$__rate_interval", "10s", "$__range", "60s"}
		for _, v := range d.Templating.List {
			names = append(names, "$"+v.Name, ".*")
			if v.Type == "query" {
				metric, _, _ := strings.Cut(strings.TrimPrefix(v.Definition, "label_values("), ",")
				waiting[metric] = d.Title + ": variable " + v.Name
			}
		}
		taken := map[[2]int]int{}
		for _, p := range d.Panels {
			for x := range p.GridPos.W { // Grafana moves panels that overlap
				for y := range p.GridPos.H {
					at := [2]int{p.GridPos.X + x, p.GridPos.Y + y}
					if other := taken[at]; other != 0 || at[0] > 23 {
						t.Errorf("%s: panels %d and %d are in the same place, or beyond the edge: %v", d.Title, other, p.ID, at)
					}
					taken[at] = p.ID
				}
			}
			for _, target := range p.Targets {
				expression := strings.NewReplacer(names...).Replace(target.Expr)
				if strings.Contains(expression, "$") {
					t.Errorf("%s: %s: an unknown variable: %s", d.Title, p.Title, expression)
				}
				waiting[expression] = d.Title + ": " + p.Title
				queries++
			}
			if p.Type != "row" && len(p.Targets) == 0 {
				t.Errorf("%s: %s has no query", d.Title, p.Title)
			}
		}
		if queries < 10 {
			t.Errorf("%s has %d queries", d.Title, queries)
		}
	}
	t.Logf("%d queries", len(waiting))
	began := time.Now()
	testkit.Eventually(t, testkit.Timeout, func() error {
		var without []string
		for expression, where := range waiting {
			switch n, err := w.query(expression); {
			case err != nil:
				return err
			case n > 0:
				delete(waiting, expression)
			default:
				without = append(without, where+": "+expression)
			}
		}
		if len(without) > 0 {
			return fmt.Errorf("%d queries have no data:\n%s", len(without), strings.Join(without, "\n"))
		}
		return nil
	})

	t.Logf("all have data after %v", time.Since(began).Round(time.Second))

	// Prometheus can evaluate the shipped rules, and one of them has an alert.
	testkit.Eventually(t, testkit.Timeout, func() error {
		var answer struct {
			Data struct {
				Groups []struct {
					Rules []struct{ Name, Health, LastError string }
				}
			}
		}
		if err := w.ask("/api/v1/rules", nil, &answer); err != nil {
			return err
		}
		n := 0
		for _, g := range answer.Data.Groups {
			for _, r := range g.Rules {
				if n++; r.Health != "ok" {
					return fmt.Errorf("%s is %s: %s", r.Name, r.Health, r.LastError)
				}
			}
		}
		if n < 20 {
			return fmt.Errorf("%d rules", n)
		}
		if n, err := w.query(`ALERTS{alertname="SluiceCertificateExpiring"}`); n == 0 {
			return fmt.Errorf("a certificate that expires tomorrow causes no alert: %v", err)
		}
		return nil
	})
	w.compareWithClients()
}
