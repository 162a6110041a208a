// Package cli runs commands of the binary under test.
package cli

import (
	"fmt"
	"os/exec"
	"strings"
	"testing"

	"sluice/internal/testkit"
)

// Combined runs a command of the binary. output is its standard output and error.
func Combined(t *testing.T, args ...string) (output string, code int) {
	t.Helper()
	stdout, stderr, code := Run(t, args...)
	return stdout + stderr, code
}

// Run runs a command of the binary.
func Run(t *testing.T, args ...string) (stdout, stderr string, code int) {
	t.Helper()
	var out, errs strings.Builder
	cmd := exec.Command(testkit.Sluice(t), args...)
	cmd.Stdout, cmd.Stderr = &out, &errs
	if err := cmd.Run(); err != nil && cmd.ProcessState == nil {
		t.Fatal(err)
	}
	return out.String(), errs.String(), cmd.ProcessState.ExitCode()
}

// InTerminal returns a command that runs a program with its arguments in a terminal, and types its input there.
func InTerminal(t *testing.T, args ...string) *exec.Cmd {
	const script = "import os, pty, sys; sys.exit(os.waitstatus_to_exitcode(pty.spawn(sys.argv[1:])))"
	return exec.Command(testkit.Python(t), append([]string{"-c", script}, args...)...)
}

// Says waits until a command ends with a code and prints all texts.
func Says(t *testing.T, code int, texts []string, args ...string) {
	t.Helper()
	testkit.Eventually(t, testkit.Timeout, func() error {
		out, stderr, got := Run(t, args...)
		for _, text := range texts {
			if got != code || !strings.Contains(out+stderr, text) {
				return fmt.Errorf("%v: exit %d, lacks %q: %s %s", args, got, text, out, stderr)
			}
		}
		return nil
	})
}
