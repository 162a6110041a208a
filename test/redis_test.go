//go:build integration

package test

import (
	"testing"
	"time"
)

// readOnlyRedis is a drill in which Redis answers reads and refuses writes. The owners must take over the allocation
// tables and keep them for as long as that lasts.
func readOnlyRedis(name string, breaks, repairs []any) drill {
	return drill{
		name: name, redis: true,
		break_: func(t *testing.T, f *testCluster) {
			f.server.Do(breaks...)
			f.awaitAuthority("home", takeover, f.nodes...)
			epoch := f.nodes[0].epoch(t)
			time.Sleep(8 * time.Second) // a working Redis becomes the authority again after 5 s
			if now := f.nodes[0].epoch(t); now != epoch {
				t.Errorf("epoch %d was replaced by %d while Redis refuses writes", epoch,
					now)
			}
		},
		fix: func(t *testing.T, f *testCluster) {
			f.server.Do(repairs...)
			fixRedis(t, f)
		},
		calmRefused: .3, // nodes hold few tokens, so the strict mode refuses during both changes of the authority
	}
}

// TestRedisDrills tests one state in which Redis refuses writes. make drills tests the others.
func TestRedisDrills(t *testing.T) {
	runDrills(t, []drill{
		readOnlyRedis("redis is full", []any{"config", "set", "maxmemory", "1"}, []any{"config", "set", "maxmemory", "0"}),
	})
}
