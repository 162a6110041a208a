package upgrade

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/user"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"

	"sluice/conf"
	"sluice/internal/atomicfile"
)

// PIDFile returns the path of the file with the id of the process that serves.
func PIDFile(doc *conf.Document) string { return filepath.Join(doc.Node.DataDir, "sluice.pid") }

// RunningPID returns the process that serves with doc.
func RunningPID(doc *conf.Document) (int, error) {
	pid, err := ReadPID(PIDFile(doc))
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return 0, fmt.Errorf("no gateway runs with this configuration: there is no %s", PIDFile(doc))
	case errors.Is(err, fs.ErrPermission):
		return 0, fmt.Errorf("%w; run this as the gateway's user, or as root", err)
	case err != nil:
		return 0, fmt.Errorf("read the pid file: %w", err)
	}
	if err := syscall.Kill(pid, 0); errors.Is(err, syscall.ESRCH) {
		return 0, fmt.Errorf("no gateway runs with this configuration: process %d of %s has ended", pid, PIDFile(doc))
	}
	if other := otherProgram(pid); other != "" {
		return 0, fmt.Errorf("no gateway runs with this configuration: process %d of %s has ended, "+
			"and the id is now that of %s", pid, PIDFile(doc), other)
	}
	return pid, nil
}

// signalGateway sends sig to a gateway. When that is not permitted, the error says which user may do it.
func signalGateway(pid int, sig syscall.Signal) error {
	switch err := syscall.Kill(pid, sig); {
	case err == nil:
		return nil
	case !errors.Is(err, syscall.EPERM):
		return fmt.Errorf("signal process %d: %w", pid, err)
	}
	as := "as its user, or as root"
	var process syscall.Stat_t
	if syscall.Stat(fmt.Sprintf("/proc/%d", pid), &process) == nil {
		if process.Uid == 0 {
			as = "as root"
		} else if u, err := user.LookupId(strconv.Itoa(int(process.Uid))); err == nil {
			as = "as " + u.Username + ", or as root"
		}
	}
	return fmt.Errorf("process %d is that of another user: run this %s", pid, as)
}

// otherProgram returns the name of a process that is certainly no gateway, or "". A gateway that was killed
// leaves a pid file, and the process id may then belong to another program, which HUP would probably end.
func otherProgram(pid int) string {
	if self, err := os.Readlink("/proc/self"); err != nil || self != strconv.Itoa(os.Getpid()) {
		return "" // /proc shows the processes of another namespace
	}
	line, err := os.ReadFile(fmt.Sprintf("/proc/%d/cmdline", pid))
	if err != nil || len(line) == 0 { // it is hidden from us, or it has ended and its parent has not waited for it
		return ""
	}
	args := strings.Split(strings.TrimSuffix(string(line), "\x00"), "\x00")
	if slices.Contains(args, "serve") {
		return ""
	}
	return args[0]
}

// ReadPID reads a process id from a file.
func ReadPID(path string) (int, error) {
	text, err := os.ReadFile(path)
	if err != nil {
		return 0, err
	}
	pid, err := strconv.Atoi(strings.TrimSpace(string(text)))
	if err == nil && pid < 1 {
		err = fmt.Errorf("%d is not a process", pid)
	}
	return pid, err
}

// WritePID writes the id of this process to a file.
func WritePID(path string) error {
	return atomicfile.WriteOrOverwrite(path, []byte(strconv.Itoa(os.Getpid())+"\n"), 0o644)
}

// RemovePID removes the file if it contains this process's id. This process must not have a successor,
// which could write the file at the same time.
func RemovePID(path string) {
	if pid, err := ReadPID(path); err == nil && pid == os.Getpid() {
		os.Remove(path)
	}
}
