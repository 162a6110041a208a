// Package long says how long tests run. There are three lengths:
//
//   - go test -short leaves out the tests that call [Test] or [Needs], so that make test is quick and needs only Go.
//   - go test runs them, and each generator plays a few cases that are always the same. This is a short run.
//   - With the variable [Env], tests have their full [Size], and generators play new [Seeds] until their time is up.
//     This is a long run.
package long

import (
	"errors"
	"os/exec"
	"testing"
)

// Test skips a test that takes more than a moment.
func Test(t testing.TB) {
	t.Helper()
	if testing.Short() {
		t.Skip("it takes too long for -short")
	}
}

// Needs skips a test that runs another program. Without -short, it fails the test if that program is not in PATH.
func Needs(t testing.TB, program string) {
	t.Helper()
	if testing.Short() {
		t.Skipf("it needs %s, and -short needs only Go", program)
	}
	if _, err := exec.LookPath(program); errors.Is(err, exec.ErrNotFound) {
		Missing(t, program)
	}
}

// Missing fails a test because a program is not installed.
func Missing(t testing.TB, program string) {
	t.Helper()
	t.Fatalf("This test needs %s: .ci/run prepare installs it, and make test needs only Go.", program)
}
