package upstream

import (
	"testing"
	"time"

	"sluice/internal/memory"
)

// The test follows the window as the upstream computes it: from the updates that it gets.
func TestAWindowFollowsItsReaderAndTheBudget(t *testing.T) {
	var budget memory.Budget
	budget.SetMaxSize(128 << 20)
	w := window{loan: budget.Account(1, memory.Tenant).Reservation()}
	size, now := int64(64<<10), time.Now()
	read := func(bytes, bytesPerSec int64) {
		const part = 16 << 10
		for range bytes / part {
			now = now.Add(time.Duration(part * int64(time.Second) / bytesPerSec))
			increment := w.update(part, now)
			size += increment - part
			if increment < 1 || size < 64<<10 || size > 4<<20 || w.loan.Bytes() != size-64<<10 {
				t.Fatalf("the increment %d makes a window of %d, with a loan of %d", increment, size, w.loan.Bytes())
			}
		}
	}
	expect := func(who string, want int64) {
		t.Helper()
		if size != want {
			t.Errorf("%s has a window of %d bytes, want %d", who, size, want)
		}
	}
	read(1<<20, 50_000)
	expect("a slow reader", 64<<10)
	read(16<<20, 100_000_000)
	expect("a fast reader", 4<<20)
	read(16<<20, 50_000)
	expect("a reader that has become slow", 64<<10)
	read(16<<20, 100_000_000)
	others := budget.Account(2, memory.Tenant).Reservation()
	others.Set(64 << 20)
	read(32<<20, 100_000_000)
	expect("a fast reader without memory", 64<<10)
}

// The upstream sends one window in each round trip, and the client reads that at once.
func TestAFarUpstreamNeedsFewRoundTrips(t *testing.T) {
	for _, c := range []struct{ budget, bytes, want int64 }{
		{128 << 20, 1_000_000, 2}, {128 << 20, 4_000_000, 3}, {8 << 20, 4_000_000, 5},
	} {
		for _, roundTrip := range []time.Duration{time.Millisecond, 100 * time.Millisecond, 300 * time.Millisecond} {
			var budget memory.Budget
			budget.SetMaxSize(c.budget)
			w := window{loan: budget.Account(1, memory.Tenant).Reservation()}
			w.length.Store(c.bytes)
			var trips int64
			for left, open, now := c.bytes, int64(minWindow), time.Now(); left > 0; trips++ {
				now = now.Add(roundTrip)
				left -= open
				open = w.update(open, now)
			}
			if trips > c.want {
				t.Errorf("%+v at %v: %d round trips", c, roundTrip, trips)
			}
		}
	}
}

// A window cannot be taken back from a stream that falls quiet.
func TestAWindowBorrowsNoMoreThanItsStreamHasSentOrDeclared(t *testing.T) {
	for _, length := range []int64{-1, 100_000, 300_000, 2_000_000} {
		var w window
		w.length.Store(length)
		const part = 4 << 10
		for read, now := int64(part), time.Now(); read <= 2_000_000; read += part {
			w.update(part, now)
			if w.loan.Bytes() > max(read, length) {
				t.Fatalf("after %d of %d bytes, the window has borrowed %d", read, length, w.loan.Bytes())
			}
		}
	}
}
