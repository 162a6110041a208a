package logapi

import (
	"time"

	"sluice/telemetry/segment"
	"sluice/telemetry/series"
)

// Percentiles has the latency of an operation's requests, in milliseconds.
type Percentiles struct {
	P50 float64 `json:"p50_ms,omitempty"`
	P95 float64 `json:"p95_ms,omitempty"`
	P99 float64 `json:"p99_ms,omitempty"`
}

// latencies has the durations of requests by their operation, in the encoding of the log. Sketches of several nodes
// can be merged, which percentiles cannot.
type latencies map[string]*series.Sketch

// observe counts the duration in a line of the access log.
func (l latencies) observe(operation, line []byte) {
	ms, ok := segment.Number(line, "duration_ms")
	if !ok || len(operation) == 0 {
		return
	}
	sketch := l[string(operation)]
	if sketch == nil {
		sketch = new(series.Sketch)
		l[string(operation)] = sketch
	}
	sketch[series.Index(time.Duration(ms*float64(time.Millisecond)))]++
}

func (l latencies) add(more latencies) {
	for operation, sketch := range more {
		if l[operation] == nil {
			l[operation] = new(series.Sketch)
		}
		l[operation].Merge(sketch)
	}
}

// keep drops all other operations, so that a node's result fits into a cluster message.
func (l latencies) keep(operations counts[string]) {
	for operation := range l {
		if operations[operation] == nil {
			delete(l, operation)
		}
	}
}

func (l latencies) percentiles(operation string) Percentiles {
	sketch := l[operation]
	if sketch == nil {
		return Percentiles{}
	}
	ms := func(q float64) float64 { return float64(sketch.Quantile(q).Microseconds()) / 1000 }
	return Percentiles{P50: ms(.5), P95: ms(.95), P99: ms(.99)}
}
