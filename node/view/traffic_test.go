package view

import (
	"slices"
	"testing"

	"sluice/telemetry/series"
)

// TestUnreadableHistoriesNameTheOthers: when a node has another version, the response has only the data of the node
// that was asked, and names the others as missing.
func TestUnreadableHistoriesNameTheOthers(t *testing.T) {
	own := []series.Step{{Start: 60, Point: new(series.Point).Append(nil)}}
	other := []series.Step{{Start: 60, Point: []byte{0xff}}}
	responses := []*TrafficResponse{{History: own}, {History: other}, {History: own}}
	h := mergeHistories("gw-2", responses, []string{"gw-1", "gw-2", "gw-3"}, []string{"gw-0"})
	if !slices.Equal(h.Nodes, []string{"gw-2"}) || !slices.Equal(h.Missing, []string{"gw-0", "gw-1", "gw-3"}) || len(h.Points) != 1 {
		t.Errorf("%d points of %v, missing %v", len(h.Points), h.Nodes, h.Missing)
	}
}
