// Package long marks the tests that go test -short leaves out, so that make check is quick and needs only Go. make test
// runs all of them.
package long

import "testing"

// Test skips a test that takes more than a moment.
func Test(t testing.TB) {
	t.Helper()
	if testing.Short() {
		t.Skip("it takes too long for -short")
	}
}

// Needs skips a test that runs another program. Without -short, a missing program fails the test.
func Needs(t testing.TB, program string) {
	t.Helper()
	if testing.Short() {
		t.Skipf("it needs %s, and -short needs only Go", program)
	}
}
