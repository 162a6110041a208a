package limiter

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"sluice/internal/must"
)

// The use of credits is saved from these counts, and never lowered again.
func TestCountsHaveNoUseTwiceWhileRepliesAreLate(t *testing.T) {
	for _, delay := range []time.Duration{0, 60 * time.Millisecond, 400 * time.Millisecond} {
		inCluster(t, 3, func(t *testing.T, c *memoryCluster, nodes []*node) {
			rule := compile(t, "credit", per(1000, time.Hour))
			keys, used := make([]Key, 12), make([]int64, 12)
			for i := range keys {
				keys[i] = nodes[0].KeyString(rule, fmt.Sprint("tenant-", i))
			}
			spend := func(n *node, i int, cost int64) {
				var d Decision
				n.Decide(n.clock(), []Charge{{Rule: rule, Key: keys[i], Cost: cost}}, &d)
				if d.Admitted {
					used[i] += cost
				}
			}
			// check reads the tables first, and then the part of each node that is to be added.
			check := func(part func(Count) int64) (exact bool) {
				sums := make([]int64, len(keys))
				for _, n := range nodes {
					for i, count := range must.Get(n.Counts(t.Context(), keys)) {
						sums[i] = max(sums[i], count.Table)
					}
				}
				for _, n := range nodes {
					for i, count := range must.Get(n.Counts(t.Context(), keys)) {
						sums[i] += part(count)
						if sums[i] > used[i] {
							t.Fatalf("delay %v: key %d has a count of %d after %d uses", delay, i, sums[i], used[i])
						}
					}
				}
				return slices.Equal(sums, used)
			}
			for i := range 3 * len(keys) {
				spend(nodes[i%3], i/3, 100)
			}
			time.Sleep(5 * time.Second)

			// All uses are confirmed, and a new term begins.
			c.mu.Lock()
			c.slow = delay
			c.mu.Unlock()
			nodes[2].stop()
			nodes = nodes[:2]
			for range 400 {
				time.Sleep(50 * time.Millisecond)
				check(func(c Count) int64 { return c.Unreported })
			}

			unsent := func(c Count) int64 { return c.Unsent }
			for i := range 200 {
				spend(nodes[i%2], i/2%len(keys), int64(1+i%5))
				time.Sleep(20 * time.Millisecond)
				check(unsent)
			}
			time.Sleep(5 * time.Second)
			if !check(unsent) {
				t.Errorf("delay %v: the counts lack some uses when all messages have arrived", delay)
			}
		})
	}
}
