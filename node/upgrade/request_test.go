package upgrade

import (
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"sluice/conf"
	"sluice/internal/atomicfile"
	"sluice/internal/testkit/long"
)

// TestUpgradeWaitsForASuccessorsFiles: it is not a failure when the old process ends before the new one has
// written its files.
func TestUpgradeWaitsForASuccessorsFiles(t *testing.T) {
	dir := t.TempDir()
	// SIGHUP must end the old process. If nohup runs the tests, SIGHUP is ignored, and a child would
	// inherit that.
	heard := make(chan os.Signal, 1)
	signal.Notify(heard, syscall.SIGHUP)
	defer signal.Stop(heard)
	old := exec.Command("sleep", "60")
	old.Args[0] = "serve" // otherwise it is considered another program
	if err := old.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { old.Process.Kill() }) // it may have ended
	pid, ledger := filepath.Join(dir, "sluice.pid"), filepath.Join(dir, "upgrade.json")
	if err := atomicfile.Write(pid, []byte(strconv.Itoa(old.Process.Pid)+"\n"), 0o644); err != nil {
		t.Fatal(err)
	}
	written := make(chan error, 1)
	go func() {
		old.Wait()                         // it ends by the signal
		time.Sleep(300 * time.Millisecond) // the delay under test: several polls long
		l := servedHistory(old.Process.Pid, os.Getpid())
		if err := l.write(ledger); err != nil {
			written <- err
			return
		}
		written <- WritePID(pid)
	}()
	var out bytes.Buffer
	doc := &conf.Document{Node: conf.Node{DataDir: dir}}
	if _, err := Request(t.Context(), &out, doc, old.Process.Pid); err != nil {
		t.Errorf("%v", err)
	}
	if err := <-written; err != nil {
		t.Fatal(err)
	}
	if !strings.Contains(out.String(), "serves as generation 2") {
		t.Errorf("%s", out.String())
	}
	if ws, ok := old.ProcessState.Sys().(syscall.WaitStatus); !ok || ws.Signal() != syscall.SIGHUP {
		t.Errorf("the old process ended by %v", old.ProcessState)
	}
}

// Another upgrade can end the process between the reading of its id and the signal.
func TestUpgradeGoesToTheSuccessorOfAnEndedProcess(t *testing.T) {
	long.Test(t)
	heard := make(chan os.Signal, 1)
	signal.Notify(heard, syscall.SIGHUP) // or a child may inherit that it is ignored
	defer signal.Stop(heard)
	ended := exec.Command("true")
	if err := ended.Run(); err != nil {
		t.Fatal(err)
	}
	successor := exec.Command("sleep", "600")
	successor.Args[0] = "serve"
	if err := successor.Start(); err != nil {
		t.Fatal(err)
	}
	doc := &conf.Document{Node: conf.Node{DataDir: t.TempDir()}}
	written := make(chan error, 1)
	go func() {
		successor.Wait() // it ends by the signal
		written <- servedHistory(successor.Process.Pid, os.Getpid()).write(historyFile(doc.Node.DataDir))
	}()
	defer func() {
		successor.Process.Kill() // it may have ended
		if err := <-written; err != nil {
			t.Error(err)
		}
	}()
	if err := atomicfile.Write(PIDFile(doc), []byte(strconv.Itoa(successor.Process.Pid)+"\n"), 0o644); err != nil {
		t.Fatal(err)
	}
	attempt, err := Request(t.Context(), new(bytes.Buffer), doc, ended.Process.Pid)
	if err != nil || attempt.From != successor.Process.Pid {
		t.Errorf("got %+v and %v, want an upgrade of process %d", attempt, err, successor.Process.Pid)
	}
}

// TestSignalsAreForGateways: after a crash, the process id in the pid file may belong to another program,
// which HUP would end.
func TestSignalsAreForGateways(t *testing.T) {
	other := startSleep(t, nil)
	doc := &conf.Document{Node: conf.Node{DataDir: t.TempDir()}}
	if err := atomicfile.Write(PIDFile(doc), []byte(strconv.Itoa(other)+"\n"), 0o644); err != nil {
		t.Fatal(err)
	}
	if pid, err := RunningPID(doc); err == nil || !strings.Contains(err.Error(), "is now that of sleep") {
		t.Errorf("process %d, %v", pid, err)
	}
}

// startSleep starts a process that does nothing until the test ends, and returns its id.
func startSleep(t *testing.T, env []string) int {
	t.Helper()
	cmd := exec.Command("sleep", "60")
	cmd.Env = env
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		cmd.Process.Kill() // it may have ended
		cmd.Wait()         // it is killed
	})
	// The kernel shows a process's arguments and variables shortly after its start.
	for {
		if line, err := os.ReadFile(fmt.Sprintf("/proc/%d/cmdline", cmd.Process.Pid)); err != nil || len(line) > 0 {
			return cmd.Process.Pid
		}
		time.Sleep(time.Millisecond)
	}
}

// servedHistory returns the history that a successor writes when it serves.
func servedHistory(from, to int) *History {
	l := &History{Requested: 1}
	l.add(Attempt{Covers: 1, OK: true, From: from, To: to, Generation: 2})
	return l
}

// TestTheSuccessorsVariablesAreTheProcesss: the shell of the user who upgrades does not have the secrets of
// the gateway's service.
func TestTheSuccessorsVariablesAreTheProcesss(t *testing.T) {
	lookup := VariablesOf(startSleep(t, []string{"DB_PASSWORD_OF=x", "DB_PASSWORD=a=b"}))
	if value, ok := lookup("DB_PASSWORD"); value != "a=b" || !ok {
		t.Errorf("DB_PASSWORD is %q, %t", value, ok)
	}
	if value, ok := lookup("PATH"); ok {
		t.Errorf("it has our PATH: %s", value)
	}
}
