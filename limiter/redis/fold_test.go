package redis

import (
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	goredis "github.com/redis/go-redis/v9"

	"sluice/internal/testkit/long"
	"sluice/limiter/core"
	"sluice/limiter/lease"
	"sluice/limiter/redis/redistest"
	"sluice/limiter/script"
)

// foldTest is a server in term 7 with a clock that the test sets. An incarnation without a beat is dead.
type foldTest struct {
	t   *testing.T
	c   *Client
	now time.Duration
}

func newFoldTest(t *testing.T) *foldTest {
	long.Test(t)
	oldTake, oldInspect := take, inspect
	t.Cleanup(func() { take, inspect = oldTake, oldInspect })
	inspect = atClock(script.Inspect)
	f := &foldTest{t: t, c: clientOf(t, redistest.Start(t).Address)}
	connections(f.c).HSet(t.Context(), f.c.register(0), map[string]any{"epoch": 7, "open": 0, "since": 0, "quorate": 1 << 50})
	f.wait(100 * 24 * time.Hour)
	return f
}

func (f *foldTest) wait(d time.Duration) {
	f.now += d
	connections(f.c).Del(f.t.Context(), "clock")
	connections(f.c).RPush(f.t.Context(), "clock", int64(f.now/time.Second), (f.now % time.Second).Microseconds())
}

func (f *foldTest) serve(program *goredis.Script, key lease.Key, limit lease.Limit, takes ...core.Take) lease.Result {
	f.t.Helper()
	take = program
	var calls []lease.Call
	for _, t := range takes {
		calls = append(calls, lease.Call{Kind: lease.CallTake, Key: key, Limit: limit, Take: t, Lenient: key[0]%2 == 0})
	}
	results, err := f.c.Execute(f.t.Context(), calls)
	if err != nil {
		f.t.Fatal(err)
	}
	return results[len(results)-1]
}

// table returns the table of a key with the rows that are not stale, by name.
func (f *foldTest) table(key lease.Key) lease.StoredTable {
	f.t.Helper()
	tables, err := f.c.Tables(f.t.Context(), []lease.Key{key})
	if err != nil {
		f.t.Fatal(err)
	}
	t := tables[0]
	t.Key = lease.Key{}
	t.Rows = slices.DeleteFunc(t.Rows, func(r lease.StoredRow) bool {
		return r.Row.Held() == 0 && r.Silent > t.Limit.Window+time.Minute
	})
	slices.SortFunc(t.Rows, func(a, b lease.StoredRow) int { return int(a.Incarnation - b.Incarnation) })
	return t
}

// A script that never folds has a bucket for itself, and take.lua has another. Processes come, end and die, and their
// takes come back at any later time. The buckets must not differ. Some begin as stored buckets with many unfolded rows.
func TestAFoldedBucketCountsLikeAnUnfoldedOne(t *testing.T) {
	f := newFoldTest(t)
	neverFolds := atClock(strings.Replace(script.Take, "foldAbove, mostListed = 16,", "foldAbove, mostListed = 1e9,", 1))
	folds := atClock(script.Take)
	for seed := range uint64(5) {
		rnd := rand.New(rand.NewPCG(seed, 12))
		unfolded, tested := lease.Key{seed, 1}, lease.Key{seed, 2}
		limit := lease.Limit{Tokens: 800, Window: 20 * time.Minute}
		isCredit := seed >= 3
		if isCredit {
			limit = lease.Limit{Tokens: 4000, Window: 24 * time.Hour}
		}
		var sent []core.Take
		var holders [3]core.Holder
		folded := 0
		for step := range 700 {
			h := &holders[rnd.IntN(len(holders))]
			if h.Self == 0 || rnd.IntN(20) == 0 { // it has ended, or it dies
				*h = core.Holder{Self: core.Incarnation(100 + step), TermID: 7}
			}
			if rnd.IntN(10) == 0 {
				f.wait(time.Duration(rnd.Int64N(int64(90 * time.Second))))
			}
			now := limit.Stamp(lease.Instant{MonoNS: int64(f.now)})
			h.Expire(now, core.Limit{Span: core.Stamp(limit.Window / limit.Tick())})
			h.Use(now+1, rnd.Int64N(h.Tokens()+1), core.MaxRuns)
			var next core.Take
			switch rnd.IntN(5) {
			case 0:
				h.Return(h.Tokens())
				next, *h = h.FullTake(now, core.ReportOnly), core.Holder{}
			case 1: // from a copy or a journal, which may know more than the server
				next = core.Take{From: 99, TermID: 7, Seq: 1, Complete: true, Want: core.ReportOnly}
				if len(sent) > 0 {
					next = sent[rnd.IntN(len(sent))]
				}
				more := rnd.Int64N(2)
				next.Row.Granted += more
				next.Row.Used += more * rnd.Int64N(2)
			default:
				next = h.Take(now, 1+rnd.Int64N(10))
				next.Most = 1 // the size of a share depends on which rows are folded
				if isCredit {
					next.Spent = rnd.Int64N(2) * rnd.Int64N(limit.Tokens/2)
				}
			}
			sent = append(sent, next)

			program := folds
			if seed%2 == 1 && step < 200 {
				program = neverFolds
			}
			want, got := f.serve(neverFolds, unfolded, limit, next), f.serve(program, tested, limit, next)
			same := func(t core.Take) bool { return t.From == next.From && t.Seq == next.Seq }
			replyDropped := got.Old && slices.ContainsFunc(sent[:step], same) // a folded row has none to repeat
			if diff := cmp.Diff(want, got); diff != "" && !replyDropped {
				t.Fatalf("seed %d, step %d: %+v: unfolded, folded: %s", seed, step, next, diff)
			}
			h.Apply(got.Reply)
			if step%10 > 0 {
				continue
			}
			if diff := cmp.Diff(f.table(unfolded), f.table(tested)); diff != "" {
				t.Fatalf("seed %d, step %d: unfolded, folded: %s", seed, step, diff)
			}
			folded = max(folded, f.foldedRows(tested))
		}
		if n := f.foldedRows(unfolded); n > 1 { // the row of core.Recorded has no reply, either
			t.Errorf("seed %d: the script that never folds has folded %d rows", seed, n)
		}
		if folded < core.FoldAbove {
			t.Errorf("seed %d: at most %d rows were folded", seed, folded)
		}
	}
}

// foldedRows counts the rows that end with an empty reply.
func (f *foldTest) foldedRows(key lease.Key) (n int) {
	for _, value := range connections(f.c).HGetAll(f.t.Context(), f.c.bucket(key)).Val() {
		if strings.HasSuffix(value, "\xa0") {
			n++
		}
	}
	return n
}

// endedRows returns the reports of so many processes that have each used 20 tokens.
func endedRows(n int) (takes []core.Take) {
	for i := range n {
		row := core.PortableRow{
			Incarnation: core.Incarnation(100 + i), Row: core.Row{Granted: 30, Used: 20, Returned: 10}, Seq: 300,
			Uses: []core.Uses{{N: 20}},
		}
		takes = append(takes, row.Take(7))
	}
	return takes
}

func TestATakeReadsNoFoldedRows(t *testing.T) {
	f := newFoldTest(t)
	const count = "local function unpacked(value) redis.call('INCR', 'unpacked'); return cmsgpack.unpack(value) end\n"
	counting := atClock(count + strings.ReplaceAll(script.Take, "cmsgpack.unpack", "unpacked"))
	limit := lease.Limit{Tokens: 1_000_000, Window: 31 * 24 * time.Hour}
	var key lease.Key
	var table core.Table
	table.TermID = 7
	ask := func(seq uint64, granted int64) (reply core.Reply, unpacked int) {
		connections(f.c).Del(t.Context(), "unpacked")
		next := core.Take{From: 5, TermID: 7, Seq: seq, Row: core.Row{Granted: granted}}
		reply = f.serve(counting, key, limit, next).Reply
		unpacked, _ = connections(f.c).Get(t.Context(), "unpacked").Int()
		return reply, unpacked
	}

	ended := endedRows(1000)
	f.serve(counting, key, limit, ended...)
	for _, take := range append(ended, core.Take{From: 5, TermID: 7, Seq: 1}) {
		table.Serve(0, core.Limit{Tokens: limit.Tokens, Span: 1000}, take, core.MaxRuns)
	}
	first, _ := ask(1, 0)
	if want := table.Row(5).Granted; first.Granted != want {
		t.Errorf("the script grants a share of %d, and the table one of %d", first.Granted, want)
	}
	f.wait(2 * time.Minute)
	second, _ := ask(2, first.Granted)
	third, unpacked := ask(3, second.Granted)
	if unpacked > 3 {
		t.Errorf("a take unpacks %d values", unpacked)
	}

	f.wait(limit.Window * 5 / 4)
	ask(4, third.Granted)
	if left := connections(f.c).HLen(t.Context(), f.c.bucket(key)).Val(); left != 2 {
		t.Errorf("%d fields are left after the window, want the sums and one row", left)
	}
}

func TestLargeTablesAreReadInSeveralCalls(t *testing.T) {
	f := newFoldTest(t)
	limit := lease.Limit{Tokens: 1_000_000, Window: time.Hour}
	keys, sizes := []lease.Key{{1}, {2}, {3}, {4}}, []int{3, 2100, 1, 2}
	for i, key := range keys {
		f.serve(atClock(script.Take), key, limit, endedRows(sizes[i])...)
	}
	f.wait(time.Second)
	tables, err := f.c.Tables(t.Context(), keys)
	sums, sumsErr := f.c.Sums(t.Context(), keys)
	if err != nil || sumsErr != nil {
		t.Fatal(err, sumsErr)
	}
	want := lease.StoredRow{
		Incarnation: 100, Row: core.Row{Granted: 30, Used: 20, Returned: 10}, Seq: 300, Silent: time.Second,
	}
	for i, table := range tables {
		if table.Key != keys[i] || len(table.Rows) != sizes[i] || !slices.Contains(table.Rows, want) {
			t.Errorf("table %d has the key %v and %d rows, want %d and among them %+v",
				i, table.Key, len(table.Rows), sizes[i], want)
		}
		if sums[i].Used != int64(20*sizes[i]) || len(sums[i].Rows) > 0 {
			t.Errorf("table %d has the sum %d and %d rows, want %d and none",
				i, sums[i].Used, len(sums[i].Rows), 20*sizes[i])
		}
	}
}

// The bytes are from the specification of MessagePack.
func TestStoredRowsAreReadInEachFormat(t *testing.T) {
	const stored = "\x97\xcf\x00\x00\x00\x01\x00\x00\x00\x00\xce\x00\x01\x00\x00\xcc\x80" +
		"\xca\x40\x40\x00\x00\xcb\x40\x24\x00\x00\x00\x00\x00\x00\x01\xa0"
	want := lease.StoredRow{
		Incarnation: 0xab, Row: core.Row{Granted: 1 << 32, Used: 1 << 16, Returned: 128}, Seq: 3, Silent: 2 * time.Second,
		Reclaimed: true,
	}
	if got, ok := parseRow("ab", stored, 12, time.Second); !ok || got != want {
		t.Errorf("got %+v, %v, want %+v", got, ok, want)
	}
	for _, damaged := range []string{"", stored[1:], stored[:20], "\x97\xa1x"} {
		if _, ok := parseRow("ab", damaged, 12, time.Second); ok {
			t.Errorf("%q is read", damaged)
		}
	}
}
