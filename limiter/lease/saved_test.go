package lease

import (
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"sluice/limiter/core"
)

// savedNode returns the checkpoint of a node that has a table with 40 uses of half an hour ago and 2 of now.
func savedNode(now Instant) []byte {
	n := NewNode(Options{Self: 1<<32 | 7, Saves: true})
	row := core.PortableRow{
		Incarnation: 2<<32 | 1, Row: core.Row{Granted: 50, Used: 42}, Uses: []core.Uses{{Age: 180_000, N: 40}, {N: 2}},
	}
	n.tables.merge(now, Item{Key: Key{1, 2}, Limit: Limit{Tokens: 100, Window: time.Hour}, Rows: []core.PortableRow{row}})
	chunks, _ := n.AppendCheckpoint(nil, now, &Checkpoint{})
	return chunks
}

func TestSavedUsesAgeWhileNoProcessRuns(t *testing.T) {
	chunks := savedNode(Instant{MonoNS: int64(time.Hour)})
	now := Instant{MonoNS: int64(time.Second)} // the machine has started again
	for passed, want := range map[time.Duration]int64{-time.Hour: 42, 29 * time.Minute: 42, 31 * time.Minute: 2, 2 * time.Hour: 0} {
		n := NewNode(Options{Self: 1<<32 | 8})
		if err := n.Load(now, chunks, func(Instant) time.Duration { return passed }); err != nil {
			t.Fatal(err)
		}
		var got int64
		for _, k := range n.tables.list {
			k.Expire(k.at(now))
			got += k.Log.Used()
		}
		if got != want {
			t.Errorf("after %v, %d uses are left, want %d", passed, got, want)
		}
	}
}

func TestASecondPowerCutKeepsWhatTheFirstHasReleased(t *testing.T) {
	now := Instant{MonoNS: int64(time.Hour)}
	row := core.PortableRow{Incarnation: 1<<32 | 7, Row: core.Row{Granted: 58, Used: 12}, Uses: []core.Uses{{N: 12}}}
	record := appendKey([]byte{savedLease}, Key{1, 2})
	record = appendLimit(record, Limit{Tokens: 120, Window: time.Hour})
	record = appendRows(record, []core.PortableRow{row})
	disk := appendChunk(nil, now, record)

	for cut := range Member(2) {
		n := NewNode(Options{Self: row.Incarnation + 1 + cut, Nodes: 1, Saves: true})
		if err := n.Load(now, disk, func(Instant) time.Duration { return 0 }); err != nil {
			t.Fatal(err)
		}
		n.Loaded(now)
		disk, _ = n.AppendCheckpoint(nil, now, &Checkpoint{})
		for end := now.MonoNS + int64(restoreWithin); !n.former.coldStart && now.MonoNS < end; {
			now.MonoNS += int64(TickEvery)
			n.noteColdStart(now)
			disk = n.AppendUnsaved(disk, now, false)
		}
		if k := n.tables.list[0]; k.Held != 1 || k.Log.Used() != 12 {
			t.Errorf("after power cut %d, %d tokens are held and %d used, want 1 and 12", cut+1, k.Held, k.Log.Used())
		}
	}
}

func TestDamagedChunksLeaveConsistentTables(t *testing.T) {
	now := Instant{MonoNS: int64(time.Hour)}
	chunks := savedNode(now)
	rnd := rand.New(rand.NewPCG(1, 2))
	for range 300 {
		damaged := slices.Concat(chunks, chunks)
		damaged[rnd.IntN(len(damaged))] = byte(rnd.Uint32())
		n := NewNode(Options{Self: 1<<32 | 8})
		_ = n.Load(now, damaged[:len(damaged)-rnd.IntN(3)], func(Instant) time.Duration { return 0 }) // may or may not fail
		for _, k := range n.tables.list {
			var held int64
			for _, r := range k.rows(now, nil) {
				held += r.Row.Held()
			}
			if held != k.Held {
				t.Fatalf("%x: the rows hold %d, and the table %d", damaged, held, k.Held)
			}
		}
	}
}

// monthOfRows returns the table of a key in which so many processes have each used one token.
func monthOfRows(processes int, limit Limit) Item {
	it := Item{Key: Key{1, 2}, Limit: limit}
	for i := range processes {
		it.Rows = append(it.Rows, core.PortableRow{
			Incarnation: Member(100 + i), Row: core.Row{Granted: 1, Used: 1}, Uses: []core.Uses{{N: 1}},
		})
	}
	return it
}

// The records of an hourly quota are skipped after an hour. Folded rows have no later ones.
func TestFoldedRowsAreSavedAgainWithALongerWindow(t *testing.T) {
	now := Instant{MonoNS: int64(time.Hour)}
	n := NewNode(Options{Self: 1<<32 | 7, Saves: true})
	n.tables.merge(now, monthOfRows(100, Limit{Tokens: 1000, Window: time.Hour}))
	chunks := n.AppendUnsaved(nil, now, true)
	n.tables.merge(now, monthOfRows(0, monthly))
	chunks = n.AppendUnsaved(chunks, now, true)

	next := NewNode(Options{Self: 1<<32 | 8})
	if err := next.Load(now, chunks, func(Instant) time.Duration { return 2 * time.Hour }); err != nil {
		t.Fatal(err)
	}
	if got := next.tables.list[0].Log.Used(); got != 100 {
		t.Errorf("%d uses are left, want 100", got)
	}
}

// A table whose version is over a month old takes any limit, also that of an older file.
func TestARecordWithAShorterWindowForgetsNoUses(t *testing.T) {
	now := Instant{MonoNS: int64(100 * time.Hour), UnixNS: 1799170000e9}
	record := func(l Limit, of core.Incarnation, uses int64) []byte {
		row := core.PortableRow{Incarnation: of, Row: core.Row{Granted: uses, Used: uses}}
		row.Uses = []core.Uses{{Age: core.Stamp(l.Window / 2 / l.Tick()), N: uses}}
		return appendRows(appendLimit(appendKey([]byte{savedTable}, Key{1, 2}), l), []core.PortableRow{row})
	}
	for _, age := range []time.Duration{time.Hour, newestFor + time.Hour} {
		for _, newer := range []int64{-1000, 0, 1000} {
			version := now.UnixNS/1e6 - age.Milliseconds()
			long := Limit{Tokens: 100, Window: time.Hour, Version: uint64(version)}
			short := Limit{Tokens: 100, Window: time.Minute, Version: uint64(version + newer)}
			chunk := appendChunk(nil, now, slices.Concat(record(long, 5, 40), record(short, 5, 40), record(long, 6, 1)))
			n := NewNode(Options{Self: 1<<32 | 8})
			if err := n.Load(now, chunk, func(Instant) time.Duration { return time.Second }); err != nil {
				t.Fatal(err)
			}
			if used := n.tables.list[0].Log.Used(); used != 41 {
				t.Errorf("a version of %v ago, and one %d ms newer: %d uses, want 41", age, newer, used)
			}
		}
	}
}
