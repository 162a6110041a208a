package waf

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"sluice/internal/issuer"
	"sluice/internal/testkit"
	"sluice/test/internal/cli"
	"sluice/test/internal/gateways"
)

func TestCountsAndBansOfMembersWorkBesideTheLastRelease(t *testing.T) {
	t.Parallel()
	nodes, i := startBanNodes(t, 2)
	current, released := nodes[0], nodes[1]
	released.Kill()
	released.Command.Path = testkit.Released(t, testkit.LastRelease)
	released.Start()
	gateways.AwaitMembers(t, nodes)

	as := func(tenant, subject string) []string {
		return bearer(t, i, issuer.Claims{Tenant: tenant, Subject: subject})
	}
	run := func(args ...string) string {
		out, code := cli.Combined(t, append(args, "-c", current.Config)...)
		if code != 0 {
			t.Fatalf("%v: exit %d: %s", args, code, out)
		}
		return out
	}
	const attack, harmless = "/api/health?file=../../etc/passwd", "/api/health"
	attackUntilBanned := func(who []string) {
		testkit.Eventually(t, testkit.Timeout, func() error {
			awaitOnAll(t, nodes, http.StatusOK, harmless, as("initech", "bystander")...)
			curl(t, current, attack, who...)
			if got := curl(t, released, harmless, who...); got != http.StatusForbidden {
				return fmt.Errorf("the released node responds with %d", got)
			}
			return nil
		})
	}
	attackUntilBanned(as("acme", "partner"))
	awaitOnAll(t, nodes, http.StatusOK, harmless, as("globex", "partner")...)
	if list := run("ban", "list", "-o", "json"); !strings.Contains(list, `"subject"`) {
		t.Errorf("the ban is not of the kind subject: %s", list)
	}
	run("ban", "exception", "create", "tenant=acme and subject=partner", "--ban", "subject=partner", "--reason", "test")
	awaitOnAll(t, nodes, http.StatusOK, harmless, as("acme", "partner")...)
	run("ban", "delete", "subject=partner")
	awaitOnAll(t, nodes, http.StatusOK, harmless, as("acme", "partner")...)
	if list := run("ban", "exception", "list"); strings.Contains(list, "partner") {
		t.Errorf("the exception has outlasted its ban: %s", list)
	}

	// One attack is too few for a finding of the released node, unless it adds those that the other has seen. It finds
	// nothing if the other's ban arrives before the last counts, so further subjects try.
	subjects := 0
	testkit.Eventually(t, testkit.Timeout, func() error {
		subjects++
		eve := as("acme", fmt.Sprint("eve-", subjects))
		curl(t, released, attack, eve...)
		attackUntilBanned(eve)
		log, err := os.ReadFile(filepath.Join(released.Dir, "data/security.log"))
		if !strings.Contains(string(log), `"rule":"attacks","target":"tenant=acme and subject=eve-`) {
			return fmt.Errorf("the released node has found none of %d subjects (%v)", subjects, err)
		}
		return nil
	})
}
