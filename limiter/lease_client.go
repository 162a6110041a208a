package limiter

import (
	"context"
	"errors"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"sluice/internal/wait"
	"sluice/limiter/lease"
	"sluice/limiter/redis"
	"sluice/telemetry"
)

// leaseClient drives the lease.Node of a Limiter whose authority is elsewhere. One goroutine owns the Node,
// and another one waits for Redis. Requests call ask, and the Node answers through lease.LocalBucket, under
// the bucket's mutex.
type leaseClient struct {
	options *ClusterOptions // with its defaults
	noRule  *Rule           // of buckets that have been dropped
	journal *leaseJournal   // nil: nothing is kept on disk

	clock     func() Instant
	bootClock func() int64  // bootNS
	budget    time.Duration // how long a request waits
	waiters   sync.Pool     // of *waiter: a timer belongs to the clock that made it
	driver    Driver        // nil, except in a Driven

	// What the goroutine publishes.
	started     chan struct{} // closed when it has started
	incarnation atomic.Uint32
	clocks      atomic.Pointer[clocks]
	state       atomic.Pointer[ClusterStats]

	handedOver       atomic.Bool   // the successor process has taken over
	paused           atomic.Bool   // the successor is taking over: see returnAll
	garbled, dropped atomic.Uint64 // messages

	// Inputs of the goroutine.
	mu       sync.Mutex // guards requests and used; taken after a bucket's
	requests []tokenRequest
	used     []Key // of buckets with new uses
	wake     wait.Signal
	inbox    chan incoming
	inspect  chan func(*lease.Node) // see withNode

	// Owned by the goroutine.
	node         *lease.Node
	redis        *redis.Client
	redisLog     redisLog
	tooLargeLog  telemetry.Throttle
	pipelineKeys int    // see redis.Client.PipelineSize
	members      int    // of the cluster
	wire         []byte // reused

	spareRequests []tokenRequest // see readBuckets
	spareUsed     []Key
}

// tokenRequest says that a local bucket lacks tokens of a key.
type tokenRequest struct {
	key    Key
	bucket lease.LocalBucket
}

// pipeline is one round trip to Redis.
type pipeline struct {
	calls   []lease.Call
	results []lease.Result
	err     error
	sentNS  int64
}

const (
	tickEvery       = lease.TickEvery
	membershipTicks = 3 // between two updates of the members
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
	if c.redis != nil && c.options.Peers != nil {
		worker.Go(func() { c.restore(ctx) })
	}
	running, ended := context.WithCancel(context.Background())
	if c.journal != nil {
		worker.Go(func() { c.journal.run(running) })
	}
	defer func() {
		c.journal.save(true)
		ended()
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
	defer c.warnOfLastTakes()
	tick := time.NewTicker(tickEvery)
	defer tick.Stop()
	again := time.NewTimer(time.Hour)
	defer again.Stop()
	var againNS int64 // when the timer will go off
	stopping := ctx.Done()
	var deadline <-chan time.Time
	var backlog int          // when the deadline was set
	var progressed time.Time // when the backlog last shrank
	ticks := 0
	for {
		select {
		case <-stopping:
			// Local tokens go back, so that other nodes can use them at once.
			stopping = nil
			c.readBuckets()
			c.node.Depart(c.now())
			c.journal.save(true) // the process may be killed while it waits
			progressed = time.Now()
			backlog, deadline = c.node.Backlog(), time.After(returnWithin)
		case <-deadline:
			switch {
			case c.node.Backlog() < backlog-backlog/8:
				progressed = time.Now()
			case !c.awaitsHeirs():
				return
			case time.Since(progressed) >= heirsWithin:
				c.options.Logger.Warn("the other nodes have not confirmed this node's quotas, so its end counts as a crash")
				return
			}
			backlog, deadline = c.node.Backlog(), time.After(returnWithin)
		case <-c.wake:
			if c.handedOver.Load() {
				c.node.Succeeded(c.now())
			}
			c.readBuckets()
		case <-tick.C:
			if c.paused.Load() {
				break // its successor would not know what it does now
			}
			ticks++
			if ticks%membershipTicks == 0 {
				c.updateMembers()
			}
			c.readBuckets()
			c.node.Tick(c.now())
			c.journal.save(false)
		case <-again.C:
			againNS = 0
		case ask := <-c.inspect:
			ask(c.node)
		case m := <-c.inbox:
			if !c.paused.Load() {
				c.node.Receive(c.now(), m.from, &m.m)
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
		if calls := c.node.Calls(c.now(), c.pipelineKeys); calls != nil {
			out <- &pipeline{calls: calls}
		} else if stopping == nil && c.node.Flushed(c.now()) && !c.awaitsHeirs() {
			return
		}
	}
}

// readBuckets passes on which local buckets lack tokens, and which have new uses.
func (c *leaseClient) readBuckets() { c.reportBuckets(c.node) }

// leaseHolder is the part of lease.Node that hears of local buckets.
type leaseHolder interface {
	Ask(now lease.Instant, k lease.Key, b lease.LocalBucket)
	Used(now lease.Instant, k lease.Key)
}

func (c *leaseClient) reportBuckets(to leaseHolder) {
	c.mu.Lock()
	requests, used := c.requests, c.used
	c.requests, c.used = c.spareRequests, c.spareUsed
	c.mu.Unlock()
	now := c.now()
	for _, q := range requests {
		to.Ask(now, lease.Key(q.key), q.bucket)
	}
	for _, k := range used {
		to.Used(now, lease.Key(k))
	}
	clear(requests)
	c.spareRequests, c.spareUsed = requests[:0], used[:0]
}

// returnWithin is how long the end of the process waits for the authority. It waits again as long as more than an
// eighth of the remaining leases has gone back in that time.
const returnWithin = time.Second

// heirsWithin is how long it waits for the nodes that stay, without such progress. One of them may have just started.
const heirsWithin = 7 * time.Second

// awaitsHeirs reports whether the process should wait for the nodes that stay. After an upgrade, its successor has all.
func (c *leaseClient) awaitsHeirs() bool { return !c.paused.Load() && c.node.AwaitsHeirs(c.now()) }

// warnOfLastTakes tells the operator if the process ends before Redis has its last uses.
func (c *leaseClient) warnOfLastTakes() {
	if !c.paused.Load() && c.node.RedisLacksTakes() {
		c.options.Logger.Warn("Redis has not confirmed this node's last requests, so its end counts as a crash")
	}
}

// send empties the outbox.
func (c *leaseClient) send() {
	for _, e := range c.node.Outbox() {
		c.wire = e.Append(c.wire[:0])
		if c.options.Peers.Send(e.To, c.wire, e.Reliable) != nil {
			c.dropped.Add(1) // the node treats it like a lost message
		}
	}
	for _, quota := range c.node.TooLarge() {
		c.tooLargeLog.Warn(c.options.Logger,
			"so many processes have used a quota that its counts do not fit into a message; "+
				"with limits.partition strict it is closed, otherwise some of its uses may be forgotten",
			slog.Int64("limit", quota.Limit.Tokens), slog.String("window", quota.Limit.Window.String()),
			slog.Int("processes", quota.Rows))
	}
}

// incoming is a message from another member.
type incoming struct {
	from lease.Member
	m    lease.Message
}

// inboxSize is how many messages can wait for the lease client. Further ones are dropped, and sent again by
// nodes that get no reply.
const inboxSize = 4096

// receive queues a message of another node. The cluster's goroutine calls it.
func (c *leaseClient) receive(from lease.Member, payload []byte) {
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

// publish makes the node's state visible to requests.
func (c *leaseClient) publish() {
	here, now := c.publishFence(c.node.FenceNS())
	s := &ClusterStats{
		Authority: c.node.Authority(), TermID: c.node.TermID(), Ready: c.node.Ready(now), Joined: c.node.Joined(),
		Fenced: c.fenced(here) || c.node.OnOwnShare(), Keys: c.node.Leases(),
		Tables: c.node.Tables(), Overadmission: c.node.Overadmission(), RedisUp: c.node.RedisUp(), Counts: c.node.Counts(),
		Garbled: c.garbled.Load(), Dropped: c.dropped.Load(),
		LostQuotas: c.node.LostQuotas(), RedisDiffers: c.node.RedisDiffers(now),
	}
	if c.redis != nil {
		s.RedisLatency = c.redis.Latency()
		s.RedisTrouble = c.redis.Trouble()
	}
	if was := c.state.Load(); was.Authority != s.Authority || was.TermID != s.TermID {
		c.options.Logger.Info("limits have another authority", "authority", s.Authority, "epoch", s.TermID)
	}
	c.state.Store(s)
}

// publishFence is the part of publish that decisions depend on. It returns its readings of the clocks.
func (c *leaseClient) publishFence(fenceNS int64) (here Instant, now lease.Instant) {
	// Before the fence; otherwise a request could take tokens of the old incarnation for new ones.
	c.incarnation.Store(c.node.Incarnations())
	here, now = c.clock(), c.now()
	read := clocks{
		bootMinusMono: now.MonoNS - here.MonoNS, unixMinusMono: here.UnixNS - here.MonoNS,
		fenceNS: fenceNS, roundTrip: c.node.RoundTrip(),
	}
	if read != *c.clocks.Load() {
		c.clocks.Store(new(read))
	}
	return here, now
}

// updateMembers tells the node which members the cluster has.
func (c *leaseClient) updateMembers() {
	if c.options.Peers == nil {
		return
	}
	members, left := c.options.Peers.Members()
	c.members = len(members)
	c.node.SetLeft(left)
	c.node.SetMembers(c.now(), members)
}

// clocks is what the lease client last read from the clocks, and the fence. Moments are on the clock bootNS.
type clocks struct {
	bootMinusMono int64         // bootNS minus Instant.MonoNS
	unixMinusMono int64         // Instant.UnixNS minus Instant.MonoNS
	fenceNS       int64         // from when tokens of the authority may not be spent
	roundTrip     time.Duration // to the farthest authority
}

// fenced reports whether tokens of the authority may not be spent. Reading bootNS takes a system call, which is needed
// only after the machine was suspended: then the wall clock has gone on, and the monotonic clock has not.
func (c *leaseClient) fenced(now Instant) bool {
	last := c.clocks.Load()
	if now.UnixNS-now.MonoNS-last.unixMinusMono > int64(time.Second) {
		return c.bootClock() >= last.fenceNS
	}
	return now.MonoNS+last.bootMinusMono >= last.fenceNS
}

func (c *leaseClient) now() lease.Instant {
	return lease.Instant{MonoNS: c.bootClock(), UnixNS: c.clock().UnixNS}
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
