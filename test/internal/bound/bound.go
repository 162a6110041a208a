// Package bound has the bounds on time of the tests in test/timed and test/drills. Only a long run enforces them,
// because a slow or busy machine can exceed each. make long SUITE=timed is such a run, and runs alone.
package bound

import (
	"testing"
	"time"

	"sluice/internal/testkit"
	"sluice/internal/testkit/long"
)

// TooSlow reports a result that a slow machine can cause: a duration, a rate, or rejections for lack of a timely
// response. It fails the test only in a long run.
func TooSlow(t *testing.T, format string, args ...any) {
	t.Helper()
	if long.On() {
		t.Errorf(format, args...)
	} else {
		t.Logf("too slow for make long SUITE=timed: "+format, args...)
	}
}

// TooMany is [TooSlow] for requests that were rejected without need. On any machine, they must be under half of all.
func TooMany(t *testing.T, rejected, all int, format string, args ...any) {
	t.Helper()
	if 2*rejected >= all {
		t.Errorf(format, args...)
	} else {
		TooSlow(t, format, args...)
	}
}

// Wait returns how long to wait for an event that must happen, and that takes less than d on an idle machine.
func Wait(d time.Duration) time.Duration {
	if long.On() {
		return d
	}
	return testkit.Timeout
}

// WaitsOutWindows marks a test that mostly waits for real windows and time-outs. Such tests run in parallel unless
// their times are checked.
func WaitsOutWindows(t *testing.T) {
	if !long.On() {
		t.Parallel()
	}
}
