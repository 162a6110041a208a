package node

import (
	"testing"

	"sluice/node/admin/clusterapi"
	"sluice/node/view"
	"sluice/telemetry"
	"sluice/telemetry/alert"
)

func TestAliveNodesAreNotLost(t *testing.T) {
	lost := func(node string) alert.Signal {
		return alert.Signal{Kind: alert.NodeLost, Value: 1, Labels: map[string]string{"node": node}}
	}
	full := alert.Signal{Kind: alert.Disk, Value: .9, Labels: map[string]string{"node": "gw-2"}}
	got := dropAlive([]alert.Signal{lost("gw-2"), full, lost("gw-3")}, []string{"gw-1", "gw-2"})
	if len(got) != 2 || got[0].Kind != alert.Disk || got[1].Labels["node"] != "gw-3" {
		t.Errorf("%+v, want the disk of gw-2 and the loss of gw-3", got)
	}
}

func TestDriftIsCountedByVersionAndRaisesNoSecondAlert(t *testing.T) {
	node := func(version, hash string) *view.TrafficResponse {
		return &view.TrafficResponse{Node: &clusterapi.Node{Version: version, Config: &clusterapi.NodeConfig{Hash: hash}}}
	}
	rejected, otherLimits := node("v6", "b"), node("v6", "b")
	rejected.Node.Config.Refused = true
	otherLimits.Node.Degraded = []telemetry.Reason{{Name: "limits differ"}}
	for name, c := range map[string]struct {
		others []*view.TrafficResponse
		want   float64
	}{
		"the same file":             {[]*view.TrafficResponse{node("v6", "a")}, 0},
		"two other files":           {[]*view.TrafficResponse{node("v6", "b"), node("v6", "b"), node("v6", "c")}, 2},
		"another version":           {[]*view.TrafficResponse{node("v5", "b"), {}}, 0},
		"two files of that version": {[]*view.TrafficResponse{node("v5", "b"), node("v5", "c")}, 1},
		"a file that was rejected":  {[]*view.TrafficResponse{rejected}, 0},
		"a file with another limit": {[]*view.TrafficResponse{otherLimits}, 0},
	} {
		var got float64
		for _, s := range driftSignals(append(c.others, node("v6", "a"))) {
			got += s.Value
		}
		if got != c.want {
			t.Errorf("beside %s: %v, want %v", name, got, c.want)
		}
	}
}
