//go:build integration && drills

package test

import (
	"fmt"
	"testing"
)

// availabilityDrills are all faults with 2, 3 and 5 nodes, with and without Redis. The strict mode has no such
// promise.
var availabilityDrills = func() (list []availabilityDrill) {
	if drillPartition == "strict" {
		return nil
	}
	for _, nodes := range []int{2, 3, 5} {
		for _, redis := range []bool{false, true} {
			for name, fault := range map[string]func(*testing.T, *testCluster){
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
			} {
				list = append(list, availabilityDrill{fmt.Sprintf("%d nodes, redis %v, %s", nodes, redis, name), nodes, redis, fault})
			}
		}
	}
	return list
}()
