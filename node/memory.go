package node

import (
	"context"
	"log/slog"
	"os"
	"runtime"
	"runtime/debug"
	"runtime/metrics"
	"time"

	"sluice/internal/resources"
	"sluice/internal/wait"
	"sluice/telemetry"
)

// The garbage collector runs when the heap has grown by a percentage of the live heap. Garbage comes at a rate that
// grows with the processors, so each processor gets gcHeadroom for it: the collector then runs about as often on a
// large machine as on a small one. The percentage is never below Go's default, so a large live heap is not collected
// more often than elsewhere. Near the memory limit, the collector runs as often as necessary in any case.
const (
	maxGCPercent = 400
	minGCPercent = 100
	gcHeadroom   = 16 << 20 // bytes of garbage between two collections, while the percentage is between its limits
	memoryShare  = 0.8
)

// heapInterval is how often the percentage is adjusted.
const heapInterval = time.Second

// gcPercent returns the percentage for a live heap of that many bytes.
func gcPercent(live uint64, processors int) int {
	return int(min(maxGCPercent, max(minGCPercent, gcHeadroom*uint64(processors)*100/max(live, 1))))
}

// followHeap adjusts the garbage collector to the live heap until ctx ends. It does nothing when the
// operator has set GOGC.
func followHeap(ctx context.Context) error {
	if os.Getenv("GOGC") != "" {
		return nil
	}
	live, set := []metrics.Sample{{Name: "/gc/heap/live:bytes"}}, maxGCPercent
	for range wait.Ticks(ctx, heapInterval) {
		metrics.Read(live)
		// Each change stops the world, so ignore small differences.
		if want := gcPercent(live[0].Value.Uint64(), runtime.GOMAXPROCS(0)); want < set-set/10 || want > set+set/10 {
			debug.SetGCPercent(want)
			set = want
		}
	}
	return nil
}

// tuneMemory sets the garbage collector's parameters for the machine or container, unless the operator has
// set GOGC and GOMEMLIMIT.
func tuneMemory(log *slog.Logger) {
	if os.Getenv("GOGC") == "" {
		debug.SetGCPercent(maxGCPercent) // for a quick start; followHeap lowers it
	}
	if os.Getenv("GOMEMLIMIT") != "" {
		return
	}
	available, err := resources.MemoryLimit()
	if err != nil {
		log.Debug("memory limit not read", telemetry.KeyError, err)
	}
	if available > 0 {
		limit := int64(float64(available) * memoryShare)
		debug.SetMemoryLimit(limit)
		log.Debug("memory limit set", telemetry.KeyBytes, limit)
	}
}
