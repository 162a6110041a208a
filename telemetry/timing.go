package telemetry

import (
	"time"
)

// timingBounds are the bounds for waits within one network, in seconds.
var timingBounds = []float64{.0005, .001, .002, .005, .01, .02, .05, .1, .2, .5, 1, 2.5}

// Timing returns a function that records durations in a histogram without labels, for other packages. Use it
// only for rare events, since it takes a lock that all cores share. It panics when [Families] has no such
// histogram.
func (m *Metrics) Timing(name string) func(time.Duration) {
	f, ok := family(name)
	if !ok || f.Type != typeHistogram || len(f.Labels) > 0 {
		panic("BUG: telemetry: " + name + " is not a histogram without labels")
	}
	h := m.set.GetOrCreatePrometheusHistogramExt(name, timingBounds)
	return func(d time.Duration) { h.Update(d.Seconds()) }
}
