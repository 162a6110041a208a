package limiter

import (
	"context"
	"fmt"
	"runtime"
	"slices"
	"strconv"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"sluice/limiter/lease"
)

// memoryCluster connects nodes in this process.
type memoryCluster struct {
	mu      sync.Mutex
	members []*memoryPeer
	slow    time.Duration // delay of each message
	sent    func([]byte)  // sees each message, with mu held; may be nil
}

// memoryPeer is one node of a memoryCluster.
type memoryPeer struct {
	cluster *memoryCluster
	self    lease.Member
	in      chan delivery
	f       func(lease.Member, []byte)
	gone    bool // guarded by cluster.mu
}

type delivery struct {
	from    lease.Member
	payload []byte
}

func (p *memoryPeer) Self() lease.Member { return p.self }
func (p *memoryPeer) Members() (to []lease.Member, left []uint32) {
	p.cluster.mu.Lock()
	defer p.cluster.mu.Unlock()
	for _, m := range p.cluster.members {
		if !m.gone {
			to = append(to, m.self)
		}
	}
	return to, nil
}
func (p *memoryPeer) Send(to lease.Member, payload []byte, _ bool) error {
	p.cluster.mu.Lock()
	defer p.cluster.mu.Unlock()
	if p.cluster.sent != nil {
		p.cluster.sent(payload)
	}
	for _, m := range p.cluster.members {
		if m.self == to && !m.gone && !p.gone {
			d := delivery{p.self, slices.Clone(payload)}
			deliver := func() {
				select {
				case m.in <- d:
				default:
				}
			}
			if p.cluster.slow == 0 {
				deliver()
			} else {
				time.AfterFunc(p.cluster.slow, deliver)
			}
		}
	}
	return nil
}

func (p *memoryPeer) Subscribe(f func(from lease.Member, payload []byte)) { p.f = f }

// startMemoryCluster runs n limiters without Redis, in the time of the synctest bubble. It uses one
// processor, because the race detector crashes when two goroutines find timers due at once (golang/go#78156).
func startMemoryCluster(t *testing.T, ctx context.Context, n int) (*memoryCluster, []*node) {
	return startMemoryClusterIn(t, ctx, n, false)
}

// inCluster runs test with n nodes that have begun to grant, in the time of a synctest bubble.
func inCluster(t *testing.T, n int, test func(t *testing.T, c *memoryCluster, nodes []*node)) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		c, nodes := startMemoryCluster(t, ctx, n)
		time.Sleep(12 * time.Second)
		test(t, c, nodes)
	})
}

// startMemoryClusterIn is startMemoryCluster in the available or in the strict mode.
func startMemoryClusterIn(t *testing.T, ctx context.Context, n int, available bool) (*memoryCluster, []*node) {
	return startMemoryClusterOn(t, ctx, make([]string, n), available)
}

// startMemoryClusterOn has a node for each directory. One with the name "" keeps nothing.
func startMemoryClusterOn(t *testing.T, ctx context.Context, dirs []string, available bool) (*memoryCluster, []*node) {
	n := len(dirs)
	before := runtime.GOMAXPROCS(1)
	t.Cleanup(func() { runtime.GOMAXPROCS(before) })
	c := &memoryCluster{}
	begin := time.Now()
	clock := func() Instant { return start.after(time.Since(begin)) }
	var nodes []*node
	var run sync.WaitGroup
	for i := range n {
		s := &memoryPeer{cluster: c, self: lease.Member(i+1)<<32 | lease.Member(begin.Unix()&0xffff+1), in: make(chan delivery, 4096)}
		c.mu.Lock()
		c.members = append(c.members, s)
		c.mu.Unlock()
		o := Options{Clock: clock, Cluster: ClusterOptions{Peers: s, Nodes: n, Available: available}}
		o.Secret[0] = 1
		o.Durable = DurableOptions{Dir: dirs[i], create: createQuick}
		l := New(o)
		l.leases.bootClock = func() int64 { return clock().MonoNS }
		if err := l.Recover(); err != nil {
			t.Log(err)
		}
		own, cancel := context.WithCancel(ctx)
		run.Go(func() {
			for {
				select {
				case d := <-s.in:
					s.f(d.from, d.payload)
				case <-ctx.Done():
					return
				}
			}
		})
		run.Go(func() { l.Run(own) })
		nodes = append(nodes, &node{l, func() {
			c.mu.Lock()
			s.gone = true // stops without leaving the cluster
			c.mu.Unlock()
			cancel()
		}})
	}
	t.Cleanup(run.Wait)
	return c, nodes
}

// Requests that come before the limiter runs would wait without a reply.
func TestAwaitRun(t *testing.T) {
	if err := New(Options{}).AwaitRun(t.Context()); err != nil {
		t.Errorf("a lone limiter: %v", err)
	}
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		o := Options{Cluster: ClusterOptions{Peers: &memoryPeer{cluster: &memoryCluster{}, self: 1<<32 | 1}}}
		o.Secret[0] = 1
		l := New(o)
		soon, end := context.WithTimeout(ctx, time.Hour)
		defer end()
		if err := l.AwaitRun(soon); err != context.DeadlineExceeded {
			t.Errorf("before Run: %v", err)
		}
		go l.Run(ctx)
		if err := l.AwaitRun(ctx); err != nil {
			t.Error(err)
		}
	})
}

func TestOwnersKeepTheAllocationTables(t *testing.T) {
	inCluster(t, 3, func(t *testing.T, _ *memoryCluster, nodes []*node) {
		for i, n := range nodes {
			if s := n.Stats().Cluster; !n.Ready() || s.Authority != "home" {
				t.Fatalf("node %d after 12 s: %+v", i, s)
			}
		}
		r := compile(t, "tenant", perHour(100))
		admitted := map[string]int{}
		spend := func(n *node, key string, times int) {
			for range times {
				var d Decision
				n.Decide(n.clock(), []Charge{{Rule: r, Key: n.KeyString(r, key), Cost: 1}}, &d)
				if d.Admitted {
					admitted[key]++
				}
				time.Sleep(5 * time.Millisecond)
			}
		}
		for round := range 6 {
			for _, n := range nodes {
				for k := range 8 {
					spend(n, fmt.Sprint(k), 6+round)
				}
			}
		}
		for k, n := range admitted {
			if n > 100 || n < 90 {
				t.Errorf("key %s: %d admitted, the limit is 100", k, n)
			}
		}

		// A node dies. The replica of its keys knows what was used.
		nodes[0].stop()
		time.Sleep(40 * time.Second)
		for k := range 8 {
			for _, n := range nodes[1:] {
				spend(n, fmt.Sprint(k), 30)
				spend(n, fmt.Sprint("new", k), 30)
			}
		}
		for k, n := range admitted {
			if n > 100 || n < 60 {
				t.Errorf("key %s after the death of a node: %d admitted", k, n)
			}
		}
	})
}

// A tenant far below its quota is not refused because its tokens are late. That holds for its first request
// at a node, and for the first one after a change of the authority.
func TestLateTokensAreWaitedFor(t *testing.T) {
	inCluster(t, 3, func(t *testing.T, cluster *memoryCluster, nodes []*node) {
		cluster.mu.Lock()
		cluster.slow = 16 * time.Millisecond // to the owner, to the replica, and back
		cluster.mu.Unlock()
		r := compile(t, "tenant", perHour(1000))
		ask := func(nodes []*node, cost, left int64) {
			for i, n := range nodes {
				for k := range 8 {
					var d Decision
					n.Decide(n.clock(), []Charge{{Rule: r, Key: n.KeyString(r, fmt.Sprint(i, k)), Cost: cost}}, &d)
					if !d.Admitted || d.Remaining != left {
						t.Errorf("node %d, key %d: %+v", i, k, d)
					}
				}
			}
		}
		ask(nodes, 500, 500)
		nodes[2].stop()
		time.Sleep(40 * time.Second)
		ask(nodes[:2], 400, 100) // more than the local tokens
	})
}

// The own share comes from the lease client, too. On an overloaded machine, that may get no processor for seconds.
func TestTheDefaultModeServesWhileTheLeaseClientIsStarved(t *testing.T) {
	for starved, admitted := range map[time.Duration]bool{3 * time.Second: true, time.Minute: false} {
		synctest.Test(t, func(t *testing.T) {
			_, nodes := startMemoryClusterIn(t, t.Context(), 3, true)
			time.Sleep(12 * time.Second)
			n, r := nodes[0], compile(t, "tenant", perHour(1000))
			n.leases.inspect <- func(*lease.Node) { time.Sleep(starved) }
			begin := time.Now()
			var d Decision
			n.Decide(n.clock(), []Charge{{Rule: r, Key: n.KeyString(r, "acme"), Cost: 1}}, &d)
			if waited := time.Since(begin); d.Admitted != admitted || waited > lease.PostponeFor {
				t.Errorf("starved for %v: admitted is %t after %v", starved, d.Admitted, waited)
			}
		})
	}
}

// When an owner does not answer, requests for its keys wait for it only once.
func TestAnOwnerThatDoesNotAnswerIsWaitedForOnce(t *testing.T) {
	inCluster(t, 3, func(t *testing.T, cluster *memoryCluster, nodes []*node) {
		cluster.mu.Lock()
		cluster.slow = time.Hour
		cluster.mu.Unlock()
		r, waited := compile(t, "tenant", perHour(1000)), time.Duration(0)
		for range 100 {
			begin := time.Now()
			var d Decision
			if nodes[0].Decide(nodes[0].clock(), []Charge{{Rule: r, Key: nodes[0].KeyString(r, "acme"), Cost: 1}}, &d); d.Admitted {
				t.Fatalf("admitted without tokens: %+v", d)
			}
			waited += time.Since(begin)
			time.Sleep(10 * time.Millisecond)
		}
		// The first request waits for a second round, because nothing seems to have failed after the first.
		if round := nodes[0].leases.node.Patience; waited < round || waited > 2*(round+tickEvery) {
			t.Errorf("requests waited %v in all", waited)
		}
	})
}

// Nodes may report uses much later. Operators see them at once.
func TestOperatorsSeeUsesThatAreNotReportedYet(t *testing.T) {
	inCluster(t, 3, func(t *testing.T, _ *memoryCluster, nodes []*node) {
		r := compile(t, "tenant", per(1000, time.Minute))
		k := nodes[0].KeyString(r, "acme")
		allocations := func() (h, reported Allocations) {
			for _, n := range nodes {
				got, err := n.Allocations(t.Context(), k)
				if err != nil {
					t.Fatal(err)
				}
				if h.Owner == 0 || got.Known && uint64(n.leases.options.Peers.Self()) == got.Owner {
					h = got
				}
			}
			reported = h
			reported.Nodes = slices.Clone(h.Nodes)
			for _, n := range nodes {
				own, err := n.OwnUsage(t.Context(), k)
				if err != nil {
					t.Fatal(err)
				}
				if own.Window > 0 && (own.Reset <= 0 || own.Reset > time.Minute+time.Second) {
					t.Errorf("%d uses are inside the window, the oldest for %v", own.Window, own.Reset)
				}
				h.AddUnreported(own)
				h.AddUnreported(own) // adding the same uses again changes nothing
			}
			return h, reported
		}
		spent := make([]int64, 3)
		total, unreported := int64(0), false
		for round := range 40 {
			i := round % 3
			for range 1 + round%4 {
				var d Decision
				nodes[i].Decide(nodes[i].clock(), []Charge{{Rule: r, Key: k, Cost: 1}}, &d)
				if d.Admitted {
					spent[i]++
					total++
				}
			}
			h, reported := allocations()
			unreported = unreported || reported.Used < total
			if h.Used != total || h.Used+h.Held != reported.Used+reported.Held {
				t.Fatalf("round %d: %+v, after %d uses; reported were %+v", round, h, total, reported)
			}
			for _, n := range h.Nodes {
				if want := spent[n.Incarnation>>32-1]; n.Used != want {
					t.Errorf("round %d: node %d has used %d, want %d", round, n.Incarnation>>32, n.Used, want)
				}
			}
			time.Sleep(time.Duration(round) * time.Millisecond)
		}
		if !unreported {
			t.Error("everything was reported at once: the test proves nothing")
		}

		// What has left the window does not count, reported or not.
		time.Sleep(61 * time.Second)
		if h, _ := allocations(); h.Used != 0 {
			t.Errorf("after the window: %+v", h)
		}
	})
}

// After the table of a node in a cluster has been full, its buckets are still dropped when nothing is used.
func TestAFullTableInAClusterBecomesEmptyAgain(t *testing.T) {
	inCluster(t, 1, func(t *testing.T, _ *memoryCluster, nodes []*node) {
		n, r := nodes[0], compile(t, "tenant", per(1000, time.Minute))
		n.keys.limit = 2
		use := func(key string) {
			var d Decision
			if n.Decide(n.clock(), []Charge{{Rule: r, Key: n.KeyString(r, key), Cost: 1}}, &d); !d.Admitted {
				t.Fatalf("%s: %+v", key, d)
			}
		}
		use("a")
		use("b")
		for range 180 { // meanwhile the buckets of a and b are dropped
			use("c")
			time.Sleep(time.Second)
		}
		if n.Stats().Overflowed == 0 {
			t.Fatal("the table was never full: the test proves nothing")
		}
		use("a")
		time.Sleep(10 * time.Minute)
		if keys := n.Stats().Keys; keys != 0 {
			t.Errorf("%d keys are left", keys)
		}
	})
}

// A node takes tokens of its own share while it waits for an owner. The owner's grant then adds nothing to its row,
// which does not mean that the quota is used up.
func TestALateGrantIsNoRefusal(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		c, nodes := startMemoryClusterIn(t, ctx, 3, true)
		time.Sleep(12 * time.Second)
		r := compile(t, "tenant", perHour(10_000_000))
		var tenants sync.WaitGroup
		for i := range 90 {
			tenants.Go(func() {
				n := nodes[i%len(nodes)]
				for _, pause := range []time.Duration{10 * time.Second, time.Duration(i) * 2 * time.Millisecond, 0} {
					var d Decision
					n.Decide(n.clock(), []Charge{{Rule: r, Key: n.KeyString(r, strconv.Itoa(i)), Cost: 1}}, &d)
					if !d.Admitted {
						t.Errorf("tenant %d was refused for %v", i, d.RetryAfter)
					}
					time.Sleep(pause)
				}
			})
		}
		// The second requests' takes are lost. The repeated ones are on their way when the nodes stop waiting.
		for _, step := range [][2]time.Duration{{9900 * time.Millisecond, time.Hour}, {270 * time.Millisecond, 45 * time.Millisecond}} {
			time.Sleep(step[0])
			c.mu.Lock()
			c.slow = step[1]
			c.mu.Unlock()
		}
		tenants.Wait()
	})
}
