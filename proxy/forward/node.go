package forward

import (
	"log/slog"
	"time"

	"sluice/telemetry"
)

// Node has the state that all exchanges of a process share. It outlives configurations.
type Node struct {
	metrics   *telemetry.Metrics
	log       *slog.Logger
	queueWait func(time.Duration) // records how long a request waited for its service

	mirrors *mirrors
}

// NewNode returns the state of a process. Its owner calls EndMirrors at the end.
func NewNode(metrics *telemetry.Metrics, log *slog.Logger) *Node {
	return &Node{
		metrics: metrics, log: log, queueWait: metrics.Timing("sluice_capacity_wait_seconds"),
		mirrors: newMirrors(),
	}
}
