package node

import (
	"testing"
	"time"

	"sluice/telemetry"
)

func TestLogsThatDropLinesAreReportedForAWhile(t *testing.T) {
	now := time.Date(2026, 12, 20, 12, 0, 0, 0, time.UTC)
	dropped, up := 0.0, 1.0
	collect := func(emit telemetry.Emit) {
		emit("sluice_log_dropped_total", dropped, "access")
		emit("sluice_log_output_up", up, "access:loki")
		emit("sluice_log_sent_total", 5, "access:loki")
	}
	var lost droppedLines
	for _, step := range []struct {
		after       time.Duration
		dropped, up float64
		want        string // "": no problem
	}{
		{0, 0, 1, ""},
		{time.Second, 3, 1, "access has dropped 3 lines, the last at 12:00:01"},
		{time.Minute, 3, 0, "access has dropped 3 lines, the last at 12:00:01; access:loki does not take lines"},
		{time.Minute, 4, 1, "access has dropped 4 lines, the last at 12:02:01"},
		{droppedReportTime, 4, 1, ""},
	} {
		now, dropped, up = now.Add(step.after), step.dropped, step.up
		got := ""
		if err := lost.update(collect, now); err != nil {
			got = err.Error()
		}
		if got != step.want {
			t.Errorf("at %s: %q, want %q", now.Format(time.TimeOnly), got, step.want)
		}
	}
}
