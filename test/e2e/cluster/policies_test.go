package cluster

import (
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"go.yaml.in/yaml/v3"

	"sluice/conf"
	"sluice/internal/issuer"
	"sluice/internal/testkit"
	"sluice/internal/testkit/pgtest"
	"sluice/node/admin/alertapi"
	"sluice/tenant/auth"
	"sluice/test/internal/cli"
	"sluice/test/internal/gateways"
	"sluice/test/internal/issuers"
)

// policyToken is the admin token of policyConfig.
const policyToken = "operator-0123456789abcdef"

// policyConfig is for a node with its policies in a database.
const policyConfig = `
node: {name: "{{.Name}}", data_dir: "{{.Dir}}/data"}
listeners: [{address: "{{.Listen}}"}]
admin: {address: "{{.Admin}}", token: ` + policyToken + `}
store: {url: "{{.Store}}"}
auth:
  api_keys: {}
  issuers: [{issuer: "{{.Issuer}}", audience: ` + issuers.Audience + `}]
tiers: {standard: {requests: 1000, per: 1h}, premium: {requests: 5000, per: 1h}}
limits: {default_tier: standard}
services: {app: {upstreams: ["{{.Upstream}}"]}}
routes:
  - {name: items, path: /items/*, service: app}
  - {name: export, path: /export, service: app}
logs: {access: {file: "off"}}
`

// policyCluster is nodes that share a database.
type policyCluster struct {
	t          *testing.T
	nodes      []*testkit.Gateway
	acme       string // a token of the tenant acme
	briefToken string // a token of the tenant brief
}

func newPolicyCluster(t *testing.T, url string) *policyCluster {
	t.Helper()
	return newPolicyClusterOf(t, url, testkit.ClusterOptions{Nodes: 2, Config: policyConfig})
}

func newPolicyClusterOf(t *testing.T, url string, o testkit.ClusterOptions) *policyCluster {
	t.Helper()
	up := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { fmt.Fprint(w, "ok") }))
	t.Cleanup(up.Close)
	tokens := issuers.Start(t)
	p := &policyCluster{
		t:    t,
		acme: "Bearer " + issuers.Token(t, tokens, issuer.Claims{Tenant: "acme", TTL: time.Hour}), briefToken: "Bearer " + issuers.Token(t, tokens, issuer.Claims{Tenant: "brief", TTL: time.Hour}),
	}
	o.Vars = map[string]any{"Store": url, "Issuer": tokens.URL(), "Upstream": up.URL}
	p.nodes = testkit.StartCluster(t, o).Nodes
	return p
}

// command runs a command with the configuration of the first node.
func (p *policyCluster) command(args ...string) string {
	p.t.Helper()
	out, errs, code := cli.Run(p.t, append(args, "-c", p.nodes[0].Config)...)
	if code != 0 {
		p.t.Fatalf("sluice %s: exit %d: %s%s", strings.Join(args, " "), code, out, errs)
	}
	return out
}

// get sends a request to a node. It returns the status and, if that is 200, the limit.
func (p *policyCluster) get(node *testkit.Gateway, path, header, value string) (status int, limit string) {
	p.t.Helper()
	r, err := http.NewRequestWithContext(p.t.Context(), http.MethodGet, node.URL+path, nil)
	if err != nil {
		p.t.Fatal(err)
	}
	r.Header.Set(header, value)
	resp, err := http.DefaultClient.Do(r)
	if err != nil {
		p.t.Fatal(err)
	}
	resp.Body.Close()
	if resp.StatusCode != http.StatusOK {
		return resp.StatusCode, ""
	}
	return resp.StatusCode, resp.Header.Get("X-RateLimit-Limit")
}

// awaitOnAll waits until each node answers with this status and limit.
func (p *policyCluster) awaitOnAll(path, header, value string, status int, limit string) {
	p.t.Helper()
	began := time.Now()
	for _, n := range p.nodes {
		testkit.Eventually(p.t, testkit.Timeout, func() error {
			if s, l := p.get(n, path, header, value); s != status || l != limit {
				return fmt.Errorf("status %d, limit %s; want %d, %s", s, l, status, limit)
			}
			return nil
		})
	}
	p.t.Logf("on %d nodes after %v", len(p.nodes), time.Since(began).Round(time.Millisecond))
}

// alertRule waits until each node has this condition for the rule. An empty condition means that none is in force.
func (p *policyCluster) alertRule(name, condition, source string) {
	p.t.Helper()
	for _, n := range p.nodes {
		testkit.Eventually(p.t, testkit.Timeout, func() error {
			out, code := cli.Combined(p.t, "alert", "rule", "list", "-o", "json", "-c", n.Config)
			var rules []alertapi.Rule
			if err := json.Unmarshal([]byte(out), &rules); err != nil || code != 0 {
				return fmt.Errorf("exit %d: %s", code, out)
			}
			var found alertapi.Rule
			for _, r := range rules {
				if r.Name == name && r.Condition != "off" {
					found = r
				}
			}
			if found.Condition != condition || found.Source != source {
				return fmt.Errorf("%s is %+v, want %q from %q", name, found, condition, source)
			}
			return nil
		})
	}
}

func TestPoliciesHoldOnEveryNode(t *testing.T) {
	t.Parallel()
	for dialect, url := range map[string]func(*testing.T) string{
		"sqlite":   func(t *testing.T) string { return "sqlite://" + filepath.Join(t.TempDir(), "sluice.db") },
		"postgres": func(t *testing.T) string { return pgtest.Start(t).URL },
	} {
		t.Run(dialect, func(t *testing.T) { t.Parallel(); changePolicies(t, newPolicyCluster(t, url(t))) })
	}
}

func changePolicies(t *testing.T, p *policyCluster) {
	const auth = "Authorization"
	p.awaitOnAll("/items/1", auth, p.acme, 200, "1000")
	testkit.Eventually(t, testkit.Timeout, func() error { // on a slow machine it may end before all nodes know it
		p.command("tenant", "raise", "brief", "--create", "--requests", "80000", "--for", "10s", "--reason", "a moment") // its end is checked below
		for _, n := range p.nodes {
			if s, l := p.get(n, "/items/1", auth, p.briefToken); s != 200 || l != "80000" {
				return fmt.Errorf("status %d, limit %s", s, l)
			}
		}
		return nil
	})
	p.command("tenant", "set", "acme", "--tier", "premium", "--name", "Acme 'Ltd'; --")
	p.awaitOnAll("/items/1", auth, p.acme, 200, "5000")
	p.command("tier", "set", "premium", "--requests", "6000")
	p.awaitOnAll("/items/1", auth, p.acme, 200, "6000")
	p.command("tenant", "set", "acme", "--requests", "70000", "--per", "1m")
	p.awaitOnAll("/items/1", auth, p.acme, 200, "70000")
	p.command("tenant", "raise", "acme", "--requests", "90000", "--for", "1h", "--reason", "launch")
	p.awaitOnAll("/items/1", auth, p.acme, 200, "90000")
	if out := p.command("tenant", "get", "acme"); !strings.Contains(out, "90000/1m") { // the raise keeps the window
		t.Errorf("usage: %s", out)
	}
	p.command("tenant", "suspend", "acme", "--reason", "unpaid")
	p.awaitOnAll("/items/1", auth, p.acme, 403, "")
	if out := p.command("tenant", "list", "--suspended"); !strings.Contains(out, "unpaid") {
		t.Errorf("list: %s", out)
	}
	p.command("tenant", "resume", "acme")
	p.awaitOnAll("/items/1", auth, p.acme, 200, "90000")

	// An API key, its rotation and its revocation.
	var key struct{ ID, Key string }
	create := func(args ...string) {
		t.Helper()
		stdout, stderr, code := cli.Run(t, append(args, "-o", "json", "-c", p.nodes[0].Config)...)
		if code != 0 || json.Unmarshal([]byte(stdout), &key) != nil || key.Key == "" {
			t.Fatalf("exit %d: %s%s", code, stdout, stderr)
		}
	}
	create("key", "create", "--tenant", "globex", "--name", "export", "--route", "export", "--requests", "9")
	first := key.Key
	p.awaitOnAll("/export", "X-API-Key", first, 200, "9")
	p.awaitOnAll("/items/1", "X-API-Key", first, 403, "")
	create("key", "rotate", key.ID, "--overlap", "1h")
	p.awaitOnAll("/export", auth, "Bearer "+key.Key, 200, "9")
	p.awaitOnAll("/export", "X-API-Key", first, 200, "9")
	p.command("key", "delete", key.ID, "--reason", "over")
	p.awaitOnAll("/export", "X-API-Key", key.Key, 401, "")
	p.awaitOnAll("/export", "X-API-Key", first, 401, "")

	create("key", "create", "--tenant", "acme", "--name", "nightly")
	p.command("tenant", "bypass", "create", "--tenant", "globex", "--create", "--for", "30m", "--reason", "incident 7")
	p.awaitOnAll("/items/1", auth, p.briefToken, 200, "1000") // the raise ends by itself, and not between two lists
	p.inEveryForm(key.ID)
	p.command("ban", "create", "tenant=brief", "--for", "1h", "--reason", "the database spreads it without gossip")
	p.awaitOnAll("/items/1", auth, p.briefToken, 403, "")
	p.command("ban", "delete", "tenant=brief")
	p.awaitOnAll("/items/1", auth, p.briefToken, 200, "1000")

	// Address lists and firewall rules.
	p.command("ban", "address-list", "set", "us", "--deny", "127.0.0.0/8", "--route", "export", "--reason", "test")
	p.awaitOnAll("/export", auth, p.acme, 403, "")
	p.awaitOnAll("/items/1", auth, p.acme, 200, "90000")
	p.command("ban", "address-list", "set", "us", "--add", "192.0.2.7")
	p.command("ban", "address-list", "set", "us", "--remove", "127.0.0.0/8")
	p.awaitOnAll("/export", auth, p.acme, 200, "90000")
	const attack = "/items/1?q=1%27%20UNION%20SELECT%20password%20FROM%20users--"
	p.awaitOnAll(attack, auth, p.acme, 200, "90000")
	p.command("waf", "rule", "set", "strict", "--tenant", "acme", "--mode", "block", "--reason", "test")
	p.awaitOnAll(attack, auth, p.acme, 403, "")
	p.command("waf", "rule", "set", "sql", "--route", "items", "--tag", "attack-sqli", "--argument", "q", "--reason", "test")
	p.awaitOnAll(attack, auth, p.acme, 200, "90000")

	// Alert rules.
	p.command("alert", "rule", "set", "error_rate", "> 3% for 2m", "--reason", "test")
	p.command("alert", "rule", "set", "traffic_low", "off", "--reason", "test")
	p.alertRule("error_rate", "> 3% for 2m", "database")
	p.alertRule("traffic_low", "", "")
	p.command("alert", "rule", "delete", "traffic_low")
	p.alertRule("traffic_low", conf.DefaultAlertRules["traffic_low"], "default")

	// Export to a file, and apply it.
	file := filepath.Join(t.TempDir(), "policies.yaml")
	out := p.command("config", "export")
	if err := os.WriteFile(file, []byte(strings.Replace(out, "requests: 6000", "requests: 6500", 1)), 0o600); err != nil {
		t.Fatal(err)
	}
	if diff, code := cli.Combined(t, "config", "apply", "--dry-run", "-f", file, "-c", p.nodes[0].Config); code != 1 || !strings.Contains(diff, "-   requests: 6000\n+   requests: 6500") {
		t.Errorf("dry run: exit %d: %s", code, diff)
	}
	// A script tells a difference from an error by the standard output.
	changes, _, code := cli.Run(t, "config", "apply", "-f", file, "--dry-run", "-o", "json", "-c", p.nodes[0].Config)
	if code != 1 || !strings.Contains(changes, `"changes"`) {
		t.Errorf("dry run with JSON: exit %d: %s", code, changes)
	}
	invalid := filepath.Join(t.TempDir(), "invalid.yaml")
	gateways.ReplaceFile(t, invalid, []byte("tenants: {acme: {tier: absent}}"))
	changes, _, code = cli.Run(t, "config", "apply", "-f", invalid, "--dry-run", "-o", "json", "-c", p.nodes[0].Config)
	if code != 1 || changes != "" {
		t.Errorf("dry run with JSON and an error: exit %d: %s", code, changes)
	}
	p.command("config", "apply", "-f", file)
	if out := p.command("config", "apply", "--dry-run", "-f", file); !strings.Contains(out, "no difference") {
		t.Errorf("applied twice: %s", out)
	}
	for _, want := range []string{"\naddress_lists:\n  us:", "192.0.2.7/32", "\nsecurity_rules:\n  sql:", "tag: attack-sqli", "\nalert_rules:\n  error_rate:"} {
		if !strings.Contains(out, want) {
			t.Errorf("the export has no %q: %s", want, out)
		}
	}
	p.command("waf", "rule", "delete", "sql")
	p.awaitOnAll(attack, auth, p.acme, 403, "")
	p.command("config", "apply", "-f", file)
	p.awaitOnAll(attack, auth, p.acme, 200, "90000")
	p.command("tenant", "delete", "acme", "--force", "--reason", "contract ended")
	p.command("tenant", "set", "acme", "--tier", "premium")
	p.awaitOnAll("/items/1", auth, p.acme, 200, "6500")

	auditLog := p.command("config", "audit", "--kind", "tenant", "--id", "acme")
	for _, want := range []string{"suspend", "unpaid", "bootstrap", "127.0.0.1", "contract ended"} {
		if !strings.Contains(auditLog, want) {
			t.Errorf("the audit has no %q: %s", want, auditLog)
		}
	}
	for _, n := range p.nodes {
		for _, secret := range []string{first, key.Key} {
			if strings.Contains(n.Output(), secret) {
				t.Error("the log contains a key")
			}
		}
	}
}

// inEveryForm checks commands in the formats table, JSON and YAML, which must have the same content.
func (p *policyCluster) inEveryForm(key string) {
	p.t.Helper()
	for _, c := range []struct{ command, column, want string }{
		{"tenant list", "TENANT", "acme"},
		{"tenant get acme", "REMAINING", "90000"},
		{"tenant set acme --notes seen", "notes", "acme"},
		{"tenant suspend other --create --reason unpaid", "suspended", "unpaid"},
		{"tenant raise other --requests 7 --for 1h --reason x", "raised to", "other"},
		{"tier list", "TIER", "premium"},
		{"tier set gold --requests 5", "TIER", "gold"},
		{"key list --tenant acme", "KEY", "nightly"},
		{"key set " + key + " --notes seen", "notes", "nightly"},
		{"key rotate " + key, "the old secret", "slc_live_"},
		{"tenant bypass list", "REASON", "incident 7"},
	} {
		args := strings.Fields(c.command)
		table := p.command(args...)
		if !strings.Contains(table, c.column) || !strings.Contains(table, c.want) {
			p.t.Errorf("%s: no column %s or no %s:\n%s", c.command, c.column, c.want, table)
		}
		var asJSON, asYAML any
		text, _, code := cli.Run(p.t, append(args, "-o", "json", "-c", p.nodes[0].Config)...)
		if err := json.Unmarshal([]byte(text), &asJSON); err != nil || code != 0 || !strings.Contains(text, c.want) {
			p.t.Errorf("%s -o json: exit %d, %v: %s", c.command, code, err, text)
		}
		text, _, code = cli.Run(p.t, append(args, "-o", "yaml", "-c", p.nodes[0].Config)...)
		if err := yaml.Unmarshal([]byte(text), &asYAML); err != nil || code != 0 || !strings.Contains(text, c.want) {
			p.t.Errorf("%s -o yaml: exit %d, %v: %s", c.command, code, err, text)
		}
		if got, want := shape(asYAML), shape(asJSON); got != want {
			p.t.Errorf("%s: JSON has %s, YAML %s", c.command, want, got)
		}
	}
	if out, code := cli.Combined(p.t, "tenant", "list", "-o", "xml", "-c", p.nodes[0].Config); code != 2 || !strings.Contains(out, "table, json, yaml") {
		p.t.Errorf("-o xml: exit %d: %s", code, out)
	}
}

// shape returns the names of the members of a value, without their values.
func shape(v any) string {
	switch v := v.(type) {
	case map[string]any:
		text := ""
		for _, name := range slices.Sorted(maps.Keys(v)) {
			text += name + shape(v[name]) + " "
		}
		return "{" + text + "}"
	case []any:
		text := ""
		for _, item := range v {
			text += shape(item)
		}
		return "[" + text + "]"
	}
	return ""
}

func TestABypassHoldsWithoutTheDatabase(t *testing.T) {
	t.Parallel()
	p := newPolicyCluster(t, "postgres://nobody@127.0.0.1:"+port(t)+"/none?sslmode=disable&connect_timeout=1")
	key := auth.NewKey("slc", auth.NewKeyID())
	if status, _ := p.get(p.nodes[0], "/items/1", "X-API-Key", key); status != http.StatusServiceUnavailable {
		t.Errorf("a key that cannot be looked up gets status %d", status) // 401 would mean that it is wrong
	}
	p.command("tenant", "bypass", "create", "--tenant", "acme", "--create", "--for", "30m", "--reason", "incident 7")
	if out := p.command("tenant", "bypass", "list"); !strings.Contains(out, "incident 7") {
		t.Error(out)
	}
	m := testkit.NewClient(t, p.nodes[0].AdminURL).Get("/metrics").Want(200)
	if body := string(m.Body); !strings.Contains(body, `sluice_emergency_active{kind="bypass"} 1`) || !strings.Contains(body, `sluice_store_up{engine="postgres"} 0`) {
		t.Errorf("metrics: %s", body)
	}
	if out, code := cli.Combined(t, "tenant", "set", "acme", "--tier", "premium", "-c", p.nodes[0].Config); code != 1 || !strings.Contains(out, "database does not answer") {
		t.Errorf("exit %d: %s", code, out)
	}
	// The node has never read the database, so an empty list would be wrong.
	testkit.NewClient(t, p.nodes[0].AdminURL).Get("/api/v1/tenants", testkit.Bearer(policyToken)).Want(503)
}

func port(t *testing.T) string {
	_, port, _ := strings.Cut(testkit.FreeAddr(t), ":")
	return port
}

// TestADatabaseOutageFailsNoRequest kills PostgreSQL during traffic. No request fails, and changes are refused. A
// node that starts meanwhile uses its last snapshot. All works again when the database is back.
func TestADatabaseOutageFailsNoRequest(t *testing.T) {
	t.Parallel()
	db := pgtest.Start(t)
	p := newPolicyCluster(t, db.URL)
	p.command("tenant", "set", "acme", "--requests", "1000000")
	p.awaitOnAll("/items/1", "Authorization", p.acme, 200, "1000000")
	second := p.nodes[1]
	testkit.Eventually(t, testkit.Timeout, func() error {
		text, err := os.ReadFile(filepath.Join(second.Dir, "data/policies.json"))
		if err == nil && !strings.Contains(string(text), "1000000") {
			err = fmt.Errorf("the snapshot does not have the tenant yet")
		}
		return err
	})

	var sent, failed atomic.Int64
	stop := make(chan struct{})
	var clients sync.WaitGroup
	for range 4 {
		clients.Go(func() {
			for {
				select {
				case <-stop:
					return
				default:
				}
				sent.Add(1)
				if status, _ := p.get(p.nodes[0], "/items/1", "Authorization", p.acme); status != 200 {
					failed.Add(1)
				}
			}
		})
	}
	db.Kill()
	testkit.Eventually(t, testkit.Timeout, func() error {
		r := testkit.NewClient(t, p.nodes[0].AdminURL).Get("/readyz")
		if r.Status != 200 || !strings.Contains(string(r.Body), "database does not answer") {
			return fmt.Errorf("%d %s", r.Status, r.Body)
		}
		return nil
	})
	if out, code := cli.Combined(t, "tenant", "set", "acme", "--requests", "5", "-c", p.nodes[0].Config); code != 1 || !strings.Contains(out, "database does not answer") {
		t.Errorf("a change: exit %d: %s", code, out)
	}
	if out := p.command("tenant", "list"); !strings.Contains(out, "1000000") {
		t.Errorf("the list lacks the known tenants: %s", out)
	}
	p.command("ban", "create", "tenant=brief", "--for", "1h", "--reason", "during the outage")
	if status, _ := p.get(p.nodes[0], "/items/1", "Authorization", p.briefToken); status != http.StatusForbidden {
		t.Errorf("a tenant that was banned without the database gets %d", status)
	}
	second.Stop()
	second.Start()
	if status, limit := p.get(second, "/items/1", "Authorization", p.acme); status != 200 || limit != "1000000" {
		t.Errorf("a node that starts without the database: %d, limit %s", status, limit)
	}
	db.Run()
	testkit.Eventually(t, testkit.Timeout, func() error {
		if out, code := cli.Combined(t, "tenant", "set", "acme", "--requests", "2000000", "-c", p.nodes[0].Config); code != 0 {
			return fmt.Errorf("exit %d: %s", code, out)
		}
		return nil
	})
	p.awaitOnAll("/items/1", "Authorization", p.acme, 200, "2000000")
	p.awaitOnAll("/items/1", "Authorization", p.briefToken, 403, "") // without gossip, only the database brings it
	close(stop)
	clients.Wait()
	if failed.Load() > 0 || sent.Load() == 0 {
		t.Errorf("%d of %d requests failed", failed.Load(), sent.Load())
	}
	t.Logf("%d requests", sent.Load())
}
