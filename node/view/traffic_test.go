package view

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"sluice/internal/must"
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

func TestTotalsHaveHealthChecksUnlessTheyAreLeftOut(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		traffic := newIdleTraffic()
		for store, requests := range map[*series.Store]uint64{traffic.Store: 5, traffic.checks: 60} {
			var p series.Point
			p.Classes[series.Class2xx] = requests
			store.Add(time.Now().Unix(), series.Key{Kind: series.Total}, &p)
		}
		time.Sleep(time.Minute)
		for noChecks, want := range map[bool]uint64{true: 5, false: 65} {
			a := traffic.local(t.Context(), &TrafficRequest{Totals: []time.Duration{24 * time.Hour}, NoHealthChecks: noChecks})
			var p series.Point
			if err := p.Add(a.Totals[0]); err != nil || p.Requests() != want {
				t.Errorf("%d requests, %v; want %d", p.Requests(), err, want)
			}
		}
	})
}

func TestAResponseHasWhatTheLastReleaseExpectsOfAnEqualNode(t *testing.T) {
	got := string(must.JSON(newIdleTraffic().local(t.Context(), &TrafficRequest{Skip: time.Second})))
	if want := `{"skip":1000000000,"checks_known":86400000000000,"knows_widespread":true}`; got != want {
		t.Errorf("the response is %s, want %s", got, want)
	}
}

func newIdleTraffic() *Traffic {
	return &Traffic{Store: series.New(series.Defaults), checks: series.New(series.Defaults), gaveUp: series.New(series.Defaults)}
}
