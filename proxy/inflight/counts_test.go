package inflight

import (
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"testing"
)

func TestACallerHasAtMostItsLimit(t *testing.T) {
	var counts Counts
	a, b := counts.Take(1, 2), counts.Take(1, 2)
	if a == nil || a != b {
		t.Fatalf("the first two requests got %p and %p; want the same count", a, b)
	}
	if c := counts.Take(1, 2); c != nil {
		t.Error("a third request was admitted")
	}
	if c := counts.Take(1+numBuckets, 2); c == nil {
		t.Error("another caller in the same bucket was rejected")
	}
	a.Release()
	if n := counts.InFlight(1); n != 1 {
		t.Errorf("%d requests are in flight; want 1", n)
	}
	if c := counts.Take(1, 2); c == nil {
		t.Error("a request was rejected after another one had ended")
	}
}

func TestIdleCallersAreForgotten(t *testing.T) {
	var counts Counts
	for key := range uint64(100) {
		counts.Take(key*numBuckets, 1).Release()
	}
	n := 0
	for e := counts.buckets[0].first.Load(); e != nil; e = e.next {
		n++
	}
	if n != 1 {
		t.Errorf("the table has %d callers after 100 that have gone; want only the last", n)
	}
}

// TestCountsHoldUnderRaces lets many goroutines use callers that share a bucket, so that callers are forgotten and
// come back all the time.
func TestCountsHoldUnderRaces(t *testing.T) {
	const most = 3
	var counts Counts
	var running [5]atomic.Int64
	var wg sync.WaitGroup
	for i := range 16 {
		wg.Go(func() {
			r := rand.New(rand.NewPCG(uint64(i), 1))
			for range 5000 {
				k := r.IntN(len(running))
				c := counts.Take(uint64(k*numBuckets), most)
				if c == nil {
					continue
				}
				if n := running[k].Add(1); n > most {
					t.Errorf("caller %d has %d requests in flight; want at most %d", k, n, most)
				}
				running[k].Add(-1)
				c.Release()
			}
		})
	}
	wg.Wait()
	for k := range running {
		if n := counts.InFlight(uint64(k * numBuckets)); n != 0 {
			t.Errorf("caller %d still has %d requests at the end", k, n)
		}
	}
}
