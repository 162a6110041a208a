package limiter

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"sluice/conf"
	"sluice/internal/testkit"
	"sluice/internal/testkit/long"
	"sluice/limiter/redis/redistest"
)

// node is a running limiter of a cluster.
type node struct {
	*Limiter
	stop func()
}

// cluster runs n limiters that share one Redis.
func cluster(t testing.TB, s *redistest.Server, n int) []*node {
	t.Helper()
	var nodes []*node
	for range n {
		nodes = append(nodes, startNode(t, s, patience))
	}
	for _, n := range nodes {
		n.await(t, func() bool { return n.Ready() })
	}
	return nodes
}

// patience is how long nodes of tests wait for Redis, because the machine that runs the tests may be busy.
const patience = 10 * time.Second

// startNode starts a node whose requests wait for tokens until wait has passed; 0: as long as in production.
func startNode(t testing.TB, s *redistest.Server, wait time.Duration) *node {
	return startNodeWith(t, s, wait, Options{})
}

func startNodeWith(t testing.TB, s *redistest.Server, wait time.Duration, o Options) *node {
	o.Cluster.Redis = &conf.Redis{Addresses: []string{s.Address}}
	o.Secret[0] = 1
	o.Cluster.Redis.Timeout = conf.Duration(patience)
	l := New(o)
	if wait > 0 {
		l.leases.budget, l.leases.node.Patience = wait, wait
	}
	ctx, cancel := context.WithCancel(context.Background())
	var run sync.WaitGroup
	run.Go(func() { l.Run(ctx) })
	n := &node{l, sync.OnceFunc(func() { cancel(); run.Wait() })}
	t.Cleanup(n.stop)
	return n
}

// await waits until what returns true.
func (n *node) await(t testing.TB, what func() bool) {
	t.Helper()
	testkit.Eventually(t, testkit.Timeout, func() error {
		if !what() {
			return fmt.Errorf("has not happened yet: %+v", n.Stats().Cluster)
		}
		return nil
	})
}

// try decides about one request of cost c.
func (n *node) try(r *Rule, key string, c int64) (bool, Decision) {
	var d Decision
	n.Decide(Now(), []Charge{{Rule: r, Key: n.KeyString(r, key), Cost: c}}, &d)
	return d.Admitted, d
}

// admission is the interval in which a request was admitted.
type admission struct{ from, to int64 }

// worst is the greatest number of admissions in any trailing window. It counts only those that were certainly
// within it, because a goroutine may pause before it reads the clock.
func worst(admitted []admission, window time.Duration) (most int) {
	slices.SortFunc(admitted, func(a, b admission) int { return cmp.Compare(a.from, b.from) })
	for i, first := range admitted {
		n := 0
		for _, a := range admitted[i:] {
			if a.from >= first.from+int64(window) {
				break
			}
			if a.to < first.from+int64(window) {
				n++
			}
		}
		most = max(most, n)
	}
	return most
}

func TestNodesShareALimitThroughRedis(t *testing.T) {
	long.Test(t)
	s := redistest.Start(t)
	s.Open("sluice", 1<<16)
	nodes := cluster(t, s, 3)
	const limit, window, windows = 300, time.Second, 4
	r := compile(t, "tenant", per(limit, window))
	var mu sync.Mutex
	var admitted []admission
	var clients sync.WaitGroup
	begin := Now().MonoNS
	for _, n := range nodes {
		for range 2 {
			clients.Go(func() {
				pace := time.NewTicker(4 * time.Millisecond) // 1,500 a second in all
				defer pace.Stop()
				for Now().MonoNS < begin+int64(windows*window) {
					<-pace.C
					from := Now().MonoNS
					if ok, _ := n.try(r, "acme", 1); ok {
						a := admission{from, Now().MonoNS}
						mu.Lock()
						admitted = append(admitted, a)
						mu.Unlock()
					}
				}
			})
		}
	}
	clients.Wait()
	if most := worst(admitted, window); most > limit {
		t.Errorf("%d admissions in one window, the limit is %d", most, limit)
	}
	share := float64(len(admitted)) / (limit * windows)
	t.Logf("%d admitted, %.1f %% of what an exact log admits; %d takes", len(admitted), 100*share, s.Calls("evalsha"))
	if share < 0.8 {
		t.Errorf("%.2f of the limit was admitted", share)
	}
}

func TestWhatANodeUsesOthersSee(t *testing.T) {
	s := redistest.Start(t)
	s.Open("sluice", 1<<16)
	nodes := cluster(t, s, 2)
	r := compile(t, "tenant", perHour(10))
	admitted := 0
	for i := range 30 {
		if ok, _ := nodes[i%2].try(r, "acme", 1); ok {
			admitted++
		}
	}
	if admitted > 10 || admitted < 9 {
		t.Errorf("%d of 10 admitted", admitted)
	}
	h, err := nodes[0].Allocations(t.Context(), nodes[0].KeyString(r, "acme"))
	var sum int64
	for _, n := range h.Nodes {
		sum += n.Held + n.Used
	}
	if err != nil || h.Authority != "redis" || !h.Known || len(h.Nodes) != 2 || sum > 10 || sum < int64(admitted) {
		t.Errorf("%v %+v", err, h)
	}
	// The other node has tokens, so the refusal does not last for the whole window.
	_, d := nodes[0].try(r, "acme", 1)
	if d.Admitted || d.RetryAfter <= 0 || d.Remaining != 0 {
		t.Errorf("%+v", d)
	}
}

func TestAnExhaustedKeyAsksNobody(t *testing.T) {
	s := redistest.Start(t)
	s.Open("sluice", 1<<16)
	n := cluster(t, s, 1)[0]
	r := compile(t, "tenant", perHour(100))
	for range 100 {
		if ok, d := n.try(r, "acme", 1); !ok {
			t.Fatalf("%+v", d)
		}
	}
	n.try(r, "acme", 1)
	before := n.Stats().Cluster.Takes
	for range 10000 {
		if ok, _ := n.try(r, "acme", 1); ok {
			t.Fatal("admitted above the limit")
		}
	}
	// The node may report the last uses, but does not ask for each request.
	if after := n.Stats().Cluster.Takes; after > before+10 {
		t.Errorf("%d takes for an exhausted key", after-before)
	}
	if _, d := n.try(r, "acme", 1); d.Zone != Red || d.RetryAfter < 59*time.Minute {
		t.Errorf("%+v", d)
	}
}

// A raised limit applies at once, and not when the window ends in which the former limit was used up.
func TestARaisedLimitHoldsAtOnce(t *testing.T) {
	s := redistest.Start(t)
	s.Open("sluice", 1<<16)
	n := cluster(t, s, 1)[0]
	rule := func(limit int64, revision uint64) *Rule {
		t.Helper()
		r, err := CompileRevision("tenant", perHour(limit), revision)
		if err != nil {
			t.Fatal(err)
		}
		return r
	}
	low := rule(5, 1)
	n.await(t, func() bool { ok, _ := n.try(low, "acme", 1); return !ok })
	if ok, d := n.try(rule(50, 2), "acme", 1); !ok {
		t.Errorf("refused by the raised limit: %+v", d)
	}
}

// Nodes must not spend tokens of a higher limit after it was lowered.
func TestALoweredLimitHoldsOnAllNodesAtOnce(t *testing.T) {
	s := redistest.Start(t)
	s.Open("sluice", 1<<16)
	nodes := cluster(t, s, 3)
	rule := func(limit int64, revision uint64) *Rule {
		t.Helper()
		r, err := CompileRevision("tenant", perHour(limit), revision)
		if err != nil {
			t.Fatal(err)
		}
		return r
	}
	high, low := rule(10_000, 1), rule(30, 2)
	used := 0
	for _, n := range nodes { // from here on, each node holds hundreds of tokens
		n.await(t, func() bool {
			ok, _ := n.try(high, "acme", 1)
			if ok {
				used++
			}
			return ok
		})
	}
	for i := 0; i < 600; i++ {
		if ok, _ := nodes[i%3].try(low, "acme", 1); ok {
			used++
		}
	}
	if used > 30 {
		t.Errorf("%d were admitted in all, the limit is 30 now", used)
	}
	// All returned tokens can be used again.
	nodes[0].await(t, func() bool {
		for _, n := range nodes {
			if ok, _ := n.try(low, "acme", 1); ok {
				used++
			}
		}
		return used >= 30
	})
	if used > 30 {
		t.Errorf("%d were admitted in all, the limit is 30 now", used)
	}
}

func TestTokensSurviveTheEndOfANode(t *testing.T) {
	s := redistest.Start(t)
	s.Open("sluice", 1<<16)
	nodes := cluster(t, s, 2)
	r := compile(t, "tenant", perHour(100))
	for range 10 {
		nodes[0].try(r, "acme", 1)
	}
	nodes[0].stop()
	admitted := 0
	for range 200 {
		if ok, _ := nodes[1].try(r, "acme", 1); ok {
			admitted++
		}
	}
	if admitted != 90 {
		t.Errorf("%d admitted after 10 of 100 were used by a node that has stopped, want 90", admitted)
	}
}

func TestANodeWarnsIfItEndsWithoutRedis(t *testing.T) {
	long.Test(t)
	for _, dies := range []bool{false, true} {
		s := redistest.Start(t)
		s.Open("sluice", 1<<16)
		var log strings.Builder // read when the node has stopped
		logger := slog.New(slog.NewTextHandler(&log, nil))
		n := startNodeWith(t, s, patience, Options{Cluster: ClusterOptions{Logger: logger}})
		n.await(t, n.Ready)
		if admitted, _ := n.try(compile(t, "tenant", per(10_000, time.Hour)), "acme", 1); !admitted {
			t.Fatal("the first request is rejected")
		}
		if dies {
			s.Kill()
		}
		n.stop()
		if warns := strings.Contains(log.String(), "Redis has not confirmed"); warns != dies {
			t.Errorf("Redis dies: %v; the log is %q", dies, log.String())
		}
	}
}

func TestCostsTooLargeForTheWordInACluster(t *testing.T) {
	s := redistest.Start(t)
	s.Open("sluice", 1<<16)
	n := cluster(t, s, 1)[0]
	r := compile(t, "bytes", perHour(1_000_000))
	for i := range 5 {
		if ok, d := n.try(r, "acme", 200_000); !ok {
			t.Fatalf("%d: %+v", i, d)
		}
	}
	if ok, _ := n.try(r, "acme", 1); ok {
		t.Error("admitted above the limit")
	}
}

func TestALostRedisIsToldWhatWasUsed(t *testing.T) {
	long.Test(t)
	s := redistest.Start(t)
	s.Open("sluice", 1<<16)
	nodes := cluster(t, s, 2)
	r := compile(t, "tenant", perHour(100))
	admitted := 0
	spend := func(n *node, times int) {
		for range times {
			if ok, _ := n.try(r, "acme", 1); ok {
				admitted++
			}
		}
	}
	spend(nodes[0], 30)
	spend(nodes[1], 30)
	s.Flush()
	for _, n := range nodes {
		termID := n.Stats().Cluster.TermID
		n.await(t, func() bool { return n.Stats().Cluster.TermID > 1<<16 && n.Ready() })
		if termID == 0 {
			t.Fatal("no term")
		}
	}
	spend(nodes[0], 100)
	spend(nodes[1], 100)
	if admitted > 100 || admitted < 95 {
		t.Errorf("%d admitted, the limit is 100", admitted)
	}
}

func TestARedisThatHangsDoesNotHoldRequests(t *testing.T) {
	long.Test(t)
	s := redistest.Start(t)
	s.Open("sluice", 1<<16)
	n := startNode(t, s, 0)
	n.await(t, func() bool { return n.Ready() })
	r := compile(t, "tenant", perHour(1000))
	for range 10 {
		n.await(t, func() bool { ok, _ := n.try(r, "acme", 1); return ok })
	}
	// The lease is refilled in the background, so the last request may have left it empty.
	bucket := n.keys.find(n.KeyString(r, "acme"))
	n.await(t, func() bool {
		n.try(r, "acme", 1)
		return tokensIn(bucket.word.Load()) > 0
	})
	s.Stop()
	defer s.Continue()
	var slow time.Duration
	admitted := 0
	for range 1000 {
		begin := time.Now()
		if ok, _ := n.try(r, "acme", 1); ok {
			admitted++
		}
		slow = max(slow, time.Since(begin))
	}
	if admitted == 0 || admitted >= 990 {
		t.Errorf("%d admitted from local tokens", admitted)
	}
	if slow > patience/2 {
		t.Errorf("a request took %v", slow)
	}
	s.Continue()
	n.await(t, func() bool { ok, _ := n.try(r, "acme", 1); return ok })
}

// BenchmarkDecideHotInACluster is BenchmarkDecideHot with Redis as the authority.
func BenchmarkDecideHotInACluster(b *testing.B) {
	s := redistest.Start(b)
	s.Open("sluice", 1<<16)
	n := cluster(b, s, 1)[0]
	r := compile(b, "tenant", perHour(MaxRequests))
	charges := []Charge{{Rule: r, Key: n.KeyString(r, "acme"), Cost: 1}}
	var d Decision
	now := Now()
	i := 0
	refused := 0
	b.ReportAllocs()
	for b.Loop() {
		if i++; i%64 == 0 {
			now = Now() // requests read the clock about that often
		}
		if n.Decide(now, charges, &d); !d.Admitted {
			refused++
		}
	}
	b.ReportMetric(float64(refused)/float64(i), "refused/op")
}
