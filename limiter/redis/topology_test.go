package redis

import (
	"context"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"sluice/conf"
	"sluice/internal/testkit"
	"sluice/internal/testkit/long"
	"sluice/limiter/core"
	"sluice/limiter/lease"
	"sluice/limiter/redis/redistest"
	"sluice/limiter/script"
)

// tableTest is a cluster of two nodes that ask for tokens of several keys.
type tableTest struct {
	t     *testing.T
	c     *Client
	nodes []*testNode
	beats uint64 // sent
}

// testNode is one node, with its row of each key.
type testNode struct {
	self core.Incarnation
	seq  uint64
	rows []core.Row
}

const (
	testTermID = 1 << 16
	testKeys   = 48 // they use all slots
	testTokens = 100
)

func newTableTest(t *testing.T, c conf.Redis) *tableTest {
	c.Timeout = conf.Duration(5 * time.Second)
	b := &tableTest{t: t, c: New(c, Options{})}
	t.Cleanup(func() { b.c.Close() })
	for i := range 2 {
		b.nodes = append(b.nodes, &testNode{self: core.Incarnation(i+1)<<32 | 1, rows: make([]core.Row, testKeys)})
	}
	return b
}

// open claims the term, and waits until it grants.
func (t *tableTest) open() {
	t.t.Helper()
	t.eventually(func(ctx context.Context) error {
		r, err := t.c.Execute(ctx, []lease.Call{
			{Kind: lease.CallClaim, New: testTermID, Expect: []core.Incarnation{t.nodes[0].self}},
			t.beat(),
		})
		if err == nil && (r[1].TermID != testTermID || r[1].OpensMS > 0 || !r[1].Quorate) {
			err = fmt.Errorf("not open yet: %+v", r[1])
		}
		return err
	})
}

// beat is the sign of life of the only voter. Redis grants nothing for long without one.
func (t *tableTest) beat() lease.Call {
	t.beats++
	return lease.Call{Kind: lease.CallBeat, Self: t.nodes[0].self, Beat: t.beats, Presented: testTermID, VotersOf: testTermID, Votes: true, Alone: true}
}

func key(i int) lease.Key { return lease.Key{uint64(i) * 0x9e3779b97f4a7c15, uint64(i)} }

// take asks for n tokens of every key in one pipeline.
func (t *tableTest) take(ctx context.Context, by *testNode, n int64) error {
	by.seq++
	calls := []lease.Call{t.beat()}
	for i := range testKeys {
		calls = append(calls, lease.Call{
			Kind: lease.CallTake, Key: key(i), Limit: lease.Limit{Tokens: testTokens, Window: time.Hour},
			Take: core.Take{From: by.self, TermID: testTermID, Seq: by.seq, Row: by.rows[i], Want: n},
		})
	}
	results, err := t.c.Execute(ctx, calls)
	if err != nil {
		return err
	}
	for i := range by.rows {
		r := results[i+1].Reply
		if r.Verdict != core.Served {
			return fmt.Errorf("key %d: %+v", i, r)
		}
		by.rows[i].Granted = max(by.rows[i].Granted, r.Granted)
	}
	return nil
}

// spend has all nodes take tokens until none are left. Exactly the limit must be granted.
func (t *tableTest) spend() {
	t.t.Helper()
	for range 12 {
		for _, by := range t.nodes {
			if err := t.take(t.t.Context(), by, 10); err != nil {
				t.t.Fatal(err)
			}
		}
	}
	t.check()
}

func (t *tableTest) check() {
	t.t.Helper()
	for i := range testKeys {
		sum := int64(0)
		for _, by := range t.nodes {
			sum += by.rows[i].Granted
		}
		if sum != testTokens {
			t.t.Errorf("key %d: %d tokens granted, the limit is %d", i, sum, testTokens)
		}
		if got, err := t.c.Inspect(t.t.Context(), key(i)); err != nil || !got[0].Known || got[0].Held != testTokens || len(got[0].Nodes) != 2 {
			t.t.Errorf("key %d: the allocation table is %+v, %v", i, got, err)
		}
	}
	t.checkKeys()
}

// checkKeys checks that a new process would find the table of every key, on whichever server it is.
func (t *tableTest) checkKeys() {
	t.t.Helper()
	var found sync.Map
	err := t.c.Keys(t.t.Context(), func(keys []lease.Key) error {
		tables, err := t.c.Tables(t.t.Context(), keys)
		for _, table := range tables {
			found.Store(table.Key, table.Limit.Tokens)
		}
		return err
	})
	if err != nil {
		t.t.Fatal(err)
	}
	for i := range testKeys {
		if limit, _ := found.Load(key(i)); limit != int64(testTokens) {
			t.t.Errorf("key %d was listed with the limit %v", i, limit)
		}
	}
}

func (t *tableTest) eventually(try func(context.Context) error) {
	t.t.Helper()
	testkit.Eventually(t.t, testkit.Timeout, func() error {
		ctx, cancel := context.WithTimeout(t.t.Context(), time.Second)
		defer cancel()
		return try(ctx)
	})
}

// When the primary dies, its replica takes over, and earlier grants are kept.
func TestSentinelsLeadToThePrimary(t *testing.T) {
	long.Test(t)
	t.Parallel()
	g := redistest.StartGuarded(t)
	b := newTableTest(t, conf.Redis{Addresses: g.Addresses(), Master: redistest.Master})
	b.open()
	b.spend()
	g.Replicated()
	g.Servers[0].Kill()
	if err := b.take(t.Context(), b.nodes[0], 1); err == nil {
		t.Error("the dead primary answered")
	}
	b.eventually(func(context.Context) error { // one sentinel may hear of it later than the others
		s, err := g.Primary()
		if err == nil && s != g.Servers[1] {
			err = fmt.Errorf("the primary is %s", s.Address)
		}
		return err
	})
	b.open() // the register was replicated with the rest
	b.spend()
}

// A bucket and its register are in one slot, on whichever server. Without one of the servers no call is
// answered, so that owner nodes take over for all keys and not for a third of them.
func TestARedisClusterKeepsEveryKeyInItsSlot(t *testing.T) {
	long.Test(t)
	t.Parallel()
	s := redistest.StartSharded(t, 3)
	b := newTableTest(t, conf.Redis{Addresses: s.Addresses(), Cluster: true})
	b.open()
	b.spend()
	for i, server := range s.Servers {
		if n := server.Calls("evalsha"); n == 0 {
			t.Errorf("server %d was never asked", i)
		}
	}
	s.Servers[2].Kill()
	if err := b.take(t.Context(), b.nodes[0], 1); err == nil {
		t.Error("a cluster without a third of its slots answered for all keys")
	}
	s.Servers[2].Run() // with its slots, but without keys
	var r []lease.Result
	b.eventually(func(ctx context.Context) (err error) {
		r, err = b.c.Execute(ctx, []lease.Call{{Kind: lease.CallBeat, Self: b.nodes[0].self, Beat: 1 << 20, VotersOf: testTermID, Alone: true}})
		return err
	})
	if r[0].TermID != 0 {
		t.Errorf("a cluster that has forgotten a third has term %d, want none", r[0].TermID)
	}
}

// shared are the commands that scripts may call in Redis, Valkey and Dragonfly.
var shared = []string{"HGET", "HMGET", "HGETALL", "HSET", "HDEL", "PEXPIRE", "TIME"}

// The scripts use only commands of Redis 6, keys that were declared (Dragonfly and every cluster require
// that), and libraries that all servers have.
func TestScriptsUseWhatAllServersHave(t *testing.T) {
	call := regexp.MustCompile(`redis\.(\w+)\(('(\w+)'(, *([^,)]+))?)?`)
	library := regexp.MustCompile(`\b(cjson|cmsgpack|bit|struct|os|io|debug|server|redis)\.(\w+)`)
	for name, text := range map[string]string{"take": script.Take, "beat": script.Beat, "claim": script.Claim, "inspect": script.Inspect, "probe": script.Probe} {
		found := 0
		for _, m := range call.FindAllStringSubmatch(text, -1) {
			found++
			if m[1] != "call" || !slices.Contains(shared, m[3]) {
				t.Errorf("%s: %s is not among %v", name, m[0], shared)
			}
			if m[3] != "TIME" && !regexp.MustCompile(`^KEYS\[(1|2|bucket)\]$`).MatchString(strings.TrimSpace(m[5])) {
				t.Errorf("%s: %s has a key that was not declared", name, m[0])
			}
		}
		if found == 0 {
			t.Errorf("%s calls nothing", name)
		}
		for _, m := range library.FindAllStringSubmatch(text, -1) {
			if m[1] != "redis" && m[0] != "cmsgpack.pack" && m[0] != "cmsgpack.unpack" {
				t.Errorf("%s uses %s", name, m[0])
			}
		}
		for _, word := range []string{"goto ", "//", "#!lua", "redis.setresp", "redis.replicate_commands", "loadstring", "setmetatable", "unpack(ARGV"} {
			if strings.Contains(text, word) {
				t.Errorf("%s has %q, which is not the same everywhere", name, word)
			}
		}
	}
}
