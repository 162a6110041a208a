//go:build integration

package test

import (
	"slices"
	"testing"
	"time"

	"sluice/internal/testkit"
)

// readOnlyRedis is a drill in which Redis answers reads and refuses writes. The owners must take over the allocation
// tables and keep them for as long as that lasts.
func readOnlyRedis(name string, breaks, repairs []any) drill {
	return drill{
		name: name, redis: true,
		break_: func(t *testing.T, f *testCluster) {
			f.server.Do(breaks...)
			f.awaitAuthority("home", takeover, f.nodes...)
			f.checkOwnersStay(t)
		},
		fix: func(t *testing.T, f *testCluster) {
			f.server.Do(repairs...)
			fixRedis(t, f)
		},
		calmRefused: .3, // nodes hold few tokens, so the strict mode refuses during both changes of the authority
	}
}

// checkOwnersStay checks that no new term begins while Redis refuses writes. A working Redis becomes the authority
// again after 5 s. So it watches for longer than that, and until Redis has refused two more probes of each node.
func (c *testCluster) checkOwnersStay(t *testing.T) {
	t.Helper()
	refused := func(m *member) int {
		v, err := m.authority()
		if err != nil {
			t.Fatal(err)
		}
		return v.Redis.Errors
	}
	epoch := c.nodes[0].epoch(t)
	until := time.Now().Add(8 * time.Second)
	before := map[*member]int{}
	for _, m := range c.nodes {
		before[m] = refused(m)
	}
	testkit.Await(t, "each node probes Redis again", func() bool {
		watched := time.Now().After(until)
		if now := c.nodes[0].epoch(t); now != epoch {
			t.Fatalf("epoch %d was replaced by %d while Redis refuses writes", epoch, now)
		}
		return watched && !slices.ContainsFunc(c.nodes, func(m *member) bool { return refused(m) < before[m]+2 })
	})
}

// TestRedisDrills tests one state in which Redis refuses writes. test/drills has the others.
func TestRedisDrills(t *testing.T) {
	waitsOutWindows(t)
	runDrills(t, []drill{
		readOnlyRedis("redis is full", []any{"config", "set", "maxmemory", "1"}, []any{"config", "set", "maxmemory", "0"}),
	}, nil)
}
