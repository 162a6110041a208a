package cluster

import (
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"sluice/internal/must"
	"sluice/internal/testkit"
	"sluice/internal/testkit/long"
	"sluice/internal/testkit/pgtest"
	"sluice/test/internal/cli"
)

// The standby misses two suspensions. The operator repeats one, and discards the other.
func TestSuspensionsThatAFailoverHasLostHoldUntilTheOperatorDecides(t *testing.T) {
	t.Parallel()
	primary := pgtest.Start(t)
	standby := primary.Standby(t)
	url := strings.Replace(primary.URL, primary.Addr(), primary.Addr()+","+standby.Addr(), 1)
	p := newPolicyCluster(t, url+"&target_session_attrs=read-write")
	awaitLoss := func(lost bool) {
		t.Helper()
		for _, n := range p.nodes {
			testkit.Eventually(t, testkit.Timeout, func() error {
				ready := testkit.NewClient(t, n.AdminURL).Get("/readyz")
				if ready.Status != http.StatusOK || strings.Contains(string(ready.Body), "lost changes") != lost {
					return fmt.Errorf("%d %s", ready.Status, ready.Body)
				}
				return nil
			})
		}
	}
	p.command("key", "create", "--tenant", "brief", "--create", "--name", "k")
	standby.Follow(primary) // so that it has the schema
	standby.Kill()
	p.command("tenant", "suspend", "acme", "--create", "--reason", "unpaid")
	p.command("tenant", "suspend", "brief", "--create", "--reason", "unpaid")
	p.awaitOnAll("/items/1", "Authorization", p.briefToken, http.StatusForbidden, "")

	primary.Kill()
	standby.Run()
	standby.Promote()
	awaitLoss(true)
	p.awaitOnAll("/items/1", "Authorization", p.acme, http.StatusForbidden, "")
	if out := p.command("cluster", "lost-change", "list"); !strings.Contains(out, "acme") || !strings.Contains(out, "brief") {
		t.Errorf("the list lacks a suspension: %s", out)
	}

	if out := p.command("tenant", "get", "acme"); !strings.Contains(out, "The tenant is suspended.") {
		t.Errorf("the tenant looks active: %s", out)
	}
	if out := p.command("key", "list", "--tenant", "brief"); !strings.Contains(out, "suspended") {
		t.Errorf("the key looks active: %s", out)
	}

	p.command("tenant", "suspend", "acme", "--create", "--reason", "still unpaid")
	p.command("cluster", "lost-change", "discard", "tenant", "brief", "--reason", "they have paid")
	awaitLoss(false)
	p.awaitOnAll("/items/1", "Authorization", p.briefToken, http.StatusOK, "1000")
	p.awaitOnAll("/items/1", "Authorization", p.acme, http.StatusForbidden, "")
}

// The backup has an API key that has leaked since. The commands are those of docs/guides/database.md.
func TestARestoreAsInTheGuideBringsNoReplacedKeyBack(t *testing.T) {
	t.Parallel()
	long.Needs(t, "pg_restore")
	url, dir := pgtest.Start(t).URL, t.TempDir()
	p := newPolicyCluster(t, url)
	page := must.Get(os.ReadFile(filepath.Join(testkit.Root(t), "docs/guides/database.md")))
	runFromGuide := func(program string) {
		t.Helper()
		line := regexp.MustCompile(`(?m)^ *` + program + ` --.*`).Find(page)
		cmd := exec.Command("sh", "-c", string(line))
		cmd.Dir = dir
		cmd.Env = append(os.Environ(), "DATABASE_URL="+url)
		if out, err := cmd.CombinedOutput(); line == nil || err != nil || len(out) > 0 {
			t.Fatalf("%s, as %q: %v: %s", program, line, err, out)
		}
	}
	keyOf := func(args ...string) (key struct{ ID, Key string }) {
		t.Helper()
		must.Do(json.Unmarshal([]byte(p.command(append(args, "-o", "json")...)), &key))
		return key
	}
	accepted := func(text string) {
		t.Helper()
		p.awaitOnAll("/items/1", "X-API-Key", text, http.StatusOK, "1000")
	}
	rejected := func(text string) {
		t.Helper()
		p.awaitOnAll("/items/1", "X-API-Key", text, http.StatusUnauthorized, "")
	}

	leaked := keyOf("key", "create", "--tenant", "acme", "--create", "--name", "shop")
	runFromGuide("pg_dump")
	second := keyOf("key", "rotate", leaked.ID, "--overlap", "0s")
	later := keyOf("key", "create", "--tenant", "acme", "--name", "later")
	accepted(later.Key)

	runFromGuide("pg_restore")
	rejected(later.Key)
	cli.Says(t, 0, []string{"rotation"}, "cluster", "lost-change", "list", "-c", p.nodes[0].Config)
	accepted(second.Key)
	rejected(leaked.Key)

	third := keyOf("key", "rotate", leaked.ID) // with the default overlap
	accepted(third.Key)
	accepted(second.Key)
	rejected(leaked.Key)
}
