package testkit

import "testing"

// Each pool stands for a test binary. Two random choices of so many ports would have about 20 in common.
func TestPoolsShareNoPort(t *testing.T) {
	given := map[string]bool{}
	for range 2 {
		var pool portPool
		t.Cleanup(func() {
			for _, mark := range pool.marks {
				mark.Close()
			}
		})
		for range 500 {
			addr, ok := pool.take()
			if !ok || given[addr] {
				t.Fatalf("after %d addresses: got %q, want a new one", len(given), addr)
			}
			given[addr] = true
		}
	}
}
