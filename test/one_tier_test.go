//go:build integration

package test

import (
	"fmt"
	"net/http"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"sluice/internal/issuer"
	"sluice/internal/testkit"
	"sluice/limiter/redis/redistest"
)

// TestATenantHasOneTierOnEveryNode shows a token to one node, and uses the tenant's other credentials at the others.
func TestATenantHasOneTierOnEveryNode(t *testing.T) {
	t.Parallel()
	c := startTestCluster(t, testClusterOptions{
		nodes: 3, partition: "strict", database: "sqlite://" + filepath.Join(t.TempDir(), "shared.db"),
	})
	command := func(args ...string) string {
		t.Helper()
		out, code := sluice(t, append(args, "-c", c.nodes[1].Config)...)
		if code != 0 {
			t.Fatalf("%q: exit %d: %s", args, code, out)
		}
		return out
	}
	awaitLimit := func(limit int, credential testkit.Option, nodes ...*member) (last *testkit.Response) {
		t.Helper()
		for _, m := range nodes {
			client := m.Client(t)
			testkit.Eventually(t, testkit.Timeout, func() error {
				last = client.Get("/x", credential)
				if got := last.Header.Get("X-RateLimit-Limit"); last.Status != http.StatusOK || got != fmt.Sprint(limit) {
					return fmt.Errorf("%s: status %d with the limit %q, want %d", m.Name, last.Status, got, limit)
				}
				return nil
			})
		}
		return last
	}
	user := func(tier string, age time.Duration) testkit.Option {
		extra := map[string]any{"org_name": "globex", "iat": time.Now().Add(-age).Unix()}
		return testkit.Bearer(token(t, c.issuer, issuer.Claims{Tenant: "org_Gx3n", Tier: tier, Extra: extra}))
	}
	awaitLimit(calmLimit, user("calm", time.Minute), c.nodes[0])
	testkit.Await(t, "another node knows the name", func() bool {
		out, _ := sluice(t, "tenant", "get", "Globex", "-c", c.nodes[1].Config)
		return strings.Contains(out, "calm, from the tenant's newest token")
	})
	made := command("key", "create", "--tenant", "Globex", "--by-name", "--name", "partner")
	key := testkit.Header("X-API-Key", regexp.MustCompile(`slc_live_\w{50}`).FindString(made))
	command("tenant", "set", "Globex", "--by-name", "--add-client", "Qm3v")
	machine := issuer.Claims{Subject: "Qm3v@clients", Extra: map[string]any{"azp": "Qm3v"}}
	for _, credential := range []testkit.Option{key, testkit.Bearer(token(t, c.issuer, machine)), user("hot", time.Hour)} {
		awaitLimit(calmLimit, credential, c.nodes...)
	}

	c.kill(c.nodes[2])
	c.restart(c.nodes[2])
	id := awaitLimit(calmLimit, key, c.nodes[2]).Header.Get("X-Request-Id")
	testkit.Await(t, "explain names the source of the tier", func() bool {
		out, _ := sluice(t, "explain", id, "-c", c.nodes[2].Config)
		return strings.Contains(out, "calm, from the tenant's newest token")
	})

	awaitLimit(hotLimit, user("hot", 0), c.nodes[0])
	awaitLimit(hotLimit, key, c.nodes...)
	command("tenant", "set", "Globex", "--by-name", "--tier", "calm")
	awaitLimit(calmLimit, user("hot", 0), c.nodes...)
}

// TestATierInANewTokenAppliesOnEveryNode lets tenants use up a quota and pay for a higher one. Each then comes to one
// node, as clients with a connection do, so that no other node tells the authority of the new limit.
func TestATierInANewTokenAppliesOnEveryNode(t *testing.T) {
	t.Parallel()
	for _, redis := range []bool{false, true} {
		t.Run(fmt.Sprintf("redis=%v", redis), func(t *testing.T) {
			t.Parallel()
			c := startTestCluster(t, testClusterOptions{
				nodes: 3, redis: redis, partition: "available", more: "\n  five: {requests: 5, per: 1h}\n  premium: {requests: 5000, per: 1h}",
			})
			var urls []string
			for _, m := range c.nodes {
				urls = append(urls, m.URL)
			}
			wantUpgradesOnEachNode(t, c.issuer, urls)
		})
	}
}

// TestATierInANewTokenAppliesOnNodesWithoutGossip has nodes that share Redis and the database.
func TestATierInANewTokenAppliesOnNodesWithoutGossip(t *testing.T) {
	t.Parallel()
	const config = `
node: {name: "{{.Name}}", data_dir: "{{.Dir}}/data"}
listeners: [{address: "{{.Listen}}"}]
admin: {address: "{{.Admin}}"}
auth: {issuers: [{issuer: "{{.Issuer}}", audience: https://api.acme.example, tier_claim: https://sluice.example/tier}]}
tiers: {five: {requests: 5, per: 1h}, premium: {requests: 5000, per: 1h}}
limits: {default_tier: five, key: a-key-that-nodes-share-in-tests}
redis: {addresses: ["{{.Redis}}"], timeout: 250ms}
store: {url: "sqlite://{{.Database}}"}
services: {app: {upstreams: ["{{.Upstream}}"]}}
routes: [{path: /*, service: app}]
`
	idp := newIssuer(t)
	vars := map[string]any{
		"Issuer": idp.URL(), "Redis": redistest.Start(t).Address, "Database": filepath.Join(t.TempDir(), "shared.db"),
		"Upstream": everything(t).URL,
	}
	var urls []string
	for _, g := range testkit.StartCluster(t, testkit.ClusterOptions{Nodes: 2, Config: config, Vars: vars}).Nodes {
		urls = append(urls, g.URL)
	}
	wantUpgradesOnEachNode(t, idp, urls)
}

func wantUpgradesOnEachNode(t *testing.T, idp *issuer.Issuer, urls []string) {
	t.Helper()
	for i, url := range urls {
		bearer := func(tier string, age time.Duration) testkit.Option {
			issued := map[string]any{"iat": time.Now().Add(-age).Unix()}
			return testkit.Bearer(token(t, idp, issuer.Claims{Tenant: fmt.Sprint("org_", i), Tier: tier, Extra: issued}))
		}
		before, after := bearer("five", time.Minute), bearer("premium", 0)
		for _, other := range urls {
			client := testkit.NewClient(t, other)
			testkit.Await(t, "the quota is used up", func() bool { return client.Get("/x", before).Status == 429 })
		}
		client, admitted := testkit.NewClient(t, url), 0
		testkit.Await(t, fmt.Sprintf("node %d admits more than the former quota", i+1), func() bool {
			for admitted < 20 && client.Get("/x", after).Status == http.StatusOK {
				admitted++
			}
			return admitted == 20
		})
	}
}
