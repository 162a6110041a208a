package limiter

import (
	"math/rand/v2"
	"strconv"
	"testing"
	"testing/synctest"
	"time"

	"sluice/limiter/core"
	"sluice/limiter/lease"
)

// ownerCalls counts the takes that nodes send to other nodes.
type ownerCalls struct {
	messages int
	asks     int                     // takes that want tokens: one for each request whose quota another node owns
	pending  map[keyAtNode]time.Time // when a token was asked for whose use has not been reported
	longest  time.Duration           // from such a take to its report
}

type keyAtNode struct {
	key  lease.Key
	node core.Incarnation
}

func (c *ownerCalls) count(payload []byte) {
	m, err := lease.Parse(payload)
	if err != nil || m.Kind != lease.MsgTake {
		return
	}
	c.messages++
	for _, it := range m.Items {
		row := keyAtNode{it.Key, it.Take.From}
		asked, pending := c.pending[row]
		if pending && it.Take.Row.Held() == 0 {
			c.longest = max(c.longest, time.Since(asked))
			delete(c.pending, row)
		}
		if it.Take.Want > 0 {
			c.asks++
			c.pending[row] = time.Now()
		}
	}
}

func TestBusyNodesReportTheUsesOfSmallQuotasTogether(t *testing.T) {
	const perSec, users, quota = 1800, 600, 300
	for mode, available := range map[string]bool{"available": true, "strict": false} {
		synctest.Test(t, func(t *testing.T) {
			cluster, nodes := startMemoryClusterIn(t, t.Context(), 3, available)
			time.Sleep(12 * time.Second)
			calls := ownerCalls{pending: map[keyAtNode]time.Time{}}
			cluster.mu.Lock()
			cluster.sent = calls.count
			cluster.mu.Unlock()

			r := compile(t, "user", perHour(quota))
			random := rand.New(rand.NewPCG(1, 2))
			var used [users]int64
			for range perSec {
				n := nodes[random.IntN(len(nodes))]
				user := random.IntN(users)
				var d Decision
				n.Decide(n.clock(), []Charge{{Rule: r, Key: n.KeyString(r, strconv.Itoa(user)), Cost: 1}}, &d)
				used[user]++
				if !d.Admitted || d.Remaining != quota-used[user] {
					t.Fatalf("%s: request %d of %d: admitted %v, %d remain",
						mode, used[user], quota, d.Admitted, d.Remaining)
				}
				time.Sleep(time.Second / perSec)
			}
			const reportWithin = 40 * time.Millisecond // what the manual lets a crash forget
			time.Sleep(reportWithin)

			cluster.mu.Lock()
			defer cluster.mu.Unlock()
			each := float64(calls.messages) / float64(calls.asks)
			t.Logf("%s: %.2f calls for each request", mode, each)
			if calls.asks == 0 || each > 1.2 {
				t.Errorf("%s: %d calls for %d requests, want at most 1.2 for each", mode, calls.messages, calls.asks)
			}
			if len(calls.pending) > 0 || calls.longest > reportWithin {
				t.Errorf("%s: %d uses are unreported, and a report took %v, want all within %v",
					mode, len(calls.pending), calls.longest, reportWithin)
			}
		})
	}
}
