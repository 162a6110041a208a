package cluster

import (
	"database/sql"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"sluice/internal/must"
	"sluice/internal/testkit"
	"sluice/internal/testkit/pgtest"
	"sluice/test/internal/cli"
	"sluice/test/internal/expect"
	"sluice/test/internal/peers"
)

// TestANodeServesNothingBeforeItsPoliciesAreInForce starts a node whose database works, but takes a second for each page
// of policies, until the test lets it be quick.
func TestANodeServesNothingBeforeItsPoliciesAreInForce(t *testing.T) {
	t.Parallel()
	url := pgtest.Start(t).URL
	p := newPolicyCluster(t, url)
	p.command("tenant", "suspend", "acme", "--reason", "unpaid")
	node := p.nodes[0]
	p.nodes[1].Stop()
	node.Stop()
	db := must.Get(sql.Open("pgx", url))
	defer db.Close()
	must.Get(db.Exec(`
		INSERT INTO objects (kind, id, revision, body, updated_ms, updated_by, expires_ms)
			SELECT 'filler', n::text, n + 100, '{}', 0, '', 0 FROM generate_series(1, 200000) n;
		UPDATE sequence SET n = 300000;
		CREATE TABLE pause AS SELECT 1.0 AS seconds;
		CREATE FUNCTION paused() RETURNS boolean LANGUAGE sql AS 'SELECT pg_sleep(seconds) IS NOT NULL FROM pause';
		ALTER TABLE objects RENAME TO stored;
		CREATE VIEW objects AS SELECT * FROM stored WHERE (SELECT paused())`))
	if err := os.Remove(filepath.Join(node.Dir, "data/policies.json")); err != nil {
		t.Fatal(err)
	}

	m := peers.StartServiceManager(t)
	m.HearsExtensions = true
	node.Command.Env = []string{"NOTIFY_SOCKET=" + m.Path}
	loading := map[string]string{"EXTEND_TIMEOUT_USEC": "30000000", "STATUS": "loading policies"}
	node.Launch()
	m.Wants(loading)
	cli.Says(t, 0, []string{"drained: "}, "drain", "-c", node.Config)
	if code := node.Wait(testkit.Timeout); code != 0 || strings.Contains(node.Output(), `"listening"`) {
		t.Errorf("a node that is stopped while it loads: exit %d: %s", code, node.Output())
	}

	node.Launch()
	node.WaitOutput(`(?s)still loading.*still loading`, testkit.Timeout+10*time.Second)
	admin := testkit.NewClient(t, node.AdminURL)
	if err := expect.Contains(string(admin.Get("/readyz").Want(http.StatusServiceUnavailable).Body), "loading its policies"); err != nil {
		t.Error(err)
	}
	admin.Get("/healthz").Want(http.StatusOK)
	must.Get(db.Exec("UPDATE pause SET seconds = 0"))
	if status, _ := p.get(node, "/items/1", "Authorization", p.acme); status != http.StatusForbidden {
		t.Errorf("the first request of a suspended tenant gets %d, want 403", status)
	}
}
