package memory

import (
	"math/rand/v2"
	"runtime"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"sluice/internal/testkit/race"
)

const mebibyte = 1 << 20

func newBudget(size int64) *Budget {
	b := new(Budget)
	b.SetMaxSize(size)
	return b
}

// tenant returns the account of the i-th owner, whose slots are its own.
func tenant(b *Budget, i uint64) Account { return b.Account(i<<32|i, Tenant) }

// address is tenant for an anonymous caller.
func address(b *Budget, i uint64) Account { return b.Account(i<<32|i, Anonymous) }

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

func TestAnOwnerLeavesRoomForOthers(t *testing.T) {
	for _, c := range []struct {
		use  Use
		want []int // MiB for one owner after the other
	}{
		{Required, []int{113, 13, 1, 0}}, // each leaves an eighth of what it holds
		{Retry, []int{32, 16, 8, 4, 2, 1, 0}},
		{Queued, []int{8, 4, 2, 1, 1, 1}}, // the first body of each may always wait
	} {
		b := newBudget(128 * mebibyte)
		for i, want := range c.want {
			if got := len(fill(tenant(b, uint64(i)), mebibyte, c.use)); got != want {
				t.Errorf("%s: owner %d got %d MiB, want %d", useNames[c.use], i, got, want)
			}
		}
	}
}

func TestOptionalUsesAreDeniedFirstAndSmallRequestsOfTenantsLast(t *testing.T) {
	b := newBudget(64 * mebibyte)
	others := tenant(b, 1).Reservation()
	for _, c := range []struct {
		size       int64
		use        Use
		class      Class
		deniedFrom int64 // MiB in use
	}{
		{64 << 10, Transfer, Tenant, 16}, {256 << 10, Retry, Tenant, 32}, {256 << 10, Mirror, Tenant, 32},
		{256 << 10, Detect, Tenant, 32}, {4 << 10, Detect, Tenant, 56},
		{256 << 10, Required, Anonymous, 56}, {256 << 10, Response, Anonymous, 56},
		{256 << 10, Required, Tenant, 64}, {4 << 10, Required, Anonymous, 64},
		{256 << 10, Response, Tenant, 72}, {4 << 10, Required, Tenant, 80}, {4 << 10, Response, Tenant, 80},
	} {
		r := b.Account(2<<32|2, c.class).Reservation()
		others.Set((c.deniedFrom - 1) * mebibyte)
		if !r.Resize(c.size, c.use) {
			t.Errorf("%+v: denied with 1 MiB less", c)
		}
		r.Release()
		others.Set(c.deniedFrom * mebibyte)
		before := b.Stats().Denied[useNames[c.use]]
		if r.Resize(c.size, c.use) || b.Stats().Denied[useNames[c.use]] != before+1 {
			t.Errorf("%+v: granted or not counted: %+v", c, b.Stats())
		}
	}
}

func TestTheBudgetIsWhatTheRestOfTheProcessLeaves(t *testing.T) {
	b := newBudget(500 * mebibyte)
	for _, c := range []struct{ limit, rest, want int64 }{
		{400, 20, 300}, {400, 200, 120}, {400, 340, 20}, {400, 900, 20}, {4000, 20, 500},
	} {
		b.Observe(Load{LimitBytes: c.limit * mebibyte, RestBytes: c.rest * mebibyte})
		if got := b.Stats().SizeBytes; got != c.want*mebibyte {
			t.Errorf("%+v: the size is %d MiB", c, got/mebibyte)
		}
	}
}

func TestAnIdleNodeHoldsTheLargestBody(t *testing.T) {
	for _, c := range []struct{ most, limit, want int64 }{{16, 1000, 16}, {1024, 100, 40}} {
		b := newBudget(c.most * mebibyte)
		b.Observe(Load{LimitBytes: c.limit * mebibyte, RestBytes: 20 * mebibyte})
		largest, r := Largest(c.most*mebibyte, c.limit*mebibyte), tenant(b, 1).Reservation()
		if largest != c.want*mebibyte || r.Resize(largest+1, Required) || !r.Resize(largest, Required) {
			t.Errorf("%+v: the largest body has %d bytes, and %d were granted", c, largest, r.Bytes())
		}
	}
}

// Whatever the others hold that cannot be taken back, a quiet tenant's small request passes. Its large one passes, too,
// if the others are anonymous or one tenant.
func TestNoCrowdShutsOutAQuietTenant(t *testing.T) {
	race.Skip(t)
	for seed := range uint64(300) {
		random := rand.New(rand.NewPCG(seed, 4))
		b := newBudget([]int64{32 * mebibyte, 1 << 30}[seed%2])
		b.Observe(Load{LimitBytes: 400 * mebibyte, RestBytes: (20 + random.Int64N(280)) * mebibyte})
		class, owners := Class(random.IntN(2)), []uint64{1, 1000}[random.IntN(2)]
		least, spread := int64(smallBytes+1), int64(mebibyte)
		if seed%3 == 0 && owners == 1 { // many small bodies are like a large one
			least, spread, class = smallBytes, 1, Tenant
		}
		for range 10_000 {
			owner := 1 + random.Uint64N(owners)
			r := b.Account(owner<<32|owner, class).Reservation()
			r.Resize(least+random.Int64N(spread), Use(random.IntN(int(numUses))))
		}
		r := tenant(b, 2000).Reservation()
		needsLarge := class == Anonymous || owners == 1
		if !r.Resize(smallBytes, Required) || (needsLarge && !r.Resize(mebibyte, Required)) {
			t.Fatalf("seed %d: beside %d owners of class %d, the tenant gets %d bytes", seed, owners, class, r.Bytes())
		}
	}
}

// Whatever the order in which bodies grow, one of them can always be completed.
func TestGrowingBodiesNeverWaitInACircle(t *testing.T) {
	for seed := range uint64(200) {
		random := rand.New(rand.NewPCG(seed, 3))
		b := newBudget(8 * mebibyte)
		type upload struct {
			Reservation
			whole int64
		}
		var open []*upload
		for range 2 + random.IntN(60) {
			a := b.Account(random.Uint64N(8)*(1<<32+1), Class(seed%2))
			open = append(open, &upload{a.Reservation(), 128 << 10 << random.IntN(5)})
		}
		for len(open) > 0 {
			random.Shuffle(len(open), func(i, j int) { open[i], open[j] = open[j], open[i] })
			i := slices.IndexFunc(open, func(u *upload) bool { return u.resize(max(4<<10, 2*u.bytes), u.whole, Required) })
			if i < 0 {
				t.Fatalf("seed %d: none of %d bodies can grow; %+v", seed, len(open), b.Stats())
			}
			if open[i].bytes == open[i].whole {
				open[i].Release()
				open = slices.Delete(open, i, i+1)
			}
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
			r := b.Account(random.Uint64(), Class(seed%2)).Reservation()
			for range 500 {
				n := random.Int64N(1 << random.IntN(23))
				use := Use(random.IntN(int(numUses)))
				mayOverdraw := r.account.class == Tenant && (use == Response || use == Required && n <= smallBytes)
				if mayOverdraw || !r.Resize(n, use) {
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
