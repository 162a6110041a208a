package split

import "testing"

// All nodes, and all versions of the gateway, must choose the same service for a caller.
func TestALotIsTheSameEverywhere(t *testing.T) {
	if got := lot("items-next", "acme"); got != 0.8898523804584518 {
		t.Errorf("%v", got)
	}
}
