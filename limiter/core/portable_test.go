package core

import (
	"math/rand/v2"
	"slices"
	"testing"
)

func TestCoarseUsesNeverLeaveEarlyAndHardlyLate(t *testing.T) {
	youngerThan := func(uses []Uses, age Stamp) (n int64) {
		for _, u := range uses {
			if u.Age < age {
				n += u.N
			}
		}
		return n
	}
	rnd := rand.New(rand.NewPCG(1, 2))
	for range 100 {
		var row PortableRow
		for age := 200; age >= 0; age -= 1 + rnd.IntN(20) {
			row.Uses = append(row.Uses, Uses{Age: Stamp(age), N: 1 + rnd.Int64N(9)})
		}
		exact, step := slices.Clone(row.Uses), Stamp(1+rnd.IntN(60))
		row.Coarsen(step)
		if len(row.Uses) > int(200/step)+1 {
			t.Fatalf("%d runs are left with a step of %d", len(row.Uses), step)
		}
		for age := range Stamp(202) {
			if got := youngerThan(row.Uses, age); got < youngerThan(exact, age) || got > youngerThan(exact, age+step) {
				t.Fatalf("%v with a step of %d has %d uses younger than %d: %v", exact, step, got, age, row.Uses)
			}
		}
	}
}

// All incarnations that have used a key end, one after the other, as in a rolling update. The next authority knows
// their uses only from a snapshot. At no moment may it count many more than are inside the window.
func TestASnapshotDelaysLittle(t *testing.T) {
	const incarnations = 3
	l := Limit{Tokens: 2000, Span: 1000}
	var was, next Table
	now := Stamp(5000)
	for i := range Incarnation(incarnations) {
		h := Holder{Self: firstNode + i}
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
