package proc

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"os/exec"
	"runtime"
	"strconv"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// Spec says what to start.
type Spec struct {
	Args   []string  // program and its arguments
	Dir    string    // working directory; empty: this process's
	Env    []string  // added to this process's environment
	Output io.Writer // standard error, and standard output unless Stdout is set; nil: discarded
	Stdout io.Writer // standard output
	CPUs   []int     // CPUs that it may use; empty: those of this process
}

// Process is a started process. Its starter must stop it.
type Process struct {
	cmd   *exec.Cmd
	ended chan struct{} // closed when it has ended and err is set
	err   error
}

// Start starts a process. The kernel sends it SIGTERM if this process dies first.
func Start(spec Spec) (*Process, error) {
	cmd := exec.Command(spec.Args[0], spec.Args[1:]...)
	cmd.Dir = spec.Dir
	cmd.Env = append(os.Environ(), spec.Env...)
	cmd.Stderr, cmd.Stdout = spec.Output, spec.Output
	if spec.Stdout != nil {
		cmd.Stdout = spec.Stdout
	}
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGTERM}
	if err := withAffinity(spec.CPUs, cmd.Start); err != nil {
		return nil, fmt.Errorf("start %s: %w", spec.Args[0], err)
	}
	p := &Process{cmd: cmd, ended: make(chan struct{})}
	go func() {
		p.err = cmd.Wait()
		close(p.ended)
	}()
	return p, nil
}

// PID returns the process's id.
func (p *Process) PID() int { return p.cmd.Process.Pid }

// Ended returns a channel that is closed when the process has ended.
func (p *Process) Ended() <-chan struct{} { return p.ended }

// Err returns how the process ended. Call it after Ended is closed.
func (p *Process) Err() error { return p.err }

// Usage returns what the process and its descendants have used.
func (p *Process) Usage() (Usage, error) { return UsageOf(p.PID()) }

// CPUTime returns the CPU time of the process without its descendants. Unlike Usage it is one system call, so it does
// not disturb a load.
func (p *Process) CPUTime() (time.Duration, error) {
	used, err := cpuTime(p.PID())
	if err != nil {
		return 0, fmt.Errorf("read CPU clock of process %d: %w", p.PID(), err)
	}
	return used, nil
}

// Freeze suspends the process with SIGSTOP. Stop still ends it.
func (p *Process) Freeze() error { return p.cmd.Process.Signal(syscall.SIGSTOP) }

// Stop sends SIGTERM, and SIGKILL after the grace period, and waits for the end. It does nothing if the process has
// ended.
func (p *Process) Stop(grace time.Duration) {
	select {
	case <-p.ended:
		return
	default:
	}
	// The PID of an ended process is reserved until Wait, so the signal cannot hit another process.
	_ = p.cmd.Process.Signal(syscall.SIGTERM)
	select {
	case <-p.ended:
	case <-time.After(grace):
		_ = p.cmd.Process.Kill()
		<-p.ended
	}
}

// withAffinity calls start on a thread that may use only cpus. A child inherits the mask of the thread that forks
// it, so it is bound before its first instruction, and a Go program sees only these CPUs.
func withAffinity(cpus []int, start func() error) error {
	if len(cpus) == 0 {
		return start()
	}
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	var before unix.CPUSet
	if err := unix.SchedGetaffinity(0, &before); err != nil {
		return fmt.Errorf("read CPU affinity: %w", err)
	}
	mask := cpuSet(cpus)
	if err := unix.SchedSetaffinity(0, &mask); err != nil {
		return fmt.Errorf("set CPU affinity: %w", err)
	}
	defer func() { _ = unix.SchedSetaffinity(0, &before) }()
	return start()
}

// PinSelf binds every thread of this process to cpus. Its child processes inherit that.
func PinSelf(cpus []int) error {
	mask := cpuSet(cpus)
	return everyThread("set CPU affinity", func(tid int) error { return unix.SchedSetaffinity(tid, &mask) })
}

// Renice sets the nice value of every thread of this process (setpriority(2)). Nice values only count within a task
// group, so it also sets that of the session's group, where the kernel has one for each session (sched(7),
// autogroup). Child processes inherit both. A lower value than the current one needs privileges.
func Renice(nice int) error {
	err := everyThread("set nice value", func(tid int) error { return unix.Setpriority(unix.PRIO_PROCESS, tid, nice) })
	if err != nil {
		return err
	}
	const group = "/proc/self/autogroup"
	if err := os.WriteFile(group, []byte(strconv.Itoa(nice)), 0); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("set nice value of the session: %w", err)
	}
	return nil
}

// RunWhenIdle lets this process run only when no other wants its CPU (sched(7), SCHED_IDLE).
func RunWhenIdle() error {
	return everyThread("set scheduling policy", func(tid int) error {
		return unix.SchedSetAttr(tid, &unix.SchedAttr{Policy: unix.SCHED_IDLE}, 0)
	})
}

// everyThread calls set for every thread of this process. New threads inherit from the thread that clones them. The
// second pass catches those that were cloned by a thread that the first pass had not reached.
func everyThread(what string, set func(tid int) error) error {
	for range 2 {
		tasks, err := os.ReadDir("/proc/self/task")
		if err != nil {
			return err
		}
		for _, t := range tasks {
			tid, err := strconv.Atoi(t.Name())
			if err != nil {
				return err
			}
			if err := set(tid); err != nil && !errors.Is(err, unix.ESRCH) {
				return fmt.Errorf("%s: %w", what, err)
			}
		}
	}
	return nil
}

// CPUs lists the CPUs that this process may use.
func CPUs() ([]int, error) {
	var set unix.CPUSet
	if err := unix.SchedGetaffinity(0, &set); err != nil {
		return nil, fmt.Errorf("read CPU affinity: %w", err)
	}
	var cpus []int
	for cpu := 0; len(cpus) < set.Count(); cpu++ {
		if set.IsSet(cpu) {
			cpus = append(cpus, cpu)
		}
	}
	return cpus, nil
}

func cpuSet(cpus []int) (set unix.CPUSet) {
	for _, cpu := range cpus {
		set.Set(cpu)
	}
	return set
}
