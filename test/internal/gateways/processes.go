package gateways

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"sluice/internal/testkit"
	"sluice/test/internal/cli"
)

// ProcessorTime returns the time that the threads of a process have run.
func ProcessorTime(t *testing.T, pid int) (sum time.Duration) {
	t.Helper()
	threads, _ := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/schedstat", pid))
	for _, file := range threads {
		text, _ := os.ReadFile(file)
		first, _, _ := strings.Cut(string(text), " ")
		ns, _ := strconv.ParseInt(first, 10, 64)
		sum += time.Duration(ns)
	}
	return sum
}

// Running reports whether a process runs. A zombie does not.
func Running(pid int) bool {
	stat, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))
	return err == nil && !strings.Contains(string(stat), ") Z ")
}

// PID returns the id of the process that serves, from the pid file.
func PID(t *testing.T, g *testkit.Gateway) int {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(g.Dir, "data/sluice.pid"))
	if err != nil {
		t.Fatal(err)
	}
	pid, err := strconv.Atoi(strings.TrimSpace(string(text)))
	if err != nil {
		t.Fatal(err)
	}
	return pid
}

// Upgrade upgrades the gateway and returns how long the new process took to become ready.
func Upgrade(t *testing.T, g *testkit.Gateway) time.Duration {
	t.Helper()
	out, code := cli.Combined(t, "reload", "--upgrade", "-c", g.Config)
	m := regexp.MustCompile(`ready after (\d+) ms`).FindStringSubmatch(out)
	if code != 0 || m == nil {
		t.Fatalf("upgrade: exit %d: %s", code, out)
	}
	ms, err := strconv.Atoi(m[1])
	if err != nil {
		t.Fatal(err)
	}
	return time.Duration(ms) * time.Millisecond
}

// Processes returns the running processes of the gateway.
func Processes(t *testing.T, g *testkit.Gateway) (pids []int) {
	t.Helper()
	entries, err := os.ReadDir("/proc")
	if err != nil {
		t.Fatal(err)
	}
	for _, e := range entries {
		pid, err := strconv.Atoi(e.Name())
		if err != nil {
			continue
		}
		if id, err := syscall.Getpgid(pid); err != nil || id != g.PID() {
			continue
		}
		stat, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))
		if err == nil && !strings.Contains(string(stat), ") Z ") {
			pids = append(pids, pid)
		}
	}
	return pids
}

// AwaitOneProcess waits until the gateway has only one process again.
func AwaitOneProcess(t *testing.T, g *testkit.Gateway) {
	t.Helper()
	testkit.Eventually(t, testkit.Timeout, func() error {
		if pids := Processes(t, g); len(pids) != 1 || pids[0] != PID(t, g) {
			return fmt.Errorf("processes %v, serving is %d", pids, PID(t, g))
		}
		return nil
	})
}
