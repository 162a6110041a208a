package core

import "testing"

// The table gets the last row of a holder and the row of its successor, in either order and by each way.
func TestARowThatCountsFromZeroAgainReplacesTheOldOne(t *testing.T) {
	l := Limit{Tokens: 1000, Span: 100}
	const now = Stamp(5000)
	old := NewHolder(7, 0, 0)
	old.AddUngranted(500)
	old.Use(now-1000, 450, MaxRuns)
	old.Take(now-1000, 0)
	old.Expire(now, l)
	next := NewHolder(7, 0, old.SeqAfter())
	next.AddUngranted(30)
	next.Use(now, 10, MaxRuns)
	next.Take(now, 0)

	ways := map[string]func(*Table, PortableRow){
		"served":  func(g *Table, r PortableRow) { g.Serve(now, l, r.Take(0), MaxRuns) },
		"learned": func(g *Table, r PortableRow) { g.Learn(now, l, r.Take(0), MaxRuns) },
		"merged":  func(g *Table, r PortableRow) { g.MergeRows(now, l, []PortableRow{r}, MaxRuns) },
	}
	for firstWay, first := range ways {
		for secondWay, second := range ways {
			for _, order := range [][2]*Holder{{&old, &next}, {&next, &old}} {
				var g Table
				first(&g, order[0].Portable(now))
				second(&g, order[1].Portable(now))
				if g.Row(7) != next.Row() || g.Held != 20 || g.Log.Used() != 10 {
					t.Errorf("%v %s, then %v %s: the row is %v, with %d held and %d used",
						order[0].Row(), firstWay, order[1].Row(), secondWay, g.Row(7), g.Held, g.Log.Used())
				}
			}
		}
	}
}
