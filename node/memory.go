package node

import (
	"fmt"
	"log/slog"
	"os"
	"runtime/debug"
	"time"

	"sluice/internal/humanize"
	"sluice/internal/memory"
	"sluice/internal/resources"
	"sluice/telemetry"
)

// memoryShare is the part of the machine's or the container's memory that Go's runtime may use. The rest is for the
// pages of the program, SQLite and the kernel's socket buffers.
const memoryShare = 0.8

// limitMemory makes the garbage collector run as often as necessary near the memory limit, unless the operator has set
// GOMEMLIMIT. GOGC keeps its default: a request leaves so little garbage that adjusting it gains nothing.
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

func (a *app) collectMemory(emit telemetry.Emit) {
	s := a.gateway.Memory().Stats()
	emit("sluice_memory_limit_bytes", float64(memory.Limit()))
	emit("sluice_memory_live_bytes", float64(s.LiveBytes))
	emit("sluice_memory_shedding", number(s.Shedding))
	emit("sluice_memory_shed_requests_total", float64(s.Shed))
	emit("sluice_request_memory_bytes", float64(s.UsedBytes))
	emit("sluice_request_memory_limit_bytes", float64(s.SizeBytes))
	for use, n := range s.Denied {
		emit("sluice_request_memory_denied_total", float64(n), use)
	}
}

// overloadReportTime is how long requests that lacked memory are reported. Load shedding comes and goes within seconds,
// and the alert must see it.
const overloadReportTime = 5 * time.Minute

// overloadWatch records when requests have last lacked memory.
type overloadWatch struct {
	shed, denied     uint64 // at the last check
	shedAt, deniedAt time.Time
}

// update returns why requests have lately got 503 for lack of memory, or nil.
func (w *overloadWatch) update(s memory.Stats, now time.Time) error {
	if s.Shedding || s.Shed > w.shed {
		w.shed, w.shedAt = s.Shed, now
	}
	if denied := s.Denied["required"]; denied > w.denied {
		w.denied, w.deniedAt = denied, now
	}
	switch {
	case now.Sub(w.shedAt) < overloadReportTime:
		return fmt.Errorf("the node sheds load near its memory limit of %s: %d requests got 503, the last at %s",
			humanize.Bytes(float64(memory.Limit())), w.shed, w.shedAt.Format(time.TimeOnly))
	case now.Sub(w.deniedAt) < overloadReportTime:
		return fmt.Errorf("%d bodies found no room in the %s of node.request_memory, the last at %s",
			w.denied, humanize.Bytes(float64(s.SizeBytes)), w.deniedAt.Format(time.TimeOnly))
	}
	return nil
}
