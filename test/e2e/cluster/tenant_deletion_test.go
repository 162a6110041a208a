package cluster

import (
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"sluice/internal/must"
	"sluice/internal/testkit"
	"sluice/internal/testkit/pgtest"
	"sluice/test/internal/cli"
	"sluice/test/internal/gateways"
)

// wantCommand runs a command once at a node, and checks its exit code and its output.
func wantCommand(t *testing.T, g *testkit.Gateway, code int, text, line string) {
	t.Helper()
	out, got := cli.Combined(t, append(strings.Fields(line), "-c", g.Config)...)
	if got != code || !strings.Contains(out, text) {
		t.Fatalf("%s: exit %d, want %d and %q: %s", line, got, code, text, out)
	}
}

func TestATenantWithJWTsIsDeletedOnlyWhenSuspendedOrByForce(t *testing.T) {
	t.Parallel()
	tasks, acme := newTasks(t, 2, pgtest.Start(t).URL)
	tasks.Start()
	gateways.AwaitMembers(t, tasks.Nodes)
	asked, serving := tasks.Nodes[0], tasks.Nodes[1]
	wantCommand(t, asked, 0, "", "tenant set acme --create --notes n")
	serving.Client(t).Get("/", acme).Want(http.StatusOK)
	gateways.Upgrade(t, serving)
	file := filepath.Join(t.TempDir(), "policies.yaml")
	must.Do(os.WriteFile(file, []byte("tenants: {}"), 0o600))
	prune := "config apply --prune -f " + file

	const refusal = "suspend the tenant first"
	cli.Says(t, 1, []string{"acme sent a JWT or another token within"}, append(strings.Fields(prune), "--dry-run", "-c", asked.Config)...)
	wantCommand(t, asked, 1, refusal, "tenant delete acme")
	wantCommand(t, asked, 1, refusal, prune)
	wantCommand(t, asked, 0, "", "tenant set idle --create --notes n")
	wantCommand(t, asked, 1, "1 of 2 changes are not possible; nothing was changed", prune)
	wantCommand(t, asked, 0, "", "tenant delete idle")

	// Usage outlasts the memory of the node that has served the request.
	cli.Says(t, 0, []string{"acme"}, "usage", "--by", "tenant", "-c", asked.Config)
	wantCommand(t, serving, 0, "", "drain")
	wantCommand(t, asked, 1, refusal, "tenant delete acme")

	wantCommand(t, asked, 1, "1 to change", prune+" --force --dry-run")
	for _, line := range []string{prune, "tenant delete acme"} {
		wantCommand(t, asked, 0, "are still accepted", line+" --force")
		wantCommand(t, asked, 0, "", "tenant set acme --create --notes n")
	}

	// A lifted suspension leaves empty settings, which no file names.
	wantCommand(t, asked, 0, "", "tenant delete acme --force")
	wantCommand(t, asked, 0, "", "tenant suspend acme --reason unpaid")
	wantCommand(t, asked, 0, "", "tenant resume acme")
	wantCommand(t, asked, 1, "1 to change", prune+" --dry-run")
	wantCommand(t, asked, 0, "are still accepted", prune)

	wantCommand(t, asked, 0, "", "tenant suspend acme --reason left")
	wantCommand(t, asked, 0, "the suspension of acme holds", "tenant delete acme")
	testkit.Await(t, "the suspension", func() bool {
		return asked.Client(t).Get("/", acme).Status == http.StatusForbidden
	})
}
