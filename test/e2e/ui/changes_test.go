package ui

import (
	"os"
	"strings"
	"testing"

	"sluice/internal/testkit"
	"sluice/test/internal/cli"
	"sluice/test/internal/gateways"
)

// One gateway gets each kind of change, and tells of it in the command line, the audit log and the charts.
func TestAChangeSaysWhatItChanges(t *testing.T) {
	t.Parallel()
	u := startUI(t)
	tells := func(texts []string, args ...string) {
		t.Helper()
		cli.Says(t, 0, texts, append(args, "-c", u.Config)...)
	}
	tells([]string{"a ban of 0.0.0.0/0 would have matched", "address 127.0.0.1: 20 successful", "your own address", "warning: A ban of 0.0.0.0/0 rejects all addresses"},
		"ban", "create", "0.0.0.0/0", "--for", "1h", "--reason", "test", "--dry-run")
	if out, _ := cli.Combined(t, "ban", "create", "192.0.2.0/24", "--for", "1h", "--reason", "test", "-c", u.Config); strings.Contains(out, "all addresses") || strings.Contains(out, "would have") {
		t.Errorf("an ordinary ban: %s", out)
	}
	tells([]string{"This change affects 1 active tenant.", "already used up by 1 of them."}, "tier", "set", "standard", "--requests", "2", "--dry-run")
	if out, code := cli.Combined(t, "tier", "set", "standard", "--requests", "2", "--per", "1s", "--dry-run", "-c", u.Config); code != 0 || strings.Contains(out, "used up") {
		t.Errorf("the use of an hour is compared with the limit of a second: %s", out)
	}

	text, err := os.ReadFile(u.Config)
	if err != nil {
		t.Fatal(err)
	}
	testkit.WriteTemplate(t, u.Config, strings.Replace(string(text), "routes:\n", "routes:\n  - {path: /new, respond: ok, auth: none}\n", 1), nil)
	u.WaitOutput("configuration applied", testkit.Timeout)
	tells([]string{"applied: configuration", "routes[/new]: (absent) -> {path: /new, "}, "reload")
	tells([]string{"nothing to do"}, "reload")
	gateways.Upgrade(t, u.Gateway)

	p := u.open(t, "/ui/audit")
	p.Sees("Upgrade node", "Settings › routes[/new]")
	p.Go(u.AdminURL + "/ui/?range=5m")
	p.Has("Reload")
	p.Has("Upgrade")
	p.Has("Policy change")
	p.Accessible()
}
