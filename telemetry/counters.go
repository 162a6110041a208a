package telemetry

import (
	"cmp"
	"strings"
	"sync/atomic"
	"time"
)

// seriesKey identifies one series.
type seriesKey struct {
	family string
	labels
}

// counter returns the counter of a family with these label values. One of seconds counts nanoseconds.
func (m *Metrics) counter(family string, values ...string) *atomic.Uint64 {
	k := seriesKey{family: family}
	copy(k.labels[:], values)
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.plain[k] == nil {
		m.plain[k] = new(atomic.Uint64)
	}
	return m.plain[k]
}

// counters are those of a family whose label values are not known before.
type counters = bounded[labels, atomic.Uint64]

// labels are the values of a family's labels, in their order.
type labels [3]string

// counters returns the counters of a family, of which there are at most limit.
func (m *Metrics) counters(name string, limit int) *counters {
	overflow := labels{}
	for i := range familyOf(name).Labels {
		overflow[i] = other
	}
	return newBounded(limit, overflow, m.capped(name), func(values labels) *atomic.Uint64 {
		return m.counter(name, values[:]...)
	})
}

// capped returns the counter of lookups over the cap of family. The series exists from the start, because an
// alert on its increase needs the zero.
func (m *Metrics) capped(family string) *atomic.Uint64 {
	return m.counter("sluice_series_capped_total", family)
}

// timingSeconds has the buckets for waits within one network.
var timingSeconds = newBuckets(1e9, .0005, .001, .002, .005, .01, .02, .05, .1, .2, .5, 1, 2.5)

// Timing returns a function that records durations in a histogram without labels, for other packages.
func (m *Metrics) Timing(name string) func(time.Duration) {
	if f := familyOf(name); f.Type != typeHistogram || len(f.Labels) > 0 {
		panic("BUG: telemetry: " + name + " is not a histogram without labels")
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	c := cmp.Or(m.timings[name], new(newCells(1, timingSeconds.slots())))
	m.timings[name] = c
	return func(d time.Duration) { timingSeconds.observe(c, 0, 0, int64(d)) }
}

// gatherCounters adds the plain counters and the timings.
func (m *Metrics) gatherCounters(s scrape) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for k, c := range m.plain {
		value := float64(c.Load())
		if strings.HasSuffix(k.family, "_seconds_total") {
			value /= 1e9
		}
		s.emit(k.family, value, k.labels[:len(familyOf(k.family).Labels)]...)
	}
	for name, c := range m.timings {
		s.add(name, sample{hist: timingSeconds.read(c, 0)})
	}
}
