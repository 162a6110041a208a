package quota

import (
	"math/bits"
	"testing"
)

// Each call waits for the authority, and holds up a response.
func TestANodeThatStopsCollectsTheRestOfALimitInFewCalls(t *testing.T) {
	const wanted = 20_000
	mostCalls := 3 * bits.Len(wanted)
	for free := range int64(wanted + 2) {
		left, calls := free, 0
		steps := collect(wanted, func(most int64) int64 {
			calls++
			if most > left {
				most = min(1, left)
			}
			left -= most
			return most
		})
		if want := min(free, wanted); steps != want || calls > mostCalls {
			t.Fatalf("%d steps in %d calls, want %d in at most %d", steps, calls, want, mostCalls)
		}
	}
}
