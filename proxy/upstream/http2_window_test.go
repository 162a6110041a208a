package upstream

import (
	"testing"
	"time"

	"sluice/internal/memory"
)

// The test follows the window as the upstream computes it: from the updates that it gets.
func TestAWindowFollowsItsReaderAndTheBudget(t *testing.T) {
	var budget memory.Budget
	budget.SetSize(128 << 20)
	w := window{loan: budget.Account(1).Reservation()}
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
	others := budget.Account(2).Reservation()
	others.Set(64 << 20)
	read(32<<20, 100_000_000)
	expect("a fast reader without memory", 64<<10)
}
