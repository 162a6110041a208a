package cli

import (
	"strings"
	"testing"
	"time"

	"sluice/node/admin/clusterapi"
	"sluice/telemetry"
)

// TestEachTroubleIsListedOnceWorstFirst has a cluster in which one node has no problems.
func TestEachTroubleIsListedOnceWorstFirst(t *testing.T) {
	at := time.Date(2026, 3, 1, 3, 0, 0, 0, time.UTC)
	why := func(name, text string, after int) telemetry.Reason {
		return telemetry.Reason{Name: name, Reason: text, Since: at.Add(time.Duration(after) * time.Second)}
	}
	redis, limits := why("redis", "OOM", 9), why("limits", "no majority", 0)
	list := troublesOf([]clusterapi.Node{
		{Name: "gw-1", State: clusterapi.NodeReady, Degraded: []telemetry.Reason{why("nodes", "dead: gw-4", 0), redis}},
		{Name: "gw-2", State: clusterapi.NodeUnready, Reasons: []telemetry.Reason{limits}, Degraded: []telemetry.Reason{limits, why("redis", "OOM", 5)}},
		{Name: "gw-3", State: clusterapi.NodeReady},
		{Name: "gw-4", State: clusterapi.NodeDead, Reasons: []telemetry.Reason{why("cluster", "no member reaches it", 0)}},
	})
	var lines []string
	for _, t := range list {
		lines = append(lines, t.String())
	}
	want := "gw-4 is dead since " + at.Local().Format(time.DateTime) + ": no member reaches it\n" +
		"gw-2 not ready: limits: no majority\ngw-1 gw-2: redis: OOM"
	if got := strings.Join(lines, "\n"); got != want {
		t.Errorf("got\n%s\nwant\n%s", got, want)
	}
	if got := list[2].Since; !got.Equal(at.Add(5 * time.Second)) {
		t.Errorf("the problem of two nodes exists since %v", got)
	}
}
