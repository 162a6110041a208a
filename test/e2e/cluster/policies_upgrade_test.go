package cluster

import (
	"encoding/json"
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"sluice/internal/testkit"
	"sluice/internal/testkit/pgtest"
)

// TestAnUpgradeWaitsForThePolicies: a new process that cannot load the policies does not replace one that has them.
func TestAnUpgradeWaitsForThePolicies(t *testing.T) {
	t.Parallel()
	db := pgtest.Start(t)
	p := newPolicyCluster(t, db.URL)
	var key struct{ Key string }
	if err := json.Unmarshal([]byte(p.command("key", "create", "--tenant", "acme", "--name", "shop", "-o", "json")), &key); err != nil {
		t.Fatal(err)
	}
	p.awaitOnAll("/items/1", "X-API-Key", key.Key, 200, "1000")
	node := p.nodes[0]
	db.Kill()
	snapshot := filepath.Join(node.Dir, "data/policies.json")
	if err := os.Remove(snapshot); err != nil {
		t.Fatal(err)
	}
	if err := os.Mkdir(snapshot, 0o700); err != nil { // the file can be neither read nor written
		t.Fatal(err)
	}
	node.Signal(syscall.SIGHUP)
	node.WaitOutput(`taking over has to wait for health.*policies`, testkit.Timeout)
	if status, _ := p.get(node, "/items/1", "X-API-Key", key.Key); status != 200 {
		t.Errorf("meanwhile a request with a key gets %d", status)
	}
	db.Run()
	node.WaitOutput(`the predecessor has ended`, testkit.Timeout)
	if status, _ := p.get(node, "/items/1", "X-API-Key", key.Key); status != 200 {
		t.Errorf("after the upgrade, a request with a key gets %d", status)
	}
}
