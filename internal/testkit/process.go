package testkit

import (
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"regexp"
	"runtime"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"sluice/internal/testkit/long"
	"sluice/internal/testkit/midnight"

	"golang.org/x/sys/unix"
)

// How long a process may take to end after SIGTERM, and after SIGKILL.
const (
	stopGrace = time.Minute
	killGrace = 5 * time.Second
)

// Command says what to start.
type Command struct {
	Path string   // program
	Args []string // without the program
	Dir  string   // working directory, also in PWD; empty: that of the test
	Env  []string // added to the environment of the test
}

// Process is a running program. It leads a process group that ends with the test at the latest.
type Process struct {
	t      testing.TB
	name   string
	pid    int // of the first process, and of the group
	output tail
	pipe   *os.File      // the reading end
	read   chan struct{} // closed when the output is complete
	exited chan struct{} // closed when the first process has ended
	err    error         // of the first process; valid once exited is closed
	stop   sync.Once
}

// subreaper makes processes that an upgrade leaves behind children of this process, so that it can wait for them.
// Otherwise process 1 would get them. In a container it may never wait for them, and a group with a zombie never
// ends.
var subreaper = sync.OnceValue(func() error {
	return unix.Prctl(unix.PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0)
})

// LongestTest is how long a test with processes is expected to take at most.
const LongestTest = 5 * time.Minute

// Start starts a process. Shortly before midnight UTC, the first one of a test waits for the next day, because the
// gateway's clock cannot be set.
func Start(t testing.TB, c Command) *Process {
	t.Helper()
	long.Needs(t, c.Path)
	midnight.Avoid(t, LongestTest)
	if err := subreaper(); err != nil {
		t.Fatalf("testkit: become a subreaper: %v", err)
	}
	// This is not os/exec's pipe, which is closed some time after the first process has ended. The next generation
	// would then die when it writes to the pipe.
	pipe, out, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	p := &Process{t: t, name: c.Path, pipe: pipe, read: make(chan struct{}), exited: make(chan struct{})}
	cmd := exec.Command(c.Path, c.Args...)
	cmd.Dir = c.Dir
	cmd.Env = os.Environ()
	if c.Dir != "" {
		cmd.Env = append(cmd.Env, "PWD="+c.Dir)
	}
	cmd.Env = append(cmd.Env, c.Env...)
	cmd.Stdout, cmd.Stderr = out, out
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true, Pdeathsig: syscall.SIGKILL}

	started := make(chan error, 1)
	go func() {
		// The kernel sends Pdeathsig when the thread that started the process ends, not when the program does. So the
		// thread must live as long as the process.
		runtime.LockOSThread()
		defer runtime.UnlockOSThread()
		err := cmd.Start()
		started <- err
		if err == nil {
			p.err = cmd.Wait()
			close(p.exited)
		}
	}()
	err = <-started
	out.Close()
	if err != nil {
		pipe.Close()
		t.Fatalf("testkit: %v", err)
	}
	p.pid = cmd.Process.Pid
	go func() {
		defer close(p.read)
		_, _ = io.Copy(&p.output, pipe) // ends when the last writer or end closes the pipe
	}()
	t.Cleanup(func() {
		p.Stop()
		if t.Failed() {
			t.Logf("output of %s (pid %d):\n%s", p.name, p.pid, p.output.String())
		}
	})
	return p
}

// PID returns the id of the process that was started. After an upgrade, the program runs as another process.
func (p *Process) PID() int { return p.pid }

// Signal sends a signal to the process that was started, not to its group.
func (p *Process) Signal(sig syscall.Signal) {
	p.t.Helper()
	select {
	case <-p.exited: // another process may have its id by now
		p.t.Fatalf("testkit: %v to %s, which has ended: %v", sig, p.name, p.err)
	default:
	}
	if err := syscall.Kill(p.pid, sig); err != nil {
		p.t.Fatalf("testkit: %v to %s: %v", sig, p.name, err)
	}
}

// Exited is closed when the process that was started has ended.
func (p *Process) Exited() <-chan struct{} { return p.exited }

// Wait waits for the end of the process that was started and returns its exit
// code, -1 when a signal ended it.
func (p *Process) Wait(within time.Duration) (code int) {
	p.t.Helper()
	deadline := time.NewTimer(within)
	defer deadline.Stop()
	select {
	case <-p.exited:
	case <-deadline.C:
		p.t.Fatalf("testkit: %s still runs after %v", p.name, within)
	}
	p.collect()
	if errors.Is(syscall.Kill(-p.pid, 0), syscall.ESRCH) { // no process is left that could write more
		p.allRead(10 * time.Second)
	}
	var exit *exec.ExitError
	switch {
	case p.err == nil:
		return 0
	case errors.As(p.err, &exit):
		return exit.ExitCode()
	}
	p.t.Fatalf("testkit: wait for %s: %v", p.name, p.err)
	return -1
}

// Stop sends SIGTERM to every process of the group, kills those that do not end in time, and returns when all have
// ended. Further calls do nothing.
func (p *Process) Stop() {
	p.t.Helper()
	p.stop.Do(func() {
		p.end(syscall.SIGTERM, stopGrace)
	})
}

// Kill sends SIGKILL to every process of the group, which is like a crash.
func (p *Process) Kill() {
	p.t.Helper()
	p.stop.Do(func() {
		p.end(syscall.SIGKILL, killGrace)
	})
}

func (p *Process) end(sig syscall.Signal, grace time.Duration) {
	p.t.Helper()
	defer func() {
		p.allRead(time.Second)
		p.pipe.Close()
		<-p.read
	}()
	if p.signalGroup(sig) && p.groupEnds(grace) {
		return
	}
	if p.signalGroup(syscall.SIGKILL) {
		if sig != syscall.SIGKILL {
			p.t.Errorf("testkit: %s did not stop within %v of %v", p.name, grace, sig)
		}
		if !p.groupEnds(killGrace) {
			p.t.Errorf("testkit: process group %d of %s did not end after SIGKILL", p.pid, p.name)
		}
	}
}

// allRead waits until all output has been read. A process that has left the group may keep the pipe open, so the wait
// has a limit.
func (p *Process) allRead(within time.Duration) {
	late := time.NewTimer(within)
	defer late.Stop()
	select {
	case <-p.read:
	case <-late.C:
	}
}

// signalGroup reports whether the group had a process to signal. The kernel does not reuse the group's id while the
// group has a member or a zombie.
func (p *Process) signalGroup(sig syscall.Signal) bool {
	p.collect()
	return syscall.Kill(-p.pid, sig) == nil
}

// groupEnds waits until every process of the group has ended.
func (p *Process) groupEnds(within time.Duration) bool {
	return poll(within, func() bool {
		p.collect()
		return errors.Is(syscall.Kill(-p.pid, 0), syscall.ESRCH)
	})
}

// collect waits for ended members that became children of this process. os/exec waits for the first process, so
// collect does nothing before that has ended.
func (p *Process) collect() {
	select {
	case <-p.exited:
	default:
		return
	}
	for {
		pid, err := syscall.Wait4(-p.pid, nil, syscall.WNOHANG, nil)
		if pid <= 0 && !errors.Is(err, syscall.EINTR) {
			return
		}
	}
}

// Output returns what the process and its descendants have written to standard
// output and error so far, at most the last MiB.
func (p *Process) Output() string { return p.output.String() }

// WaitOutput waits until the output matches a regular expression. It returns the match with its groups.
func (p *Process) WaitOutput(pattern string, within time.Duration) []string {
	p.t.Helper()
	expression := regexp.MustCompile(pattern)
	var match []string
	p.Eventually(within, func() error {
		match = expression.FindStringSubmatch(p.Output())
		if match == nil {
			return fmt.Errorf("no output matches %q", pattern)
		}
		return nil
	})
	return match
}

// Eventually is [Eventually], but it fails as soon as the process has ended and the condition does not hold.
func (p *Process) Eventually(within time.Duration, condition func() error) {
	p.t.Helper()
	var err error
	ended := false
	poll(within, func() bool {
		select {
		case <-p.exited:
			ended = true
		default:
		}
		err = condition()
		return err == nil || ended
	})
	if err != nil && ended {
		// The last output may not have been read yet, and a descendant may keep the pipe open.
		select {
		case <-p.read:
		case <-time.After(time.Second):
		}
		err = condition()
	}
	switch {
	case err != nil && ended:
		p.t.Fatalf("testkit: %s has ended (%v): %v", p.name, p.err, err)
	case err != nil:
		p.t.Fatalf("testkit: after %v: %v", within, err)
	}
}

// Eventually polls until the condition returns nil. If that takes too long, the test fails with the last error.
func Eventually(t testing.TB, within time.Duration, condition func() error) {
	t.Helper()
	var err error
	holds := func() bool {
		err = condition()
		return err == nil
	}
	if !poll(within, holds) {
		t.Fatalf("testkit: after %v: %v", within, err)
	}
}

// Timeout is how long a test waits for an event that must happen, even on a busy machine.
const Timeout = 3 * time.Minute

// Await polls until the condition holds, and fails the test after [Timeout].
func Await(t testing.TB, what string, condition func() bool) {
	t.Helper()
	if !poll(Timeout, condition) {
		t.Fatalf("testkit: did not happen within %v: %s", Timeout, what)
	}
}

// The time between two polls is short at first. It grows while a test waits, by a twentieth of the wait, and for
// conditions that take long, such as commands: otherwise tests that wait would keep the processors from those that
// compute.
const (
	minPollInterval = 10 * time.Millisecond
	maxPollInterval = 500 * time.Millisecond
)

// poll reports whether the condition became true in time. It checks the condition at least once, and a last time
// after the deadline.
func poll(within time.Duration, condition func() bool) bool {
	deadline := time.NewTimer(within)
	defer deadline.Stop()
	for began := time.Now(); ; {
		checked := time.Now()
		if condition() {
			return true
		}
		pause := max(minPollInterval, time.Since(began)/20, 4*time.Since(checked))
		select {
		case <-time.After(min(pause, maxPollInterval)):
		case <-deadline.C:
			return condition()
		}
	}
}

// tail keeps the end of the text that is written to it.
type tail struct {
	mu   sync.Mutex // guards text
	text strings.Builder
}

const tailBytes = 1 << 20

func (t *tail) Write(p []byte) (int, error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.text.Len()+len(p) > 2*tailBytes {
		start := t.text.String()
		start = start[max(0, len(start)-tailBytes):]
		t.text = strings.Builder{}
		t.text.WriteString(start)
	}
	t.text.Write(p)
	return len(p), nil
}

func (t *tail) String() string {
	t.mu.Lock()
	defer t.mu.Unlock()
	text := t.text.String()
	return text[max(0, len(text)-tailBytes):]
}
