package memory

import (
	"math/rand/v2"
	"runtime"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

const mebibyte = 1 << 20

func newBudget(size int64) *Budget {
	b := new(Budget)
	b.SetSize(size)
	return b
}

// tenant returns the account of the i-th owner, whose slots are its own.
func tenant(b *Budget, i uint64) Account { return b.Account(i<<32 | i) }

// fill takes reservations of one size until one is denied.
func fill(a Account, size int64, use Use) (held []*Reservation) {
	for {
		r := a.Reservation()
		if !r.Resize(size, use) {
			return held
		}
		held = append(held, &r)
	}
}

func TestAnOwnerGetsHalfOfWhatTheOthersLeave(t *testing.T) {
	b := newBudget(128 * mebibyte) // large bodies may fill 112
	for i, want := range []int{56, 28, 14, 7, 3, 2, 1, 1, 0} {
		if got := len(fill(tenant(b, uint64(i)), mebibyte, Required)); got != want {
			t.Errorf("owner %d got %d MiB, want %d", i, got, want)
		}
	}
}

func TestOptionalUsesAreDeniedFirstAndSmallRequestsLast(t *testing.T) {
	b := newBudget(64 * mebibyte)
	others := tenant(b, 1).Reservation()
	for _, c := range []struct {
		size       int64
		use        Use
		deniedFrom int64 // MiB in use
	}{
		{64 << 10, Transfer, 16}, {256 << 10, Retry, 32}, {256 << 10, Mirror, 32}, {256 << 10, Detect, 32},
		{256 << 10, Required, 56}, {4 << 10, Detect, 56}, {4 << 10, Required, 64},
	} {
		r := tenant(b, 2).Reservation()
		others.Set((c.deniedFrom - 1) * mebibyte)
		if !r.Resize(c.size, c.use) {
			t.Errorf("%+v: denied with 1 MiB less", c)
		}
		r.Release()
		others.Set(c.deniedFrom * mebibyte)
		before := b.Stats().Denied[uses[c.use].name]
		if r.Resize(c.size, c.use) || b.Stats().Denied[uses[c.use].name] != before+1 {
			t.Errorf("%+v: granted or not counted: %+v", c, b.Stats())
		}
	}
}

func TestRequiredWorkWaitsForASecond(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newBudget(8 * mebibyte)
		others, r := tenant(b, 1).Reservation(), tenant(b, 2).Reservation()
		others.Set(8 * mebibyte)
		began := time.Now()
		if err := r.Await(mebibyte, Detect); err != ErrShort || time.Since(began) != 0 {
			t.Errorf("an optional use: %v after %v, want ErrShort at once", err, time.Since(began))
		}
		if err := r.Await(mebibyte, Required); err != ErrShort || time.Since(began) != time.Second {
			t.Errorf("%v after %v, want ErrShort after a second", err, time.Since(began))
		}
		time.AfterFunc(300*time.Millisecond, others.Release)
		if err := r.Await(mebibyte, Required); err != nil {
			t.Errorf("after a release: %v", err)
		}
	})
}

func TestConcurrentReservationsNeverExceedTheBudget(t *testing.T) {
	const size = 16 * mebibyte
	b := newBudget(size)
	var mu sync.Mutex
	var granted int64 // guarded by mu
	var owners sync.WaitGroup
	for seed := range uint64(32) {
		owners.Go(func() {
			random := rand.New(rand.NewPCG(seed, 68))
			r := b.Account(random.Uint64()).Reservation()
			for range 500 {
				n := random.Int64N(1 << random.IntN(23))
				if !r.Resize(n, Use(random.IntN(int(numUses)))) {
					continue
				}
				mu.Lock()
				granted += n
				if granted > size {
					t.Errorf("%d bytes are granted of %d", granted, size)
				}
				mu.Unlock()
				runtime.Gosched()
				mu.Lock()
				granted -= n
				mu.Unlock()
				r.Release()
			}
		})
	}
	owners.Wait()
	if used := b.Stats().UsedBytes; used != 0 {
		t.Errorf("%d bytes are still in use", used)
	}
}

func TestLoadSheddingSparesQuietOwners(t *testing.T) {
	b := newBudget(64 * mebibyte)
	admitted := func(a Account) (n int) {
		for ; n < 10_000; n++ {
			if _, ok := a.Admit(); !ok {
				break
			}
		}
		return n
	}
	for _, c := range []struct {
		live int64
		want bool
	}{{84, false}, {86, true}, {81, true}, {79, false}, {84, false}, {99, true}} {
		if got := b.Observe(c.live, 100); got != c.want {
			t.Errorf("at %d %%: shedding is %v", c.live, got)
		}
	}
	for i := range uint64(20) {
		if n := admitted(tenant(b, i)); n == 0 || n > 56 {
			t.Errorf("busy owner %d got %d requests in, want 1 to 56", i, n)
		}
	}
	for range 1000 {
		permit, ok := tenant(b, 99).Admit()
		if !ok {
			t.Fatal("a request of a quiet owner is rejected")
		}
		permit.Release()
	}
	if r := tenant(b, 99).Reservation(); r.Resize(mebibyte, Retry) {
		t.Error("a large optional copy is granted")
	}
	b.Observe(10, 100)
	if n := admitted(tenant(b, 0)); n != 10_000 || b.Stats().Shed != 20 {
		t.Errorf("afterwards %d requests get in, and %d count as shed", n, b.Stats().Shed)
	}
}
