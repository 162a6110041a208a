package drills

import (
	"testing"
	"time"

	"sluice/internal/testkit/long"
)

// allDrills is about how long the drills of this package take, three at a time.
const allDrills = 40 * time.Minute

// choose skips a drill unless the seed of a long run has chosen it.
func choose(t *testing.T) {
	t.Helper()
	long.Only(t, "drills")
	long.Sample(t, allDrills)
}
