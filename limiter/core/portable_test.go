package core

import "testing"

// All incarnations that have used a key end, one after the other, as in a rolling update. The next authority knows
// their uses only from a snapshot. At no moment may it count many more than are inside the window.
func TestASnapshotDelaysLittle(t *testing.T) {
	const incarnations = 3
	l := Limit{Tokens: 2000, Span: 1000}
	var was, next Table
	now := Stamp(5000)
	for i := range Incarnation(incarnations) {
		h := Holder{Self: i + 1}
		for range l.Span / incarnations {
			if h.Tokens() == 0 {
				r, _ := was.Serve(now, l, h.Take(now, 10), MaxRuns)
				h.Apply(r)
			}
			if !h.spend(now, 1, MaxRuns) {
				t.Fatal("no token")
			}
			now++
		}
		h.Return(h.Tokens())
		was.Serve(now, l, h.Take(now, ReportOnly), MaxRuns)
	}
	next.MergeRows(now, l, was.Rows(now, l, nil), MaxRuns)
	worst := int64(0)
	for left := int64(l.Span); left >= 0; left-- {
		next.Expire(now, l)
		worst = max(worst, next.Log.Used()-left)
		now++
	}
	if t.Logf("up to %d uses too many", worst); worst > int64(l.Span)/20 {
		t.Errorf("%d uses still count after a window of %d ticks, with one use in each tick", worst, l.Span)
	}
}
