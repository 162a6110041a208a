package limits

import (
	"testing"

	"sluice/test/internal/bound"
	"sluice/test/internal/drill"
)

// TestDrillsRefuseNobodyBelowTheQuota tests the mode available with one fault. test/drills has the others.
func TestDrillsRefuseNobodyBelowTheQuota(t *testing.T) {
	bound.WaitsOutWindows(t)
	t.Run("two nodes are replaced by new names", func(t *testing.T) {
		t.Parallel()
		drill.Availability{Nodes: 2, Fault: drill.ReplaceAll}.Play(t)
	})
}
