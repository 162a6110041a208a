package node

import (
	"log/slog"
	"os"
	"runtime/debug"

	"sluice/internal/resources"
	"sluice/telemetry"
)

// memoryShare is the part of the machine's or the container's memory that Go's runtime may use. The rest is for the
// pages of the program, SQLite and the kernel's socket buffers.
const memoryShare = 0.8

// limitMemory makes the garbage collector run as often as necessary near the memory limit, unless the operator has set
// GOMEMLIMIT.
func limitMemory(log *slog.Logger) {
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
