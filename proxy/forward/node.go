package forward

import (
	"log/slog"
	"time"

	"sluice/internal/allowance"
	"sluice/internal/resources"
	"sluice/telemetry"
)

// Node has the state that all exchanges of a process share. It outlives configurations.
type Node struct {
	KeptBytes    allowance.Counter // of the bodies that are kept for retries
	MaxKeptBytes int64             // constant once requests are served
	MirrorBytes  allowance.Counter // of the copies for mirrors, up to MaxMirrorBytes

	metrics   *telemetry.Metrics
	log       *slog.Logger
	queueWait func(time.Duration) // records how long a request waited for its service

	mirrors *mirrors
}

// NewNode returns the state of a process. Its owner calls EndMirrors at the end.
func NewNode(metrics *telemetry.Metrics, log *slog.Logger) *Node {
	return &Node{
		MaxKeptBytes: resources.Share(32, 64<<20), // 16 MiB in a container with 512 MiB
		metrics:      metrics, log: log, queueWait: metrics.Timing("sluice_capacity_wait_seconds"),
		mirrors: newMirrors(),
	}
}
