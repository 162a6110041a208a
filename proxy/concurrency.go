package proxy

import (
	"fmt"
	"time"

	"sluice/telemetry"
)

// concurrencyLimit bounds how many requests that a limit counts together may be in flight.
type concurrencyLimit struct {
	most    int64
	name    string // in logs and metrics
	metrics *telemetry.LimitMetrics
	refusal *refusal
}

// concurrentSuffix is added to the name of a limit to name its bound of requests in flight.
const concurrentSuffix = "-concurrent"

func (c *compiler) compileConcurrency(id string, most int64) *concurrencyLimit {
	c.out.concurrent = true
	detail := fmt.Sprintf("The limit %s allows %d requests at once, and as many are in flight; try again when one has ended.", id, most)
	if most == 1 {
		detail = fmt.Sprintf("The limit %s allows one request at a time, and one is in flight; try again when it has ended.", id)
	}
	return &concurrencyLimit{
		most: most, name: id + concurrentSuffix, metrics: c.g.deps.Metrics.Limit(id + concurrentSuffix),
		refusal: &refusal{code: codeConcurrency, retry: time.Second, detail: detail},
	}
}

// limitInFlight counts the request among those in flight, and takes a place for it at a service that has a capacity.
// Streams count until their response begins.
func (g *Gateway) limitInFlight(req *request) *refusal {
	if req.snapshot.concurrent && !req.preflight && !req.isExempt() && !req.unlimited {
		g.collectCharges(req)
		if ref := g.countInFlight(req); ref != nil {
			return ref
		}
	}
	if req.route.direct != nil || req.service.places == nil { // a route that answers itself may have no service
		return nil
	}
	return g.enterService(req)
}

// countInFlight counts the request for each of its limits that bounds the requests in flight. When there are too many
// for one of them, the request is refused, or in shadow mode set to be unlimited.
func (g *Gateway) countInFlight(req *request) *refusal {
	for i := range req.numCharges {
		l := req.concurrencyOf(req.limits[i])
		if l == nil {
			continue
		}
		if c := g.inFlight.Take(req.charges[i].Key[0], l.most); c != nil {
			req.counted[req.numCounted] = c
			req.numCounted++
			continue
		}
		rec := &req.record
		rec.Limit, rec.Remaining = l.name, 0
		rec.LimitResult, rec.Zone = telemetry.LimitRefuse, telemetry.ZoneRed
		if req.charges[i].Shadow {
			rec.LimitResult = telemetry.LimitShadow
			if req.isBypassed() {
				rec.LimitResult = telemetry.LimitBypass
			}
		}
		l.metrics.Decided(rec.LimitResult, rec.Zone)
		req.unlimited = req.charges[i].Shadow
		req.forgetCharges()
		req.endInFlight()
		if req.unlimited {
			return nil
		}
		return l.refusal
	}
	return nil
}

// concurrencyOf returns the bound of requests in flight that belongs to the limit p. When a tenant has a limit of its
// own without one, that of its tier applies, because it protects the others.
func (req *request) concurrencyOf(p *rateLimit) *concurrencyLimit {
	if p.concurrent == nil && p.name == tenantLimitName {
		return req.tier.rateLimit.concurrent
	}
	return p.concurrent
}

// forgetCharges makes a later stage, or the response's header, collect the charges again.
func (req *request) forgetCharges() { req.numCharges, req.limitsKnown = 0, false }

// endInFlight ends what limitInFlight has counted, and gives the place at the service to the next request. It may be
// called more than once.
func (req *request) endInFlight() {
	for i := range req.numCounted {
		req.counted[i].Release()
		req.counted[i] = nil
	}
	req.numCounted = 0
	if req.place != nil {
		req.leaveReplica()
		req.service.places.Leave(req.place)
		req.place = nil
	}
}

// endInFlightEarly is endInFlight before the response is sent, if the service has finished or the response is a stream. So
// a client that reads slowly holds no place, and one that has its response can send the next request at once.
func (req *request) endInFlightEarly() {
	if req.numCounted == 0 && req.place == nil {
		return
	}
	if kind, _ := streamKind(req.in.Header); kind != "" || req.in.Arrived() {
		req.endInFlight()
	}
}
