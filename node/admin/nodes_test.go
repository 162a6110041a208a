package admin

import (
	"context"
	"strings"
	"testing"
	"time"

	"sluice/node/admin/clusterapi"
	"sluice/telemetry"
)

func threeNodes(context.Context) []clusterapi.Node {
	since := time.Date(2026, 3, 1, 3, 0, 0, 0, time.UTC)
	reason := []telemetry.Reason{{Name: "redis", Reason: "OOM", Since: since}}
	return []clusterapi.Node{
		{Name: "gw-1", Self: true, State: clusterapi.NodeReady, Since: since, Version: "1", Reasons: []telemetry.Reason{}, Degraded: reason, Config: &clusterapi.NodeConfig{Hash: "h"}},
		{Name: "gw-2", State: clusterapi.NodeUnready, Reasons: reason, Degraded: []telemetry.Reason{}, Config: &clusterapi.NodeConfig{Hash: "h", Refused: true, Since: since, Error: "no such key"}},
		{Name: "gw-3", State: clusterapi.NodeDead, Since: since, Reasons: reason, Degraded: []telemetry.Reason{}},
	}
}

// TestViewersSeeNodes also checks the response against the document.
func TestViewersSeeNodes(t *testing.T) {
	s, _ := newServer(t, new(bool))
	w := ask(t, s, "GET", "/api/v1/cluster/nodes", "Bearer oidc-viewer")
	for _, part := range []string{`"state": "dead"`, `"error": "no such key"`, `"since": "2026-03-01T03:00:00Z"`} {
		if w.Code != 200 || !strings.Contains(w.Body.String(), part) {
			t.Errorf("%d, no %s in %s", w.Code, part, w.Body)
		}
	}
	if w := ask(t, s, "GET", "/api/v1/cluster/nodes", ""); w.Code != 401 {
		t.Errorf("without a token: %d", w.Code)
	}
}
