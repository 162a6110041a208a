package quota

import (
	"fmt"
	"time"

	"sluice/proxy/reject"
	"sluice/telemetry"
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
func (r *Receipt) Enter() *reject.Rejection {
	if !r.limits.boundsConcurrency() || !r.isLimited() {
		return nil
	}
	r.collect()
	return r.countInFlight()
}

// countInFlight counts the request for each of its limits that bounds the requests in flight. When there are too many
// for one of them, the request is rejected, or in shadow mode set to be unlimited.
func (r *Receipt) countInFlight() *reject.Rejection {
	for i := range r.numCharges {
		l := r.charged[i].concurrent
		if l == nil {
			continue
		}
		if c := r.limits.node.inFlight.Take(r.charges[i].Key[0], l.most); c != nil {
			r.counted[r.numCounted] = c
			r.numCounted++
			continue
		}
		rec := r.record
		rec.Limit, rec.Remaining = l.name, 0
		rec.LimitKey = r.makerOf(i)
		rec.LimitResult, rec.Zone = telemetry.LimitRefuse, telemetry.ZoneRed
		if r.charges[i].Shadow {
			rec.LimitResult = telemetry.LimitShadow
			if r.isBypassed() {
				rec.LimitResult = telemetry.LimitBypass
			}
		}
		l.metrics.Decided(rec.LimitResult, rec.Zone)
		r.unlimited = r.charges[i].Shadow
		r.forgetCharges()
		r.Leave()
		if r.unlimited {
			return nil
		}
		return l.rejection
	}
	return nil
}

// Leave ends the request for the limits of requests in flight. It may be called more than once.
func (r *Receipt) Leave() {
	for i := range r.numCounted {
		r.counted[i].Release()
		r.counted[i] = nil
	}
	r.numCounted = 0
}
