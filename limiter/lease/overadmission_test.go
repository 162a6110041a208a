package lease

import (
	"testing"
	"time"
)

func TestOveradmissionIsSeenInTheTables(t *testing.T) {
	n := NewNode(Options{Self: 1<<32 | 1})
	now := Instant{MonoNS: int64(time.Hour), UnixNS: int64(time.Hour)}
	for i, held := range []int64{0, 80, 99, 125, 90} {
		b := &keyTable{key: Key{uint64(i), 0}}
		b.setLimit(Limit{Tokens: 100, Window: time.Hour})
		b.Log.Add(b.limit().Stamp(now), 1, 8) // in use, so that it is kept
		b.Held = held
		n.tables.add(b)
	}
	n.tables.transferredTo = len(n.tables.list) // no transfer is in progress
	n.tables.collectGarbage(now)
	if got, want := n.Overadmission(), 0.26; got != want {
		t.Errorf("got %v, want %v", got, want)
	}
	for _, b := range n.tables.list {
		b.Held = 0
	}
	for range 3 { // the value is kept for one more round
		n.tables.collectGarbage(now)
	}
	if got := n.Overadmission(); got != 0 {
		t.Errorf("got %v after it had ended", got)
	}
}
