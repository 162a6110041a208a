package node

import (
	"math"
	"testing"

	"sluice/node/admin/clusterapi"
	"sluice/node/view"
	"sluice/telemetry"
	"sluice/telemetry/alert"
	"sluice/telemetry/series"
)

// TestTheLastMinuteIsComparedWithTheDay has a thousand requests per minute for an hour, and then one minute
// that is different.
func TestTheLastMinuteIsComparedWithTheDay(t *testing.T) {
	minute := func(good, notFound, unauthenticated, limited uint64) *series.Point {
		p := &series.Point{Unauthenticated: unauthenticated, Limited: limited}
		p.Classes[series.Class2xx], p.Classes[series.Class4xx] = good, notFound+unauthenticated+limited
		return p
	}
	for name, c := range map[string]struct {
		now             *series.Point
		errors, refused float64
	}{
		"as usual":                        {minute(980, 10, 10, 0), 0, 1},
		"a wrong route":                   {minute(480, 510, 10, 0), .5, 1},
		"a tenant over its limit":         {minute(480, 10, 10, 500), 0, 1},
		"a few guesses from each address": {minute(1900, 20, 80, 0), 0, 4},
		"twice the traffic":               {minute(1960, 20, 20, 0), 0, 1},
	} {
		day := minute(980*60, 10*60, 10*60, 0)
		day.Merge(c.now)
		errors, refused, known := compareWithDay(c.now, day)
		if !known || math.Abs(errors-c.errors) > 1e-9 || math.Abs(refused-c.refused) > 1e-9 {
			t.Errorf("%s: 4xx rose by %v and 401 to %v, %v; want %v and %v", name, errors, refused, known, c.errors, c.refused)
		}
	}
	if _, _, known := compareWithDay(minute(100, 0, 0, 0), minute(110, 0, 0, 0)); known {
		t.Error("ten requests are enough for a comparison")
	}
}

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
