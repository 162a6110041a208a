package limiter

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/netip"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"sluice/conf"
	"sluice/internal/testkit/long"
	"sluice/limiter/redis/redistest"
)

// hold asks l to hold tokens for a request, and returns the charge and the decision.
func hold(l *Limiter, r *Rule, k Key, tokens int64, whole bool) (*Charge, Decision) {
	charges := []Charge{{Rule: r, Key: k, Cost: 1, Hold: NewHold(tokens, whole)}}
	var d Decision
	l.Decide(l.clock(), charges, &d)
	return &charges[0], d
}

// mustHold is hold for a request that must get so many tokens.
func mustHold(t *testing.T, l *Limiter, r *Rule, k Key, tokens, want int64) *Charge {
	t.Helper()
	ch, d := hold(l, r, k, tokens, false)
	if !d.Admitted || d.Quotas[0].Held != want {
		t.Fatalf("asked for %d: admitted %v with %d, want %d", tokens, d.Admitted, d.Quotas[0].Held, want)
	}
	return ch
}

func wantUsed(t *testing.T, l *Limiter, r *Rule, k Key, want int64) {
	t.Helper()
	if got := l.Usage(r, k).Used; got != want {
		t.Fatalf("used %d, want %d", got, want)
	}
}

func TestAHoldIsSettledByTheRealCost(t *testing.T) {
	for _, scale := range []int64{1, 10_000} { // the larger costs do not fit into the word
		for _, by := range []string{"tenant", "address"} {
			t.Run(fmt.Sprint(by, " ", scale), func(t *testing.T) {
				now := start
				l, r := New(Options{Clock: frozen(&now)}), compile(t, "budget", perHour(1000*scale))
				k := l.KeyString(r, "acme")
				if by == "address" {
					k = l.KeyAddr(r, netip.MustParseAddr("192.0.2.1"))
				}
				first := mustHold(t, l, r, k, 600*scale, 600*scale)
				if _, d := hold(l, r, k, 600*scale, true); d.Admitted || d.RetryAfter != heldWait {
					t.Fatalf("a whole hold that does not fit: %+v", d)
				}
				second := mustHold(t, l, r, k, 600*scale, 400*scale)
				if _, d := hold(l, r, k, 5, false); d.Admitted || d.RetryAfter != heldWait {
					t.Fatalf("all is held: %+v", d)
				}
				now = now.after(time.Minute)
				l.Settle(now, first, 100*scale)
				l.Settle(now, second, 0)
				wantUsed(t, l, r, k, 100*scale)

				now = now.after(10 * time.Minute)
				l.Settle(now, mustHold(t, l, r, k, 10*scale, 10*scale), 1500*scale)
				_, d := hold(l, r, k, 5, false)
				if d.Admitted || d.RetryAfter.Round(time.Second) != time.Hour {
					t.Fatalf("after an overdraft, which the first use does not make up for: %+v", d)
				}
				now = now.after(d.RetryAfter)
				mustHold(t, l, r, k, 1000*scale, 1000*scale)
			})
		}
	}
}

func TestAHoldWithoutAnEstimateIsUsedOrGivenBack(t *testing.T) {
	now := start
	l, r := New(Options{Clock: frozen(&now)}), compile(t, "plan", perHour(3))
	k := l.KeyString(r, "acme")
	l.Settle(now, mustHold(t, l, r, k, 0, 1), 1)
	failed, slow := mustHold(t, l, r, k, 0, 1), mustHold(t, l, r, k, 0, 1)
	if _, d := hold(l, r, k, 0, false); d.Admitted || d.RetryAfter < time.Hour {
		t.Fatalf("all is used or held: %+v, want the wait until the first use ends", d)
	}
	now = now.after(time.Minute)
	l.Settle(now, slow, 1)
	l.Settle(now, failed, 0)
	wantUsed(t, l, r, k, 2)
	now = now.after(time.Hour + time.Second)
	wantUsed(t, l, r, k, 0)
}

func TestARefusedRequestHoldsNothing(t *testing.T) {
	w := newTestLimiter(t, Options{Clock: frozen(&start)})
	budget, quota := compile(t, "budget", perHour(1000)), compile(t, "quota", perHour(1))
	k := w.KeyString(budget, "acme")
	other := Charge{Rule: quota, Key: w.KeyString(quota, "acme"), Cost: 2}
	if d := w.decide(start, Charge{Rule: budget, Key: k, Cost: 1, Hold: NewHold(700, false)}, other); d.Admitted {
		t.Fatal("admitted")
	}
	mustHold(t, w.Limiter, budget, k, 1000, 1000)
}

func TestABurstCountsRequestsThatHold(t *testing.T) {
	limit := perHour(100_000)
	limit.Burst = &conf.Burst{Rate: 1, Size: 3}
	l, r := New(Options{Clock: frozen(&start)}), compile(t, "budget", limit)
	for _, k := range []Key{l.KeyString(r, "acme"), l.KeyAddr(r, netip.MustParseAddr("192.0.2.1"))} {
		for i := range 4 {
			if _, d := hold(l, r, k, 500, true); d.Admitted != (i < 3) || !d.Admitted && d.RetryAfter != time.Second {
				t.Fatalf("request %d: %+v", i, d)
			}
		}
		wantUsed(t, l, r, k, 1500)
	}
}

func TestAbsurdCostsDoNotWrap(t *testing.T) {
	l, r := New(Options{Clock: frozen(&start)}), compile(t, "budget", perHour(1000))
	k := l.KeyString(r, "acme")
	var open []*Charge
	for range 8 {
		open = append(open, mustHold(t, l, r, k, 10, 10))
	}
	for _, ch := range open {
		l.Settle(start, ch, 1<<30)
	}
	if _, d := hold(l, r, k, 10, false); d.Admitted || d.Remaining != 0 {
		t.Fatalf("%+v", d)
	}
}

func TestHoldsMoveWithAHandover(t *testing.T) {
	now := start
	o := Options{Clock: frozen(&now)}
	old, r := New(o), compile(t, "budget", perHour(1000))
	k, address := old.KeyString(r, "acme"), old.KeyAddr(r, netip.MustParseAddr("192.0.2.1"))
	old.Settle(now, mustHold(t, old, r, k, 50, 50), 100)
	small, large := mustHold(t, old, r, k, 300, 300), mustHold(t, old, r, k, 100, 100)
	anonymous := mustHold(t, old, r, address, 300, 300)

	h, _ := old.BeginHandover()
	if err := h.Export(func([]byte) error { return errors.New("the successor has died") }); err == nil {
		t.Fatal("no error")
	}
	if err := h.Resume(); err != nil {
		t.Fatal(err)
	}
	wantUsed(t, old, r, k, 500)

	next := successor(t, old, Options{Clock: func() Instant { return shifted(now) }})
	wantUsed(t, next, r, k, 500)
	late := mustHold(t, old, r, k, 900, 500) // a request on one of the predecessor's connections
	last := successor(t, next, o)
	old.Settle(now, small, 20)
	old.Settle(now, large, 150)
	old.Settle(now, anonymous, 7)
	wantUsed(t, last, r, k, 100+20+150+500)
	wantUsed(t, last, r, address, 7)

	// The predecessor is killed, and never settles the last one.
	now = now.after(abandonedAfter + time.Second)
	last.settleAbandoned(&last.keys.shard(late.Key).holds, now)
	wantUsed(t, last, r, k, 500)
	now = now.after(time.Hour + time.Second)
	wantUsed(t, last, r, k, 0)
}

func TestAnAddressGetsItsHoldBackWhenAHandoverHasMovedIt(t *testing.T) {
	now := start
	l, r := New(Options{Clock: frozen(&now)}), compile(t, "budget", perHour(1000))
	k := l.KeyAddr(r, netip.MustParseAddr("192.0.2.1"))
	mustHold(t, l, r, k, 300, 300)
	now = now.after(time.Minute)
	l.addresses.settle(r, k, now, start.after(5*time.Second), 300, 7)
	wantUsed(t, l, r, k, 7)
}

func TestHoldsAndOverdraftsSurviveACrash(t *testing.T) {
	var u sharedTime
	p, r := startProcess(t, t.TempDir(), u.clock(), u.machine), compile(t, "budget", perHour(100_000))
	k := p.KeyString(r, "acme")
	p.Settle(p.clock(), mustHold(t, p.Limiter, r, k, 30_000, 30_000), 1000)
	p.Settle(p.clock(), mustHold(t, p.Limiter, r, k, 1000, 1000), 9000)
	mustHold(t, p.Limiter, r, k, 5000, 5000)
	p = startProcess(t, p.crash(), u.clock(), u.machine)
	if used := p.Usage(r, k).Used; used < 15_000 || used > 16_000 {
		t.Errorf("used %d, want 10000 spent, 5000 held, and at most 1 %% of the limit", used)
	}
}

// holdAcrossNodes checks that a hold, a refund and an overdraft of one node count at another. await waits until its
// function returns true.
func holdAcrossNodes(t *testing.T, a, b *node, scale int64, await func(func() bool)) {
	r := compile(t, "budget", perHour(1000*scale))
	k := a.KeyString(r, fmt.Sprint("acme", scale))
	fits := func(n *node, tokens int64) bool {
		ch, d := hold(n.Limiter, r, k, tokens, true)
		if d.Admitted {
			n.Settle(n.clock(), ch, 0)
		}
		return d.Admitted
	}
	first := mustHold(t, a.Limiter, r, k, 900*scale, 900*scale)
	if fits(b, 200*scale) {
		t.Fatal("tokens that one node holds were held by another")
	}
	await(func() bool { return fits(b, 50*scale) }) // the refusal of a larger cost does not count
	a.Settle(a.clock(), first, 100*scale)
	await(func() bool { return fits(b, 900*scale) })
	await(func() bool { return fits(a, 900*scale) })

	a.Settle(a.clock(), mustHold(t, a.Limiter, r, k, scale, scale), 2000*scale)
	await(func() bool { return !fits(b, 1) })
	await(func() bool {
		uses, _ := a.Uses(t.Context(), []RuleKey{{r, k}})
		return uses[0] == 2100*scale
	})
	if fits(a, 1) {
		t.Error("admitted after an overdraft")
	}
}

func TestHoldsCountOnAllNodes(t *testing.T) {
	for _, scale := range []int64{1, 10_000} {
		inCluster(t, 3, func(t *testing.T, _ *memoryCluster, nodes []*node) {
			holdAcrossNodes(t, nodes[0], nodes[1], scale, func(done func() bool) {
				t.Helper()
				for end := time.Now().Add(3 * time.Second); !done(); time.Sleep(100 * time.Millisecond) {
					if time.Now().After(end) {
						t.Fatal("has not happened within three seconds")
					}
				}
			})
		})
	}
}

func TestHoldsCountThroughRedis(t *testing.T) {
	long.Test(t)
	t.Parallel()
	nodes := cluster(t, redistest.Start(t), 2)
	holdAcrossNodes(t, nodes[0], nodes[1], 1, func(done func() bool) { t.Helper(); nodes[0].await(t, done) })
}

// budgetRun is a hundred clients that spend one budget on three nodes, until it is used up.
type budgetRun struct {
	available, whole, kill bool

	mu       sync.Mutex
	spent    int64
	excess   int64 // the most by which one request has cost more than was held for it
	lost     int64 // what the killed node had in flight or had spent in its last two seconds
	earliest int64 // spent and held at the first refusal; 0: none yet
	held     int64
	killed   bool
}

const (
	runBudget  = 2_000_000
	runClients = 100
	runMost    = 2000 // that a request costs
	runTime    = 90 * time.Second
	runKill    = 10 * time.Second
)

func (run *budgetRun) client(nodes []*node, r *Rule, rnd *rand.Rand, end time.Time) {
	for time.Now().Before(end) {
		i := rnd.IntN(len(nodes))
		if run.locked(func() bool { return run.killed && i == 0 }) {
			continue
		}
		n, estimate := nodes[i], int64(runMost/2)
		if run.whole {
			estimate = runMost
		}
		ch, d := hold(n.Limiter, r, n.KeyString(r, "acme"), estimate, run.whole)
		held, cost := d.Quotas[0].Held, rnd.Int64N(runMost+1)
		run.locked(func() bool {
			if run.held += held; !d.Admitted && !d.Quotas[0].Unanswered && run.earliest == 0 && !run.killed {
				run.earliest = run.spent + run.held
			}
			return true
		})
		if !d.Admitted {
			time.Sleep(time.Second)
			continue
		}
		time.Sleep(time.Duration(cost) * 2 * time.Millisecond)
		run.locked(func() bool {
			run.spent, run.held, run.excess = run.spent+cost, run.held-held, max(run.excess, cost-held)
			if i == 0 && time.Until(end) < runTime-runKill+2*time.Second {
				run.lost += cost
			}
			if i != 0 || !run.killed {
				n.Settle(n.clock(), ch, cost)
			}
			return true
		})
	}
}

func (run *budgetRun) locked(f func() bool) bool {
	run.mu.Lock()
	defer run.mu.Unlock()
	return f()
}

// The bound is that of docs/internals/leases.md.
func TestABudgetHoldsOverThreeNodes(t *testing.T) {
	long.Test(t)
	for i := range 8 {
		run := &budgetRun{available: i&1 != 0, whole: i&2 != 0, kill: i&4 != 0}
		t.Run(fmt.Sprintf("available=%v,whole=%v,kill=%v", run.available, run.whole, run.kill), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				ctx, cancel := context.WithCancel(t.Context())
				defer cancel()
				_, nodes := startMemoryClusterIn(t, ctx, 3, run.available)
				time.Sleep(12 * time.Second)
				r, end := compile(t, "budget", perHour(runBudget)), time.Now().Add(runTime)
				var clients sync.WaitGroup
				for c := range runClients {
					clients.Go(func() { run.client(nodes, r, rand.New(rand.NewPCG(uint64(i), uint64(c))), end) })
				}
				if run.kill {
					time.Sleep(runKill)
					run.locked(func() bool { nodes[0].stop(); run.killed = true; return true })
				}
				clients.Wait()
				least, most := int64(runBudget-runMost), int64(runBudget)
				if !run.whole {
					most += runClients*run.excess + 3*runBudget/200
				}
				if run.kill && run.available {
					most += run.lost + runBudget/200
				} else if run.kill {
					least -= runClients*runMost + runBudget/100
				}
				t.Logf("spent %d, bounds %d to %d; first refusal at %d", run.spent, least, most, run.earliest)
				if run.spent < least || run.spent > most {
					t.Errorf("spent %d, want %d to %d", run.spent, least, most)
				}
				if !run.kill && run.earliest < runBudget*98/100 {
					t.Errorf("refused when %d of %d were spent or held", run.earliest, runBudget)
				}
			})
		})
	}
}
