package telemetry

import "sync/atomic"

// MirrorResult says what became of the copy of a request.
type MirrorResult string

// The results of copies.
const (
	MirrorAnswered   MirrorResult = "answered"
	MirrorFailed     MirrorResult = "failed"
	MirrorBusy       MirrorResult = "busy"
	MirrorTooLarge   MirrorResult = "too_large"
	MirrorIncomplete MirrorResult = "incomplete"
)

// MirrorMetrics counts the copies for one service.
type MirrorMetrics struct {
	counters map[MirrorResult]*atomic.Uint64
}

// Mirror returns the handle of a service that gets copies of requests.
func (m *Metrics) Mirror(service string) *MirrorMetrics {
	h := &MirrorMetrics{make(map[MirrorResult]*atomic.Uint64)}
	for _, r := range []MirrorResult{MirrorAnswered, MirrorFailed, MirrorBusy, MirrorTooLarge, MirrorIncomplete} {
		h.counters[r] = m.counter("sluice_mirror_requests_total", m.Service(service).name, string(r))
	}
	return h
}

// Count counts a copy.
func (m *MirrorMetrics) Count(r MirrorResult) { m.counters[r].Add(1) }
