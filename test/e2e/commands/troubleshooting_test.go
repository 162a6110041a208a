package commands

import (
	"encoding/json"
	"regexp"
	"strings"
	"testing"
	"time"

	"sluice/internal/testkit"
	"sluice/internal/testkit/midnight"
	"sluice/test/internal/cli"
)

// piped returns the standard output of a command that must succeed.
func (c listedCluster) piped(g *testkit.Gateway, line string) string {
	c.t.Helper()
	out, stderr, code := cli.Run(c.t, append(strings.Fields(line), "-c", g.Config)...)
	if code != 0 {
		c.t.Fatalf("sluice %s: exit code %d: %s", line, code, stderr)
	}
	return out
}

// showsOnTerminal expects that a command's output on a terminal matches a pattern.
func (c listedCluster) showsOnTerminal(g *testkit.Gateway, line, pattern string) {
	c.t.Helper()
	args := append([]string{testkit.Sluice(c.t)}, strings.Fields(line)...)
	out, err := cli.InTerminal(c.t, append(args, "-c", g.Config)...).Output()
	if err != nil || !regexp.MustCompile(pattern).Match(out) {
		c.t.Errorf("sluice %s: %v, want %q in:\n%s", line, err, pattern, out)
	}
}

func TestARejectedKeyIsLoggedAndCountsForNobody(t *testing.T) {
	t.Parallel()
	c := newListedCluster(t, 1)
	g := c.nodes[0]
	g.Start()
	client := testkit.NewClient(t, g.URL)
	for _, revoke := range []string{"key delete --reason leaked ", "key rotate --revoke-made "} {
		var key struct{ ID, Key string }
		made := c.piped(g, "key create --tenant acme --create --name job -o json")
		if err := json.Unmarshal([]byte(made), &key); err != nil {
			t.Fatal(err)
		}
		send := func(text, id string, status int) {
			client.Get("/x", testkit.Header("X-API-Key", text), testkit.Header("X-Request-ID", id)).Want(status)
		}
		send(key.Key, "accepted", 200)
		c.says(g, "key get "+key.ID, "acme")
		c.piped(g, revoke+key.ID)
		send(key.Key, "revoked-"+key.ID[:6], 401)
		// The secret has moved to the place of the id.
		send(strings.Replace(key.Key, key.ID, "", 1)+key.ID, "mistyped-"+key.ID[:6], 401)

		c.says(g, "logs", "mistyped-"+key.ID[:6], "revoked-"+key.ID[:6])
		c.says(g, "explain revoked-"+key.ID[:6], "rejected key id "+key.ID)
		c.showsOnTerminal(g, "logs --since 7d --grep "+key.ID, `401 .* 127\.0\.0\.1 .* `+key.ID)
		c.says(g, "logs --grep "+key.Key, "accepted", "revoked-")
		c.says(g, "logs --operation /x", "fail authentication have none")
		_, secret, _ := strings.Cut(key.Key, key.ID)
		c.omits(g, "logs -o json", secret[:8])
		c.omits(g, "logs --status 401 -o json", `"key_id"`)
		c.omits(g, "logs --tenant acme", "revoked-")
		c.says(g, "ban create --for 1h --reason r --dry-run key="+key.ID, "1 successful and 0 unsuccessful")
	}
}

func TestAnOld429IsExplainedWithTheLimitOfItsTime(t *testing.T) {
	t.Parallel()
	midnight.Avoid(t, testkit.LongestTest, time.Local)
	c := newListedCluster(t, 1)
	g := c.nodes[0]
	g.Start()
	c.piped(g, "tier set standard --requests 1 --per 1d")
	client, acme := testkit.NewClient(t, g.URL), c.bearer("acme", "")
	client.Get("/x", acme).Want(200)
	client.Get("/x", acme, testkit.Header("X-Request-ID", "order-4711")).Want(429)
	c.piped(g, "tier set standard --requests 5000")
	g.Stop()
	g.Start()

	c.says(g, "explain order-4711", "limit size 1,", "the log of node")
	c.showsOnTerminal(g, "logs --tenant acme --status 429 --since yesterday", `LIMIT SIZE.*\n.* tenant +1 `)
	c.omits(g, "logs --since yesterday --until today", "order-4711")
	c.says(g, "usage --from yesterday --by tenant", "acme")
	c.says(g, "config audit --since yesterday", "tier standard")
}

func TestOnlyATerminalGetsMoreColumnsAndSentences(t *testing.T) {
	t.Parallel()
	c := newListedCluster(t, 1)
	g := c.nodes[0]
	g.Start()
	testkit.NewClient(t, g.URL).Get("/search?q=1'%20or%201=1--", c.bearer("acme", "")).Want(403)
	for line, want := range map[string]string{
		"logs":          "TIME STATUS MS TENANT ROUTE REQUEST ORIGIN REQUEST ID NODE ",
		"logs security": "TIME KIND ACTION STATUS CLIENT TENANT ROUTE REASON REQUEST ID ",
		banDryRun:       "TARGET ACTION LEFT HITS BY REASON ",
	} {
		c.says(g, line, "block")
		if got := strings.Join(strings.Fields(c.piped(g, line)), " "); !strings.HasPrefix(got, want) {
			t.Errorf("sluice %s prints %q, want the columns %q", line, got, want)
		}
	}
	c.showsOnTerminal(g, "logs security", `/search .*942100.* ARGS:q `)
	c.showsOnTerminal(g, banDryRun, `(?s)^Dry run: nothing is changed.*Would ban 127\.0\.0\.0/24 until `)
	c.says(g, banDryRun, "Dry run: nothing is changed.")
	c.omits(g, banDryRun+" -o json", "Dry run")
}
