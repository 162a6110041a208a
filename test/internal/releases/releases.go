// Package releases runs tests beside released versions, and compares what two versions report.
package releases

import (
	"slices"
	"testing"

	"sluice/internal/testkit"
	"sluice/internal/testkit/long"
)

// The indexes in [testkit.Releases] of the releases 0.1 to 0.6.
const (
	V01 = iota
	V02
	V03
	V04
	V05
	V06
)

// Beside runs a test of two versions with the binary of the last release. A long run also uses the release
// before that one, and an older release: the one that differs most in what the test is about.
func Beside(t *testing.T, older int, test func(t *testing.T, release int, binary string)) {
	list := []int{len(testkit.Releases) - 1}
	if long.On() {
		list = append(list, len(testkit.Releases)-2, older)
	}
	for _, release := range slices.Compact(list) {
		t.Run(testkit.Releases[release], func(t *testing.T) {
			t.Parallel()
			test(t, release, testkit.Released(t, testkit.Releases[release]))
		})
	}
}
