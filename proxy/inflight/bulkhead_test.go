package inflight

import (
	"context"
	"math/rand/v2"
	"runtime"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

// placesOfOperation is worked out by hand, for each number of places of a caller.
var placesOfOperation = []int{1: 1, 2: 1, 3: 2, 4: 3, 5: 4, 6: 5, 7: 6, 8: 6, 9: 7, 10: 8}

// modelCall is a request in a bulkheadModel.
type modelCall struct {
	caller, operation uint64
	deadline          time.Time
	cancel            context.CancelFunc
	cancelled         bool
	slot              Slot
	err               error
}

// bulkheadModel has the requests of a bulkhead in their order of arrival, and judges it by them.
type bulkheadModel struct {
	t        *testing.T
	bulkhead *Bulkhead
	size     int
	calls    []*modelCall

	mu sync.Mutex // orders the result of a request that times out after the reads of judge
}

func (m *bulkheadModel) arrive(caller, operation uint64) {
	ctx, cancel := context.WithCancel(m.t.Context())
	c := &modelCall{caller: caller, operation: operation, cancel: cancel, deadline: time.Now().Add(time.Minute)}
	m.calls = append(m.calls, c)
	who := Caller{Key: caller, Tenant: "any"}
	c.slot = m.bulkhead.TryEnter(who, operation)
	if !c.slot.Taken() {
		go func() {
			slot, err := m.bulkhead.Enter(ctx, who, operation, time.Minute)
			m.mu.Lock()
			defer m.mu.Unlock()
			c.slot, c.err = slot, err
		}()
	}
}

func (m *bulkheadModel) end(i int) {
	c := m.calls[i]
	if c.slot.Taken() {
		m.calls = slices.Delete(m.calls, i, i+1)
		m.bulkhead.Leave(c.slot, false)
	}
	c.cancelled = true
	c.cancel()
}

func (m *bulkheadModel) judge() {
	synctest.Wait()
	m.mu.Lock()
	defer m.mu.Unlock()
	type lane struct{ caller, operation uint64 }
	ofCaller, ofLane, waiting := map[uint64]int{}, map[lane]int{}, map[lane]bool{}
	inFlight := 0
	for _, c := range m.calls {
		l := lane{c.caller, c.operation}
		due := c.cancelled || !time.Now().Before(c.deadline)
		switch {
		case c.slot.Taken():
			inFlight++
			ofCaller[c.caller]++
			ofLane[l]++
		case due != (c.err != nil):
			m.t.Fatalf("a request has the error %v; cancelled or late: %v", c.err, due)
		case !due:
			waiting[l] = true
		}
	}
	for l, n := range ofLane {
		if n > placesOfOperation[m.size] || ofCaller[l.caller] > m.size {
			m.t.Fatalf("of %d places, a caller has %d, and one operation %d", m.size, ofCaller[l.caller], n)
		}
	}
	for l := range waiting {
		if ofLane[l] < placesOfOperation[m.size] && ofCaller[l.caller] < m.size {
			m.t.Fatalf("a request waits; of %d places, its caller has %d, and its operation %d",
				m.size, ofCaller[l.caller], ofLane[l])
		}
	}
	m.calls = slices.DeleteFunc(m.calls, func(c *modelCall) bool { return c.err != nil })
	if s := m.bulkhead.Stats(); s.InFlight != inFlight || s.Waiting != len(m.calls)-inFlight {
		m.t.Fatalf("%+v, want %d of %d requests in flight", s, inFlight, len(m.calls))
	}
}

func TestABulkheadKeepsItsRules(t *testing.T) {
	for seed := range uint64(10) {
		synctest.Test(t, func(t *testing.T) {
			t.Log("seed", seed)
			random := rand.New(rand.NewPCG(seed, 0))
			size := 1 + random.IntN(8)
			m := &bulkheadModel{t: t, bulkhead: NewBulkhead(size), size: size}
			for range 400 {
				switch n := random.IntN(100); {
				case n < 60: // all keys are in one bucket, so they evict each other
					m.arrive(random.Uint64N(3)<<20, min(2, random.Uint64N(6))<<40)
				case n < 90 && len(m.calls) > 0:
					m.end(random.IntN(len(m.calls)))
				case n < 99:
					time.Sleep(time.Duration(random.IntN(20)) * time.Second)
				default:
					m.size = min(10, m.size+1)
					m.bulkhead.Resize(m.size)
				}
				m.judge()
			}
			for len(m.calls) > 0 {
				m.end(0)
				m.judge()
			}
		})
	}
}

func TestEachCallerHasAQueueOfItsOwnInOrder(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := &bulkheadModel{t: t, bulkhead: NewBulkhead(1), size: 1}
		for range 1 + MaxWaiting {
			m.arrive(1, 0)
			synctest.Wait()
		}
		who := Caller{Key: 1, Tenant: "any"}
		if _, err := m.bulkhead.Enter(t.Context(), who, 8, time.Minute); err != ErrOwnQueueFull {
			t.Errorf("one request too many: %v", err)
		}
		m.arrive(2, 0)
		m.arrive(2, 0)
		m.judge()
		for len(m.calls) > 0 {
			if !m.calls[0].slot.Taken() {
				t.Fatalf("the oldest of %d requests has no place", len(m.calls))
			}
			m.end(0)
			synctest.Wait()
		}
	})
}

func TestABulkheadLosesNoPlaceInRaces(t *testing.T) {
	b := NewBulkhead(3)
	var held [2]atomic.Int64
	var workers sync.WaitGroup
	for worker := range uint64(16) {
		workers.Go(func() {
			who := Caller{Key: worker % 2 << 20}
			for i := range 500 {
				if worker == 0 {
					b.Resize(1 + i%3)
				}
				slot := b.TryEnter(who, worker%3<<40)
				if !slot.Taken() {
					slot, _ = b.Enter(t.Context(), who, worker%3<<40, time.Duration(i%2)*time.Hour)
				}
				if !slot.Taken() {
					continue
				}
				if n := held[worker%2].Add(1); n > 3 {
					t.Errorf("a caller has %d of 3 places", n)
				}
				runtime.Gosched()
				held[worker%2].Add(-1)
				b.Leave(slot, false)
			}
		})
	}
	workers.Wait()
	if s := b.Stats(); s.InFlight+s.Waiting+b.lanes.counts.total() != 0 {
		t.Errorf("after all requests: %+v, and %d in lanes", s, b.lanes.counts.total())
	}
}

func TestABulkheadForgetsIdleCallers(t *testing.T) {
	b := NewBulkhead(3)
	for key := range uint64(10 * numBuckets) {
		b.Leave(b.TryEnter(Caller{Key: key}, 7), false)
	}
	for _, g := range []*gate{&b.lanes, &b.callers} {
		if n := len(slices.Collect(g.counts.entries())); n > numBuckets {
			t.Errorf("a table has %d keys, want at most %d", n, numBuckets)
		}
	}
}

func TestAllAddressesTogetherQueueNoMoreThanOneTenant(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := NewBulkhead(1)
		flood := func(who Caller, wantWaiting int) {
			t.Helper()
			b.TryEnter(who, 0)
			for range 150 {
				go b.Enter(t.Context(), who, 0, time.Minute)
				synctest.Wait()
			}
			if got := b.Stats().Waiting; got != wantWaiting {
				t.Fatalf("after those of %+v, %d requests wait, want %d", who, got, wantWaiting)
			}
		}
		flood(Caller{Key: 100}, 150)
		flood(Caller{Key: 100}, 250)
		flood(Caller{Key: 101}, 400)
		flood(Caller{Key: 102}, 500)
		for i := range 22 {
			flood(Caller{Key: uint64(i)}, min(1000, 500+25*(i+1)))
		}
		flood(Caller{Key: 30, Tenant: "acme"}, 1150)
		time.Sleep(time.Hour)
		flood(Caller{Key: 31}, 150)
	})
}

func TestAHungOperationStaysStalledWhileOthersRespond(t *testing.T) {
	const hung, quick = 8, 16
	b, who := NewBulkhead(4), Caller{Key: 1}
	b.Leave(b.TryEnter(who, hung), true)
	b.Leave(b.TryEnter(who, quick), false)
	if !b.Stalled(who, hung) || b.Stalled(who, quick) {
		t.Errorf("stalled: %v and %v, want only the first", b.Stalled(who, hung), b.Stalled(who, quick))
	}
	b.Leave(b.TryEnter(who, hung), false)
	if b.Stalled(who, hung) {
		t.Error("the operation is still stalled after a response")
	}
}
