package node

import "testing"

func TestTheCollectorsRoomFollowsTheProcessors(t *testing.T) {
	for _, c := range []struct {
		liveMiB          uint64
		processors, want int
	}{{0, 1, 400}, {8, 1, 200}, {32, 1, 100}, {32, 4, 200}, {32, 64, 400}, {128, 16, 200}, {1 << 20, 16, 100}} {
		if got := gcPercent(c.liveMiB<<20, c.processors); got != c.want {
			t.Errorf("%d MiB live on %d processors: %d %%, want %d", c.liveMiB, c.processors, got, c.want)
		}
	}
}
