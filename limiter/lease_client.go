package limiter

import (
	"context"
	"crypto/rand"
	"encoding/binary"
	"errors"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"sluice/conf"
	"sluice/limiter/core"
	"sluice/limiter/lease"
	"sluice/limiter/redis"
)

// leaseClient drives the lease.Node of a Limiter whose authority is elsewhere. One goroutine owns the Node,
// and another one waits for Redis. Requests call ask, and the Node answers through lease.LocalBucket, under
// the bucket's mutex.
type leaseClient struct {
	authority
	options *ClusterOptions
	log     *slog.Logger
	noRule  *Rule // of buckets that have been dropped

	started    chan struct{} // closed when the goroutine has started
	ready      atomic.Bool
	state      atomic.Pointer[ClusterStats]
	handedOver atomic.Bool // the successor process has taken over
	paused     atomic.Bool // the successor is taking over: see returnAll

	garbled, dropped atomic.Uint64 // messages

	node  *lease.Node // owned by the goroutine
	redis *redis.Client
	redisLog
	inbox   chan incoming
	inspect chan func(*lease.Node) // see withNode

	members   []uint64 // reused
	leftNodes []uint32 // reused
	wire      []byte   // reused
}

// Peers connects a limiter with the other nodes of the cluster. Messages may be lost, repeated, late and
// overtaken, but their senders are authenticated.
type Peers interface {
	// Self names this incarnation, as other nodes see it in Members. The high half stays the same over
	// restarts, and the low half is new each time.
	Self() uint64
	// Members appends the incarnations that are in the cluster now, including this one.
	Members(to []uint64) []uint64
	// Left appends the high halves of nodes that have left.
	Left(to []uint32) []uint32
	// Send sends payload to one member by datagrams, SendReliable by a stream. They must not block, and must
	// not keep payload.
	Send(to uint64, payload []byte) error
	SendReliable(to uint64, payload []byte) error
	// Subscribe registers f, which is called with each message. f does not block, and does not keep payload.
	// The limiter calls Subscribe before Run.
	Subscribe(f func(from uint64, payload []byte))
}

// incoming is a message from another member.
type incoming struct {
	from uint64
	m    lease.Message
}

// inboxSize is how many messages can wait for the lease client. Further ones are dropped, and sent again by
// nodes that get no answer.
const inboxSize = 4096

// ClusterOptions say which nodes share limits with this one, and who is the authority. The zero value means
// none: the authority is in this process.
type ClusterOptions struct {
	// Redis is the authority, if set.
	Redis *conf.Redis
	// Peers are the other nodes, if set. They keep the allocation tables while Redis does not, and give back
	// idle tokens that other nodes need.
	Peers Peers
	// Nodes is the number of nodes in the cluster. A node that has just started cannot know what the others
	// agreed on, so it is not an authority before it is in touch with more than half of them. 0: the nodes that
	// it sees, which is right unless nodes start while they cannot see each other.
	Nodes int
	// Self names this incarnation, like Peers.Self. It is not used when Peers is set. Zero: random.
	Self uint64
	// RedisTLS makes the TLS configuration for Redis. It is needed when Redis has one.
	RedisTLS redis.TLS
	// Available prefers admitting to refusing while nodes or their connections fail: see
	// lease.Options.Available.
	Available bool
	// Prefix is the prefix of all Redis keys. Default: sluice
	Prefix string
	// Logger logs changes of the authority. Default: nothing is logged.
	Logger *slog.Logger
	// Waited is called with the time that each request waited for the authority, and RedisTook with the time
	// that Redis took for a pipeline that it answered. Any goroutine may call them. They may be nil.
	Waited, RedisTook func(time.Duration)
}

func (o *ClusterOptions) any() bool { return o.Redis != nil || o.Peers != nil }

// ClusterStats are the counters and the state of the authority.
type ClusterStats struct {
	Authority string `json:"authority"` // local, redis, home (owner nodes); none while there is none
	Epoch     uint64 `json:"epoch"`
	Ready     bool   `json:"ready"`  // the authority answers and grants
	Joined    bool   `json:"-"`      // see lease.Node.Joined
	Fenced    bool   `json:"fenced"` // tokens of the authority may not be spent
	Keys      int    `json:"keys"`   // with tokens or uses at this node
	Tables    int    `json:"books"`  // keys whose allocation table, or a copy of it, is at this node
	// Overadmission is that of lease.Node.
	Overadmission float64 `json:"overadmission"`

	RedisUp      bool           `json:"redis_up"` // Redis may keep the allocation tables
	RedisTrouble *redis.Trouble `json:"redis_trouble,omitempty"`
	RedisLatency time.Duration  `json:"redis_latency_ns"` // of the last pipeline
	Garbled      uint64         `json:"garbled"`          // messages that could not be read
	Dropped      uint64         `json:"dropped"`          // messages that found a queue full, or could not be sent
	lease.Counts
}

func newLeaseClient(clock func() Instant, o *ClusterOptions) *leaseClient {
	c := &leaseClient{
		options: o, log: o.Logger, started: make(chan struct{}), inspect: make(chan func(*lease.Node)),
		noRule: &Rule{
			window: time.Hour, unitNS: int64(10 * time.Millisecond), unit: unit10ms,
			limit: core.Limit{Tokens: 1, Span: 360_000},
		},
	}
	c.clock, c.bootClock, c.budget, c.wake = clock, bootNS, waitBudget, make(chan struct{}, 1)
	c.waiters.New = newWaiter
	if c.log == nil {
		c.log = slog.New(slog.DiscardHandler)
	}
	if o.Waited == nil {
		o.Waited = func(time.Duration) {}
	}
	c.waited = o.Waited
	if o.RedisTook == nil {
		o.RedisTook = func(time.Duration) {}
	}
	self := o.Self
	if self == 0 {
		self = random64()
	}
	if o.Redis != nil {
		c.redis = redis.New(*o.Redis, redis.Options{Prefix: o.Prefix, TLS: o.RedisTLS})
	}
	if o.Peers != nil {
		self = o.Peers.Self()
		c.inbox = make(chan incoming, inboxSize)
		o.Peers.Subscribe(c.receive)
	}
	c.node = lease.NewNode(lease.Options{
		Self: core.Incarnation(self), Redis: o.Redis != nil, Alone: o.Peers == nil, Nodes: o.Nodes, Available: o.Available,
		Nonce: func() uint32 { return uint32(random64()) },
	})
	c.state.Store(&ClusterStats{Authority: "none"})
	c.clocks.Store(&clocks{})
	return c
}

func random64() uint64 {
	var b [8]byte
	rand.Read(b[:]) // never fails: the process ends instead
	return binary.LittleEndian.Uint64(b[:])
}

// withNode calls f in the goroutine that owns the node, and waits for it.
func (c *leaseClient) withNode(ctx context.Context, f func(*lease.Node)) error {
	done := make(chan struct{})
	select {
	case c.inspect <- func(n *lease.Node) { f(n); close(done) }:
		<-done
		return nil
	case <-ctx.Done():
		return errors.Join(ErrNotRunning, ctx.Err())
	}
}

// handOver has the node give back everything, because this process takes no more decisions.
func (c *leaseClient) handOver() {
	c.handedOver.Store(true)
	c.wakeUp()
}

// pipeline is one round trip to Redis.
type pipeline struct {
	calls   []lease.Call
	results []lease.Result
	err     error
	sentNS  int64
}

const (
	pipelineKeys    = 128
	tickEvery       = 20 * time.Millisecond
	membershipTicks = 5 // between two updates of the members
)

// run drives the node until ctx ends, and then gives back what it holds.
func (c *leaseClient) run(ctx context.Context) {
	out, in := make(chan *pipeline, 1), make(chan *pipeline, 1)
	var worker sync.WaitGroup
	worker.Go(func() {
		for p := range out {
			p.sentNS = c.bootClock()
			p.results, p.err = c.redis.Execute(context.WithoutCancel(ctx), p.calls)
			if p.err == nil {
				c.options.RedisTook(c.redis.Latency())
			}
			in <- p
		}
	})
	defer func() {
		close(out)
		worker.Wait()
		if c.redis != nil {
			c.redis.Close()
		}
	}()
	c.updateMembers()
	c.node.Tick(c.now()) // so that other nodes know this incarnation before it asks them for tokens
	c.publish()
	c.send()
	close(c.started)
	tick := time.NewTicker(tickEvery)
	defer tick.Stop()
	again := time.NewTimer(time.Hour)
	defer again.Stop()
	var againNS int64 // when the timer will go off
	stopping := ctx.Done()
	var deadline <-chan time.Time
	var asks []tokenRequest
	ticks := 0
	for {
		select {
		case <-stopping:
			// Local tokens go back, so that other nodes can use them at once.
			stopping = nil
			c.node.Depart(c.now())
			deadline = time.After(returnWithin)
		case <-deadline:
			return
		case <-c.wake:
			if c.handedOver.Load() {
				c.node.Leave(c.now())
			}
			c.mu.Lock()
			asks, c.requests = c.requests, asks[:0]
			c.mu.Unlock()
			now := c.now()
			for _, q := range asks {
				c.node.Ask(now, lease.Key(q.key), q.bucket)
			}
			clear(asks)
		case <-tick.C:
			if c.paused.Load() {
				break // its successor would not know what it does now
			}
			if ticks++; ticks%membershipTicks == 0 {
				c.updateMembers()
			}
			c.node.Tick(c.now())
		case <-again.C:
			againNS = 0
		case ask := <-c.inspect:
			ask(c.node)
		case m := <-c.inbox:
			if !c.paused.Load() {
				c.node.Receive(c.now(), lease.Member(m.from), &m.m)
			}
		case p := <-in:
			c.node.Done(c.now(), p.sentNS, p.calls, p.results, p.err)
			c.report()
		}
		c.node.Dispatch(c.now())
		c.publish()
		c.send()
		if at := c.node.AgainNS(); at != 0 && at != againNS {
			again.Reset(time.Duration(max(0, at-c.bootClock())))
			againNS = at
		}
		if calls := c.node.Calls(c.now(), pipelineKeys); calls != nil {
			out <- &pipeline{calls: calls}
		} else if stopping == nil && c.node.Flushed() {
			return
		}
	}
}

// returnWithin bounds how long the end of the process waits for the authority.
const returnWithin = time.Second

// publish makes the node's state visible to requests.
func (c *leaseClient) publish() {
	// Before the fence; otherwise a request could take tokens of the old incarnation for new ones.
	c.incarnation.Store(c.node.Incarnations())
	here, now := c.clock(), c.now()
	c.clocks.Store(&clocks{
		bootMinusMono: now.MonoNS - here.MonoNS, unixMinusMono: here.UnixNS - here.MonoNS,
		fenceNS: c.node.FenceNS(),
	})
	c.ready.Store(c.node.Ready(now))
	s := &ClusterStats{
		Authority: c.node.Authority(), Epoch: c.node.Epoch(), Ready: c.ready.Load(), Joined: c.node.Joined(),
		Fenced: c.fenced(here) || c.node.OnOwnShare(), Keys: c.node.Leases(),
		Tables: c.node.Tables(), Overadmission: c.node.Overadmission(), RedisUp: c.node.RedisUp(), Counts: c.node.Counts(),
		Garbled: c.garbled.Load(), Dropped: c.dropped.Load(),
	}
	if c.redis != nil {
		s.RedisLatency, s.RedisTrouble = c.redis.Latency(), c.redis.Trouble()
	}
	if was := c.state.Load(); was.Authority != s.Authority || was.Epoch != s.Epoch {
		c.log.Info("limits have another authority", "authority", s.Authority, "epoch", s.Epoch)
	}
	c.state.Store(s)
}

// updateMembers tells the node which members the cluster has.
func (c *leaseClient) updateMembers() {
	if c.options.Peers == nil {
		return
	}
	c.members = c.options.Peers.Members(c.members[:0])
	members := make([]lease.Member, len(c.members))
	for i, m := range c.members {
		members[i] = lease.Member(m)
	}
	c.leftNodes = c.options.Peers.Left(c.leftNodes[:0])
	c.node.SetLeft(c.leftNodes)
	c.node.SetMembers(c.now(), members)
}

// receive queues a message of another node. The cluster's goroutine calls it.
func (c *leaseClient) receive(from uint64, payload []byte) {
	if c.paused.Load() {
		return
	}
	m, err := lease.Parse(payload)
	if err != nil {
		c.garbled.Add(1)
		return
	}
	select {
	case c.inbox <- incoming{from, m}:
	default:
		c.dropped.Add(1)
	}
}

// send empties the outbox.
func (c *leaseClient) send() {
	for _, e := range c.node.Outbox() {
		c.wire = e.Append(c.wire[:0])
		send := c.options.Peers.Send
		if e.Reliable {
			send = c.options.Peers.SendReliable
		}
		if send(uint64(e.To), c.wire) != nil {
			c.dropped.Add(1) // the node treats it like a lost message
		}
	}
}
