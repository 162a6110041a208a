package upstream

import (
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"sluice/internal/testkit/race"
)

// At no moment has a service got more than 1.2 requests for one of a client, whatever the load, the setting and the
// number of failures.
func TestRetriesNeverExceedTheirShare(t *testing.T) {
	race.Skip(t)
	for seed := range uint64(300) {
		random := rand.New(rand.NewPCG(seed, 1))
		var b Budget
		now := time.Unix(1_700_000_000, 0)
		rate := []float64{0.05, 0.5, 3, 40, 900}[seed%5] // requests a second
		share := []float64{0.2, 1, 0.07, 0}[seed%4]
		failing := random.Float64()
		requests, retries := 0, 0
		for range 4000 {
			now = now.Add(time.Duration(random.ExpFloat64() / rate * float64(time.Second)))
			b.Count(now)
			requests++
			for random.Float64() < failing && b.Take(now, share) {
				retries++
			}
			if most := min(share, 0.2) * float64(requests); float64(retries) > most+1e-9 {
				t.Fatalf("seed %d: %d retries for %d requests", seed, retries, requests)
			}
		}
		if want := min(share, 0.2) * float64(requests) * 0.6; failing > 0.5 && float64(retries) < want {
			t.Errorf("seed %d: only %d retries for %d requests, of which %.0f %% fail", seed, retries, requests, 100*failing)
		}
	}
}

// In any ten seconds of steady load, retries do not exceed their share either: what was saved before is not spent on
// an outage.
func TestAnOutageGetsNoSavedRetries(t *testing.T) {
	var b Budget
	now := time.Unix(1_700_000_000, 0)
	for range 100_000 {
		now = now.Add(time.Millisecond)
		b.Count(now)
	}
	retries := 0
	for range 10_000 {
		now = now.Add(time.Millisecond)
		b.Count(now)
		if b.Take(now, 0.2) {
			retries++
		}
	}
	if retries < 1800 || retries > 2010 {
		t.Errorf("%d retries in ten seconds with 10,000 requests", retries)
	}
}

func TestBudgetIsSharedByCores(t *testing.T) {
	var b Budget
	now := time.Unix(1_700_000_000, 0)
	for range 1000 {
		b.Count(now)
	}
	var taken atomic.Int64
	var all sync.WaitGroup
	for range 8 {
		all.Go(func() {
			for range 1000 {
				if b.Take(now, 0.2) {
					taken.Add(1)
				}
			}
		})
	}
	all.Wait()
	if n := taken.Load(); n < 150 || n > 200 {
		t.Errorf("%d retries were allowed, want at most 200", n)
	}
}
