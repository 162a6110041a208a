package limits

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"sluice/internal/issuer"
	"sluice/internal/testkit"
	"sluice/test/internal/cli"
	"sluice/test/internal/drill"
	"sluice/test/internal/issuers"
)

const tierWithTrial = `
  team:
    limits:
      - {requests: 1000, per: 1h}
      - {name: trial, requests: 2, per: 1h, mode: shadow}
      - {name: user, requests: 6, per: 1h, by: subject}
`

func TestHitsOfAllNodesAreListedAndExplainedAndOutlastAnUpgrade(t *testing.T) {
	t.Parallel()
	c := drill.Start(t, drill.Options{Nodes: 3, Redis: true, Partition: "strict", More: tierWithTrial})
	awaitOutput := func(pattern string, args ...string) {
		t.Helper()
		testkit.Eventually(t, testkit.Timeout, func() error {
			out, _ := cli.Combined(t, append(args, "-c", c.Nodes[0].Config)...)
			if !regexp.MustCompile(pattern).MatchString(out) {
				return fmt.Errorf("%q printed:\n%s\nwant %s", args, out, pattern)
			}
			return nil
		})
	}
	ann := testkit.Bearer(issuers.Token(t, c.Issuer, issuer.Claims{Tenant: "acme", Tier: "team", Subject: "ann"}))
	for i, verdict := range strings.Fields("admitted admitted rejected rejected rejected rejected") {
		id := c.Nodes[i%3].Client(t).Get("/x", ann).Header.Get("X-Request-Id")
		awaitOutput("the shadow limit trial of 2 requests per hour would have "+verdict, "explain", id)
	}
	for _, m := range c.Nodes {
		if got := m.Client(t).Get("/x", ann).Status; got != http.StatusTooManyRequests {
			t.Fatalf("%s: status %d above the user's limit, want 429", m.Name, got)
		}
	}
	const trial = `acme +all +trial +2 requests per hour +shadow +4 .*\n`
	const user = `acme +ann +user +6 requests per hour +enforce +3 .*\n`
	awaitOutput(`LAST\n`+trial+`Hits before.*\n.*overage.*\n$`, "tenant", "hits", "--name", "trial")
	awaitOutput(`LAST\n`+user+`Hits before`, "tenant", "hits", "acme", "--mode", "enforce")
	drill.UpgradeAll(t, c)
	awaitOutput(trial+user, "tenant", "hits")
	awaitOutput(`"typo" has no hits, or does not exist`, "tenant", "hits", "--name", "typo")
	c.Nodes[2].Stop()
	awaitOutput(`gw-3 .*left`, "status", "--verbose")
	awaitOutput(`nodes that have stopped.*: gw-3\.`, "tenant", "hits")
}

func TestTestsOfAConfigurationTellTheKindsOfLimitsApart(t *testing.T) {
	t.Parallel()
	for quota, want := range map[string]int{
		"[1000/h, 2/60m shadow, 6/h per user, 5/m shadow]": 0,
		"2/h": 1, "6/h": 1, "5/m": 1, "1000/h shadow": 1,
	} {
		file := filepath.Join(t.TempDir(), "sluice.yaml")
		text := "tiers:" + tierWithTrial + `limits: {default_tier: team}
listeners: [{address: "127.0.0.1:8080"}]
auth: {api_keys: {}}
services: {app: {upstreams: ["http://127.0.0.1:9"]}}
routes: [{path: /*, service: app, limit: {requests: 5, per: 1m, mode: shadow}}]
tests: [{request: GET /x, as: {tenant: acme}, expect: {quota: ` + quota + "}}]\n"
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		if out, code := cli.Combined(t, "check", "-c", file); code != want {
			t.Errorf("quota: %s: exit %d, want %d: %s", quota, code, want, out)
		}
	}
}
