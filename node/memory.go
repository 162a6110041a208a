package node

import (
	"context"
	"log/slog"
	"math"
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
// large machine as on a small one. A large live heap gets Go's default, so it is not collected more often than
// elsewhere. Near the memory limit, the collector runs as often as necessary in any case.
//
// With little garbage, the percentage falls to a quarter of that. A collection takes up to 1.5 ms for each live MiB, and
// delays the requests of that time. With one percent for each garbagePerPercent, that is about 0.5 % of the time, so it
// does not decide the 99th percentile.
const (
	maxGCPercent = 400
	minGCPercent = 100
	gcHeadroom   = 20 << 20 // bytes of garbage between two collections, while the percentage is between its limits
	memoryShare  = 0.8

	garbagePerPercent = 32 << 10 // bytes in a heapInterval
)

// heapInterval is how often the percentage is adjusted.
const heapInterval = time.Second

// gcPercent returns the percentage for the bytes of the live heap, and of the garbage in a heapInterval.
func gcPercent(live, garbage uint64, processors int) int {
	most := min(maxGCPercent, max(minGCPercent, gcHeadroom*uint64(processors)*100/max(live, 1)))
	return int(min(most, max(most/4, garbage/garbagePerPercent)))
}

// followHeap adjusts the garbage collector to the heap until ctx ends. It does nothing when the
// operator has set GOGC.
func followHeap(ctx context.Context) error {
	if os.Getenv("GOGC") != "" {
		return nil
	}
	tick, collected := time.NewTicker(heapInterval), wait.NewSignal()
	defer tick.Stop()
	sendAfterCollection(collected)
	heap, set := []metrics.Sample{{Name: "/gc/heap/live:bytes"}, {Name: "/gc/heap/allocs:bytes"}}, maxGCPercent
	adjust := func(garbage uint64) {
		want := gcPercent(heap[0].Value.Uint64(), garbage, runtime.GOMAXPROCS(0))
		if want < set-set/10 || want > set+set/10 { // each change stops the world, so ignore small differences
			debug.SetGCPercent(want)
			set = want
		}
	}
	metrics.Read(heap)
	var garbage uint64 // rises at once and falls slowly, for load that comes in bursts
	for collections := 0; ; {
		select {
		case <-ctx.Done():
			return nil
		case <-collected:
			sendAfterCollection(collected)
			collections++
			if collections == 2 { // a burst has begun; it gets all room until it is measured
				adjust(math.MaxUint64)
			}
		case <-tick.C:
			before := heap[1].Value.Uint64()
			metrics.Read(heap)
			garbage, collections = max(heap[1].Value.Uint64()-before, garbage-garbage/16), 0
			adjust(garbage)
		}
	}
}

// sendAfterCollection sends a signal once, after the next collection.
func sendAfterCollection(s wait.Signal) {
	runtime.AddCleanup(new(*byte), wait.Signal.Send, s) // a pointer, because small values without one share a block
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
