package systemd

import (
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"sluice/internal/testkit"
	"sluice/test/internal/gateways"
	"sluice/test/internal/peers"
)

// unit is the shipped unit under the real systemd. That runs as a user manager, with a control group, a /run and a
// folder of units of its own.
type unit struct {
	t       *testing.T
	gateway *testkit.Gateway // without a process
	service *peers.HeldService
	binary  string
	env     []string
}

// needsSystemManager matches the settings of the unit that need the user sluice, its folders, or mounts. The test leaves
// them out.
var needsSystemManager = regexp.MustCompile(
	`(?m)^(After|Wants|EnvironmentFile|User|Group|\w+Directory|LimitNOFILE|Protect\w+|Private\w+|RemoveIPC)=.*$`)

func startUnit(t *testing.T, program, config string) *unit {
	t.Helper()
	dir, err := os.MkdirTemp("", "unit") // t.TempDir may be too long for a socket
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { os.RemoveAll(dir) })
	u := &unit{t: t, service: peers.StartHeldService(t), binary: dir + "/sluice", env: []string{
		"HOME=" + dir, "XDG_RUNTIME_DIR=" + dir, "SYSTEMD_UNIT_PATH=" + dir,
		"SYSTEMD_GENERATOR_PATH=" + dir + "/none", "SYSTEMD_ENVIRONMENT_GENERATOR_PATH=" + dir + "/none",
	}}
	testkit.CopyProgram(t, program, u.binary)
	listen, admin := testkit.FreeAddr(t), testkit.FreeAddr(t)
	u.gateway = &testkit.Gateway{Dir: dir, Config: dir + "/sluice.yaml"}
	u.gateway.URL = "http://" + listen
	vars := u.service.Vars()
	vars["Dir"], vars["Listen"], vars["Admin"] = dir, listen, admin
	testkit.WriteTemplate(t, u.gateway.Config, config, vars)
	u.writeUnits(dir)

	manager := testkit.Start(t, testkit.Command{Path: "sh", Env: u.env, Args: []string{"-ec", `
		echo $$ >"$0/cgroup.procs"
		exec unshare --cgroup --mount sh -ec '
			mount -t tmpfs none /run
			mkdir -p /run/systemd/system
			mount -t tmpfs none /sys/fs/cgroup
			mount -t cgroup2 none /sys/fs/cgroup
			exec /lib/systemd/systemd --user --log-target=console'`, newControlGroup(t)}})
	t.Cleanup(func() {
		if log, _ := os.ReadFile(dir + "/log"); t.Failed() {
			t.Logf("the unit's log:\n%s", log)
		}
		manager.Kill()
	})
	manager.Eventually(testkit.Timeout, func() error {
		_, err := os.Stat(dir + "/systemd/private")
		return err
	})
	u.systemctl("start")
	return u
}

func (u *unit) writeUnits(dir string) {
	shipped, err := os.ReadFile(filepath.Join(testkit.Root(u.t), "deploy/systemd/sluice.service"))
	if err != nil {
		u.t.Fatal(err)
	}
	const alone = "[Unit]\nDefaultDependencies=no\n"
	text := strings.NewReplacer(
		"/usr/local/bin/sluice", u.binary, "/etc/sluice/sluice.yaml", u.gateway.Config,
		"[Unit]\n", alone, "[Service]\n", "[Service]\nStandardOutput=append:"+dir+"/log\n",
	).Replace(needsSystemManager.ReplaceAllString(string(shipped), ""))
	testkit.WriteTemplate(u.t, dir+"/sluice.service", text, nil)
	testkit.WriteTemplate(u.t, dir+"/default.target", alone, nil)
}

// newControlGroup makes a control group below that of the test. At the end, it kills what runs there and removes it.
func newControlGroup(t *testing.T) string {
	t.Helper()
	mount, err := exec.Command("findmnt", "--noheadings", "--first-only", "--types", "cgroup2", "--output", "TARGET").Output()
	groups, _ := os.ReadFile("/proc/self/cgroup")
	_, own, found := strings.Cut("\n"+string(groups), "\n0::")
	if err != nil || !found {
		t.Fatalf("this test needs cgroup v2: %v", err)
	}
	group := filepath.Join(strings.TrimSpace(string(mount)), strings.TrimSpace(own), "sluice-test-"+rand.Text())
	if err := os.Mkdir(group, 0o755); err != nil {
		t.Fatalf("this test needs root: %v", err)
	}
	t.Cleanup(func() {
		if err := os.WriteFile(group+"/cgroup.kill", []byte("1"), 0); err != nil {
			t.Error(err)
		}
		testkit.Eventually(t, testkit.Timeout, func() error { return removeControlGroup(group) })
	})
	return group
}

func removeControlGroup(group string) error {
	entries, err := os.ReadDir(group)
	for _, e := range entries {
		if e.Type() == fs.ModeDir {
			err = errors.Join(err, removeControlGroup(filepath.Join(group, e.Name())))
		}
	}
	return errors.Join(err, os.Remove(group))
}

func (u *unit) systemctl(args ...string) string {
	u.t.Helper()
	cmd := exec.Command("systemctl", append(args, "--user", "sluice.service")...)
	cmd.Env = u.env
	out, err := cmd.CombinedOutput()
	if err != nil {
		u.t.Fatalf("systemctl %s: %v: %s", args, err, out)
	}
	return strings.TrimSpace(string(out))
}

func (u *unit) show(property string) string {
	return u.systemctl("show", "--value", "--property", property)
}

// await waits until the unit has these properties, each written as NAME=VALUE.
func (u *unit) await(properties ...string) {
	u.t.Helper()
	testkit.Eventually(u.t, testkit.Timeout, func() error {
		for _, property := range properties {
			name, want, _ := strings.Cut(property, "=")
			if got := u.show(name); got != want {
				return fmt.Errorf("%s is %q, want %q", name, got, want)
			}
		}
		return nil
	})
}

// reload upgrades to this version, and returns the process that was replaced.
func (u *unit) reload() (replaced int) {
	u.t.Helper()
	replaced = gateways.PID(u.t, u.gateway)
	testkit.CopyProgram(u.t, testkit.Sluice(u.t), u.binary)
	u.systemctl("reload")
	u.await("StatusText=serving, generation 2")
	u.await("MainPID=" + strconv.Itoa(gateways.PID(u.t, u.gateway)))
	return replaced
}

func (u *unit) awaitEnd(pid int) {
	u.t.Helper()
	testkit.Await(u.t, "the old process has ended", func() bool { return syscall.Kill(pid, 0) != nil })
}

// awaitDrain waits until the gateway refuses connections.
func (u *unit) awaitDrain() {
	u.t.Helper()
	testkit.Await(u.t, "the port is closed", func() bool {
		c, err := net.Dial("tcp", strings.TrimPrefix(u.gateway.URL, "http://"))
		if err == nil {
			c.Close()
		}
		return err != nil
	})
}

// unitStates bring a unit into each state in which it can be told to stop. They return requests that are in flight.
var unitStates = map[string]func(u *unit) []<-chan int{
	"as started": func(*unit) []<-chan int { return nil },
	"after an upgrade": func(u *unit) []<-chan int {
		u.awaitEnd(u.reload())
		return nil
	},
	"while the old process drains": func(u *unit) []<-chan int {
		request := u.service.Hold(u.t, u.gateway.URL)
		u.reload()
		return []<-chan int{request}
	},
}

// inEachState runs a test with each state, reached from this version and from the last release.
func inEachState(t *testing.T, test func(t *testing.T, u *unit, requests []<-chan int)) {
	first := map[string]string{
		"this version":     testkit.Sluice(t),
		"the last release": testkit.Released(t, testkit.LastRelease),
	}
	for state, reach := range unitStates {
		for version, program := range first {
			t.Run(state+", from "+version, func(t *testing.T) {
				u := startUnit(t, program, gateways.PatientConfig)
				test(t, u, reach(u))
			})
		}
	}
}

func TestAStopUnderSystemdFinishesAllRequests(t *testing.T) {
	t.Parallel()
	inEachState(t, func(t *testing.T, u *unit, requests []<-chan int) {
		requests = append(requests, u.service.Hold(t, u.gateway.URL))
		testkit.WriteTemplate(t, u.gateway.Config, "not: [valid", nil) // a stop must not depend on the file
		u.systemctl("stop", "--no-block")
		u.awaitDrain()
		u.service.Finish(t, requests...)
		u.await("ActiveState=inactive", "Result=success", "NRestarts=0")
	})
}

func TestADrainUnderSystemdStaysStopped(t *testing.T) {
	t.Parallel()
	inEachState(t, func(t *testing.T, u *unit, requests []<-chan int) {
		drain := testkit.Start(t, testkit.Command{Path: testkit.Sluice(t), Args: []string{"drain", "-c", u.gateway.Config}})
		u.awaitDrain()
		u.service.Finish(t, requests...)
		if code := drain.Wait(testkit.Timeout); code != 0 {
			t.Errorf("sluice drain: exit %d: %s", code, drain.Output())
		}
		u.await("ActiveState=inactive", "Result=success", "NRestarts=0") // before a restart, the state is activating
	})
}

func TestACrashUnderSystemdIsFollowedByARestart(t *testing.T) {
	t.Parallel()
	for state, reach := range unitStates {
		t.Run(state, func(t *testing.T) {
			u := startUnit(t, testkit.Sluice(t), gateways.PatientConfig)
			reach(u) // its requests never end, and node.drain_timeout is ten minutes
			if err := syscall.Kill(gateways.PID(t, u.gateway), syscall.SIGKILL); err != nil {
				t.Fatal(err)
			}
			u.await("NRestarts=1", "ActiveState=active")
			testkit.NewClient(t, u.gateway.URL).Get("/").Want(200)
		})
	}
}

// With default settings, a replaced process has an hour for its downloads, but only while nobody waits for it.
func TestAnEndlessDownloadDelaysNoOperatorUnderSystemd(t *testing.T) {
	t.Parallel()
	const most = 35 * time.Second
	released := testkit.Released(t, testkit.LastRelease)
	for name, act := range map[string]func(*unit){
		"a stop": func(u *unit) {
			u.systemctl("stop")
			u.await("ActiveState=inactive", "Result=success", "NRestarts=0")
		},
		"a rollback": func(u *unit) {
			testkit.CopyProgram(u.t, released, u.binary)
			u.systemctl("reload")
			u.await("StatusText=serving, generation 3", "NRestarts=0")
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			u := startUnit(t, testkit.Sluice(t), gateways.DefaultDrainConfig)
			download := u.service.Download(t, u.gateway.URL)
			old := u.reload()
			began := time.Now()
			act(u)
			took := time.Since(began)
			t.Logf("it took %v", took)
			if took > most {
				t.Errorf("it took %v, want at most %v", took, most)
			}
			if err := <-download; err == nil || gateways.Running(old) {
				t.Errorf("the download has ended with %v; the old process runs: %v", err, gateways.Running(old))
			}
		})
	}
}
