package node

import (
	"strings"
	"testing"
	"time"

	"sluice/internal/memory"
)

func TestALackOfMemoryIsReportedForFiveMinutes(t *testing.T) {
	now := time.Date(2026, 12, 20, 12, 0, 0, 0, time.UTC)
	denied := map[string]uint64{"required": 2, "retry": 9}
	var watch overloadWatch
	for _, step := range []struct {
		after time.Duration
		stats memory.Stats
		want  string // "": no problem
	}{
		{0, memory.Stats{Denied: map[string]uint64{"retry": 9}}, ""},
		{time.Second, memory.Stats{Denied: denied}, "2 bodies found no room"},
		{5*time.Minute - time.Second, memory.Stats{Denied: denied}, "2 bodies found no room"},
		{time.Second, memory.Stats{Denied: denied}, ""},
		{time.Second, memory.Stats{Denied: denied, Shed: 3}, "3 requests got 503"},
		{5*time.Minute - time.Second, memory.Stats{Denied: denied, Shed: 3}, "3 requests got 503"},
		{time.Second, memory.Stats{Denied: denied, Shed: 3}, ""},
	} {
		now = now.Add(step.after)
		got := ""
		if err := watch.update(step.stats, now); err != nil {
			got = err.Error()
		}
		if !strings.Contains(got, step.want) || (got == "") != (step.want == "") {
			t.Errorf("at %s: %q, want %q", now.Format(time.TimeOnly), got, step.want)
		}
	}
}

func TestHugePagesAreMadeOnlyFarBelowTheLimits(t *testing.T) {
	for _, c := range []struct {
		hard, soft, used int64 // in MiB
		want             bool
	}{
		{512, 409, 100, true},
		{512, 409, 110, false},
		{512, 4096, 130, false}, // GOMEMLIMIT is too high
		{8192, 100, 30, false},
		{128, 102, 20, false},
		{0, 4096, 20, false},
	} {
		l := memoryLimit{hard: c.hard << 20, soft: c.soft << 20}
		if got := l.hasRoomForHugePages(c.used << 20); got != c.want {
			t.Errorf("%+v: got %t", c, got)
		}
	}
}
