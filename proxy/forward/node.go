package forward

import (
	"context"
	"log/slog"
	"sync"
	"time"

	"sluice/telemetry"
)

// Node has the state that all exchanges of a process share. It outlives configurations.
type Node struct {
	metrics   *telemetry.Metrics
	log       *slog.Logger
	queueWait func(time.Duration) // records how long a request waited for its service
	abandoned abandonedCalls

	queuesOpen  context.Context // ends when no request may wait for a slot of its tenant any more
	closeQueues context.CancelFunc

	copies       sync.WaitGroup // on their way to mirrors; they outlive their requests
	copyContext  context.Context
	cancelCopies context.CancelFunc
}

// NewNode returns the state of a process. Its owner calls EndMirrors and EndAbandoned at the end.
func NewNode(metrics *telemetry.Metrics, log *slog.Logger) *Node {
	n := &Node{metrics: metrics, log: log, queueWait: metrics.Timing("sluice_capacity_wait_seconds")}
	n.copyContext, n.cancelCopies = context.WithCancel(context.Background())
	n.queuesOpen, n.closeQueues = context.WithCancel(context.Background())
	return n
}
