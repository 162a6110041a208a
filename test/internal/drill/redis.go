package drill

import (
	"slices"
	"testing"
	"time"

	"sluice/internal/testkit"
)

// ReadOnlyRedis is a drill in which Redis answers reads and refuses writes. The owners must take over the allocation
// tables and keep them for as long as that lasts.
func ReadOnlyRedis(name string, breaks, repairs []any) Fault {
	return Fault{
		Name: name, Redis: true,
		Cause: func(t *testing.T, f *Cluster) {
			f.Server.Do(breaks...)
			f.AwaitAuthority("home", Takeover, f.Nodes...)
			f.checkOwnersStay(t)
		},
		Fix: func(t *testing.T, f *Cluster) {
			f.Server.Do(repairs...)
			FixRedis(t, f)
		},
		CalmRefused: .3, // nodes hold few tokens, so the strict mode refuses during both changes of the authority
	}
}

// checkOwnersStay checks that no new term begins while Redis refuses writes. A working Redis becomes the authority
// again after 5 s. So it watches for longer than that, and until Redis has refused two more probes of each node.
func (c *Cluster) checkOwnersStay(t *testing.T) {
	t.Helper()
	refused := func(m *Member) int {
		v, err := m.Authority()
		if err != nil {
			t.Fatal(err)
		}
		return v.Redis.Errors
	}
	epoch := c.Nodes[0].Epoch(t)
	until := time.Now().Add(8 * time.Second)
	before := map[*Member]int{}
	for _, m := range c.Nodes {
		before[m] = refused(m)
	}
	testkit.Await(t, "each node probes Redis again", func() bool {
		watched := time.Now().After(until)
		if now := c.Nodes[0].Epoch(t); now != epoch {
			t.Fatalf("epoch %d was replaced by %d while Redis refuses writes", epoch, now)
		}
		return watched && !slices.ContainsFunc(c.Nodes, func(m *Member) bool { return refused(m) < before[m]+2 })
	})
}
