package quota

import (
	"fmt"
	"slices"
	"time"

	"sluice/proxy/reject"
	"sluice/telemetry"
	"sluice/tenant/plan"
)

// concurrencyLimit bounds how many requests that a limit counts together may be in flight.
type concurrencyLimit struct {
	most      int64
	name      string // in logs and metrics
	metrics   *telemetry.LimitMetrics
	rejection *reject.Rejection
}

// concurrentSuffix is added to the name of a limit to name its bound of requests in flight.
const concurrentSuffix = "-concurrent"

func (n *Node) compileConcurrency(id string, most int64) *concurrencyLimit {
	detail := fmt.Sprintf("The limit %s allows %d requests at once, and as many are in flight; "+
		"try again when one has ended.", id, most)
	if most == 1 {
		detail = "The limit " + id + " allows one request at a time, and one is in flight; try again when it has ended."
	}
	return &concurrencyLimit{
		most: most, name: id + concurrentSuffix, metrics: n.Metrics.Limit(id + concurrentSuffix),
		rejection: &reject.Rejection{Code: reject.Concurrency, Retry: time.Second, Detail: detail},
	}
}

// Enter counts the request among those in flight, until Leave.
func (a *Admission) Enter() *reject.Rejection {
	if !a.request.limits.boundsConcurrency() || !a.request.hasQuotas() || a.unlimited {
		return nil
	}
	a.transaction.list()
	return a.countInFlight()
}

// countInFlight counts the request for each of its limits that bounds the requests in flight. When there are too many
// for one of them, the request is rejected, or set to be unlimited if that limit is lifted.
func (a *Admission) countInFlight() *reject.Rejection {
	req := &a.request
	for i := range a.transaction.lines {
		line := &a.transaction.lines[i]
		l := line.limit.concurrent
		if l == nil {
			continue
		}
		if c := req.limits.node.inFlight.Take(line.charge.Key[0], l.most); c != nil {
			a.inFlight = append(a.inFlight, c)
			continue
		}
		req.recordResult(l.name, l.metrics, req.resultIfOver(), telemetry.ZoneRed)
		req.record.Remaining, req.record.LimitKey = 0, req.makerOf(line)
		a.unlimited = line.lifted
		req.overShared = !line.lifted && line.limit.By == plan.ByRoute
		a.clear()
		a.Leave()
		if a.unlimited {
			return nil
		}
		return l.rejection
	}
	return nil
}

// Leave ends the request for the limits of requests in flight. It may be called more than once.
func (a *Admission) Leave() {
	for _, c := range a.inFlight {
		c.Release()
	}
	a.inFlight = slices.Delete(a.inFlight, 0, len(a.inFlight))
}
