package node

import (
	"runtime"
	"testing"

	"sluice/internal/wait"
)

func TestTheCollectorsRoomFollowsTheProcessors(t *testing.T) {
	for _, c := range []struct {
		liveMiB          uint64
		processors, want int
	}{{0, 1, 400}, {10, 1, 200}, {32, 1, 100}, {40, 4, 200}, {32, 64, 400}, {160, 16, 200}, {1 << 20, 16, 100}} {
		if got := gcPercent(c.liveMiB<<20, 1<<30, c.processors); got != c.want {
			t.Errorf("%d MiB live on %d processors: %d %%, want %d", c.liveMiB, c.processors, got, c.want)
		}
	}
}

func TestLittleGarbageGetsAQuarterOfTheRoom(t *testing.T) {
	for _, c := range []struct {
		liveMiB, garbageKiB uint64
		want                int
	}{{32, 0, 25}, {32, 1536, 48}, {32, 2560, 80}, {32, 3328, 100}, {10, 1536, 50}, {10, 5120, 160}, {1, 0, 100}} {
		if got := gcPercent(c.liveMiB<<20, c.garbageKiB<<10, 1); got != c.want {
			t.Errorf("%d MiB live, %d KiB of garbage: %d %%, want %d", c.liveMiB, c.garbageKiB, got, c.want)
		}
	}
}

func TestASignalFollowsACollection(t *testing.T) {
	collected := wait.NewSignal()
	sendAfterCollection(collected)
	runtime.GC()
	<-collected
}
