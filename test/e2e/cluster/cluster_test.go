package cluster

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"sluice/internal/testkit"
	"sluice/test/internal/cli"
	"sluice/test/internal/gateways"
)

func TestNodesFindEachOther(t *testing.T) {
	t.Parallel()
	nodes := testkit.StartCluster(t, testkit.ClusterOptions{
		Nodes: 3, Config: gateways.ClusterConfig, Vars: map[string]any{"KnowsSize": false},
	}).Nodes
	see := func(want string, by ...*testkit.Gateway) {
		t.Helper()
		for _, g := range by {
			testkit.Eventually(t, testkit.Timeout, func() error {
				if got := fmt.Sprint(gateways.Members(t, g)); got != want {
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
	if out, code := cli.Combined(t, "reload", "--upgrade", "-c", nodes[1].Config); code != 0 {
		t.Fatalf("exit %d: %s", code, out)
	}
	see("map[gw-1:alive gw-2:alive 2 gw-3:alive]", nodes...)
	for _, word := range []string{"suspected", `"dead"`, "member gone"} {
		if strings.Contains(nodes[0].Output(), word) {
			t.Errorf("a peer saw %s during an upgrade", word)
		}
	}

	// All members report their keys.
	out, code := cli.Combined(t, "cluster", "keyring", "-c", nodes[0].Config)
	if code != 0 || strings.Count(out, "gw-") != 3 {
		t.Errorf("exit %d: %s", code, out)
	}

	// A node that stops announces that it leaves. Its peers detect one that is killed.
	nodes[1].Stop()
	see("map[gw-1:alive gw-2:left 2 gw-3:alive]", nodes[0], nodes[2])
	nodes[2].Kill()
	see("map[gw-1:alive gw-2:left 2 gw-3:dead]", nodes[0])

	internals := []string{"GENERATION", "(term ", "allocation tables"}
	cli.Says(t, 0, append(internals, "gw-3 is dead"), "status", "--verbose", "-c", nodes[0].Config)
	plain, _ := cli.Combined(t, "status", "-c", nodes[0].Config)
	if slices.ContainsFunc(internals, func(text string) bool { return strings.Contains(plain, text) }) {
		t.Errorf("status shows internals without --verbose:\n%s", plain)
	}
}

func TestCommandsSayThatThereIsNoCluster(t *testing.T) {
	g := testkit.StartGateway(t, gateways.PublicConfig, map[string]any{"Upstream": "http://127.0.0.1:9", "More": "", "Listener": "", "Listeners": ""})
	if out, code := cli.Combined(t, "cluster", "keyring", "-c", g.Config); code != 1 || !strings.Contains(out, "no cluster section") {
		t.Errorf("exit %d: %s", code, out)
	}
}
