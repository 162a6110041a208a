package cluster

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"os/exec"
	"regexp"
	"strings"
	"testing"

	"sluice/internal/testkit"
	"sluice/internal/testkit/pgtest"
)

// A node that joins its first cluster must not leave its own database behind. check and serve refuse that, and
// after the way that they name, keys, tenants and the audit log are as before.
func TestANodeThatJoinsAClusterKeepsItsPolicies(t *testing.T) {
	t.Parallel()
	service := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	t.Cleanup(service.Close)
	text := `node: {name: gw-1, data_dir: "{{.Dir}}/data"}
listeners: [{address: "{{.Listen}}"}]
admin: {address: "{{.Admin}}"}
waf: {mode: off}
auth: {api_keys: {}}
services: {items: {upstreams: ["{{.Upstream}}"]}}
routes: [{path: /*, service: items}]
`
	g := testkit.StartGateway(t, text, map[string]any{"Upstream": service.URL})
	add := func(lines string) {
		text += lines
		g.WriteConfig(t, text, nil)
	}
	sluice := func(code int, want string, args ...string) string {
		t.Helper()
		cmd := exec.CommandContext(t.Context(), testkit.Sluice(t), append(args, "--config", g.Config)...)
		out, _ := cmd.CombinedOutput()
		if cmd.ProcessState.ExitCode() != code || !strings.Contains(string(out), want) {
			t.Fatalf("%v: exit code %d, want %d and %q:\n%s", args, cmd.ProcessState.ExitCode(), code, want, out)
		}
		return string(out)
	}

	key := regexp.MustCompile(`slc_live_\w+`).FindString(sluice(0, "slc_live_", "key", "create", "--tenant", "acme", "--name", "shop"))
	sluice(0, "", "tenant", "set", "acme", "--requests", "77", "--per", "1h")
	g.Stop()

	add(`cluster: {bind: "{{.Gossip}}", join: ["{{.Seed}}"], secret: "{{.Secret}}"}` + "\n")
	sluice(1, "sluice cluster database copy", "check")
	sluice(1, "sluice cluster database copy", "serve")
	sluice(1, "names no database", "cluster", "database", "copy")

	add(fmt.Sprintf("store: {url: %q}\n", pgtest.Start(t).URL))
	sluice(0, "is not the database in use", "check")
	for range 2 {
		sluice(0, "policies copied: 2", "cluster", "database", "copy")
	}
	g.Start()
	answer := g.Client(t).Get("/x", testkit.Header("X-API-Key", key)).Want(200)
	if limit := answer.Header.Get("X-RateLimit-Limit"); limit != "77" {
		t.Errorf("the limit is %q, want the tenant's own of 77", limit)
	}
	if log := sluice(0, "", "config", "audit"); strings.Count(log, "acme") != 1 {
		t.Errorf("want the tenant's change once in the audit log:\n%s", log)
	}

	// What operators have changed since is not overwritten.
	sluice(0, "", "tenant", "set", "acme", "--requests", "88")
	sluice(1, `the tenant "acme"`, "cluster", "database", "copy")
}
