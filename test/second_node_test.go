//go:build integration

package test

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

	"sluice/internal/testkit"
	"sluice/internal/testkit/pgtest"
)

// A node that joins its first cluster must not leave its own database behind. check and serve refuse that, and
// after the way that they name, keys, tenants and the audit log are as before.
func TestANodeThatJoinsAClusterKeepsItsPolicies(t *testing.T) {
	t.Parallel()
	dir, listen, admin := t.TempDir(), testkit.FreeAddr(t), testkit.FreeAddr(t)
	service := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	t.Cleanup(service.Close)
	config := filepath.Join(dir, "sluice.yaml")
	text := fmt.Sprintf(`node: {name: gw-1, data_dir: %q}
listeners: [{address: %q}]
admin: {address: %q}
waf: {mode: off}
auth: {api_keys: {}}
services: {items: {upstreams: [%q]}}
routes: [{path: /*, service: items}]
`, filepath.Join(dir, "data"), listen, admin, service.URL)
	add := func(lines string) {
		text += lines
		if err := os.WriteFile(config, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	sluice := func(code int, want string, args ...string) string {
		t.Helper()
		cmd := exec.CommandContext(t.Context(), testkit.Sluice(t), append(args, "--config", config)...)
		out, _ := cmd.CombinedOutput()
		if cmd.ProcessState.ExitCode() != code || !strings.Contains(string(out), want) {
			t.Fatalf("%v: exit code %d, want %d and %q:\n%s", args, cmd.ProcessState.ExitCode(), code, want, out)
		}
		return string(out)
	}
	serve := func() *testkit.Process {
		p := testkit.Start(t, testkit.Command{Path: testkit.Sluice(t), Args: []string{"serve", "--config", config}, Dir: dir})
		p.WaitReady("http://" + admin + "/readyz")
		return p
	}

	add("")
	alone := serve()
	key := regexp.MustCompile(`slc_live_\w+`).FindString(sluice(0, "slc_live_", "key", "create", "--tenant", "acme", "--name", "shop"))
	sluice(0, "", "tenant", "set", "acme", "--requests", "77", "--per", "1h")
	alone.Stop()

	add(fmt.Sprintf("cluster: {bind: %[1]q, join: [%[1]q], secret: MDEyMzQ1Njc4OWFiY2RlZg==}\n", testkit.FreeAddr(t)))
	sluice(1, "sluice cluster database copy", "check")
	sluice(1, "sluice cluster database copy", "serve")
	sluice(1, "names no database", "database", "copy")

	add(fmt.Sprintf("store: {url: %q}\n", pgtest.Start(t).URL))
	sluice(0, "is not the database in use", "check")
	for range 2 {
		sluice(0, "policies copied: 2", "database", "copy")
	}
	serve()
	answer := testkit.NewClient(t, "http://"+listen).Get("/x", testkit.Header("X-API-Key", key)).Want(200)
	if limit := answer.Header.Get("X-RateLimit-Limit"); limit != "77" {
		t.Errorf("the limit is %q, want the tenant's own of 77", limit)
	}
	if log := sluice(0, "", "audit"); strings.Count(log, "acme") != 1 {
		t.Errorf("want the tenant's change once in the audit log:\n%s", log)
	}

	// What operators have changed since is not overwritten.
	sluice(0, "", "tenant", "set", "acme", "--requests", "88")
	sluice(1, `the tenant "acme"`, "database", "copy")
}
