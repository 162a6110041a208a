//go:build integration

package test

import (
	"testing"
	"time"

	"sluice/internal/testkit"
	"sluice/internal/testkit/long"
)

// tooSlow reports a result that a slow machine can cause: a duration, a rate, or rejections for lack of a timely
// response. It fails the test only in a long run.
func tooSlow(t *testing.T, format string, args ...any) {
	t.Helper()
	if long.On() {
		t.Errorf(format, args...)
	} else {
		t.Logf("too slow for make long SUITE=timed: "+format, args...)
	}
}

// tooMany is [tooSlow] for requests that were rejected without need. On any machine, they must be under half of all.
func tooMany(t *testing.T, rejected, all int, format string, args ...any) {
	t.Helper()
	if 2*rejected >= all {
		t.Errorf(format, args...)
	} else {
		tooSlow(t, format, args...)
	}
}

// timeLimit returns how long to wait for an event that must happen, and that takes less than d on an idle machine.
func timeLimit(d time.Duration) time.Duration {
	if long.On() {
		return d
	}
	return testkit.Timeout
}

// waitsOutWindows marks a test that mostly waits for real windows and time-outs. Such tests run in parallel unless
// their times are checked.
func waitsOutWindows(t *testing.T) {
	if !long.On() {
		t.Parallel()
	}
}
