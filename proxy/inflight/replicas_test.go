package inflight

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestSharesOfNodesAddUp(t *testing.T) {
	for nodes := 1; nodes < 12; nodes++ {
		for total := 1; total < 100; total++ {
			sum := 0
			for i := range nodes {
				share := Node{Before: i, After: nodes - 1 - i}.Share(total)
				if share < max(1, total/nodes) || share > total/nodes+1 {
					t.Errorf("node %d of %d gets %d of %d", i, nodes, share, total)
				}
				sum += share
			}
			if want := max(total, nodes); sum != want {
				t.Errorf("%d nodes get %d of %d together, want %d", nodes, sum, total, want)
			}
		}
	}
}

// Requests that hang at a replica do not keep others from the healthy one, and their end gives it no more than it can do.
func TestRequestsAtAReplicaThatIsGoneTakeNoPlaceOfTheOthers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const caller, healthy, hanging = 1, 10, 20
		p := NewPlaces(1)
		p.Scale(4, []uint64{hanging, healthy})
		var ends []func()
		for range 4 {
			place, at := p.TryEnter(Caller{Key: caller}), p.EnterReplica(hanging)
			ends = append(ends, func() {
				p.LeaveReplica(at)
				p.Leave(place)
			})
		}
		for range 5 {
			go func() {
				if _, err := p.Enter(t.Context(), Caller{Key: caller}, time.Hour, time.Hour); err == nil {
					p.EnterReplica(healthy)
				}
			}()
		}
		want := func(when string, atHealthy int64) {
			t.Helper()
			synctest.Wait()
			if got := p.replicas.requests.InFlight(healthy); got != atHealthy {
				t.Errorf("%s: %d requests are at the healthy replica, want %d", when, got, atHealthy)
			}
		}
		want("while all places are taken", 0)
		p.Scale(2, []uint64{healthy})
		want("when the other one is gone", 2)
		p.Scale(2, []uint64{healthy})
		want("when nothing has changed", 2)
		for _, end := range ends {
			end()
			want("when a request at the other one has ended", 2)
		}
		if got := p.Stats().Capacity; got != 2 {
			t.Errorf("in the end the capacity is %d, want 2", got)
		}
		p.Scale(4, []uint64{healthy, hanging})
		want("when the other one is back", 4)
	})
}
