package prefetch

import "testing"

// Callers pass what they have, and their values stay on the stack.
func TestAHintNeitherFaultsNorAllocates(t *testing.T) {
	allocations := testing.AllocsPerRun(10, func() {
		var local [300]byte
		Value(&local)
		Value[[300]byte](nil)
		Slice(local[:0], 1000)
		Slice([]string(nil), 8)
		Stack(1<<20, 1<<20)
	})
	if allocations != 0 {
		t.Errorf("%v allocations, want none", allocations)
	}
}
