package limiter

import (
	"testing"
	"time"

	"sluice/internal/must"
	"sluice/limiter/redis/redistest"
)

// A tenant's limit has the time of an operator's change as its revision, and a month later that of the configuration
// again. A table that is never idle must then follow the tenant's tokens.
func TestANewerLimitOverrulesOthersForAMonth(t *testing.T) {
	check := func(t *testing.T, n *node) {
		for age, overrules := range map[time.Duration]bool{30 * 24 * time.Hour: true, 32 * 24 * time.Hour: false} {
			changed := uint64(time.Unix(0, n.clock().UnixNS).Add(-age).UnixMilli())
			low := must.Get(CompileRevision(age.String(), perHour(5), changed))
			high := must.Get(CompileRevision(age.String(), perHour(50), changed-1000))
			spendOn([]*node{n}, low, 6)
			if got := spendOn([]*node{n}, high, 1); (got == 0) != overrules {
				t.Errorf("%v after a change, an older and higher limit admits %d", age, got)
			}
		}
	}
	t.Run("owners", func(t *testing.T) {
		inCluster(t, 3, func(t *testing.T, _ *memoryCluster, nodes []*node) { check(t, nodes[0]) })
	})
	t.Run("Redis", func(t *testing.T) {
		s := redistest.Start(t)
		s.Open("sluice", 1<<16)
		check(t, cluster(t, s, 1)[0])
	})
}

// The limit is raised while the reply that says that it is used up is on its way.
func TestARejectionUnderAFormerLimitIsNotCached(t *testing.T) {
	inCluster(t, 3, func(t *testing.T, c *memoryCluster, nodes []*node) {
		low, high := compile(t, "tenant", perHour(5)), compile(t, "tenant", perHour(50))
		spendOn(nodes, low, 5)
		time.Sleep(time.Second)
		c.mu.Lock()
		c.slow = 20 * time.Millisecond
		c.mu.Unlock()
		for _, n := range nodes {
			go spendOn([]*node{n}, low, 1)
		}
		time.Sleep(5 * time.Millisecond)
		if got := spendOn(nodes, high, 9); got != 9 {
			t.Errorf("%d of 9 were admitted under the raised limit", got)
		}
	})
}
