package core

import "testing"

// An incarnation uses its tokens over a window. The receiver hears of it only at the end, as if all earlier
// messages had been lost.
func TestOneCompleteTakeTellsWhenUsesWere(t *testing.T) {
	l := Limit{Tokens: 100, Span: 1000}
	owner := Table{TermID: 1}
	h := Holder{Self: 7, TermID: 1}
	r, _ := owner.Serve(0, l, h.Take(0, 80), MaxRuns)
	h.Apply(r)
	var last Take
	for now := Stamp(100); now <= 800; now += 100 {
		h.spend(now, 10, MaxRuns)
		last = h.Take(now, ReportOnly)
		r, _ = owner.Serve(now, l, last, MaxRuns)
		h.Apply(r)
	}
	for name, take := range map[string]Take{"by its owner": owner.TakeOf(800, l, h.Self), "by itself": h.CompleteTake(800, last)} {
		replicated := Table{TermID: 1}
		replicated.Learn(800, l, take, MaxRuns)
		if got, want := replicated.Log.Used(), owner.Log.Used(); got != want || replicated.Held != owner.Held {
			t.Errorf("%s: %d used and %d held, want %d and %d", name, got, replicated.Held, want, owner.Held)
		}
		if replicated.Expire(1450, l); replicated.Log.Used() != 40 {
			t.Errorf("%s: half a window later %d are used, want 40", name, replicated.Log.Used())
		}
	}
}

// The tokens of unreported uses may come back to the incarnation, see Holder.Expire.
func TestACompleteTakeLeavesOutWhatWasNotReported(t *testing.T) {
	l := Limit{Tokens: 100, Span: 1000}
	owner := Table{TermID: 1}
	h := Holder{Self: 7, TermID: 1}
	r, _ := owner.Serve(0, l, h.Take(0, 50), MaxRuns)
	h.Apply(r)
	h.spend(10, 20, MaxRuns)
	take := h.Take(10, ReportOnly)
	h.spend(20, 5, MaxRuns)
	complete := h.CompleteTake(20, take)
	if n := total(complete.Uses); n != 20 || complete.Row.Used != 20 || !complete.Complete {
		t.Errorf("%d uses reported, and %+v; want 20", n, complete.Row)
	}
}
