//go:build integration

package test

import (
	"fmt"
	"testing"
)

// TestMoreDrillsRefuseNobodyBelowTheQuota tests the mode available. The strict mode has no such promise.
func TestMoreDrillsRefuseNobodyBelowTheQuota(t *testing.T) {
	for _, nodes := range []int{2, 3, 5} {
		for _, redis := range []bool{false, true} {
			for name, fault := range availabilityFaults {
				t.Run(fmt.Sprintf("%d nodes, redis %v, %s", nodes, redis, name), func(t *testing.T) {
					choose(t)
					t.Parallel()
					availabilityDrill{nodes: nodes, redis: redis, fault: fault}.play(t)
				})
			}
		}
	}
}

var availabilityFaults = map[string]func(*testing.T, *testCluster){
	"replaced by new names": replaceAll,
	"restarted":             restartAll,
	"upgraded":              upgradeAll,
	"one is killed": func(_ *testing.T, f *testCluster) {
		f.kill(f.nodes[1])
		f.stayDead(f.nodes[1], 3*tierWindow) // longer than its leases last
	},
	"one is stopped": func(_ *testing.T, f *testCluster) {
		f.nodes[1].down.Store(true)
		f.nodes[1].Stop()
	},
}
