package drills

import (
	"fmt"
	"testing"

	"sluice/test/internal/drill"
)

// TestMoreDrillsRefuseNobodyBelowTheQuota tests the mode available. The strict mode has no such promise.
func TestMoreDrillsRefuseNobodyBelowTheQuota(t *testing.T) {
	for _, nodes := range []int{2, 3, 5} {
		for _, redis := range []bool{false, true} {
			for name, fault := range availabilityFaults {
				t.Run(fmt.Sprintf("%d nodes, redis %v, %s", nodes, redis, name), func(t *testing.T) {
					choose(t)
					t.Parallel()
					drill.Availability{Nodes: nodes, Redis: redis, Fault: fault}.Play(t)
				})
			}
		}
	}
}

var availabilityFaults = map[string]func(*testing.T, *drill.Cluster){
	"replaced by new names": drill.ReplaceAll,
	"restarted":             drill.RestartAll,
	"upgraded":              drill.UpgradeAll,
	"one is killed": func(_ *testing.T, f *drill.Cluster) {
		f.Kill(f.Nodes[1])
		f.StayDead(f.Nodes[1], 3*drill.TierWindow) // longer than its leases last
	},
	"one is stopped": func(_ *testing.T, f *drill.Cluster) {
		f.Nodes[1].Down.Store(true)
		f.Nodes[1].Stop()
	},
}
