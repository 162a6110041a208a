//go:build integration

package test

import (
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"sluice/internal/testkit"
)

const clusterConfig = `
node: {name: "{{.Name}}", data_dir: "{{.Dir}}/data"}
listeners: [{address: "{{.Listen}}"}]
waf: {mode: off}
admin: {address: "{{.Admin}}"}
cluster: {bind: "{{.Gossip}}", join: ["{{.Seed}}"], secret: "{{.Secret}}"{{if .KnowsSize}}, nodes: {{.Nodes}}{{end}}}
services: {app: {upstreams: ["http://127.0.0.1:9"]}}
routes: [{path: /*, service: app, auth: none}]
`

// members returns the state of each member as a node sees it, by the command.
func members(t *testing.T, g *testkit.Gateway) map[string]string {
	t.Helper()
	out, _, code := run(t, "status", "--verbose", "-o", "json", "-c", g.Config)
	var s struct {
		Members []struct {
			Name, State string
			Generation  int
		}
	}
	if code != 0 || json.Unmarshal([]byte(out), &s) != nil {
		t.Fatalf("exit %d: %s", code, out)
	}
	got := make(map[string]string)
	for _, m := range s.Members {
		got[m.Name] = m.State
		if m.Generation > 1 {
			got[m.Name] += fmt.Sprint(" ", m.Generation)
		}
	}
	return got
}

// awaitMembers waits until each node knows all of them.
func awaitMembers(t *testing.T, nodes []*testkit.Gateway) {
	t.Helper()
	for _, g := range nodes {
		testkit.Await(t, g.Name+" knows all nodes", func() bool { return len(members(t, g)) == len(nodes) })
	}
}

func TestNodesFindEachOther(t *testing.T) {
	t.Parallel()
	nodes := testkit.StartCluster(t, testkit.ClusterOptions{
		Nodes: 3, Config: clusterConfig, Vars: map[string]any{"KnowsSize": false},
	}).Nodes
	see := func(want string, by ...*testkit.Gateway) {
		t.Helper()
		for _, g := range by {
			testkit.Eventually(t, testkit.Timeout, func() error {
				if got := fmt.Sprint(members(t, g)); got != want {
					return fmt.Errorf("got %s, want %s", got, want)
				}
				return nil
			})
		}
	}
	see("map[gw-1:alive gw-2:alive gw-3:alive]", nodes...)

	// The first node joins only itself. After a restart it finds the others from its saved peers.
	testkit.Eventually(t, testkit.Timeout, func() error {
		text, err := os.ReadFile(filepath.Join(nodes[0].Dir, "data/peers.json"))
		if n := strings.Count(string(text), `"name"`); n != 2 {
			return fmt.Errorf("%d peers saved: %s %w", n, text, err)
		}
		return nil
	})
	nodes[0].Kill()
	nodes[0].Start()
	see("map[gw-1:alive gw-2:alive gw-3:alive]", nodes...)

	// An upgrade updates a member. No peer suspects it.
	if out, code := sluice(t, "upgrade", "-c", nodes[1].Config); code != 0 {
		t.Fatalf("exit %d: %s", code, out)
	}
	see("map[gw-1:alive gw-2:alive 2 gw-3:alive]", nodes...)
	for _, word := range []string{"suspected", `"dead"`, "member gone"} {
		if strings.Contains(nodes[0].Output(), word) {
			t.Errorf("a peer saw %s during an upgrade", word)
		}
	}

	// All members report their keys.
	out, code := sluice(t, "cluster", "keyring", "-c", nodes[0].Config)
	if code != 0 || strings.Count(out, "gw-") != 3 {
		t.Errorf("exit %d: %s", code, out)
	}

	// A node that stops announces that it leaves. Its peers detect one that is killed.
	nodes[1].Stop()
	see("map[gw-1:alive gw-2:left 2 gw-3:alive]", nodes[0], nodes[2])
	nodes[2].Kill()
	see("map[gw-1:alive gw-2:left 2 gw-3:dead]", nodes[0])

	internals := []string{"GENERATION", "(term ", "allocation tables"}
	says(t, 0, append(internals, "gw-3 is dead"), "status", "--verbose", "-c", nodes[0].Config)
	plain, _ := sluice(t, "status", "-c", nodes[0].Config)
	if slices.ContainsFunc(internals, func(text string) bool { return strings.Contains(plain, text) }) {
		t.Errorf("status shows internals without --verbose:\n%s", plain)
	}
}

func TestCommandsSayThatThereIsNoCluster(t *testing.T) {
	g := testkit.StartGateway(t, publicConfig, map[string]any{"Upstream": "http://127.0.0.1:9", "More": "", "Listener": "", "Listeners": ""})
	if out, code := sluice(t, "cluster", "status", "-c", g.Config); code != 1 || !strings.Contains(out, "no cluster section") {
		t.Errorf("exit %d: %s", code, out)
	}
}

// TestTheLogSaysReadyWhenTheNodeIs: a node without its cluster has no authority for limits, so it is not ready.
func TestTheLogSaysReadyWhenTheNodeIs(t *testing.T) {
	t.Parallel()
	p := testkit.NewCluster(t, testkit.ClusterOptions{
		Nodes: 3, Config: clusterConfig, Vars: map[string]any{"KnowsSize": true},
	}).Nodes[1]
	p.Launch()
	said := p.WaitOutput(`.*not ready yet.*`, timeLimit(20*time.Second))
	if !strings.Contains(said[0], "limits: no authority of limits is known") {
		t.Errorf("%s", said[0])
	}
	log := p.Output() // before the request below
	resp, err := http.Get(p.AdminURL + "/readyz")
	if err != nil {
		t.Fatal(err)
	}
	resp.Body.Close()
	if resp.StatusCode != http.StatusOK && regexp.MustCompile(`msg"?[=:]"?ready\b`).MatchString(log) {
		t.Errorf("GET /readyz: %s, and the log:\n%s", resp.Status, log)
	}
}
