package lease

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"sluice/internal/testkit/long"
	"sluice/limiter/core"
)

// carriedBytes is what the cluster carries, written down apart from the sender's own bounds. Its limiter adds four bytes
// to a message.
const carriedBytes = 1<<20 - 4

var monthly = Limit{Tokens: 10_000_000, Window: 30 * 24 * time.Hour}

// deploysNet is three nodes that start together. The first has loaded the tables of many processes that have ended.
type deploysNet struct {
	t        *testing.T
	now      Instant
	nodes    []*Node
	used     map[Key]int64 // the truth
	tooLarge []TooLarge
}

// newDeploysNet makes a table for each of the numbers, with so many rows of that many runs.
func newDeploysNet(t *testing.T, available bool, rowsOfTables []int, runs int) *deploysNet {
	w := &deploysNet{t: t, now: Instant{MonoNS: int64(time.Hour), UnixNS: int64(time.Hour)}, used: map[Key]int64{}}
	rnd := rand.New(rand.NewPCG(1, 2))
	former := NewNode(Options{Self: 1<<32 | 9, Saves: true})
	for i, count := range rowsOfTables {
		it := Item{Key: Key{uint64(i + 1), rnd.Uint64()}, Limit: monthly}
		for process := range count {
			row := core.PortableRow{Incarnation: Member(1<<32 | (1000 + process)), Seq: 200}
			for run := runs; run > 0; run-- {
				uses := core.Uses{Age: core.Stamp(run * 4_000_000), N: 1 + rnd.Int64N(50)}
				row.Uses = append(row.Uses, uses)
				row.Row.Used += uses.N
			}
			row.Row.Granted = row.Row.Used
			w.used[it.Key] += row.Row.Used
			it.Rows = append(it.Rows, row)
		}
		former.tables.merge(w.now, it)
	}
	members := []Member{1<<32 | 1, 2<<32 | 1, 3<<32 | 1}
	for _, name := range members {
		w.nodes = append(w.nodes, NewNode(Options{Self: name, Nodes: 3, Available: available, Nonce: rnd.Uint32}))
	}
	var journal []byte
	var at Checkpoint
	for last := false; !last; {
		journal, last = former.AppendCheckpoint(journal, w.now, &at)
	}
	if err := w.nodes[0].Load(w.now, journal, func(Instant) time.Duration { return 0 }); err != nil {
		t.Fatal(err)
	}
	for _, n := range w.nodes {
		n.Loaded(w.now)
		n.SetMembers(w.now, members)
	}
	return w
}

// carry returns a message as its receiver reads it. It must fit, also when a third node relays it.
func (w *deploysNet) carry(e Envelope) Message {
	w.t.Helper()
	relayed := Message{Kind: MsgRelay, Relay: &Relay{Message: e.Message}}
	if size := len(relayed.Append(nil)); size > carriedBytes {
		w.t.Fatalf("a message of %d bytes with %d items", size, len(e.Items))
	}
	m, err := Parse(e.Append(nil))
	if err != nil {
		w.t.Fatalf("a message with %d items cannot be read: %v", len(e.Items), err)
	}
	return m
}

func (w *deploysNet) run(d time.Duration) {
	w.t.Helper()
	for range d / TickEvery {
		w.now.MonoNS += int64(TickEvery)
		w.now.UnixNS += int64(TickEvery)
		for _, n := range w.nodes {
			n.Tick(w.now)
			w.tooLarge = append(w.tooLarge, n.TooLarge()...)
			for _, e := range n.Outbox() {
				m := w.carry(e)
				w.nodes[nodeOf(e.To)-1].Receive(w.now, n.o.Self, &m)
			}
		}
	}
}

// awaitGrants runs the nodes until all of them are owners and grant.
func (w *deploysNet) awaitGrants() {
	w.t.Helper()
	for range 30 {
		w.run(time.Second)
		if !slices.ContainsFunc(w.nodes, func(n *Node) bool { return !n.Joined() || !n.Ready(w.now) }) {
			return
		}
	}
	w.t.Fatal("the nodes grant nothing after 30 s")
}

// keepers returns what the owner and the replica of a key know of it.
func (w *deploysNet) keepers(key Key) (all []Allocations) {
	for _, n := range w.nodes {
		if a := n.Describe(w.now, key); a.Known {
			all = append(all, a)
		}
	}
	if len(all) != 2 {
		w.t.Fatalf("%d nodes keep the table %v, want 2", len(all), key)
	}
	return all
}

func TestTablesOfManyProcessesReachTheirOwnersWhole(t *testing.T) {
	long.Test(t)
	rnd := rand.New(rand.NewPCG(3, 4))
	mixed := make([]int, 60)
	for i := range mixed {
		mixed[i] = 1 << rnd.IntN(11)
	}
	for name, c := range map[string]struct {
		rows []int
		runs int
	}{
		"equal":       {slices.Repeat([]int{140}, 200), 32},
		"mixed":       {append(mixed, 3500), 32},
		"short-lived": {[]int{30_000, 3}, 1},
	} {
		t.Run(name, func(t *testing.T) {
			w := newDeploysNet(t, false, c.rows, c.runs)
			w.awaitGrants()
			for key, want := range w.used {
				for _, a := range w.keepers(key) {
					if a.Used != want || a.Held != 0 {
						t.Errorf("table %v: %d used and %d held, want %d and 0", key, a.Used, a.Held, want)
					}
				}
			}
			if len(w.tooLarge) > 0 {
				t.Errorf("reported as too large: %v", w.tooLarge)
			}
		})
	}
}

func TestATableThatIsTooLargeStaysClosedAndBlocksNoOther(t *testing.T) {
	long.Test(t)
	for _, c := range []struct {
		rows, runs int
		available  bool
	}{{rows: 60_000, runs: 1}, {rows: 7500, runs: 32}, {rows: 60_000, runs: 1, available: true}} {
		t.Run(fmt.Sprintf("%+v", c), func(t *testing.T) {
			w := newDeploysNet(t, c.available, []int{c.rows, 3, 3, 3, 3}, c.runs)
			w.awaitGrants()
			if len(w.tooLarge) == 0 || w.tooLarge[0] != (TooLarge{monthly, c.rows}) {
				t.Errorf("reported as too large: %v", w.tooLarge)
			}
			check := func(closed bool) {
				t.Helper()
				for key, truth := range w.used {
					isLarge := key[0] == 1
					for _, a := range w.keepers(key) {
						free := a.Limit - a.Used - a.Held
						if (free <= 0) != (isLarge && closed) || a.Used > truth || (!isLarge && a.Used != truth) {
							t.Errorf("table %v: %d used and %d free; the truth is %d used", key, a.Used, free, truth)
						}
					}
				}
				w.run(time.Second) // the nodes look at their tables
				if reported := slices.ContainsFunc(w.nodes, (*Node).LostQuotas); reported != closed {
					t.Errorf("a closed quota is reported: %v, want %v", reported, closed)
				}
			}
			check(!c.available)
			if slices.ContainsFunc(w.nodes, func(n *Node) bool { return n.Overadmission() > 0 }) {
				t.Error("a node reports that too much was admitted")
			}
			for _, n := range w.nodes {
				n.LiftLosses(w.now, 0)
			}
			check(false)
		})
	}
}

// While Redis is the authority, a node that leaves sends whole tables.
func TestAnHeirGetsATableOfManyProcessesWhole(t *testing.T) {
	w := newDeploysNet(t, false, []int{10_000}, 1)
	leaving, heir := w.nodes[0], w.nodes[1]
	deliver := func(from, to *Node, e Envelope) {
		m := w.carry(e)
		to.Receive(w.now, from.o.Self, &m)
	}
	for key, want := range w.used {
		leaving.transfer.queue(key, []Member{heir.o.Self})
		unconfirmed := leaving.transfer.unconfirmed[heir.o.Self]
		leaving.transfer.sendRound(w.now, heir.o.Self, unconfirmed)
		deliver(leaving, heir, leaving.Outbox()[0])
		deliver(heir, leaving, heir.Outbox()[0])
		if k := heir.tables.get(key); k.Log.Used() != want || k.Held != 0 || len(unconfirmed.keys) > 0 {
			t.Errorf("the heir has %d of %d uses, %d are held, and %d keys unconfirmed",
				k.Log.Used(), want, k.Held, len(unconfirmed.keys))
		}
	}
}

func TestLargeTablesAreSplitOnlyBetweenKeys(t *testing.T) {
	long.Test(t)
	w := newDeploysNet(t, false, append(slices.Repeat([]int{60, 900}, 30), 3500, 5000), 32)
	leaving, heir := w.nodes[0], w.nodes[1]
	for key := range w.used {
		leaving.transfer.queue(key, []Member{heir.o.Self})
	}
	leaving.transfer.queue(Key{7, 7}, []Member{heir.o.Self}) // its table has been dropped since
	unconfirmed := leaving.transfer.unconfirmed[heir.o.Self]
	for round := 0; len(unconfirmed.keys) > 0; round++ {
		if round == len(w.used) {
			t.Fatalf("%d keys are never confirmed", len(unconfirmed.keys))
		}
		leaving.transfer.sendRound(w.now, heir.o.Self, unconfirmed)
		for _, e := range leaving.Outbox() {
			items := w.carry(e).Items
			heir.transfer.merge(w.now, leaving.o.Self, items)
			for _, it := range items {
				if k := heir.tables.get(it.Key); k.Log.Used() != w.used[it.Key] {
					t.Fatalf("the heir confirms table %v with %d of %d uses", it.Key, k.Log.Used(), w.used[it.Key])
				}
			}
			leaving.transfer.confirmed(heir.o.Self, w.carry(heir.Outbox()[0]).Items)
		}
	}
	if got := heir.Tables(); got != len(w.used) {
		t.Errorf("the heir has %d tables, want %d", got, len(w.used))
	}
}
