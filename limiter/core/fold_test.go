package core

import (
	"math/rand/v2"
	"testing"
)

// month is a limit whose window does not end within a test, unless that says so.
var month = Limit{Tokens: 1 << 30, Span: 1 << 28}

// Processes use a quota and end. Any of their reports, and any copy of a table, reaches any table at any later time. A
// table must count the most that it was told of each process, once. So must its journal, and its successor.
func TestFoldedRowsAreNeitherForgottenNorCountedTwice(t *testing.T) {
	type keeper struct {
		Table
		told    map[Incarnation]Row
		journal [][]PortableRow
	}
	for seed := range uint64(20) {
		rnd := rand.New(rand.NewPCG(seed, 85))
		now := Stamp(rnd.Uint32())
		keepers := []*keeper{{told: map[Incarnation]Row{}}, {told: map[Incarnation]Row{}}}
		tell := func(k *keeper, from Incarnation, r Row) {
			was := k.told[from]
			k.told[from] = Row{max(was.Granted, r.Granted), max(was.Used, r.Used), max(was.Returned, r.Returned)}
		}
		check := func(what string, g *Table, told map[Incarnation]Row) {
			t.Helper()
			var used, held int64
			for from, want := range told {
				used += want.Used
				held += want.Granted - want.Used - want.Returned
				if got := g.Row(from); got != want {
					t.Fatalf("seed %d: %s has %+v of process %d, want %+v", seed, what, got, from, want)
				}
			}
			if got, _ := g.Totals(); g.Log.Used() != used || got != held || len(g.rows) != len(told) {
				t.Fatalf("seed %d: %s has %d used and %d held in %d rows, want %d and %d in %d",
					seed, what, g.Log.Used(), got, len(g.rows), used, held, len(told))
			}
		}
		var holders [3]Holder
		var reports []PortableRow
		copies := [][]PortableRow{nil}
		for range 1000 {
			now += Stamp(rnd.IntN(40))
			h := &holders[rnd.IntN(len(holders))]
			if h.Self == 0 {
				h.Self = Incarnation(rnd.Uint64())
			}
			h.AddUngranted(rnd.Int64N(9))
			h.Use(now, rnd.Int64N(h.Tokens()+1), MaxRuns)
			h.Return(rnd.Int64N(2) * h.Tokens())
			h.Take(now, ReportOnly)
			reports = append(reports, h.Portable(now))
			if h.Tokens() == 0 && rnd.IntN(4) == 0 {
				*h = Holder{}
			}

			k, report := keepers[rnd.IntN(2)], reports[len(reports)-1]
			if rnd.IntN(3) == 0 {
				report = reports[rnd.IntN(len(reports))]
			}
			switch rnd.IntN(8) {
			case 0, 1, 2:
				k.Serve(now, month, report.Take(0), MaxRuns)
				tell(k, report.Incarnation, report.Row)
			case 3, 4:
				k.Learn(now, month, report.Take(0), MaxRuns)
				tell(k, report.Incarnation, report.Row)
			case 5:
				rows := copies[rnd.IntN(len(copies))]
				k.MergeRows(now, month, rows, MaxRuns)
				for _, r := range rows {
					tell(k, r.Incarnation, r.Row)
				}
			case 6:
				copies = append(copies, k.Rows(now, month, nil))
			case 7:
				k.journal = append(k.journal, k.UnsavedRows(now, month))
			}
			check("a table", &k.Table, k.told)
		}
		for _, k := range keepers {
			if k.folded < 2*FoldAbove {
				t.Fatalf("seed %d: only %d rows are folded", seed, k.folded)
			}
			var replayed, successor Table
			for _, rows := range append(k.journal, k.UnsavedRows(now, month)) {
				replayed.MergeRows(now, month, rows, MaxRuns)
			}
			check("the journal", &replayed, k.told)
			if err := successor.Restore(clone(k.State())); err != nil {
				t.Fatal(err)
			}
			check("the successor", &successor, k.told)
		}
	}
}

// endedTable returns a table in which so many processes have each used 20 tokens in a minute, one after the other.
func endedTable(processes int) (g *Table, now Stamp) {
	g = &Table{}
	for i := range processes {
		row := PortableRow{Incarnation: Incarnation(uint64(i+1) * 0x9e3779b97f4a7c15), Row: Row{Granted: 20, Used: 20}}
		for age := Stamp(20); age > 0; age-- {
			row.Uses = append(row.Uses, Uses{Age: 300 * age, N: 1})
		}
		now += 6000
		g.Learn(now, month, row.Take(0), MaxRuns)
	}
	return g, now + 6000
}

func TestTakesAndTheJournalSeeNoEndedProcesses(t *testing.T) {
	g, now := endedTable(10_000)
	if first := g.UnsavedRows(now, month); len(first) != 10_000 {
		t.Fatalf("the journal gets %d rows at first", len(first))
	}
	g.Serve(now, month, Take{From: 5, Seq: 1, Want: 1}, MaxRuns)
	g.MergeRows(now, month, g.Rows(now, month, nil), MaxRuns) // as in each term
	if open, unsaved := len(g.open()), len(g.UnsavedRows(now, month)); open != 1 || unsaved != 1 {
		t.Errorf("a take looks at %d rows, and the journal gets %d, want 1 and 1", open, unsaved)
	}
	for _, row := range g.rows {
		if room := cap(row.log.Runs()); room > 2 {
			t.Fatalf("the log of a minute has room for %d runs", room)
		}
	}
}

// A process that is alive may be folded and opened any number of times.
func TestFoldingDelaysUsesByAThousandthOfTheWindowAtMost(t *testing.T) {
	const step = 100
	var log Log
	for at := Stamp(1); at <= 20*step; at += 10 {
		log.Put(at, 1, MaxRuns)
		log.coarsen(step)
		before := uint32(0)
		for _, run := range log.Runs() {
			first, last := 1+10*Stamp(before), 1+10*Stamp(before+run.N-1)
			if run.At < last || run.At-first >= step {
				t.Fatalf("the uses from %d to %d are recorded at %d", first, last, run.At)
			}
			before += run.N
		}
	}
}

// Nodes are replaced more often than the window ends, and each gets the table of the one before.
func TestRowsEndAlthoughTheyAreCopied(t *testing.T) {
	for _, processes := range []int{3, 100} {
		g, now := endedTable(processes)
		const copiesEachWindow = 10
		for range 2*copiesEachWindow + 2 {
			next := &Table{}
			next.MergeRows(now, month, g.Rows(now, month, nil), MaxRuns)
			g = next
			now += month.Span / copiesEachWindow
		}
		if !g.Prune(now, month) {
			t.Errorf("%d of %d rows are left after two windows", len(g.rows), processes)
		}
	}
}

// A node forgets a lease a little later than the tables forget its row, and then counts from 0 under the same name.
func TestAStaleFoldedRowHidesNoNewUses(t *testing.T) {
	again := PortableRow{Incarnation: 0x9e3779b97f4a7c15, Row: Row{Granted: 9, Used: 7}, Seq: 1, Uses: []Uses{{N: 7}}}
	for name, tell := range map[string]func(*Table, Stamp){
		"take": func(g *Table, now Stamp) { g.Serve(now, month, again.Take(0), MaxRuns) },
		"copy": func(g *Table, now Stamp) { g.Learn(now, month, again.Take(0), MaxRuns) },
		"rows": func(g *Table, now Stamp) { g.MergeRows(now, month, []PortableRow{again}, MaxRuns) },
	} {
		g, _ := endedTable(100)
		g.Prune(month.Span, month) // just before the first row is stale
		now := month.Span + 10_000
		g.Prune(now, month)
		tell(g, now)
		if got := g.Row(again.Incarnation); got != again.Row {
			t.Errorf("after a %s, the row is %+v, want %+v", name, got, again.Row)
		}
	}
}

// A journal has a row from an idle time, and then the same row with uses.
func TestARowOutlastsTheUsesThatACopyBrings(t *testing.T) {
	l := Limit{Tokens: 100, Span: 1000, Recent: 50}
	idle := PortableRow{Incarnation: 7, Row: Row{Granted: 1, Used: 1}, Seq: 1, Uses: []Uses{{Age: 1010}}}
	busy := func(age Stamp) []PortableRow {
		return []PortableRow{{Incarnation: 7, Row: Row{Granted: 21, Used: 21}, Seq: 2, Uses: []Uses{{Age: age, N: 20}}}}
	}
	var g Table
	g.MergeRows(5000, l, []PortableRow{idle}, 64)
	g.MergeRows(5000, l, busy(5), 64)
	g.MergeRows(5500, l, busy(505), 64)
	if used := g.Log.Used(); used != 20 {
		t.Errorf("%d are used, want 20", used)
	}
}
