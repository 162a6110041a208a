package drills

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"

	"sluice/internal/issuer"
	"sluice/internal/testkit"
	"sluice/test/internal/cli"
	"sluice/test/internal/drill"
	"sluice/test/internal/issuers"
)

// Three of seven nodes die, and with them all copies of some quotas.
func TestStrictClosesLostQuotasUntilAnOperatorLiftsTheLoss(t *testing.T) {
	choose(t)
	c := drill.Start(t, drill.Options{
		Nodes: 7, Partition: "strict", More: "\n  hourly: {requests: 1000, per: 1h}",
	})
	var tenants []testkit.Option
	for i := range 300 {
		claims := issuer.Claims{Tenant: fmt.Sprint("org-", i), Tier: "hourly", Subject: "s"}
		tenants = append(tenants, testkit.Bearer(issuers.Token(t, c.Issuer, claims)))
	}
	client := c.Nodes[0].Client(t)
	isServed := func(tenant testkit.Option) bool { return client.Get("/", tenant).Status == http.StatusOK }
	reportsLoss := func(m *drill.Member) bool {
		return strings.Contains(string(testkit.NewClient(t, m.AdminURL).Get("/readyz").Body), "limits lost")
	}

	survivors := c.Nodes[:4]
	for _, m := range c.Nodes[4:] {
		c.Kill(m)
	}
	next := 0
	testkit.Await(t, "a node reports the loss", func() bool {
		isServed(tenants[next%len(tenants)]) // an owner closes a quota when it is first asked for it
		next++
		return slices.ContainsFunc(survivors, reportsLoss)
	})
	c.AwaitAuthority("home", testkit.Timeout, survivors...)
	closed := slices.DeleteFunc(slices.Clone(tenants), isServed)
	if len(closed) == 0 || len(closed) == len(tenants) {
		t.Fatalf("%d of %d quotas are closed, want only those that were lost", len(closed), len(tenants))
	}
	t.Logf("%d of %d quotas are closed", len(closed), len(tenants))

	if out, code := cli.Combined(t, "cluster", "loss", "lift", "-c", survivors[1].Config); code != 0 {
		t.Fatalf("exit %d: %s", code, out)
	}
	for _, tenant := range closed {
		testkit.Await(t, "a closed quota opens", func() bool { return isServed(tenant) })
	}
	testkit.Await(t, "no node reports the loss", func() bool { return !slices.ContainsFunc(survivors, reportsLoss) })
}
