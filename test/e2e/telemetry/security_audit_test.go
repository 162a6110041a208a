package telemetry

import (
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"sluice/internal/must"
	"sluice/internal/testkit"
	"sluice/node/admin"
	"sluice/test/internal/cli"
	"sluice/test/internal/gateways"
)

const (
	auditedToken  = "Zq8vN2kLw5Xr7TbY4mHc9PdF3sJg6AeU"
	auditedConfig = `
node: {data_dir: "{{.Dir}}/data"}
listeners: [{address: "{{.Listen}}"}]
admin: {address: "{{.Admin}}", token: ` + auditedToken + `}
auth: {api_keys: {}, super_admin_permission: root}
services: {app: {upstreams: ["http://127.0.0.1:1", "http://127.0.0.1:2"]}}
routes: [{path: /*, service: app}]
`
)

// auditedCall is a change that succeeds. Without an id, its path gets that of the latest response with one.
type auditedCall struct{ route, id, body, details string }

var auditedCalls = []auditedCall{
	{"PUT /security-rules/{name}", "all", `{"mode":"off","reason":"drill"}`, `"mode":"off"`},
	{"DELETE /security-rules/{name}", "all", "", ""},
	{"PUT /address-lists/{name}", "x", `{"action":"deny","networks":["192.0.2.0/24"],"reason":"drill"}`, "deny"},
	{"DELETE /address-lists/{name}", "x", "", ""},
	{"PUT /tiers/{name}", "gold", `{"requests":5,"per":"1h"}`, `"requests":5`},
	{"PUT /tenants/{id}", "acme", `{"name":"Acme"}`, ""},
	{"PATCH /tenants/{id}", "acme", `{"tier":"gold"}`, "gold"},
	{"POST /tenants/{id}/suspend", "acme", `{"reason":"drill"}`, "suspended"},
	{"POST /tenants/{id}/resume", "acme", `{}`, ""},
	{"POST /tenants/{id}/credits", "globex", `{"amount":500,"reason":"drill"}`, `"amount":500`},
	{"POST /keys", "", `{"tenant":"acme","name":"root","permissions":["admin:all"]}`, "admin:all"},
	{"PATCH /keys/{id}", "", `{"name":"other"}`, ""},
	{"POST /keys/{id}/rotate", "", `{}`, ""},
	{"DELETE /keys/{id}", "", "", ""},
	{"DELETE /tenants/{id}", "acme", "", ""},
	{"DELETE /tiers/{name}", "gold", "", ""},
	{"POST /bypasses", "", `{"all":true,"for":"1h","reason":"drill"}`, "until"},
	{"DELETE /bypasses/{id}", "", "", ""},
	{"POST /bans", "", `{"target":"192.0.2.7","for":"1h","reason":"drill"}`, ""},
	{"DELETE /bans/{target}", "192.0.2.7", "", ""},
	{"POST /allowances", "", `{"target":"192.0.2.7","for":"1h","reason":"drill"}`, ""},
	{"DELETE /allowances/{target}", "192.0.2.7", "", ""},
	{"POST /captures", "", `{"name":"x","for":"1h","reason":"drill"}`, ""},
	{"DELETE /captures/{name}", "x", "", ""},
	{"POST /config:reload", "", "", ""},
	{"POST /session:link", "", `{}`, ""},
}

// changingRoutes returns a call for each route of the OpenAPI document by which an operator may change something.
func changingRoutes() (calls []auditedCall) {
	var document struct {
		Paths map[string]map[string]map[string]any
	}
	must.Do(json.Unmarshal(admin.Document(), &document))
	for path, operations := range document.Paths {
		for method, o := range operations {
			onlyReads := method == "get" || path == "/api/v1/waf:test" || path == "/api/v1/tiers/{name}/preview" ||
				path == "/api/v1/keys:search"
			if !onlyReads && o["x-role"] != nil {
				route := strings.ToUpper(method) + " " + strings.TrimPrefix(path, "/api/v1")
				calls = append(calls, auditedCall{route: route, id: "x", body: "{}"})
			}
		}
	}
	return calls
}

func TestEveryChangingRouteIsInTheSecurityLog(t *testing.T) {
	t.Parallel()
	g := testkit.StartGateway(t, auditedConfig, nil)
	calls := append(auditedCalls, changingRoutes()...) // most of the latter fail, which is logged too
	statuses := make([]int, len(calls))
	var made struct{ ID, Key string }
	for i, c := range calls {
		if c.id == "" {
			c.id = made.ID
		}
		method, path, _ := strings.Cut(regexp.MustCompile(`\{\w+}`).ReplaceAllString(c.route, c.id), " ")
		if !strings.Contains(c.body, "reason") {
			path += "?reason=drill"
		}
		options := []testkit.Option{testkit.Bearer(auditedToken), testkit.Header("X-Request-Id", fmt.Sprint("audited-", i))}
		if c.body != "" {
			options = append(options, testkit.JSON(json.RawMessage(c.body)))
		}
		r := testkit.NewClient(t, g.AdminURL).Do(method, "/api/v1"+path, options...)
		if i < len(auditedCalls) && r.Status >= http.StatusBadRequest {
			t.Errorf("%s gets %d: %s", c.route, r.Status, r.Body)
		}
		statuses[i] = r.Status
		_ = json.Unmarshal(r.Body, &made) // some responses have no body
	}
	for i, c := range calls {
		e := gateways.SecurityLine(t, g, fmt.Sprintf(`"audited-%d"`, i))
		got := fmt.Sprintln(e["kind"], e["by"], e["action"], e["status"], e["reason"])
		want := fmt.Sprintln("audit bootstrap", strings.Replace(c.route, " ", " /api/v1", 1), statuses[i], "drill")
		if got != want || !strings.Contains(fmt.Sprint(e["details"]), c.details) {
			t.Errorf("got %v, want the details %s and %s", e, c.details, want)
		}
	}
	log := string(must.Get(os.ReadFile(filepath.Join(g.Dir, "data/security.log"))))
	if n := strings.Count(log, `"kind":"audit"`); n != len(calls) {
		t.Errorf("%d calls have %d events:\n%s", len(calls), n, log)
	}
	for _, secret := range []string{made.Key, auditedToken, "hash"} {
		if strings.Contains(log, secret) {
			t.Errorf("the security log has %q", secret)
		}
	}
}

func TestAuditLinesSayWhoChangedWhat(t *testing.T) {
	t.Parallel()
	g := testkit.StartGateway(t, auditedConfig, nil)
	call := func(args ...string) string {
		out, said, code := cli.Run(t, append(args, "--admin", g.AdminURL, "--token", auditedToken)...)
		if code != 0 {
			t.Fatalf("%s: exit code %d, %s", args[0], code, said)
		}
		return out
	}
	call("waf", "test", "/x")
	create := []string{"key", "create", "--tenant", "acme", "--name", "many"}
	for i := range 60 {
		create = append(create, "--permission", fmt.Sprint("read:organization_member_", i))
	}
	call(append(create, "--permission", "root")...)
	e := gateways.SecurityLine(t, g, "/api/v1/keys")
	const want = `{"permissions":"[too long]","super_admin":true,"tenant":"acme"}`
	if e["details"] != want || e["client_ip"] != nil || e["operator_ip"] == nil {
		t.Errorf("got %v, want operator_ip, no client_ip, and the details %s", e, want)
	}
	must.Do(os.WriteFile(g.Config, append(must.Get(os.ReadFile(g.Config)), "\nwaf: {mode: off}\n"...), 0o600))
	call("reload")
	if e := gateways.SecurityLine(t, g, "configuration file"); !strings.Contains(fmt.Sprint(e["details"]), `"waf.mode"`) {
		t.Errorf("got %v, want the path of the setting", e)
	}
	if got := call("logs", "security", "--grep", "acme"); !strings.Contains(got, fmt.Sprint(e["target"], " by bootstrap")) {
		t.Errorf("the table lacks the target or the operator:\n%s", got)
	}
	if got := call("logs", "security", "--kind", "audit"); strings.Contains(got, "waf:test") {
		t.Errorf("a dry run has a line:\n%s", got)
	}
}

// One of the nodes is a released one.
func TestAChangeIsInOneSecurityLogWhileTheDatabaseIsDown(t *testing.T) {
	t.Parallel()
	released := testkit.Released(t, testkit.LastRelease)
	config := strings.Replace(auditedConfig, "node: {", `node: {name: "{{.Name}}", `, 1) + `
cluster: {bind: "{{.Gossip}}", join: [{{.Peers}}], secret: "{{.Secret}}"}
store: {url: "postgres://sluice@{{.Database}}/sluice"}
`
	vars := map[string]any{"Database": fmt.Sprint("127.0.0.1:", testkit.FreePorts(t, 1))}
	nodes := testkit.NewCluster(t, testkit.ClusterOptions{Nodes: 3, Config: config, Vars: vars}).Nodes
	nodes[2].Command.Path = released
	for _, g := range nodes {
		g.Launch() // it does not become ready without policies
	}
	call := func(g *testkit.Gateway, args ...string) string {
		out, _, _ := cli.Run(t, append(args, "--admin", g.AdminURL, "--token", auditedToken, "-o", "json")...)
		return out
	}
	testkit.Await(t, "the first node responds", func() bool { return call(nodes[0], "tenant", "bypass", "list") != "" })
	call(nodes[0], "tenant", "bypass", "create", "--all", "--for", "1h", "--reason", "drill")
	for _, g := range nodes {
		testkit.Await(t, g.Name+" has the bypass, and finds one event", func() bool {
			return strings.Contains(call(g, "tenant", "bypass", "list"), "drill") &&
				strings.Count(call(g, "logs", "security"), "drill") == 1
		})
	}
}
