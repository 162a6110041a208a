package forward

import (
	"testing"
	"testing/synctest"

	"sluice/proxy/inflight"
)

// silentCall is a call to which the service never responds.
type silentCall chan struct{}

func (c silentCall) Abort() { close(c) }

func (c silentCall) Await() bool {
	<-c
	return false
}

func TestANodeKeepsABoundedNumberOfAbandonedCallsUntilItEnds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		node, slots := new(Node), inflight.NewBulkhead(10_000)
		abandon := func() silentCall {
			var x Exchange
			x.node, x.service = node, &Service{bulkhead: slots}
			x.slot = slots.TryEnter(inflight.Caller{}, 0)
			call := make(silentCall)
			x.passSlotTo(call)
			return call
		}
		wantKept := func(want int) {
			t.Helper()
			if calls, taken := node.Abandoned(), slots.Stats().InFlight; calls != want || taken != want {
				t.Errorf("%d calls keep %d slots, want %d", calls, taken, want)
			}
		}
		first := abandon()
		for range 4100 {
			abandon()
		}
		wantKept(4096)
		first.Abort()
		synctest.Wait()
		wantKept(4095)
		abandon()
		wantKept(4096)

		node.EndAbandoned()
		wantKept(0)
		abandon()
		wantKept(0)
	})
}
