//go:build integration

package test

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"sluice/internal/testkit"
	"sluice/internal/testkit/pgtest"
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
	if out := p.command("lost-change", "list"); !strings.Contains(out, "acme") || !strings.Contains(out, "brief") {
		t.Errorf("the list lacks a suspension: %s", out)
	}

	if out := p.command("tenant", "get", "acme"); !strings.Contains(out, "The tenant is suspended.") {
		t.Errorf("the tenant looks active: %s", out)
	}
	if out := p.command("key", "list", "--tenant", "brief"); !strings.Contains(out, "suspended") {
		t.Errorf("the key looks active: %s", out)
	}

	p.command("tenant", "suspend", "acme", "--create", "--reason", "still unpaid")
	p.command("lost-change", "discard", "tenant", "brief", "--reason", "they have paid")
	awaitLoss(false)
	p.awaitOnAll("/items/1", "Authorization", p.briefToken, http.StatusOK, "1000")
	p.awaitOnAll("/items/1", "Authorization", p.acme, http.StatusForbidden, "")
}
