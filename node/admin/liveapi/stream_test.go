package liveapi

import (
	"testing"
	"time"
)

// A page that was disconnected gets the missed seconds with its next event. No second is sent twice or before
// it is complete.
func TestEachSecondIsSentOnce(t *testing.T) {
	now := time.Unix(1_800_000_060, 0)
	all := Event{}
	for i := range 60 {
		all.Steps = append(all.Steps, historyStep{Time: time.Unix(1_800_000_001+int64(i), 0)})
	}
	sent := func(last int64, at time.Time) (first, n int64, next int64) {
		e := all
		next = e.since(last, at)
		if len(e.Steps) > 0 {
			first = e.Steps[0].Time.Unix() - 1_800_000_000
		}
		return first, int64(len(e.Steps)), next - 1_800_000_000
	}
	for _, c := range []struct {
		last           int64
		at             time.Time
		first, n, next int64
	}{
		{0, now, 1, 58, 58},
		{1_800_000_057, now, 58, 1, 58},
		{1_800_000_058, now, 0, 0, 58},
		{1_800_000_050, now, 51, 8, 58}, // disconnected for eight seconds
		{1_800_000_059, now, 0, 0, 59},  // the node's clock was ahead
	} {
		if first, n, next := sent(c.last, c.at); first != c.first || n != c.n || next != c.next {
			t.Errorf("after %d: %d steps from %d, then %d; want %d from %d, then %d", c.last, n, first, next, c.n, c.first, c.next)
		}
	}
}
