package redis

import (
	"context"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"strconv"
	"strings"
	"testing"
	"time"

	"sluice/internal/testkit/long"

	"github.com/google/go-cmp/cmp"
	goredis "github.com/redis/go-redis/v9"

	"sluice/conf"
	"sluice/limiter/core"
	"sluice/limiter/lease"
	"sluice/limiter/redis/redistest"
	"sluice/limiter/script"
)

// atClock returns a script that reads the time from the list "clock": seconds and microseconds.
func atClock(text string) *goredis.Script {
	return goredis.NewScript(strings.ReplaceAll(text, "redis.call('TIME')", "redis.call('LRANGE', 'clock', 0, 1)"))
}

// state reads a bucket.
var state = goredis.NewScript(`
local b = redis.call('HGET', KEYS[1], '0')
if not b then return '' end
b = cmsgpack.unpack(b)
local log = {}
for i = 1, #b[7] do log[i] = string.format('%.0f', b[7][i]) end
local rows = {}
local all = redis.call('HGETALL', KEYS[1])
for i = 1, #all, 2 do
  if all[i] ~= '0' then
    local r = cmsgpack.unpack(all[i + 1])
    rows[#rows + 1] = all[i] .. ' ' .. r[1] .. ' ' .. r[2] .. ' ' .. r[3] .. ' ' .. r[6]
  end
end
table.sort(rows)
return cjson.encode({held = b[6], log = table.concat(log, ' '), rows = table.concat(rows, ';')})`)

// take.lua and core.Table get the same messages, some of them lost, repeated or overtaken. After each one,
// their replies and states must be the same.
func TestTheScriptIsTheTable(t *testing.T) {
	long.Test(t)
	ctx := context.Background()
	server := redistest.Start(t)
	old := take
	take = atClock(script.Take)
	t.Cleanup(func() { take = old })
	c := New(conf.Redis{Addresses: []string{server.Address}, Timeout: conf.Duration(5 * time.Second)}, Options{})
	defer c.Close()

	for seed := range uint64(150) {
		rnd := rand.New(rand.NewPCG(seed, 11))
		h := history{t: t, seed: seed, rnd: rnd, c: c, ctx: ctx}
		h.limit = lease.Limit{
			Tokens: 1 + rnd.Int64N([]int64{4, 50, 2000}[rnd.IntN(3)]),
			Window: []time.Duration{2 * time.Second, time.Minute, 10 * time.Minute}[rnd.IntN(3)],
			Fixed:  rnd.IntN(4) == 0,
		}
		h.run()
	}
}

// A node whose file has a longer window presents uses that have left the table's window.
func TestUsesBeyondTheWindowTakeNoQuota(t *testing.T) {
	long.Test(t)
	h := newHistory(t)
	h.limit = lease.Limit{Tokens: 10, Window: 10 * time.Second}
	h.table = core.Table{TermID: 7}
	node := &core.Holder{Self: 1 << 32, TermID: 7}
	node.AddUngranted(10)
	now, _ := h.coreLimit()
	node.Use(now-20_000, 10, core.MaxRuns)
	h.serve(node.FullTake(now, 1), node)
	if node.Tokens() == 0 {
		t.Error("nothing is granted, although the window is empty")
	}
}

// newHistory returns a history whose Redis grants, and whose clock stands still.
func newHistory(t *testing.T) *history {
	server := redistest.Start(t)
	old := take
	take = atClock(script.Take)
	t.Cleanup(func() { take = old })
	c := New(conf.Redis{Addresses: []string{server.Address}, Timeout: conf.Duration(5 * time.Second)}, Options{})
	t.Cleanup(func() { c.Close() })
	h := &history{t: t, c: c, ctx: context.Background(), now: 100_000_003_500}
	connections(c).HSet(h.ctx, c.register(0), map[string]any{"epoch": 7, "open": 0, "since": 0, "quorate": 1 << 50})
	connections(c).RPush(h.ctx, "clock", h.now/1_000_000, h.now%1_000_000)
	return h
}

// While their files differ, the nodes' takes have different ticks, and the script converts the log for each of them.
func TestAlternatingTicksDelayNoUses(t *testing.T) {
	long.Test(t)
	h := newHistory(t)
	edited := uint64(h.now / 1000)
	limits := []lease.Limit{
		{Tokens: 10, Window: time.Minute, Version: edited},
		{Tokens: 10, Window: time.Hour, Version: edited - 1},
	}
	var reset time.Duration
	for i := range 201 {
		call := lease.Call{Kind: lease.CallTake, Key: lease.Key{1, 2}, Limit: limits[i%2], Take: core.Take{
			From: 1 << 32, TermID: 7, Seq: uint64(i + 1), Want: core.ReportOnly,
			Row: core.Row{Granted: 1, Used: 1}, Uses: []core.Uses{{N: 1}}, Complete: true,
		}}
		results, err := h.c.Execute(h.ctx, []lease.Call{call})
		if err != nil {
			t.Fatal(err)
		}
		reset = time.Duration(results[0].Reply.Reset) * call.Limit.Tick()
	}
	if reset <= time.Minute || reset > time.Minute+10*time.Millisecond {
		t.Errorf("the use comes back after %v, want up to 10 ms more than a minute", reset)
	}
}

type history struct {
	t     *testing.T
	seed  uint64
	rnd   *rand.Rand
	c     *Client
	ctx   context.Context
	limit lease.Limit
	now   int64 // microseconds
	table core.Table
	nodes []*core.Holder
	dead  map[core.Incarnation]bool
	sent  []core.Take
}

func (h *history) run() {
	connections(h.c).FlushAll(h.ctx)
	h.now = 100_000_000_000 + h.rnd.Int64N(1_000_000_000)
	h.table = core.Table{TermID: 7, Dead: func(r core.Incarnation) bool { return h.dead[r] }, Lenient: h.rnd.IntN(2) == 0}
	h.dead = map[core.Incarnation]bool{}
	for i := range 1 + h.rnd.IntN(4) {
		h.nodes = append(h.nodes, &core.Holder{Self: core.Incarnation(i+1) << 32, TermID: 7})
	}
	reg := map[string]any{"epoch": 7, "open": 0, "since": 0, "quorate": 1 << 50}
	for _, n := range h.nodes {
		reg["n:"+incarnation(n.Self)] = 1 << 50
	}
	connections(h.c).HSet(h.ctx, h.c.register(0), reg)
	for range 60 {
		h.step()
	}
}

func (h *history) step() {
	tick := h.limit.Tick()
	stamp, l := h.coreLimit()
	n := h.nodes[h.rnd.IntN(len(h.nodes))]
	switch h.rnd.IntN(14) {
	case 0, 1:
		h.now += h.rnd.Int64N(int64(h.limit.Window/time.Microsecond)/3 + 2)
	case 2:
		h.now += h.rnd.Int64N(2*tick.Microseconds() + 1)
	case 3, 4, 5:
		if !h.dead[n.Self] && n.Tokens() > 0 {
			n.Use(stamp+1, 1+h.rnd.Int64N(n.Tokens()), core.MaxRuns)
		}
	case 6:
		if !h.dead[n.Self] && n.Tokens() > 0 {
			n.Return(1 + h.rnd.Int64N(n.Tokens()))
		}
	case 7:
		if len(h.dead) < len(h.nodes)-1 && h.rnd.IntN(4) == 0 {
			h.dead[n.Self] = true
			connections(h.c).HDel(h.ctx, h.c.register(0), "n:"+incarnation(n.Self))
		}
	case 8:
		if h.rnd.IntN(4) == 0 {
			h.limit.Tokens = 1 + h.rnd.Int64N(2*h.limit.Tokens+1)
		}
		// Without a majority, the script grants nothing for the next 100 ms.
		quorate := 1 << 50
		if h.table.Closed = 0; h.rnd.IntN(4) == 0 {
			quorate, h.table.Closed = 0, core.Stamp(100*time.Millisecond/tick)
		}
		connections(h.c).HSet(h.ctx, h.c.register(0), "quorate", quorate)
	case 9:
		if len(h.sent) > 0 { // repeated, and late
			h.serve(h.sent[h.rnd.IntN(len(h.sent))], nil)
		}
	case 10: // the node has ended its lease with another authority, and counts from 0 again
		*n = core.NewHolder(n.Self, n.TermID, n.SeqAfter())
	case 11: // rows from the table of another node
		used := h.rnd.Int64N(h.limit.Tokens/4 + 2)
		spent := h.rnd.Int64N(3) * h.limit.Tokens / 4
		row := core.PortableRow{Incarnation: core.Recorded, Seq: h.rnd.Uint64N(2)}
		if h.rnd.IntN(2) == 0 {
			row.Incarnation = core.Incarnation(h.rnd.Uint64())
		}
		row.Row = core.Row{Granted: used + spent, Used: used, Returned: spent}
		row.Uses = []core.Uses{{Age: core.Stamp(h.rnd.IntN(int(l.Span) + 1)), N: used}}
		h.serve(row.Take(7), nil)
	default:
		if h.dead[n.Self] {
			n.Expire(stamp, l)
			saved := n.Portable(stamp) // as its journal has it
			h.serve(saved.Take(7), nil)
			return
		}
		n.Expire(stamp, l)
		want := h.rnd.Int64N(h.limit.Tokens+2) - 1
		t := n.Take(stamp, want)
		if h.rnd.IntN(5) == 0 {
			t = n.FullTake(stamp, 0)
		}
		t.Most = h.rnd.Int64N(2) * h.rnd.Int64N(h.limit.Tokens/4+2)
		if h.rnd.IntN(8) == 0 {
			t.Spent = h.rnd.Int64N(h.limit.Tokens + 1)
		}
		h.sent = append(h.sent, t)
		switch h.rnd.IntN(6) {
		case 0: // the take is lost
		case 1: // the reply is lost
			h.serve(t, nil)
		default:
			h.serve(t, n)
		}
	}
}

func (h *history) coreLimit() (core.Stamp, core.Limit) {
	tick := h.limit.Tick().Microseconds()
	l := core.Limit{Tokens: h.limit.Tokens, Recent: core.Stamp(60_000_000 / tick)}
	window := h.limit.Window.Microseconds()
	now := h.now / tick
	l.Span = core.Stamp((window + tick - 1) / tick)
	if h.limit.Fixed {
		start := h.now - h.now%window
		l.Span = core.Stamp(now - start/tick)
		l.Ends = core.Stamp((start+window+tick-1)/tick - now)
	}
	return core.Stamp(now), l
}

func (h *history) serve(t core.Take, to *core.Holder) {
	connections(h.c).Del(h.ctx, "clock")
	connections(h.c).RPush(h.ctx, "clock", h.now/1_000_000, h.now%1_000_000)
	call := lease.Call{Kind: lease.CallTake, Key: lease.Key{1, 2}, Limit: h.limit, Take: t, Lenient: h.table.Lenient}
	results, err := h.c.Execute(h.ctx, []lease.Call{call})
	if err != nil {
		h.t.Fatalf("seed %d: %v", h.seed, err)
	}
	stamp, l := h.coreLimit()
	want, ok := h.table.Serve(stamp, l, t, core.MaxRuns)
	got := results[0]
	if got.Old == ok {
		h.t.Fatalf("seed %d: old is %v, but the table answers: %v", h.seed, got.Old, ok)
	}
	if ok {
		if want.Verdict <= core.Closed {
			want.Held, want.WrittenOff = h.table.Totals()
		}
		if diff := cmp.Diff(want, got.Reply); diff != "" {
			h.t.Fatalf("seed %d: %+v\ntable, script: %s", h.seed, t, diff)
		}
		h.compare(stamp, l)
		if to != nil {
			to.Apply(got.Reply)
		}
	}
}

func (h *history) compare(stamp core.Stamp, l core.Limit) {
	bucket := h.c.bucket(lease.Key{1, 2})
	text, err := state.Run(h.ctx, connections(h.c), []string{bucket}).Text()
	if err != nil {
		h.t.Fatal(err)
	}
	if text == "" {
		return // nothing has been written yet
	}
	var got struct {
		Held int64
		Log  string
		Rows string
	}
	if err := json.Unmarshal([]byte(text), &got); err != nil {
		h.t.Fatal(err)
	}
	// A repeated answer leaves both states as they were, including expired runs.
	h.table.Prune(stamp, l)
	var stored core.Log
	runs := strings.Fields(got.Log)
	for i := 0; i < len(runs); i += 2 {
		at, _ := strconv.Atoi(runs[i])
		n, _ := strconv.Atoi(runs[i+1])
		stored.Put(core.Stamp(at), uint32(n), core.MaxRuns)
	}
	stored.Expire(stamp, l.Span)
	got.Log = ""
	for _, r := range stored.Runs() {
		got.Log += fmt.Sprintf(" %d %d", r.At, r.N)
	}
	got.Log = strings.TrimSpace(got.Log)
	var log []string
	for _, r := range h.table.Log.Runs() {
		log = append(log, fmt.Sprint(uint32(r.At)), fmt.Sprint(r.N))
	}
	if want := strings.Join(log, " "); h.table.Held != got.Held || want != got.Log {
		h.t.Fatalf("seed %d: the table has %d held and used %q; the script %d and %q", h.seed, h.table.Held, want, got.Held, got.Log)
	}
	for _, n := range h.nodes {
		r := h.table.Row(n.Self)
		if row := fmt.Sprintf("%s %d %d %d", incarnation(n.Self), r.Granted, r.Used, r.Returned); r != (core.Row{}) && !strings.Contains(got.Rows, row) {
			h.t.Fatalf("seed %d: row %s, but the script has %s", h.seed, row, got.Rows)
		}
	}
}

// The register goes through a term, from the claim to the loss of its majority.
func TestTheRegister(t *testing.T) {
	ctx := context.Background()
	server := redistest.Start(t)
	oldBeat, oldClaim := beat, claim
	beat, claim = atClock(script.Beat), atClock(script.Claim)
	t.Cleanup(func() { beat, claim = oldBeat, oldClaim })
	c := New(conf.Redis{Addresses: []string{server.Address}, Timeout: conf.Duration(5 * time.Second)}, Options{})
	defer c.Close()
	const a, b = core.Incarnation(0xaaaaaaaa<<32 | 1), core.Incarnation(0xbbbbbbbb<<32 | 1)
	at := func(ms int64, call lease.Call) lease.Result {
		t.Helper()
		connections(c).Del(ctx, "clock")
		connections(c).RPush(ctx, "clock", 1000+ms/1000, ms%1000*1000)
		r, err := c.Execute(ctx, []lease.Call{call})
		if err != nil {
			t.Fatal(err)
		}
		return r[0]
	}
	beats := func(ms int64, self core.Incarnation, presented uint64, voters ...uint32) lease.Result {
		return at(ms, lease.Call{Kind: lease.CallBeat, Self: self, Beat: uint64(ms), Presented: presented, Voters: voters, VotersOf: 1 << 16, Votes: true, Alone: len(voters) == 0})
	}
	if r := beats(0, a, 0); r.TermID != 0 {
		t.Fatalf("an empty server has term %d", r.TermID)
	}
	claims := func(ms int64, termID uint64) uint64 {
		return at(ms, lease.Call{
			Kind: lease.CallClaim, New: termID, Expect: []core.Incarnation{a, b}, HoldDown: lease.HoldDown,
		}).TermID
	}
	if got := claims(10, 1<<16); got != 1<<16 {
		t.Fatalf("claimed %d", got)
	}
	if got := claims(11, 1<<16-1); got != 1<<16 {
		t.Fatalf("a lower term won: %d", got)
	}
	if r := beats(20, a, 1<<16); r.OpensMS != 11990 || r.Quorate == false {
		t.Fatalf("before b has presented: %+v", r)
	}
	if r := beats(1000, b, 1<<16); r.OpensMS != 2010 {
		t.Fatalf("after b has presented: opens in %d ms, want 2010", r.OpensMS)
	}
	beats(2000, b, 1<<16)
	if r := beats(3010, a, 1<<16, 0xaaaaaaaa, 0xbbbbbbbb, 0xcccccccc); r.OpensMS != 0 || r.Before != 20 || !r.Quorate {
		t.Fatalf("%+v", r)
	}
	if r := beats(4010, a, 1<<16, 0xaaaaaaaa, 0xbbbbbbbb, 0xcccccccc); r.Quorate {
		t.Fatalf("two beats of three, one of them 2.01 s old: %+v", r)
	}

	// A server that lacks a beat shows that in every reply, until the node expects no more than it has.
	for i, step := range []struct{ answered, before uint64 }{{4020, 4010}, {4020, 4010}, {4010, 4010}, {4032, 4032}} {
		ms := 4030 + int64(i)
		r := at(ms, lease.Call{Kind: lease.CallBeat, Self: a, Beat: uint64(ms), Answered: step.answered})
		if r.Before != step.before {
			t.Errorf("beat %d follows %d, want %d", ms, r.Before, step.before)
		}
	}

	// An incarnation that is still presenting has not fenced itself. It cannot close a term that grants already.
	presents := func(ms int64) lease.Result {
		return at(ms, lease.Call{Kind: lease.CallBeat, Self: b, Beat: uint64(ms), VotersOf: 2 << 16, Presenting: true})
	}
	claims(5000, 2<<16)
	presents(16_000)
	if r := beats(27_000, a, 2<<16); r.OpensMS != 1000 {
		t.Errorf("11 s after the last beat of b: opens in %d ms, want 1000", r.OpensMS)
	}
	if r := presents(28_000); r.OpensMS != 0 {
		t.Errorf("an open term opens again in %d ms", r.OpensMS)
	}

	// A claim that has forgotten b must still wait until b has presented its rows, or has fenced itself.
	forgetsB := func(ms int64, termID uint64) {
		at(ms, lease.Call{Kind: lease.CallClaim, New: termID, Expect: []core.Incarnation{a}})
	}
	isOpen := func(ms int64, termID uint64) bool { return beats(ms, a, termID).OpensMS == 0 }
	claims(30_000, 3<<16)
	forgetsB(30_150, 4<<16)
	forgetsB(31_000, 5<<16)
	if isOpen(41_999, 5<<16) || !isOpen(42_000, 5<<16) {
		t.Error("later claims must wait for b exactly as long as the first")
	}
	claims(50_000, 6<<16)
	forgetsB(50_150, 7<<16)
	beats(50_200, b, 7<<16)
	if !isOpen(50_300, 7<<16) {
		t.Error("the second term still waits after b has presented its rows in it")
	}
	claims(60_000, 8<<16)
	beats(60_100, b, 8<<16)
	forgetsB(60_150, 9<<16)
	if !isOpen(60_200, 9<<16) {
		t.Error("the second term waits although b had presented its rows in the first")
	}
}

// A proxy between sluice and the server may answer with something else than the script.
func TestAShortAllocationTableIsAnError(t *testing.T) {
	tooFewRuns := []any{"0", "5", "10", "1", "1000", "0", "2", "7", "5"}
	for _, answer := range []any{"OK", []any{"1", "2"}, tooFewRuns} {
		b, err := parseTable(answer)
		if b.Allocations().Known || err == nil || !strings.Contains(err.Error(), "answer") {
			t.Errorf("%v: %+v, %v", answer, b, err)
		}
	}
	b, err := parseTable([]any{})
	if b.Allocations().Known || err != nil {
		t.Errorf("a key without an allocation table: %+v, %v", b, err)
	}
}
