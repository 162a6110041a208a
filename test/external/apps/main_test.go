// Package apps runs real applications behind sluice, and drives them with their own clients.
//
// The scripts in testdata do ordinary work three times: directly, behind the file of sluice init, and behind the
// protections of examples/production. The judge has four rules:
//
//  1. A step that works directly works through sluice. Each edit that this needs is one line, with its reason.
//  2. Nobody is banned, and nothing pages.
//  3. No planted password, token or email address is in the access log or the security log.
//  4. With those edits, the production example still rejects textbook attacks in the application's other fields.
package apps

import (
	"fmt"
	"os"
	"os/exec"
	"runtime"
	"syscall"
	"testing"

	"sluice/internal/testkit"
	"sluice/test/internal/container"
)

const isolatedVariable = "SLUICE_TEST_ISOLATED"

// TestMain runs the tests in namespaces that have only a loopback interface, and whose processes end with them. So no
// application can call its makers, and all programs can use their default ports.
func TestMain(m *testing.M) {
	if os.Getenv(isolatedVariable) != "" {
		testkit.Main(m)
		return
	}
	args := container.Namespaces("--net", "--pid", "--fork", "--kill-child", "--mount-proc",
		"sh", "-ec", `ip link set lo up; exec tini -- "$0" "$@"`)
	cmd := exec.Command("unshare", append(args, os.Args...)...)
	cmd.Env = append(os.Environ(), isolatedVariable+"=1")
	cmd.Stdout, cmd.Stderr = os.Stdout, os.Stderr
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	runtime.LockOSThread() // Pdeathsig is about the thread
	if err := cmd.Run(); err != nil {
		fmt.Fprintln(os.Stderr, "run the tests in their namespaces:", err)
		os.Exit(1)
	}
}
