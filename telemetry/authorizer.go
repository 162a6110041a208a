package telemetry

import (
	"sync/atomic"
	"time"
)

// Verdict is what an authorizer or a rule said about a request.
type Verdict string

// The verdicts. Failed means that there was no answer, or none that can be used.
const (
	Allowed Verdict = "allowed"
	Refused Verdict = "refused"
	Failed  Verdict = "failed"
)

// AuthorizerMetrics counts the answers of one authorizer.
type AuthorizerMetrics struct {
	asked, kept map[Verdict]*atomic.Uint64
	seconds     *atomic.Uint64
}

// Authorizer returns the handle of an authorizer.
func (m *Metrics) Authorizer(name string) *AuthorizerMetrics {
	h := &AuthorizerMetrics{asked: map[Verdict]*atomic.Uint64{}, kept: map[Verdict]*atomic.Uint64{}}
	for _, v := range []Verdict{Allowed, Refused, Failed} {
		h.asked[v] = m.counter("sluice_authorizer_answers_total", name, string(v), "service")
		if v != Failed {
			h.kept[v] = m.counter("sluice_authorizer_answers_total", name, string(v), "cache")
		}
	}
	h.seconds = m.counter("sluice_authorizer_seconds_total", name)
	return h
}

// Asked counts a question to the authorizer.
func (m *AuthorizerMetrics) Asked(v Verdict, took time.Duration) {
	m.asked[v].Add(1)
	m.seconds.Add(uint64(max(took, 0)))
}

// Kept counts an answer from the cache.
func (m *AuthorizerMetrics) Kept(v Verdict) { m.kept[v].Add(1) }
