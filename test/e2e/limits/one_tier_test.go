package limits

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
	"sluice/test/internal/cli"
	"sluice/test/internal/drill"
	"sluice/test/internal/issuers"
	"sluice/test/internal/peers"
)

// TestATenantHasOneTierOnEveryNode shows a token to one node, and uses the tenant's other credentials at the others.
func TestATenantHasOneTierOnEveryNode(t *testing.T) {
	t.Parallel()
	c := drill.Start(t, drill.Options{
		Nodes: 3, Partition: "strict", Database: "sqlite://" + filepath.Join(t.TempDir(), "shared.db"),
	})
	command := func(args ...string) string {
		t.Helper()
		out, code := cli.Combined(t, append(args, "-c", c.Nodes[1].Config)...)
		if code != 0 {
			t.Fatalf("%q: exit %d: %s", args, code, out)
		}
		return out
	}
	awaitLimit := func(limit int, credential testkit.Option, nodes ...*drill.Member) (last *testkit.Response) {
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
		return testkit.Bearer(issuers.Token(t, c.Issuer, issuer.Claims{Tenant: "org_Gx3n", Tier: tier, Extra: extra}))
	}
	awaitLimit(drill.CalmLimit, user("calm", time.Minute), c.Nodes[0])
	testkit.Await(t, "another node knows the name", func() bool {
		out, _ := cli.Combined(t, "tenant", "get", "Globex", "-c", c.Nodes[1].Config)
		return strings.Contains(out, "calm, from the tenant's newest token")
	})
	made := command("key", "create", "--tenant", "Globex", "--by-name", "--name", "partner")
	key := testkit.Header("X-API-Key", regexp.MustCompile(`slc_live_\w{50}`).FindString(made))
	command("tenant", "set", "Globex", "--by-name", "--add-client", "Qm3v")
	machine := issuer.Claims{Subject: "Qm3v@clients", Extra: map[string]any{"azp": "Qm3v"}}
	for _, credential := range []testkit.Option{key, testkit.Bearer(issuers.Token(t, c.Issuer, machine)), user("hot", time.Hour)} {
		awaitLimit(drill.CalmLimit, credential, c.Nodes...)
	}

	c.Kill(c.Nodes[2])
	c.Restart(c.Nodes[2])
	id := awaitLimit(drill.CalmLimit, key, c.Nodes[2]).Header.Get("X-Request-Id")
	testkit.Await(t, "explain names the source of the tier", func() bool {
		out, _ := cli.Combined(t, "explain", id, "-c", c.Nodes[2].Config)
		return strings.Contains(out, "calm, from the tenant's newest token")
	})

	awaitLimit(drill.HotLimit, user("hot", 0), c.Nodes[0])
	awaitLimit(drill.HotLimit, key, c.Nodes...)
	command("tenant", "set", "Globex", "--by-name", "--tier", "calm")
	awaitLimit(drill.CalmLimit, user("hot", 0), c.Nodes...)
}

// TestATierInANewTokenAppliesOnEveryNode lets tenants use up a quota and pay for a higher one. Each then comes to one
// node, as clients with a connection do, so that no other node tells the authority of the new limit.
func TestATierInANewTokenAppliesOnEveryNode(t *testing.T) {
	t.Parallel()
	for _, redis := range []bool{false, true} {
		t.Run(fmt.Sprintf("redis=%v", redis), func(t *testing.T) {
			t.Parallel()
			c := drill.Start(t, drill.Options{
				Nodes: 3, Redis: redis, Partition: "available", More: "\n  five: {requests: 5, per: 1h}\n  premium: {requests: 5000, per: 1h}",
			})
			var urls []string
			for _, m := range c.Nodes {
				urls = append(urls, m.URL)
			}
			wantUpgradesOnEachNode(t, c.Issuer, urls)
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
	idp := issuers.Start(t)
	vars := map[string]any{
		"Issuer": idp.URL(), "Redis": redistest.Start(t).Address, "Database": filepath.Join(t.TempDir(), "shared.db"),
		"Upstream": peers.StartEverything(t).URL,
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
			return testkit.Bearer(issuers.Token(t, idp, issuer.Claims{Tenant: fmt.Sprint("org_", i), Tier: tier, Extra: issued}))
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
