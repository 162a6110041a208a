package core

import (
	"math/rand/v2"
	"testing"
)

const creditNow = 10_000

var credit = Limit{Tokens: 1000, Span: 1_000_000, Recent: 600}

func endedRow(name Incarnation, used int64, ago Stamp) PortableRow {
	return PortableRow{Incarnation: name, Row: Row{Granted: used, Used: used}, Seq: 1, Uses: []Uses{{ago, used}}}
}

// tableThatLacksRows knows 40 of 300 saved uses when it first grants, and 25 are used at once. It counts 325.
func tableThatLacksRows() *Table {
	const then = creditNow - 200
	g := &Table{}
	g.MergeRows(then, credit, []PortableRow{endedRow(10, 40, 100)}, MaxRuns)
	h := Holder{Self: 11}
	take := h.Take(then, 25)
	take.Most, take.Spent = 25, 300
	reply, _ := g.Serve(then, credit, take, MaxRuns)
	h.Apply(reply)
	h.spend(then, 25, MaxRuns)
	g.Serve(then, credit, h.Take(then, ReportOnly), MaxRuns)
	return g
}

func TestSavedUsesCountOnceInWhateverOrderRowsArrive(t *testing.T) {
	for name, c := range map[string]struct {
		late []PortableRow
		want int64
	}{
		"all are lost":        {nil, 325},
		"some are lost":       {[]PortableRow{endedRow(20, 200, 300)}, 325},
		"none is lost":        {[]PortableRow{endedRow(20, 200, 300), endedRow(21, 60, 900)}, 325},
		"some were not saved": {[]PortableRow{endedRow(20, 267, 300)}, 332},
		"they are newer":      {[]PortableRow{endedRow(20, 200, 150)}, 525},
		"they may be newer":   {[]PortableRow{endedRow(20, 200, 205)}, 525},
	} {
		rows := append(tableThatLacksRows().Rows(creditNow, credit, nil), c.late...)
		rows = append(rows, rows...)
		rnd := rand.New(rand.NewPCG(1, 2))
		for range 100 {
			var g Table
			for _, i := range rnd.Perm(len(rows)) {
				switch rnd.IntN(3) {
				case 0:
					g.MergeRows(creditNow, credit, rows[i:i+1], MaxRuns)
				case 1:
					g.Learn(creditNow, credit, rows[i].Take(0), MaxRuns)
				default:
					g.Serve(creditNow, credit, rows[i].Take(0), MaxRuns)
				}
				if g.Log.Used() > c.want { // it could be saved at any moment
					t.Fatalf("%s: %d count as used on the way, want at most %d", name, g.Log.Used(), c.want)
				}
			}
			if g.Log.Used() != c.want || g.Held != 0 {
				t.Fatalf("%s: %d used and %d held, want %d and 0", name, g.Log.Used(), g.Held, c.want)
			}
		}
	}
}

func TestAnOldCopyDoesNotBringBackSavedUses(t *testing.T) {
	g := tableThatLacksRows()
	old := g.Rows(creditNow, credit, nil)
	g.MergeRows(creditNow, credit, []PortableRow{endedRow(20, 260, 300)}, MaxRuns)
	present := g.Rows(creditNow, credit, nil)
	present[len(present)-1].Uses[0].Age = 0 // after many moves, the stamps no longer tell which uses came first
	for _, copies := range [][2][]PortableRow{{old, present}, {present, old}} {
		var next Table
		next.MergeRows(creditNow, credit, copies[0], MaxRuns)
		next.MergeRows(creditNow, credit, copies[1], MaxRuns)
		if next.Log.Used() != 325 {
			t.Errorf("%d used, want 325", next.Log.Used())
		}
	}
}

// Such a row does not say how many uses its table knew already.
func TestSavedUsesOfAnEarlierVersionStay(t *testing.T) {
	var g Table
	for _, used := range []int64{200, 260, 200} {
		g.MergeRows(creditNow, credit, []PortableRow{endedRow(Recorded, used, 100), endedRow(10, 40, 300)}, MaxRuns)
	}
	if g.Log.Used() != 300 {
		t.Errorf("%d used, want 300", g.Log.Used())
	}
}
