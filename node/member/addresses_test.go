package member

import (
	"context"
	"encoding/base64"
	"fmt"
	"math/rand/v2"
	"net/netip"
	"runtime"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"sluice/cluster"
	"sluice/cluster/replicated"
	"sluice/cluster/simnet"
	"sluice/conf"
	"sluice/internal/must"
	"sluice/internal/testkit/long"
	"sluice/limiter"
)

// addressCluster has real members and limiters, on a simulated network and in simulated time.
type addressCluster struct {
	t       *testing.T
	ctx     context.Context
	running sync.WaitGroup
	network *simnet.Network
	nodes   []*addressNode
}

type addressNode struct {
	membership *Membership
	skew       time.Duration // by which the limiter's wall clock is ahead
	limit      conf.Limit
	newest     atomic.Pointer[limiter.Limiter]
	former     *limiter.Limiter // the process before the last upgrade, or else the newest
}

// simulate runs a test with one node for each skew. It uses one processor because of golang/go#78156.
func simulate(t *testing.T, seed uint64, skews []time.Duration, limit conf.Limit, test func(*addressCluster)) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithCancel(t.Context())
		c := &addressCluster{t: t, ctx: ctx, network: simnet.New(seed)}
		defer time.Sleep(time.Minute) // memberlist does not wait for its probes
		defer c.running.Wait()
		defer cancel()
		for _, skew := range skews {
			c.add(&addressNode{membership: new(Membership), skew: skew, limit: limit})
			time.Sleep(time.Second)
		}
		for _, n := range c.nodes {
			for n.membership.AddressPeers().Count() < len(skews)-1 {
				time.Sleep(time.Second)
			}
		}
		test(c)
	})
}

func (c *addressCluster) add(n *addressNode) {
	c.nodes = append(c.nodes, n)
	n.former = c.startProcess(n)
	n.newest.Store(n.former)
	g := n.membership
	g.ShareLimits(n.former.Fingerprint())
	g.ReceiveAddresses(func(message []byte) { n.newest.Load().ReceiveAddresses(message) })
	secret := conf.Secret(base64.StdEncoding.EncodeToString(make([]byte, 32)))
	member := must.Get(cluster.New(cluster.Options{
		Name: fmt.Sprint("gw-", len(c.nodes)), Meta: nodeMeta(*g.limitsKey, 1),
		Config:    conf.Cluster{Bind: "0.0.0.0:7946", Secret: secret, Join: []string{"10.0.0.1:7946"}},
		Transport: c.network.Transport(fmt.Sprintf("10.0.0.%d:7946", len(c.nodes))),
		Store:     must.Get(replicated.Open(replicated.Options{Node: uint64(len(c.nodes))})),
	}))
	g.onNewMember[0](member)
	g.member.Store(member)
	c.running.Go(func() { _ = member.Run(c.ctx) })
}

func (c *addressCluster) startProcess(n *addressNode) *limiter.Limiter {
	l := limiter.New(limiter.Options{Secret: [16]byte{1}, Clock: n.now, AddressPeers: n.membership.AddressPeers()})
	l.ShareAddresses(true)
	c.running.Go(func() { _ = l.Run(c.ctx) })
	return l
}

// upgrade hands the limiter over to a second process. The first still gets requests, and sends its last reports.
func (c *addressCluster) upgrade(n *addressNode, fails bool) {
	old, successor := n.newest.Load(), c.startProcess(n)
	handover := must.Get(old.BeginHandover())
	if err := handover.Export(successor.Import); err != nil {
		c.t.Fatal(err)
	}
	if fails {
		if err := handover.Resume(); err != nil {
			c.t.Fatal(err)
		}
		return
	}
	handover.Forward(successor.ServeForwarded)
	n.former = old
	n.newest.Store(successor)
}

func (n *addressNode) now() limiter.Instant {
	wall := time.Now().Add(n.skew).UnixNano()
	return limiter.Instant{MonoNS: wall + 1000*int64(n.skew), UnixNS: wall}
}

func (n *addressNode) decide(process *limiter.Limiter, client int, cost int64) (d limiter.Decision) {
	rule := must.Get(limiter.Compile("anonymous", n.limit))
	key := process.KeyAddr(rule, netip.AddrFrom4([4]byte{192, 0, 2, byte(client)}))
	process.Decide(n.now(), []limiter.Charge{{Rule: rule, Key: key, Cost: cost}}, &d)
	return d
}

func TestAnAddressGetsOneLimitFromAllNodes(t *testing.T) {
	for _, size := range []int{3, 10} {
		simulate(t, 1, make([]time.Duration, size), conf.Limit{Requests: 100}, func(c *addressCluster) {
			admitted := func(client int, pause time.Duration) (count int) {
				for i := range 110 * size {
					if n := c.nodes[i%size]; n.decide(n.former, client, 1).Admitted {
						count++
					}
					time.Sleep(pause)
				}
				return count
			}
			c.network.Shape(simnet.Link{Delay: 40 * time.Millisecond, Jitter: 100 * time.Millisecond, Duplicate: 0.5})
			if got := admitted(1, 100*time.Millisecond); got < 100 || got > 103 {
				c.t.Errorf("%d nodes admit %d, want 100 to 103", size, got)
			}
			c.network.Shape(simnet.Link{Loss: 1})
			if got := admitted(2, time.Millisecond); got != 100*size {
				c.t.Errorf("%d isolated nodes admit %d, want 100 each", size, got)
			}
		})
	}
}

func TestOnlyNodesWithTheSameKeyGetCountsOfAddresses(t *testing.T) {
	key := [8]byte{1}
	p := addressPeers{&Membership{limitsKey: &key}}
	for _, meta := range [][]byte{nil, nodeMeta([8]byte{2}, 7)} {
		if p.hasOurKey(meta) {
			t.Errorf("a node with the meta data %x gets counts", meta)
		}
	}
}

// addressLife plays requests, reloads and upgrades. A client makes eight requests, and its request i costs 4^i. So
// digit i of the client's count in base 4 shows how often a node counts that request.
type addressLife struct {
	*addressCluster
	random   *rand.Rand
	calm     bool // no report may be dropped
	requests [12][]*playedRequest
}

type playedRequest struct {
	node    *addressNode
	at      time.Time
	carried map[*addressNode]time.Time // when a node that counted it got another window, where it counts as new
}

func randomLimit(random *rand.Rand) conf.Limit {
	return conf.Limit{
		Requests: 100_000 + random.Int64N(1000), Per: conf.Period(time.Second << random.IntN(3)),
		Window: []string{"sliding", "fixed"}[random.IntN(2)],
	}
}

func TestNoSharedRequestCountsTwiceOrOutsideItsWindow(t *testing.T) {
	for seed := range long.Seeds(t, long.Plan{First: 1, Count: 20, Share: 0.8}) {
		l := &addressLife{random: rand.New(rand.NewPCG(seed, 0)), calm: seed%4 == 0}
		skews := make([]time.Duration, 2+l.random.IntN(3))
		link := simnet.Link{Jitter: 20 * time.Millisecond, Duplicate: 0.5, Reorder: 0.3}
		if !l.calm {
			link.Jitter, link.Loss = l.upTo(2*time.Second), 0.1
			for i := range skews {
				skews[i] = l.upTo(3 * time.Second >> l.random.IntN(8))
			}
		}
		simulate(t, seed, skews, randomLimit(l.random), func(c *addressCluster) {
			l.addressCluster = c
			c.network.Shape(link)
			for step := range 150 {
				l.play(step)
				synctest.Sleep(l.upTo(400 * time.Millisecond >> l.random.IntN(4)))
				for _, n := range c.nodes {
					l.judge(n)
				}
			}
		})
	}
}

func (l *addressLife) upTo(d time.Duration) time.Duration {
	return time.Duration(l.random.Int64N(int64(d)))
}

func (l *addressLife) play(step int) {
	n := l.nodes[l.random.IntN(len(l.nodes))]
	client := (step/12 + l.random.IntN(2)) % len(l.requests)
	switch event := l.random.IntN(60); {
	case event == 0 && !l.calm:
		l.eachCount(n, func(r *playedRequest, times int64) {
			if times > 0 {
				r.carried[n] = time.Now()
			}
		})
		n.limit = randomLimit(l.random)
		l.judge(n)
	case event < 5 && !l.calm:
		l.upgrade(n, event == 1)
	case event < 8:
		n.limit.Requests = randomLimit(l.random).Requests
	case len(l.requests[client]) < 8:
		process := []*limiter.Limiter{n.former, n.newest.Load()}[l.random.IntN(2)]
		if !n.decide(process, client, 1<<(2*len(l.requests[client]))).Admitted {
			l.t.Fatalf("client %d is rejected below its limit", client)
		}
		l.requests[client] = append(l.requests[client], &playedRequest{n, time.Now(), map[*addressNode]time.Time{}})
	}
}

// eachCount calls f with every request, and with how often n counts it.
func (l *addressLife) eachCount(n *addressNode, f func(r *playedRequest, times int64)) {
	for client, requests := range l.requests {
		used := n.limit.Requests - n.decide(n.newest.Load(), client, 0).Remaining
		for _, r := range requests {
			f(r, used%4)
			used /= 4
		}
		if used != 0 {
			l.t.Fatalf("client %d has a count of requests that it has not made", client)
		}
	}
}

func (l *addressLife) judge(n *addressNode) {
	const rounding, batching = 10 * time.Millisecond, 200 * time.Millisecond
	l.eachCount(n, func(r *playedRequest, times int64) {
		admitted := r.at.Add(r.node.skew)
		carried, wasCarried := r.carried[n]
		may := n.inWindow(admitted, rounding) || (wasCarried && n.inWindow(carried.Add(n.skew), rounding))
		due := l.calm && time.Since(r.at) > batching && n.inWindow(admitted, -batching)
		if times > 1 || (times == 1 && !may) || (times == 0 && due) {
			l.t.Fatalf("a node with %+v counts a request %d times after %v; its clock is %v ahead of the sender's",
				n.limit, times, time.Since(r.at), n.skew-r.node.skew)
		}
	})
}

// inWindow reports whether a wall clock time is in the node's present window. A sliding one is longer by margin.
func (n *addressNode) inWindow(at time.Time, margin time.Duration) bool {
	now, window := time.Now().Add(n.skew), n.limit.Per.Std()
	if n.limit.Window == "fixed" {
		return at.Truncate(window).Equal(now.Truncate(window))
	}
	return now.Sub(at) < window+margin
}
