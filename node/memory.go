package node

import (
	"context"
	"log/slog"
	"os"
	"runtime/debug"
	"runtime/metrics"
	"time"

	"sluice/internal/resources"
	"sluice/telemetry"
)

// The garbage collector runs when the heap has grown by a percentage of the live heap. A gateway's live
// heap is small (tens of MiB) and its garbage short-lived, so the default of 100 would run the collector
// many times a second. With 400, the process uses more memory, which nodes usually have. With the policies
// of 100,000 tenants, the live heap is a quarter of a GiB, and 400 would add a whole GiB. So the percentage
// decreases, down to the default, when the garbage would exceed gcHeadroom. Near the memory limit, the
// collector runs as often as necessary in any case.
const (
	maxGCPercent = 400
	minGCPercent = 100
	gcHeadroom   = 256 << 20 // bytes of garbage between two collections, while the percentage is between its limits
	memoryShare  = 0.8
)

// heapInterval is how often the percentage is adjusted.
const heapInterval = 5 * time.Second

// gcPercent returns the percentage for a live heap of that many bytes.
func gcPercent(live uint64) int {
	return int(min(maxGCPercent, max(minGCPercent, gcHeadroom*100/max(live, 1))))
}

// followHeap adjusts the garbage collector to the live heap until ctx ends. It does nothing when the
// operator has set GOGC.
func followHeap(ctx context.Context) error {
	if os.Getenv("GOGC") != "" {
		return nil
	}
	tick := time.NewTicker(heapInterval)
	defer tick.Stop()
	live := []metrics.Sample{{Name: "/gc/heap/live:bytes"}}
	for set := maxGCPercent; ; {
		select {
		case <-ctx.Done():
			return nil
		case <-tick.C:
		}
		metrics.Read(live)
		// Each change stops the world, so ignore small differences.
		if want := gcPercent(live[0].Value.Uint64()); want < set-set/10 || want > set+set/10 {
			debug.SetGCPercent(want)
			set = want
		}
	}
}

// tuneMemory sets the garbage collector's parameters for the machine or container, unless the operator has
// set GOGC and GOMEMLIMIT.
func tuneMemory(log *slog.Logger) {
	if os.Getenv("GOGC") == "" {
		debug.SetGCPercent(maxGCPercent)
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
