package limiter

import (
	"testing"
	"testing/synctest"
	"time"

	"sluice/limiter/lease"
)

// Replies get slower when a new term begins. The lease client then waits longer before it responds, and so must a request
// that came before.
func TestARequestWaitsLongerWhenTheRoundTripGrows(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := &memoryCluster{}
		s := &memoryPeer{cluster: r, self: 1<<32 | 1}
		r.members = []*memoryPeer{s}
		l := New(Options{Secret: [16]byte{1}, Clock: func() Instant { return start }, Cluster: ClusterOptions{Peers: s}})
		measure := func(roundTrip time.Duration) {
			l.leases.clocks.Store(&clocks{
				unixMinusMono: start.UnixNS - start.MonoNS, fenceNS: start.MonoNS + int64(time.Hour), roundTrip: roundTrip,
			})
		}
		measure(0)
		rule := compile(t, "tenant", perHour(1000))
		k := l.KeyString(rule, "acme")
		var d Decision
		go l.Decide(start, []Charge{{Rule: rule, Key: k, Cost: 1}}, &d)
		synctest.Wait()

		measure(100 * time.Millisecond)
		time.Sleep(waitBudget + 300*time.Millisecond)
		l.keys.find(k).remote().Deliver(l.leases.now(), lease.Response{Granted: 10})
		synctest.Wait()
		if !d.Admitted {
			t.Error("the request has given up before the response")
		}
	})
}
