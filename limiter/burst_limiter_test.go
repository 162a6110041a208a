package limiter

import (
	"context"
	"math/rand/v2"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"sluice/conf"
	"sluice/internal/testkit/long"
	"sluice/limiter/lease"
)

// burstTest is a cluster of nodes without Redis, in a synctest bubble. Its rule has a large quota and a small
// burst.
type burstTest struct {
	t     *testing.T
	nodes []*node
	rule  *Rule
	size  int
	rate  float64

	mu       sync.Mutex // guards admitted
	admitted []int64
}

func startBurstTest(t *testing.T, ctx context.Context, rate float64, size int) *burstTest {
	_, nodes := startMemoryCluster(t, ctx, 3)
	time.Sleep(12 * time.Second)
	limit := conf.Limit{Requests: 1_000_000, Per: conf.Period(time.Hour), Burst: &conf.Burst{Rate: conf.Rate(rate), Size: int64(size)}}
	return &burstTest{t: t, nodes: nodes, rule: compile(t, "tenant", limit), size: size, rate: rate}
}

// ask sends one request to a node.
func (t *burstTest) ask(node int) bool {
	n := t.nodes[node]
	var d Decision
	n.Decide(n.clock(), []Charge{{Rule: t.rule, Key: n.KeyString(t.rule, "acme"), Cost: 1}}, &d)
	if d.Admitted {
		t.mu.Lock()
		t.admitted = append(t.admitted, n.clock().MonoNS)
		t.mu.Unlock()
	} else if d.RetryAfter <= 0 {
		t.t.Errorf("%+v", d)
	}
	return d.Admitted
}

// send sends so many requests a second to each of the given nodes, and returns how many each admitted.
func (t *burstTest) send(perSecond float64, d time.Duration, nodes ...int) (admitted []int) {
	admitted = make([]int, len(t.nodes))
	var all sync.WaitGroup
	for _, i := range nodes {
		all.Go(func() {
			rnd := rand.New(rand.NewPCG(1, uint64(i)))
			for end := time.Now().Add(d); time.Now().Before(end); {
				if t.ask(i) {
					admitted[i]++
				}
				time.Sleep(time.Duration(rnd.ExpFloat64() / perSecond * 1e9))
			}
		})
	}
	all.Wait()
	return admitted
}

// takes is how often nodes have asked for more.
func (t *burstTest) takes() (sum uint64) {
	for _, n := range t.nodes {
		sum += n.Stats().Cluster.Takes
	}
	return sum
}

// check compares every interval between two admissions with the limit.
func (t *burstTest) check() {
	t.t.Helper()
	for i, from := range t.admitted {
		for j := i; j < len(t.admitted); j++ {
			most := float64(t.size) + t.rate*time.Duration(t.admitted[j]-from).Seconds()
			if n := j - i + 1; float64(n) > most+1e-6 {
				t.t.Fatalf("%d were admitted in %v, want at most %.2f", n, time.Duration(t.admitted[j]-from), most)
			}
		}
	}
}

func TestNodesShareABurst(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		p := startBurstTest(t, ctx, 20, 60)

		// All requests at once, at one node.
		for range 100 {
			p.ask(0)
		}
		if n := len(p.admitted); n < 58 {
			t.Errorf("%d of a burst of 60 were admitted", n)
		}
		time.Sleep(20 * time.Second)

		// All nodes need more than there is.
		sum := 0
		before := p.takes()
		for i, n := range p.send(20, 30*time.Second, 0, 1, 2) {
			t.Logf("node %d: %d", i, n)
			if sum += n; n < 130 || n > 300 {
				t.Errorf("node %d admitted %d of 660, want about a third", i, n)
			}
		}
		if sum < 600 {
			t.Errorf("%d were admitted in 30 s, want nearly 660", sum)
		}

		t.Logf("%d takes for %d admissions", p.takes()-before, sum)
		// From now on only one node has traffic. It gets the other nodes' parts.
		if n := p.send(40, 30*time.Second, 1)[1]; n < 540 {
			t.Errorf("%d were admitted at one node in 30 s, want nearly 600", n)
		}
		// Requests below the rate are not refused, at whichever node.
		time.Sleep(5 * time.Second)
		refused := 0
		for i := range 300 {
			if !p.ask(i * 7 % 3) {
				refused++
			}
			time.Sleep(time.Second / 15)
		}
		if refused > 0 {
			t.Errorf("%d of 300 requests below the rate were refused", refused)
		}
		p.check()
		t.Logf("%d takes for %d admissions", p.takes(), len(p.admitted))
	})
}

// Nodes need the burst in turn, and one of them dies.
func TestASharedBurstHoldsWhateverHappens(t *testing.T) {
	long.Test(t)
	for seed := range uint64(6) {
		synctest.Test(t, func(t *testing.T) {
			ctx, cancel := context.WithCancel(t.Context())
			defer cancel()
			rnd := rand.New(rand.NewPCG(seed, 9))
			p := startBurstTest(t, ctx, 1+30*rnd.Float64(), 1+rnd.IntN(50))
			for turn := range 8 {
				var nodes []int
				for i := range p.nodes {
					if rnd.IntN(2) == 0 && (i != 2 || turn < 4) {
						nodes = append(nodes, i)
					}
				}
				p.send(p.rate*2*rnd.Float64(), time.Duration(1+rnd.IntN(15))*time.Second, nodes...)
				if turn == 3 {
					p.nodes[2].stop()
				}
			}
			p.check()
		})
	}
}

// A request that is refused before its limits are charged still gets their state, even from a node that has
// no part of the burst.
func TestPeekNeedsNoShareOfTheBurst(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		p := startBurstTest(t, ctx, 1, 3)
		withoutPart := 0
		for range 60 {
			p.send(2, time.Second, 1)
			for _, n := range p.nodes {
				var d Decision
				n.Peek(n.clock(), []Charge{{Rule: p.rule, Key: n.KeyString(p.rule, "acme"), Cost: 1}}, &d)
				if !d.Admitted || d.Quotas[0].BurstLimit != 3 {
					t.Fatalf("%+v", d)
				}
				if d.Quotas[0].BurstRemaining == 0 {
					withoutPart++
				}
			}
			p.ask(0)
		}
		if withoutPart == 0 {
			t.Error("each node had a part all the time: the test proves nothing")
		}
	})
}

// A request may wait in vain for a larger part of the burst. Its refusal then does not say that the burst is
// used up.
func TestABurstWithoutAnAnswerIsNotCalledUsed(t *testing.T) {
	inCluster(t, 3, func(t *testing.T, cluster *memoryCluster, nodes []*node) {
		limit := perHour(1_000_000)
		limit.Burst = &conf.Burst{Rate: 20, Size: 60}
		r, n := compile(t, "tenant", limit), nodes[0]
		var d Decision
		ask := func(cost int64) {
			n.Decide(n.clock(), []Charge{{Rule: r, Key: n.KeyString(r, "acme"), Cost: cost}}, &d)
		}
		for _, cost := range []int64{25, 1} { // so that the node has tokens of the quota in advance
			if ask(cost); !d.Admitted {
				t.Fatalf("%+v", d)
			}
		}
		cluster.mu.Lock()
		cluster.slow = time.Hour
		cluster.mu.Unlock()
		ask(40) // more than the node has of the burst, also after it has waited
		if d.Admitted || !d.Quotas[0].BurstRefused || !d.Quotas[0].Unanswered {
			t.Errorf("%+v", d)
		}
	})
}

// The nodes lease all of a burst even for a quiet tenant, so the own share must not depend on what is free.
func TestWithoutAnAuthorityANodeHasItsOwnShareOfABurst(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		cluster, nodes := startMemoryClusterIn(t, ctx, 3, true)
		time.Sleep(12 * time.Second)
		limit := perHour(1_000_000)
		limit.Burst = &conf.Burst{Rate: 0.1, Size: 90}
		r := compile(t, "tenant", limit)
		admits := func(n *node, cost int64) bool {
			var d Decision
			n.Decide(n.clock(), []Charge{{Rule: r, Key: n.KeyString(r, "acme"), Cost: cost}}, &d)
			return d.Admitted
		}
		for _, n := range []*node{nodes[1], nodes[2], nodes[0]} {
			if !admits(n, 1) {
				t.Fatal("a first request is rejected")
			}
		}
		cluster.mu.Lock()
		cluster.slow = time.Hour
		cluster.mu.Unlock()
		if !admits(nodes[0], 55) {
			t.Error("55 do not fit into the node's part of 30 and its own share of 30")
		}
		if admits(nodes[0], 10) {
			t.Error("65 fit into the node's part of 30 and its own share of 30")
		}
	})
}

// When an authority responds again, the node gives back the part that it had from its own share.
func TestANodeAsksAtOnceForABurstThatItHasGivenBack(t *testing.T) {
	inCluster(t, 3, func(t *testing.T, _ *memoryCluster, nodes []*node) {
		limit := perHour(1_000_000)
		limit.Burst = &conf.Burst{Rate: 50, Size: 100}
		r, n := compile(t, "tenant", limit), nodes[0]
		key := n.KeyString(r, "acme")
		request := func() {
			t.Helper()
			var d Decision
			n.Decide(n.clock(), []Charge{{Rule: r, Key: key, Cost: 1}}, &d)
			if !d.Admitted {
				t.Fatalf("%+v", d)
			}
		}
		request()
		synctest.Wait()
		part := n.keys.find(key).remote().burst
		part.Deliver(lease.Instant{}, lease.Response{Outcome: lease.Unavailable, Granted: 6})
		part.Deliver(lease.Instant{}, lease.Response{Outcome: lease.Served})
		part.Withdraw(100)
		request()
	})
}

func TestARequestThatHasWaitedForItsQuotaStillWaitsForTheBurst(t *testing.T) {
	inCluster(t, 3, func(t *testing.T, cluster *memoryCluster, nodes []*node) {
		limit := perHour(1_000_000)
		limit.Burst = &conf.Burst{Rate: 50, Size: 100}
		r, n := compile(t, "tenant", limit), nodes[0]
		cluster.mu.Lock()
		cluster.slow = 10 * time.Millisecond
		cluster.mu.Unlock()
		b, _ := n.keys.getOrAdd(n.KeyString(r, "acme"), r, n.clock())
		d := Decision{waited: waitTime{total: 2 * waitBudget}}
		if _, ok, _ := b.takeRemoteBurst(r, n.clock(), 1, &d); !ok {
			t.Error("the request is rejected although an authority responds")
		}
	})
}
