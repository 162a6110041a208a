package upgrade

import (
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"sluice/internal/testkit"
	"sluice/test/internal/container"
	"sluice/test/internal/gateways"
	"sluice/test/internal/peers"
)

// TestUpgradesOnAFullDisk: an upgrade works when the disk of the data directory is full. The next upgrade still finds
// the process that serves.
func TestUpgradesOnAFullDisk(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	changes := strings.NewReplacer("drain_timeout: 3s", "drain_timeout: 1s", "requests: 10000000", "requests: 1000")
	// The data directory is a small file system that only the gateway's mount namespace has. The sleeping process
	// keeps the namespace.
	g := testkit.StartGatewayWith(t, testkit.Command{Path: "unshare", Args: append(container.Namespaces("--mount"), "sh", "-c",
		`mkdir -p data && mount -t tmpfs -o size=2m tmpfs data && { sleep 1h & exec "$0" "$@"; }`, testkit.Sluice(t))},
		changes.Replace(gateways.PublicConfig),
		map[string]any{"Dir": dir, "Upstream": peers.StartEverything(t).URL, "More": "", "Listener": "", "Listeners": ""})
	stays, serving := container.Child(t, g.PID()), g.PID()
	data := filepath.Join(dir, "data")
	container.Inside(t, stays, "--mount", "sh", "-c", `cat /dev/zero >"$0/fill"`, data)
	if out, code := container.Inside(t, stays, "--mount", "sh", "-c", `echo x >"$0/more"`, data); code == 0 {
		t.Fatalf("there is room left: %s", out)
	}
	command := func(want int, args ...string) string {
		args = slices.Concat([]string{"--mount", testkit.Sluice(t)}, args, []string{"-c", g.Config})
		out, code := container.Inside(t, stays, args...)
		if code != want {
			t.Fatalf("%s: exit %d: %s", args, code, out)
		}
		return out
	}
	command(1, "ban", "create", "192.0.2.1", "--for", "1h", "--reason", "test") // it is in force, but not saved
	for used := range 3 {
		if out := command(0, "reload", "--upgrade"); !strings.Contains(out, "upgraded: ") {
			t.Fatal(out)
		}
		pid, _ := container.Inside(t, stays, "--mount", "cat", filepath.Join(data, "sluice.pid"))
		next, err := strconv.Atoi(strings.TrimSpace(pid))
		if err != nil || next == serving || !gateways.Running(next) {
			t.Fatalf("the pid file has %q, %d served before", pid, serving)
		}
		serving = next
		r := testkit.NewClient(t, g.URL).Get("/x", testkit.Header("Connection", "close")).Want(200)
		if left := r.Header.Get("X-Ratelimit-Remaining"); left != strconv.Itoa(1000-used-1) {
			t.Errorf("%s requests are left after %d", left, used+1)
		}
	}
	if bans := command(0, "ban", "list"); !strings.Contains(bans, "192.0.2.1") {
		t.Errorf("the ban is lost: %s", bans)
	}
}
