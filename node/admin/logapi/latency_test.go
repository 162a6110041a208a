package logapi

import (
	"encoding/json"
	"fmt"
	"math"
	"testing"

	"sluice/internal/must"
)

func timedLine(operation string, ms int) []byte {
	return fmt.Appendf(nil, `{"time":"2026-12-31T18:00:00.000Z","operation":%q,"status":200,"duration_ms":%d}`,
		operation, ms)
}

func TestPercentilesCoverTheRequestsOfAllNodes(t *testing.T) {
	q := CountQuery{By: []string{"operation"}, StepMS: 1000}
	all := newLogCounts()
	for ms, requests := range map[int]int{10: 90, 200: 7, 3000: 3} {
		node := newCounter(&q, nil)
		node.count(timedLine("GET /other", 9000))
		for range requests {
			node.count(timedLine("GET /items", ms))
		}
		var received Counts
		if err := json.Unmarshal(must.Get(json.Marshal(node.counts())), &received); err != nil {
			t.Fatal(err)
		}
		all.add(&received)
	}
	got := all.Latency.percentiles("GET /items")
	for want, ms := range map[float64]float64{10: got.P50, 200: got.P95, 3000: got.P99} {
		if math.Abs(ms-want) > want/16 {
			t.Errorf("%+v has %v ms, want %v within a sixteenth", got, ms, want)
		}
	}
}

func TestANodeSendsTheLatencyOfItsTopOperationsOnly(t *testing.T) {
	node := newCounter(&CountQuery{By: []string{"operation"}}, nil)
	for i := range 3 * SliceValues {
		node.count(timedLine(fmt.Sprint("GET /", i), 1))
	}
	if got := len(node.counts().Latency); got != SliceValues {
		t.Errorf("the node sends %d sketches, want %d", got, SliceValues)
	}
}
