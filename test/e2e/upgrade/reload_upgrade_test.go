package upgrade

import (
	"encoding/json"
	"os/exec"
	"slices"
	"strings"
	"testing"

	"sluice/internal/testkit"
	"sluice/test/internal/cli"
	"sluice/test/internal/gateways"
)

func TestReloadUpgradesOnlyWithItsFlag(t *testing.T) {
	t.Parallel()
	vars := map[string]any{"Upstream": "http://127.0.0.1:1", "More": "", "Listener": "", "Listeners": ""}
	g := testkit.StartGateway(t, gateways.PublicConfig, vars)
	first := gateways.PID(t, g)
	cli.Says(t, 0, []string{"nothing to do"}, "reload", "-c", g.Config)

	// The gateway applies a saved file by itself, so the command comes second.
	changed := strings.Replace(gateways.PublicConfig, "node: {", "node: {name: renamed, ", 1)
	changed = strings.Replace(changed, "logs: {", "logs: {format: text, ", 1)
	g.WriteConfig(t, changed, nil)
	g.WaitOutput("configuration applied", testkit.Timeout)
	cli.Says(t, 0, []string{"upgrade needed for logs.format, node.name: run sluice reload --upgrade"}, "reload", "-c", g.Config)
	out, _, _ := cli.Run(t, "reload", "-c", g.Config, "-o", "json")
	var result struct {
		Settings []string `json:"needs_upgrade"`
	}
	if err := json.Unmarshal([]byte(out), &result); err != nil || !slices.Equal(result.Settings, []string{"logs.format", "node.name"}) {
		t.Errorf("%s: %v", out, err)
	}

	// The running process does not know the new token, so the admin API is out of reach.
	changed = strings.Replace(changed, "admin: {", "admin: {token: operator-0123456789abcdef, ", 1)
	g.WriteConfig(t, changed, nil)
	cli.Says(t, 1, []string{"admin.token needs sluice reload --upgrade"}, "reload", "-c", g.Config)

	remote := exec.Command(testkit.Sluice(t), "reload", "--upgrade")
	remote.Env = append(remote.Environ(), "SLUICE_CONFIG="+g.Config, "SLUICE_ADMIN="+g.AdminURL)
	if out, _ := remote.CombinedOutput(); remote.ProcessState.ExitCode() != 2 || !strings.Contains(string(out), "$SLUICE_ADMIN") {
		t.Errorf("with the address of a gateway in the environment: %s", out)
	}
	if now := gateways.PID(t, g); now != first {
		t.Fatalf("process %d has replaced %d without an upgrade", now, first)
	}

	if out, code := cli.Combined(t, "reload", "--upgrade", "-c", g.Config); code != 0 || !strings.Contains(out, "upgraded: process") {
		t.Fatalf("exit %d: %s", code, out)
	}
	testkit.Await(t, "another process serves", func() bool { return gateways.PID(t, g) != first })
	cli.Says(t, 0, []string{"nothing to do"}, "reload", "-c", g.Config)
	cli.Says(t, 0, []string{"renamed", "in no cluster"}, "status", "--verbose", "-c", g.Config)
}
