package upgrade

import (
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"sluice/internal/testkit"
	"sluice/test/internal/bound"
	"sluice/test/internal/cli"
	"sluice/test/internal/container"
	"sluice/test/internal/gateways"
	"sluice/test/internal/peers"
)

// TestServiceManagerFollowsUpgrades: the service manager always knows the main process and the result of an upgrade.
func TestServiceManagerFollowsUpgrades(t *testing.T) {
	t.Parallel()
	up := peers.StartEverything(t)
	m := peers.StartServiceManager(t)
	binary := filepath.Join(t.TempDir(), "sluice")
	testkit.CopyProgram(t, testkit.Sluice(t), binary)
	g := testkit.StartGatewayWith(t, testkit.Command{Path: binary, Env: []string{"NOTIFY_SOCKET=" + m.Path}}, gateways.PublicConfig,
		map[string]any{"Upstream": up.URL, "More": "", "Listener": "", "Listeners": ""})
	reloading := map[string]string{"RELOADING": "1", "MONOTONIC_USEC": "[0-9]+", "STATUS": "upgrading"}
	m.Wants(map[string]string{"READY": "1", "MAINPID": strconv.Itoa(g.PID()), "STATUS": "serving, generation 1"})

	testkit.WriteProgram(t, binary, []byte("#!/bin/sh\nexit 3\n"))
	g.Signal(syscall.SIGHUP) // as systemctl reload does
	m.Wants(reloading)
	m.Wants(map[string]string{"READY": "1", "STATUS": "upgrade failed: .*exit status 3.*; generation 1 goes on"})

	testkit.CopyProgram(t, testkit.Sluice(t), binary)
	g.Signal(syscall.SIGHUP)
	m.Wants(reloading)
	if code := g.Wait(bound.Wait(20 * time.Second)); code != 0 {
		t.Errorf("exit code %d", code)
	}
	main := m.Heard() // later, it would take the end of this process for the end of the service
	if main["READY"] != "1" || main["MAINPID"] != strconv.Itoa(gateways.PID(t, g)) || main["MAINPID"] == strconv.Itoa(g.PID()) {
		t.Errorf("the service manager got %v; process %d serves", main, gateways.PID(t, g))
	}
	gateways.AwaitOneProcess(t, g)

	if err := syscall.Kill(gateways.PID(t, g), syscall.SIGTERM); err != nil {
		t.Fatal(err)
	}
	m.Wants(map[string]string{"STOPPING": "1", "STATUS": "draining"})
}

// TestUnitFile has systemd check the unit file: it must know every line, and the unit must have few privileges.
func TestUnitFile(t *testing.T) {
	t.Parallel()
	text, err := os.ReadFile(filepath.Join(testkit.Root(t), "deploy/systemd/sluice.service"))
	if err != nil {
		t.Fatal(err)
	}
	if !bytes.Contains(text, []byte("\nLogRateLimitIntervalSec=0\n")) {
		t.Error("journald would drop the access lines of a busy gateway")
	}
	unit := filepath.Join(t.TempDir(), "sluice.service")
	text = bytes.ReplaceAll(text, []byte("/usr/local/bin/sluice"), []byte(testkit.Sluice(t)))
	if err := os.WriteFile(unit, text, 0o600); err != nil {
		t.Fatal(err)
	}
	analyze := func(args ...string) ([]byte, error) {
		const withOwnRun = `mount -t tmpfs tmpfs /run; exec systemd-analyze "$@"` // as root, it writes to /run/systemd
		shell := container.Namespaces("--mount", "sh", "-ec", withOwnRun, "sh")
		return exec.Command("unshare", append(shell, args...)...).CombinedOutput()
	}
	if out, err := analyze("--man=no", "verify", unit); err != nil || len(bytes.TrimSpace(out)) > 0 {
		t.Errorf("%v\n%s", err, out)
	}
	// The scale is 0 to 100, and 100 means no protection.
	if out, err := analyze("security", "--offline=true", "--threshold=25", unit); err != nil {
		t.Errorf("%v\n%s", err, out)
	}
}

// TestMemoryMaxOfTheUnit simulates the files of a unit with MemoryMax=512M. The limit is in the process's own control
// group, not in the root.
func TestMemoryMaxOfTheUnit(t *testing.T) {
	t.Parallel()
	g := testkit.StartGatewayWith(t, testkit.Command{Path: "unshare", Args: container.Namespaces("--mount", "sh", "-ec", `
		mount -t tmpfs none /sys/fs/cgroup
		mkdir -p /sys/fs/cgroup/system.slice/sluice.service
		echo max >/sys/fs/cgroup/system.slice/memory.max
		echo 536870912 >/sys/fs/cgroup/system.slice/sluice.service/memory.max
		echo 0::/system.slice/sluice.service >/sys/fs/cgroup/group
		echo "30 24 0:26 / /sys/fs/cgroup rw - cgroup2 cgroup2 rw" >/sys/fs/cgroup/mounts
		mount --bind /sys/fs/cgroup/group /proc/$$/cgroup
		mount --bind /sys/fs/cgroup/mounts /proc/$$/mountinfo
		exec "$0" "$@"`, testkit.Sluice(t))}, `
node: {data_dir: data}
logs: {level: debug}
listeners: [{address: "{{.Listen}}"}]
admin: {address: "{{.Admin}}"}
`, nil)
	g.WaitOutput(fmt.Sprintf(`"memory limit set","bytes":%d\D`, 512<<20*8/10), testkit.Timeout)
}

// TestStopDuringAnUpgrade sends SIGTERM to the process in the pid file at different times of an upgrade. The gateway
// must always end with all its processes.
func TestStopDuringAnUpgrade(t *testing.T) {
	t.Parallel()
	up := peers.StartEverything(t)
	var took time.Duration // of an upgrade
	tries := max(6, upgradesInARow())
	for i := range tries {
		g := testkit.StartGateway(t, gateways.PublicConfig, map[string]any{"Upstream": up.URL, "More": "", "Listener": "", "Listeners": ""})
		if i == 0 {
			took = gateways.Upgrade(t, g)
			gateways.AwaitOneProcess(t, g)
		}
		serving := gateways.PID(t, g)
		if err := syscall.Kill(serving, syscall.SIGHUP); err != nil {
			t.Fatal(err)
		}
		time.Sleep(took * time.Duration(5*i) / time.Duration(4*(tries-1))) // from the start of an upgrade to its end
		out, code := cli.Combined(t, "drain", "-c", g.Config)
		if code != 0 || !strings.Contains(out, "drained: ") {
			t.Errorf("exit %d: %s", code, out)
		}
		testkit.Eventually(t, testkit.Timeout, func() error {
			if pids := gateways.Processes(t, g); len(pids) > 0 {
				return fmt.Errorf("try %d, an upgrade takes %v: processes %v still run, %d served before", i, took, pids, serving)
			}
			return nil
		})
		if _, err := os.Stat(filepath.Join(g.Dir, "data/sluice.pid")); !os.IsNotExist(err) {
			t.Errorf("the pid file is left: %v", err)
		}
	}
}

// TestTwoUpgradesAtOnce: two concurrent requests for an upgrade both succeed, separately or together.
func TestTwoUpgradesAtOnce(t *testing.T) {
	t.Parallel()
	up := peers.StartEverything(t)
	g := testkit.StartGateway(t, strings.Replace(gateways.PublicConfig, "drain_timeout: 3s", "drain_timeout: 1s", 1),
		map[string]any{"Upstream": up.URL, "More": "", "Listener": "", "Listeners": ""})
	for range 3 {
		outs := make(chan string, 2)
		for range cap(outs) {
			go func() {
				out, code := cli.Combined(t, "reload", "--upgrade", "-c", g.Config)
				outs <- fmt.Sprintf("exit %d: %s", code, out)
			}()
		}
		for range cap(outs) {
			if out := <-outs; !strings.HasPrefix(out, "exit 0") || !strings.Contains(out, "upgraded: ") {
				t.Error(out)
			}
		}
	}
	gateways.AwaitOneProcess(t, g)
	g.Client(t).Get("/x").Want(200)
}

func TestTheWatchdogIsResetAlsoAfterAnUpgrade(t *testing.T) {
	t.Parallel()
	m := peers.StartServiceManager(t)
	command := testkit.Command{Path: testkit.Sluice(t), Env: []string{"NOTIFY_SOCKET=" + m.Path, "WATCHDOG_USEC=900000"}}
	g := testkit.StartGatewayWith(t, command, gateways.PublicConfig,
		map[string]any{"Upstream": peers.StartEverything(t).URL, "More": "", "Listener": "", "Listeners": ""})
	awaitReset := func() {
		for m.Hears()["WATCHDOG"] != "1" {
		}
	}
	awaitReset()
	g.Signal(syscall.SIGHUP)
	for m.Hears()["STATUS"] != "serving, generation 2" {
	}
	g.Wait(testkit.Timeout)
	for range 12 { // more than the socket can have queued from the first process
		awaitReset()
	}
}
