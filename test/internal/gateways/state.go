package gateways

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"sluice/internal/testkit"
	"sluice/test/internal/cli"
)

// SecurityLine returns the first line of a node's security log that holds text.
func SecurityLine(t *testing.T, g *testkit.Gateway, text string) (line map[string]any) {
	t.Helper()
	testkit.Eventually(t, testkit.Timeout, func() error {
		log, err := os.ReadFile(filepath.Join(g.Dir, "data/security.log"))
		if err != nil {
			return err
		}
		for l := range strings.Lines(string(log)) {
			if strings.Contains(l, text) {
				return json.Unmarshal([]byte(l), &line)
			}
		}
		return fmt.Errorf("no line with %s in %d bytes", text, len(log))
	})
	return line
}

// Members returns the state of each member as a node sees it, by the command.
func Members(t *testing.T, g *testkit.Gateway) map[string]string {
	t.Helper()
	out, _, code := cli.Run(t, "status", "--verbose", "-o", "json", "-c", g.Config)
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

// AwaitMembers waits until each node knows all of them.
func AwaitMembers(t *testing.T, nodes []*testkit.Gateway) {
	t.Helper()
	for _, g := range nodes {
		testkit.Await(t, g.Name+" knows all nodes", func() bool { return len(Members(t, g)) == len(nodes) })
	}
}

// Fires reports whether an alert of the rule is firing.
func Fires(t *testing.T, g *testkit.Gateway, rule string) bool {
	t.Helper()
	metrics := string(testkit.NewClient(t, g.AdminURL).Get("/metrics").Want(200).Body)
	return regexp.MustCompile(`\nsluice_alerts{rule="` + rule + `",state="firing"} [1-9]`).MatchString(metrics)
}

// Metric returns the value of a metric from the process that serves.
func Metric(t *testing.T, g *testkit.Gateway, name string) float64 {
	t.Helper()
	text := string(testkit.NewClient(t, g.AdminURL).Get("/metrics", testkit.Header("Connection", "close")).Want(200).Body)
	for line := range strings.Lines(text) {
		if rest, ok := strings.CutPrefix(line, name+" "); ok {
			v, err := strconv.ParseFloat(strings.TrimSpace(rest), 64)
			if err != nil {
				t.Fatal(err)
			}
			return v
		}
	}
	t.Fatalf("no metric %s", name)
	return 0
}
