package drills

import (
	"fmt"
	"strings"
	"testing"

	"sluice/internal/testkit"
	"sluice/limiter/redis/redistest"
	"sluice/test/internal/drill"
)

func quoted(addresses []string) string { return `"` + strings.Join(addresses, `", "`) + `"` }

// sentinelDrill kills a primary, and the sentinels promote its replica. Redis stays the authority, or becomes it
// again after the owners.
func sentinelDrill() drill.Fault {
	var g *redistest.Guarded
	return drill.Fault{
		Name: "the primary is killed, a replica takes over",
		RedisSettings: func(t *testing.T) string {
			g = redistest.StartGuarded(t)
			return fmt.Sprintf("addresses: [%s], master: %s", quoted(g.Addresses()), redistest.Master)
		},
		Cause: func(t *testing.T, f *drill.Cluster) {
			g.Servers[0].Kill()
			testkit.Eventually(t, drill.Takeover, func() error {
				if s, err := g.Primary(); err != nil || s != g.Servers[1] {
					return fmt.Errorf("the primary is %v, %v", s, err)
				}
				return nil
			})
			f.AwaitAuthority("redis", drill.Recovery, f.Nodes...)
		},
		Fix: func(_ *testing.T, f *drill.Cluster) {
			g.Servers[0].Run() // becomes a replica of the new primary
			f.AwaitAuthority("redis", drill.Recovery, f.Nodes...)
		},
		// Replication is asynchronous. The replica may not know the last tokens that the primary granted of a quota.
		Lost: drill.HotLimit / 100,
	}
}

// shardDrill kills one of three primaries of a Redis Cluster and restarts it without data.
func shardDrill() drill.Fault {
	var s *redistest.Sharded
	return drill.Fault{
		Name: "a third of a redis cluster is killed",
		RedisSettings: func(t *testing.T) string {
			s = redistest.StartSharded(t, 3)
			return fmt.Sprintf("addresses: [%s], cluster: true", quoted(s.Addresses()))
		},
		Cause: drill.UntilOwnersTakeOver(func(*drill.Cluster) { s.Servers[2].Kill() }),
		Fix: func(t *testing.T, f *drill.Cluster) {
			s.Servers[2].Run()
			drill.FixRedis(t, f)
		},
	}
}
