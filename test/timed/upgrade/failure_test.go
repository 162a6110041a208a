package upgrade

import (
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"sluice/internal/testkit"
	"sluice/internal/testkit/long"
	"sluice/test/internal/bound"
	"sluice/test/internal/cli"
	"sluice/test/internal/gateways"
	"sluice/test/internal/peers"
)

// replaceable starts a gateway from a copy of the binary, which a test can replace.
func replaceable(t *testing.T, config string, vars map[string]any) (g *testkit.Gateway, binary string) {
	t.Helper()
	binary = filepath.Join(t.TempDir(), "sluice")
	testkit.CopyProgram(t, testkit.Sluice(t), binary)
	g = testkit.StartGatewayWith(t, testkit.Command{Path: binary}, config, vars)
	return g, binary
}

// TestFailedUpgradesChangeNothing tries upgrades to processes that fail in different ways.
func TestFailedUpgradesChangeNothing(t *testing.T) {
	bound.WaitsOutWindows(t)
	up := peers.StartEverything(t)
	// Two cases wait out the time-out, and in the others a new process must start within it.
	timeout, awaited := "20s", "policies"
	if long.On() { // the first attempt to connect has not failed yet
		timeout, awaited = "1s", "tenants and rules from the database"
	}
	config := strings.Replace(gateways.PublicConfig, "drain_timeout: 3s", "drain_timeout: 1s, upgrade_timeout: "+timeout, 1)
	config = strings.Replace(config, "requests: 10000000", "requests: 1000", 1)
	g, binary := replaceable(t, config, map[string]any{"Upstream": up.URL, "More": "", "Listener": "", "Listeners": ""})
	client := g.Client(t)
	pid, used := gateways.PID(t, g), 0
	good, err := os.ReadFile(g.Config)
	if err != nil {
		t.Fatal(err)
	}
	taken, err := net.Listen("tcp", testkit.FreeAddr(t))
	if err != nil {
		t.Fatal(err)
	}
	defer taken.Close()
	mute, err := net.Listen("tcp", testkit.FreeAddr(t)) // a database that never answers
	if err != nil {
		t.Fatal(err)
	}
	defer mute.Close()
	// Without a snapshot of its policies, a new process waits for that database for as long as it is allowed to.
	snapshot := filepath.Join(g.Dir, "data/policies.json")
	if err := errors.Join(os.RemoveAll(snapshot), os.Mkdir(snapshot, 0o700)); err != nil {
		t.Fatal(err)
	}
	withMuteDatabase := fmt.Sprintf("%s\nauth: {api_keys: {}}\nstore: {url: \"postgres://sluice@%s/sluice\"}\n", good, mute.Addr())
	for _, c := range []struct{ name, program, config, reason string }{
		{name: "crashes", program: "#!/bin/sh\nexit 3\n", reason: "exit status 3"},
		{name: "ends", program: "#!/bin/sh\nexit 0\n", reason: "exited"},
		{name: "hangs", program: "#!/bin/sh\nexec sleep 60\n", reason: "timed out"},
		{name: "is not a program", program: "\x7fELFnot", reason: "exec format error"},
		{name: "cannot listen", config: strings.Replace(string(good), "listeners: [", "listeners: [{address: \""+taken.Addr().String()+"\"}, ", 1), reason: "in use by another process"},
		{name: "waits too long", config: withMuteDatabase, reason: "timed out; it waited for " + awaited},
		{name: "has errors in its configuration", config: string(good) + "\nroutez: []\n", reason: "routez"},
	} {
		t.Run(c.name, func(t *testing.T) {
			if c.program != "" {
				testkit.WriteProgram(t, binary, []byte(c.program))
			}
			if c.config != "" {
				if err := os.WriteFile(g.Config, []byte(c.config), 0o600); err != nil {
					t.Fatal(err)
				}
			}
			out, code := cli.Combined(t, "reload", "--upgrade", "-c", g.Config)
			if code != 1 || !strings.Contains(out, c.reason) || !strings.Contains(out, "goes on") {
				t.Errorf("exit %d: %s", code, out)
			}
			if c.reason == "routez" { // the command checks the file before it sends the signal
				g.Signal(syscall.SIGHUP)
			}
			g.WaitOutput("upgrade failed.*"+regexp.QuoteMeta(c.reason), bound.Wait(10*time.Second))
			if gateways.PID(t, g) != pid {
				t.Error("another process serves now")
			}
			used++
			r := client.In(t).Get("/x").Want(200)
			if got := r.Header.Get("X-Ratelimit-Remaining"); got != strconv.Itoa(1000-used) {
				t.Errorf("%s left after %d requests", got, used)
			}
			testkit.CopyProgram(t, testkit.Sluice(t), binary)
			if err := os.WriteFile(g.Config, good, 0o600); err != nil {
				t.Fatal(err)
			}
		})
	}
	// The command looks for a gateway in the new directory, so only the signal reaches it.
	if err := os.WriteFile(g.Config, []byte(strings.Replace(string(good), "/data", "/elsewhere", 1)), 0o600); err != nil {
		t.Fatal(err)
	}
	cli.Says(t, 1, []string{"no gateway runs with this configuration"}, "reload", "--upgrade", "-c", g.Config)
	g.Signal(syscall.SIGHUP)
	g.WaitOutput("upgrade failed.*node.data_dir is [^ ]*/elsewhere now", bound.Wait(10*time.Second))
	if err := os.WriteFile(g.Config, good, 0o600); err != nil {
		t.Fatal(err)
	}
	failed := gateways.Metric(t, g, `sluice_upgrade_total{result="failure"}`)
	gateways.Upgrade(t, g) // the next upgrade succeeds
	if ok := gateways.Metric(t, g, `sluice_upgrade_total{result="success"}`); ok != 1 || failed < 6 || gateways.Metric(t, g, `sluice_upgrade_total{result="failure"}`) != failed {
		t.Errorf("%v upgrades failed, %v succeeded", failed, ok)
	}
	if r := client.Get("/x").Want(200); r.Header.Get("X-Ratelimit-Remaining") != strconv.Itoa(1000-used-1) {
		t.Errorf("%s left", r.Header.Get("X-Ratelimit-Remaining"))
	}
}

// The predecessor serves meanwhile, so a new process takes over only when it has the keys of issuers, or after 5 s.
func TestAnUpgradeWaitsForTheKeysOfIssuers(t *testing.T) {
	bound.WaitsOutWindows(t)
	vars := map[string]any{"Upstream": peers.StartEverything(t).URL, "More": "", "Listener": "", "Listeners": ""}
	g, _ := replaceable(t, gateways.PublicConfig, vars)
	mute, err := net.Listen("tcp", testkit.FreeAddr(t)) // an issuer that never answers
	if err != nil {
		t.Fatal(err)
	}
	defer mute.Close()
	g.WriteConfig(t, gateways.PublicConfig+fmt.Sprintf("\nauth: {issuers: [{issuer: 'http://%s/', audience: x}]}\n", mute.Addr()), nil)

	gateways.Upgrade(t, g)
	g.WaitOutput(`(?s)not every issuer's keys are there yet.*the predecessor has ended`, testkit.Timeout)
}
