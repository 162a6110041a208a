package limits

import (
	"testing"
	"time"

	"sluice/internal/testkit"
	"sluice/test/internal/bound"
	"sluice/test/internal/drill"
)

// shortDrills are short enough for make test-all.
var shortDrills = []drill.Fault{
	{
		Name: "redis hangs", Redis: true,
		Cause: drill.UntilOwnersTakeOver(func(f *drill.Cluster) { f.Redis.Set(testkit.Blackhole) }), Fix: drill.FixRedis,
	},
	{
		Name: "redis is emptied", Redis: true,
		Cause: func(_ *testing.T, f *drill.Cluster) { f.Server.Flush() }, Fix: drill.FixRedis,
	},
	{
		Name: "all nodes are upgraded", Redis: true,
		Cause: drill.UpgradeAll, Fix: drill.FixRedis,
	},
	{
		// The successor gets the allocation tables. So no new term begins, and few requests of a tenant below its
		// quota are refused.
		Name: "all nodes are upgraded, no redis",
		Cause: func(t *testing.T, f *drill.Cluster) {
			epoch := f.Nodes[0].Epoch(t)
			drill.UpgradeAll(t, f)
			time.Sleep(4 * time.Second) // a new term would have begun by then
			for _, m := range f.Nodes {
				if now := m.Epoch(t); now != epoch {
					t.Errorf("%s: epoch %d after the upgrades, %d before", m.Name, now, epoch)
				}
			}
		},
		Fix:         func(_ *testing.T, f *drill.Cluster) { f.AwaitAuthority("home", drill.Recovery, f.Nodes...) },
		CalmRefused: 0.25,
	},
	{
		Name: "the owner is killed",
		Cause: func(t *testing.T, f *drill.Cluster) {
			home := drill.OwnerOf(t, f)
			f.Kill(home)
			f.AwaitAuthority("home", drill.Takeover, f.Others(home)...)
		},
		Fix: drill.FixKilled,
	},
}

// TestDrills: during each fault, no limit is exceeded, no client gets an error or waits too long, and the cluster
// recovers by itself.
func TestDrills(t *testing.T) {
	bound.WaitsOutWindows(t)
	drill.Play(t, shortDrills, nil)
}
