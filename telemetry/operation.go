package telemetry

import (
	"sync/atomic"

	"sluice/telemetry/series"
)

// maxInvalid bounds the series of requests that do not match their service's OpenAPI document.
const maxInvalid = 5000

type operationKey struct{ service, operation string }

// OperationMetrics counts the requests of one operation of a service's OpenAPI document. An operation has
// fewer requests than a route, and a request costs three additions, so the counters have no stripes.
type OperationMetrics struct {
	key      operationKey
	requests [6]atomic.Uint64 // by class
	nanos    atomic.Uint64
	failed   atomic.Uint64                 // of the requests with 2xx, since the last collection
	latency  [series.Buckets]atomic.Uint64 // since the last collection
	read     [6]uint64                     // what is already in the live series; used only by the collecting goroutine
}

// Observe counts a request.
func (o *OperationMetrics) Observe(r *Observation) {
	o.latency[series.Index(r.Duration)].Add(1) // first, so that no collection has a request without its duration
	o.requests[r.class()].Add(1)
	if r.failedWith2xx() {
		o.failed.Add(1)
	}
	o.nanos.Add(uint64(max(0, r.Duration)))
}

func (m *Metrics) newOperations(limit int) {
	m.operations = newBounded(limit, operationKey{other, other}, m.capped("sluice_operation_requests_total"),
		func(k operationKey) *OperationMetrics { return &OperationMetrics{key: k} })
	m.invalid = m.counters("sluice_validation_requests_total", maxInvalid)
}

// Operation returns the handle of an operation. Its name comes from the service's document, never from a
// client's path.
func (m *Metrics) Operation(service, operation string) *OperationMetrics {
	return m.operations.get(operationKey{labelText(service), labelText(operation)})
}

// Invalid counts a request that does not match its service's document.
func (m *Metrics) Invalid(service, operation, action string) {
	m.invalid.get(labels{labelText(service), labelText(operation), action}).Add(1)
}

// collect adds the new counts to the series, as those of the second t.
func (o *OperationMetrics) collect(t int64, to *series.Store) {
	var p series.Point
	for i := range o.read {
		now := o.requests[i].Load()
		p.Classes[i] = now - o.read[i]
		o.read[i] = now
	}
	failed := min(o.failed.Load(), p.Classes[series.Class2xx])
	o.failed.Add(-failed)
	p.Classes[series.Class2xx] -= failed
	p.Classes[series.Class5xx] += failed
	if p.Requests() > 0 {
		for i := range p.Latency {
			p.Latency[i] = o.latency[i].Swap(0)
		}
		to.Add(t, series.Key{Kind: series.Operation, Name: series.Joined(o.key.service, o.key.operation)}, &p)
	}
}
