package core

import "testing"

// An authority grants all tokens to an incarnation, and the reply is lost. Another authority does not know of
// that grant either, and grants them to another incarnation. Then the first authority comes back and
// remembers.
func TestALostGrantIsNotSpentLater(t *testing.T) {
	limit := Limit{Tokens: 10, Span: 100}
	first, second := &Table{}, &Table{TermID: 1}
	unaware, other := &Holder{Self: 11}, &Holder{Self: 12}
	ask := func(g *Table, h *Holder, want int64) {
		for range 2 { // an incarnation that does not know of all its grants first gets a reply that says so
			r, ok := g.Serve(1, limit, h.Take(1, want), MaxRuns)
			if !ok {
				t.Fatal("not answered")
			}
			h.Apply(r)
		}
	}
	enter := func(g *Table, termID uint64) {
		g.TermID = termID
		for _, h := range []*Holder{unaware, other} {
			h.EnterTerm(termID)
			g.Learn(1, limit, h.FullTake(1, ReportOnly), MaxRuns)
		}
	}
	first.Serve(1, limit, unaware.Take(1, 10), MaxRuns)
	enter(second, 1)
	ask(second, other, 10)
	enter(first, 2)
	ask(first, unaware, 10)
	if got := unaware.Tokens() + other.Tokens(); got != limit.Tokens {
		t.Errorf("%d tokens can be spent, want %d", got, limit.Tokens)
	}
	if got := first.Held; got != limit.Tokens {
		t.Errorf("%d tokens are held, want %d", got, limit.Tokens)
	}
}

// One side of a split reclaims the row of an incarnation that the other side still serves. When the sides meet, its
// unspent tokens count as used. Redis then gets that row, and the last reports of the incarnation, which has ended.
func TestTheReportsOfAnEndedHolderEndIfItsRowHasMoreUses(t *testing.T) {
	limit := Limit{Tokens: 100, Span: 100}
	served, redis := &Table{}, &Table{}
	h := &Holder{Self: 11}
	r, _ := served.Serve(1, limit, h.Take(1, 10), MaxRuns)
	h.Apply(r)
	h.Use(1, 4, MaxRuns)
	served.MergeRows(1, limit, []PortableRow{{Incarnation: h.Self, Reclaimed: true}}, MaxRuns)
	redis.Serve(1, limit, served.TakeOf(1, limit, h.Self), MaxRuns)
	h.End()
	for range 2 {
		r, _ = redis.Serve(1, limit, h.FullTake(1, ReportOnly), MaxRuns)
		if h.ApplyEnded(r) {
			if redis.Held != 0 {
				t.Errorf("%d tokens stay held", redis.Held)
			}
			return
		}
	}
	t.Errorf("after two reports, the holder has %+v, and reports again to %+v", h.Row(), redis.Row(h.Self))
}
