package node

import (
	"context"
	"os"
	"runtime/debug"
	"runtime/metrics"
	"testing"
	"testing/synctest"

	"sluice/internal/memory"
	"sluice/internal/resources"
)

// useDefaultCollector gives the garbage collector its default pace, and restores its settings after the test.
func useDefaultCollector(t *testing.T) {
	percent, limit := debug.SetGCPercent(100), memory.Limit()
	t.Cleanup(func() {
		debug.SetGCPercent(percent)
		debug.SetMemoryLimit(limit)
	})
}

func wantGCPercent(t *testing.T, when string, want uint64) {
	t.Helper()
	sample := []metrics.Sample{{Name: "/gc/gogc:percent"}}
	metrics.Read(sample)
	if got := sample[0].Value.Uint64(); got != want {
		t.Errorf("%s, GOGC is %d, want %d", when, got, want)
	}
}

// The test's process stands for both processes of the upgrade.
func TestAnUpgradeKeepsGarbageSmallIfTwoProcessesExceedGOMEMLIMIT(t *testing.T) {
	useDefaultCollector(t)
	for processesThatFit, want := range map[int64]uint64{1: 10, 20: 100} {
		synctest.Test(t, func(t *testing.T) {
			debug.FreeOSMemory()
			used, _ := resources.MemoryUsed()
			l := memoryLimit{hard: 1 << 40, soft: processesThatFit * int64(used)}

			undo := l.makeRoom()
			wantGCPercent(t, "before the new process starts", want)
			undo()
			wantGCPercent(t, "after a failed upgrade", 100)

			ctx, cancel := context.WithCancel(t.Context())
			go l.shareWith(ctx, os.Getpid(), func(err error) { t.Errorf("the upgrade is declined: %v", err) })
			synctest.Sleep(2 * sharePoll)
			wantGCPercent(t, "beside the other process", want)
			if got := memory.Limit(); got != l.soft {
				t.Errorf("load shedding follows a limit of %d bytes, want %d", got, l.soft)
			}
			cancel()
			synctest.Wait()
			wantGCPercent(t, "after the upgrade", 100)
		})
	}
}

func TestTheCollectorGetsItsPaceBackAfterTheLastUpgrade(t *testing.T) {
	useDefaultCollector(t)
	var first, second gcHold
	first.set(true)
	second.set(true)
	first.set(false)
	wantGCPercent(t, "during the second upgrade", 10)
	second.set(false)
	wantGCPercent(t, "after both", 100)

	first.set(true)
	debug.SetGCPercent(50)
	first.set(false)
	wantGCPercent(t, "after another component has set it", 50)
}
