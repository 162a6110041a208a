package deploy

import (
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"sluice/internal/testkit"
	"sluice/test/internal/container"
	"sluice/test/internal/expect"
)

// machine is a root with this machine's programs, in its own namespaces. Nothing in it can change this machine. Its
// process 1 is a stub of systemd; systemd_test.go tests the unit under the real one.
type machine struct {
	*testkit.Process
	t   *testing.T
	pid int
}

func startMachine(t *testing.T, packages string) *machine {
	t.Helper()
	script := filepath.Join(testkit.Root(t), "test/testdata/packages/machine")
	p := testkit.Start(t, testkit.Command{
		Path: "unshare", Env: []string{"PATH=" + machinePath},
		Args: allUsers("--mount", "--net", "--pid", "--fork", "--kill-child", script, t.TempDir(), packages),
	})
	p.WaitOutput("the stub is running", testkit.Timeout)
	return &machine{Process: p, t: t, pid: container.Child(t, p.PID())}
}

const machinePath = "/usr/sbin:/usr/bin"

// TestTheRootOfPackageTestsIsSeparate checks that the root runs the stub, and shares nothing that it can write to.
func TestTheRootOfPackageTestsIsSeparate(t *testing.T) {
	t.Parallel()
	m := startMachine(t, container.Pack(t, nil))
	if first := m.run("cat", "/proc/1/cmdline"); !strings.Contains(first, "/machine/stubs/systemd") {
		t.Errorf("process 1 is %q, want the stub", first)
	}
	for line := range strings.Lines(m.run("findmnt", "--list", "--noheadings", "--output", "TARGET,FSTYPE,VFS-OPTIONS")) {
		fields := strings.Fields(line)
		target, kind, options := fields[0], fields[1], fields[2]
		isOwn := target == "/" || target == "/proc" || (target == "/usr" && kind == "overlay")
		isDevice := slices.Contains([]string{"/dev/null", "/dev/zero", "/dev/random", "/dev/urandom"}, target)
		if !isOwn && !isDevice && !strings.HasPrefix(options, "ro") {
			t.Errorf("the root can write to this machine: %s", line)
		}
	}
}

// allUsers returns the arguments of unshare(1) that run a program with all users, of whom packages make some.
func allUsers(args ...string) []string {
	if os.Geteuid() != 0 {
		args = append([]string{"--user", "--map-root-user", "--map-auto"}, args...)
	}
	return args
}

func (m *machine) command(args ...string) testkit.Command {
	enter := []string{"--mount", "--net", "--pid", "--root", "--wd", "/usr/bin/env", "-i", "HOME=/root", "PATH=" + machinePath}
	return testkit.Command{Path: "nsenter", Args: container.Into(m.pid, append(enter, args...)...)}
}

func (m *machine) try(args ...string) (string, error) {
	c := m.command(args...)
	out, err := exec.Command(c.Path, c.Args...).CombinedOutput()
	return string(out), err
}

// run runs a command, which must succeed.
func (m *machine) run(args ...string) string {
	m.t.Helper()
	out, err := m.try(args...)
	if err != nil {
		m.t.Fatalf("%v: %v\n%s", args, err, out)
	}
	return out
}

// TestDebianPackage installs the package, upgrades it under load, removes and purges it.
func TestDebianPackage(t *testing.T) {
	t.Parallel()
	packages := container.Pack(t, map[string]string{"old.deb": "v1.5.0-rc.1", "new.deb": "v1.5.0", "new.cdx.json": "v1.5.0"})
	m := startMachine(t, packages)
	testkit.Start(t, m.command("sh", "-ec", `
		echo 'events {} http { access_log off; server { listen 127.0.0.1:8000; listen 127.0.0.1:8001; return 200 hello; } }' >/run/nginx.conf
		exec nginx -c /run/nginx.conf -g 'daemon off;'`))
	m.run("dpkg", "--install", "/run/packages/old.deb")
	status := func() string {
		return m.run("curl", "-s", "-o", "/dev/null", "-w", "%{http_code}", "http://127.0.0.1:8080/")
	}
	m.run("sh", "-ec", "cd / && md5sum --quiet --check /var/lib/dpkg/info/sluice.md5sums")
	m.Eventually(testkit.Timeout, func() error { return expect.Contains(status(), "200") }) // from a service on port 8000
	m.run("sh", "-ec", `
		echo PORT=8001 >>/etc/sluice/environment
		sed -i 's/127.0.0.1:8000/127.0.0.1:${PORT}/; s/requests: 100,/requests: 1000000000,/' /etc/sluice/sluice.yaml
		systemctl stop sluice; systemctl start sluice`)
	m.Eventually(testkit.Timeout, func() error { return expect.Contains(status(), "200") })

	m.run("sluice", "check") // with the variables of the service

	load := testkit.Start(t, m.command("curl", "-s", "--rate", "200/s", "-o", "/dev/null", "-w", "%{http_code}\n", "http://127.0.0.1:8080/[1-99999]"))
	load.WaitOutput("200", testkit.Timeout)
	if out := m.run("dpkg", "--install", "/run/packages/new.deb"); !strings.Contains(out, "serves as generation 2") {
		t.Errorf("the upgrade says %s", out)
	}
	status()
	if err := syscall.Kill(container.Child(t, load.PID()), syscall.SIGTERM); err != nil {
		t.Fatal(err)
	}
	load.Wait(testkit.Timeout)
	if answers := strings.Fields(load.Output()); len(answers) < 10 || len(slices.Compact(answers)) != 1 {
		t.Errorf("answers during the upgrade: %s", answers)
	}

	for file, part := range map[string]string{"man/man1/sluice-serve.1": "configuration file", "bash-completion/completions/sluice": "__start_sluice"} {
		text, err := os.ReadFile(filepath.Join(packages, "tree/usr/share", file))
		if err != nil || !strings.Contains(string(text), part) {
			t.Errorf("%s does not have %q: %v", file, part, err)
		}
	}

	licenses := m.run("cat", "/usr/share/doc/sluice/THIRD-PARTY-LICENSES")
	checkBillOfMaterials(t, filepath.Join(packages, "new.cdx.json"), licenses)

	m.run("dpkg", "--remove", "sluice")
	if got, err := m.try("pgrep", "-x", "sluice"); err == nil {
		t.Errorf("processes that run after the removal: %s", got)
	}
	m.run("test", "-e", "/etc/sluice/sluice.yaml") // it may be installed again
	m.run("dpkg", "--purge", "sluice")
	if left, err := m.try("sh", "-c", "ls -d /etc/sluice /var/lib/sluice /var/log/sluice /usr/bin/sluice 2>/dev/null"); err == nil {
		t.Errorf("left after the purge: %s", left)
	}
}

// checkBillOfMaterials compares a bill of materials, and the licences that a package installs, with the modules that Go
// finds in the program.
func checkBillOfMaterials(t *testing.T, path, licenses string) {
	t.Helper()
	bill, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	out, err := exec.Command("go", "version", "-m", testkit.Sluice(t)).Output()
	if err != nil {
		t.Fatal(err)
	}
	names := []string{"Go standard library", "preact", "uplot"}
	for line := range strings.Lines(string(out)) {
		if fields := strings.Fields(line); len(fields) > 2 && fields[0] == "dep" {
			names = append(names, fields[1])
		}
	}
	if len(names) < 40 {
		t.Fatalf("the program has only %v", names)
	}
	for _, name := range names {
		if !strings.Contains(string(bill), `"name": "`+name+`"`) {
			t.Errorf("the bill of materials lacks %s", name)
		}
		if !strings.Contains(licenses, "=\n"+name+" ") {
			t.Errorf("the licences lack %s", name)
		}
	}
}

// TestRPMPackage installs and removes the package with rpm, in a root that is Debian otherwise.
func TestRPMPackage(t *testing.T) {
	t.Parallel()
	m := startMachine(t, container.Pack(t, map[string]string{"sluice.rpm": "v1.5.0-3-g0123abc"}))
	m.run("rpm", "--install", "--nodeps", "/run/packages/sluice.rpm")
	if got, want := m.run("rpm", "--query", "sluice"), "sluice-1.5.0+3.g0123abc-1.x86_64\n"; got != want {
		t.Errorf("installed %q, want %q", got, want)
	}
	m.run("systemctl", "start", "sluice")
	if out := m.run("rpm", "--upgrade", "--replacepkgs", "--nodeps", "/run/packages/sluice.rpm"); !strings.Contains(out, "serves as generation 2") {
		t.Errorf("the upgrade says %s", out)
	}
	m.run("rpm", "--erase", "sluice")
	if _, err := m.try("test", "-e", "/usr/bin/sluice"); err == nil {
		t.Error("the program is left")
	}
}
