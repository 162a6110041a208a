package telemetry

import (
	"sync/atomic"
	"time"
)

// Verdict is what an authorizer or a rule said about a request.
type Verdict string

// The verdicts. Failed means that there was no response, or none that can be used.
const (
	Allowed Verdict = "allowed"
	Refused Verdict = "refused"
	Failed  Verdict = "failed"
)

// AuthorizerMetrics counts the responses of one authorizer.
type AuthorizerMetrics struct {
	fromService, fromCache map[Verdict]*atomic.Uint64
	seconds                *atomic.Uint64
}

// Authorizer returns the handle of an authorizer.
func (m *Metrics) Authorizer(name string) *AuthorizerMetrics {
	h := &AuthorizerMetrics{fromService: map[Verdict]*atomic.Uint64{}, fromCache: map[Verdict]*atomic.Uint64{}}
	for _, v := range []Verdict{Allowed, Refused, Failed} {
		h.fromService[v] = m.counter("sluice_authorizer_answers_total", name, string(v), "service")
		if v != Failed {
			h.fromCache[v] = m.counter("sluice_authorizer_answers_total", name, string(v), "cache")
		}
	}
	h.seconds = m.counter("sluice_authorizer_seconds_total", name)
	return h
}

// Requested counts a request to the authorizer.
func (m *AuthorizerMetrics) Requested(v Verdict, took time.Duration) {
	m.fromService[v].Add(1)
	m.seconds.Add(uint64(max(took, 0)))
}

// CacheHit counts a response from the cache.
func (m *AuthorizerMetrics) CacheHit(v Verdict) { m.fromCache[v].Add(1) }
