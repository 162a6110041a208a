package limiter

import (
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"sluice/limiter/lease"
)

// When a node wakes up after its fence, other nodes may have its local tokens. All of its requests come at
// once, and none may take one.
func TestNobodySpendsAfterTheFence(t *testing.T) {
	r := &memoryCluster{}
	s := &memoryPeer{cluster: r, self: 1<<32 | 1}
	r.members = []*memoryPeer{s}
	l := New(Options{Secret: [16]byte{1}, Clock: func() Instant { return start }, Cluster: ClusterOptions{Peers: s}})
	l.leases.budget = 0 // no authority will answer
	l.leases.clocks.Store(&clocks{unixMinusMono: start.UnixNS - start.MonoNS, fenceNS: start.MonoNS + int64(10*time.Second)})
	rule := compile(t, "tenant", perHour(1000))
	var admitted atomic.Int64
	for i := range 10_000 {
		k := l.KeyString(rule, strconv.Itoa(i))
		e, _ := l.keys.getOrAdd(k, rule, start)
		e.remote().Deliver(l.leases.now(), lease.Response{Granted: 100})
		awake := start.after(20 * time.Second)
		var all sync.WaitGroup
		for range 4 {
			all.Go(func() {
				var d Decision
				for range 4 {
					if l.Decide(awake, []Charge{{Rule: rule, Key: k, Cost: 1}}, &d); d.Admitted {
						admitted.Add(1)
					}
				}
			})
		}
		all.Wait()
	}
	if n := admitted.Load(); n > 0 {
		t.Errorf("%d tokens were spent", n)
	}
}
