package limiter

import (
	"testing"

	"sluice/internal/testkit/long"
	"sluice/internal/testkit/race"
)

// The share needs so many windows that the race detector would take too long.
func TestAlmostAsMuchIsAdmittedAsByAnExactLog(t *testing.T) {
	long.Test(t)
	race.Skip(t)
	for _, w := range workloads() {
		t.Run(w.name, func(t *testing.T) {
			if share := w.play(t); share < w.atLeast {
				t.Errorf("admitted %.4f of what an exact log admits, want at least %v", share, w.atLeast)
			}
		})
	}
}
