//go:build integration

package test

import (
	"fmt"
	"strings"
	"testing"

	"sluice/internal/testkit"
	"sluice/limiter/redis/redistest"
)

func quoted(addresses []string) string { return `"` + strings.Join(addresses, `", "`) + `"` }

// sentinelDrill kills a primary, and the sentinels promote its replica. Redis stays the authority, or becomes it
// again after the owners.
func sentinelDrill() drill {
	var g *redistest.Guarded
	return drill{
		name: "the primary is killed, a replica takes over",
		redisSettings: func(t *testing.T) string {
			g = redistest.StartGuarded(t)
			return fmt.Sprintf("addresses: [%s], master: %s", quoted(g.Addresses()), redistest.Master)
		},
		break_: func(t *testing.T, f *testCluster) {
			g.Servers[0].Kill()
			testkit.Eventually(t, takeover, func() error {
				if s, err := g.Primary(); err != nil || s != g.Servers[1] {
					return fmt.Errorf("the primary is %v, %v", s, err)
				}
				return nil
			})
			f.awaitAuthority("redis", recovery, f.nodes...)
		},
		fix: func(_ *testing.T, f *testCluster) {
			g.Servers[0].Run() // becomes a replica of the new primary
			f.awaitAuthority("redis", recovery, f.nodes...)
		},
		// Replication is asynchronous. The replica may not know the last tokens that the primary granted of a quota.
		lost: hotLimit / 100,
	}
}

// shardDrill kills one of three primaries of a Redis Cluster and restarts it without data.
func shardDrill() drill {
	var s *redistest.Sharded
	return drill{
		name: "a third of a redis cluster is killed",
		redisSettings: func(t *testing.T) string {
			s = redistest.StartSharded(t, 3)
			return fmt.Sprintf("addresses: [%s], cluster: true", quoted(s.Addresses()))
		},
		break_: untilOwnersTakeOver(func(*testCluster) { s.Servers[2].Kill() }),
		fix: func(t *testing.T, f *testCluster) {
			s.Servers[2].Run()
			fixRedis(t, f)
		},
	}
}
