package race

import "testing"

// Skip skips a test that the race detector would disturb or slow down. make test-all runs it without the detector.
func Skip(t testing.TB) {
	t.Helper()
	if Enabled {
		t.Skip("it runs without the race detector")
	}
}
