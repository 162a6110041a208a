// Package container runs programs in Linux namespaces, as a container runtime would, and builds the packages of a release.
package container

import (
	"fmt"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"testing"
)

// ReadOnlyRoot is a script that runs a command in a root that is read-only, except for its data:
// sh -ec ReadOnlyRoot ROOT USER COMMAND…, where USER is what AsUser returns.
const ReadOnlyRoot = `
	root=$0 user=$1; shift
	cd "$root"; mount --bind . .; mount --bind data data; cd "$root"; mount -o remount,bind,ro .
	exec chroot ${user:+"$user"} . "$@"`

// AsUser returns the option of chroot(1) that changes the user. Without root there is none, because the namespace has
// only one user.
func AsUser(user string) string {
	if os.Geteuid() != 0 {
		return ""
	}
	return "--userspec=" + user
}

// Namespaces returns the arguments of unshare(1) that run a program in its own namespaces.
func Namespaces(which ...string) []string {
	if os.Geteuid() != 0 {
		which = append([]string{"--user", "--map-root-user"}, which...)
	}
	return which
}

// Inside runs a command in the namespaces of a process.
func Inside(t *testing.T, pid int, args ...string) (output string, code int) {
	t.Helper()
	cmd := exec.Command("nsenter", Into(pid, args...)...)
	out, err := cmd.CombinedOutput()
	if cmd.ProcessState == nil {
		t.Fatal(err)
	}
	return string(out), cmd.ProcessState.ExitCode()
}

// Into returns the arguments of nsenter(1) for the namespaces of a process.
func Into(pid int, args ...string) []string {
	args = append([]string{"--target", strconv.Itoa(pid)}, args...)
	if os.Geteuid() != 0 {
		args = append([]string{"--user", "--preserve-credentials"}, args...)
	}
	return args
}

// Child returns the only child of a process.
func Child(t *testing.T, of int) int {
	t.Helper()
	text, err := os.ReadFile(fmt.Sprintf("/proc/%d/task/%[1]d/children", of))
	if err != nil {
		t.Fatal(err)
	}
	pid, err := strconv.Atoi(strings.TrimSpace(string(text)))
	if err != nil {
		t.Fatalf("children of %d: %q", of, text)
	}
	return pid
}
