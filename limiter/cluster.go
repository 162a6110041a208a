package limiter

import (
	"cmp"
	"context"
	"log/slog"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"sluice/conf"
	"sluice/internal/must"
	"sluice/internal/wait"
	"sluice/limiter/lease"
	"sluice/limiter/redis"
)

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

// Peers connects a limiter with the other nodes of the cluster. Messages may be lost, repeated, late and
// overtaken, but their senders are authenticated.
type Peers interface {
	// Self names this incarnation, as other nodes see it in Members. The high half stays the same over
	// restarts, and the low half is new each time.
	Self() lease.Member
	// Members returns the incarnations that are in the cluster now, including this one, and the high halves of nodes
	// that have left, or have announced it.
	Members() (members []lease.Member, left []uint32)
	// Send sends payload to one member by datagrams or, if reliable, by a stream. It must not block, and must not keep
	// payload.
	Send(to lease.Member, payload []byte, reliable bool) error
	// Subscribe registers f, which is called with each message. f does not block, and does not keep payload.
	// The limiter calls Subscribe before Run.
	Subscribe(f func(from lease.Member, payload []byte))
}

// ClusterStats are the counters and the state of the authority.
type ClusterStats struct {
	Authority string `json:"authority"` // local, redis, home (owner nodes); none while there is none
	TermID    uint64 `json:"epoch"`     // the ID of the term
	Ready     bool   `json:"ready"`     // the authority answers and grants
	Joined    bool   `json:"-"`         // see lease.Node.Joined
	Fenced    bool   `json:"fenced"`    // tokens of the authority may not be spent
	Keys      int    `json:"keys"`      // with tokens or uses at this node
	Tables    int    `json:"books"`     // keys whose allocation table, or a copy of it, is at this node
	// Overadmission is that of lease.Node.
	Overadmission float64 `json:"overadmission"`
	// LostQuotas and RedisDiffers are those of lease.Node.
	LostQuotas, RedisDiffers bool `json:"-"`

	RedisUp      bool           `json:"redis_up"` // Redis may keep the allocation tables
	RedisTrouble *redis.Trouble `json:"redis_trouble,omitempty"`
	RedisLatency time.Duration  `json:"redis_latency_ns"` // of the last pipeline
	Garbled      uint64         `json:"garbled"`          // messages that could not be read
	Dropped      uint64         `json:"dropped"`          // messages that found a queue full, or could not be sent
	lease.Counts
}

// newBucketClient returns a lease client with only the parts that buckets use. It sets the defaults of o.
func newBucketClient(clock func() Instant, o *ClusterOptions) *leaseClient {
	o.Logger = cmp.Or(o.Logger, slog.New(slog.DiscardHandler))
	if o.Waited == nil {
		o.Waited = func(time.Duration) {}
	}
	if o.RedisTook == nil {
		o.RedisTook = func(time.Duration) {}
	}
	c := &leaseClient{
		options: o, clock: clock, bootClock: bootNS, budget: waitBudget, waiters: sync.Pool{New: newWaiter},
		started: make(chan struct{}), wake: wait.NewSignal(), inspect: make(chan func(*lease.Node)),
		noRule: must.Get(Compile("none", conf.Limit{Requests: 1})),
	}
	c.state.Store(&ClusterStats{Authority: "none"})
	c.clocks.Store(&clocks{})
	return c
}

func newLeaseClient(clock func() Instant, o *ClusterOptions, saves bool) *leaseClient {
	c := newBucketClient(clock, o)
	self := lease.Member(cmp.Or(o.Self, rand.Uint64()))
	if o.Redis != nil {
		c.redis = redis.New(*o.Redis, redis.Options{Prefix: o.Prefix, TLS: o.RedisTLS})
		c.pipelineKeys = c.redis.PipelineSize()
	}
	if o.Peers != nil {
		self = o.Peers.Self()
		c.inbox = make(chan incoming, inboxSize)
		o.Peers.Subscribe(c.receive)
	}
	c.node = lease.NewNode(lease.Options{
		Self: self, Redis: o.Redis != nil, Alone: o.Peers == nil, Nodes: o.Nodes, Available: o.Available,
		Saves: saves, Nonce: rand.Uint32,
	})
	return c
}

// UseRedisPassword is [redis.Client.UsePassword]. The limiter must have a Redis.
func (l *Limiter) UseRedisPassword(password conf.Secret, report func(rejected bool)) {
	l.leases.redis.UsePassword(password, report)
}

// LiftLosses is lease.Node.LiftLosses for the losses before a time. ctx bounds the wait.
func (l *Limiter) LiftLosses(ctx context.Context, before time.Time) error {
	c := l.leases
	if c == nil {
		return nil
	}
	return c.withNode(ctx, func(n *lease.Node) {
		now := c.now()
		n.LiftLosses(now, time.Duration(max(0, now.UnixNS-before.UnixNano())))
	})
}

// Depart gives back this node's tokens, and waits until the nodes that stay have all its counts, or ctx ends. Until Run
// ends, it still decides and settles, and reports each use at once. It is only for a limiter that is Shared.
// received is false if nobody was there to take the counts.
func (l *Limiter) Depart(ctx context.Context) (received bool, err error) {
	c := l.leases
	if err := c.withNode(ctx, func(n *lease.Node) { n.Depart(c.now()) }); err != nil {
		return false, err
	}
	var done, hasReceiver bool
	check := func(n *lease.Node) {
		now := c.now()
		done = n.Flushed(now) && !n.AwaitsHeirs(now)
		hasReceiver = n.HasReceiver(now)
	}
	for range wait.Ticks(ctx, tickEvery) {
		if err := c.withNode(ctx, check); err != nil {
			return false, err
		}
		if done {
			return hasReceiver, nil
		}
	}
	return false, ctx.Err()
}

// Recheck is lease.Node.Recheck. ctx bounds the wait.
func (l *Limiter) Recheck(ctx context.Context) error {
	if l.leases == nil {
		return nil
	}
	return l.leases.withNode(ctx, (*lease.Node).Recheck)
}

// HighestInRedis is redis.Client.Highest. It returns own while Redis is not in use.
func (l *Limiter) HighestInRedis(ctx context.Context, name string, own uint64, ttl time.Duration) (uint64, error) {
	if l.leases == nil || !l.leases.state.Load().RedisUp {
		return own, nil
	}
	return l.leases.redis.Highest(ctx, name, own, ttl)
}

// redisLog is what has been logged about Redis since it last worked.
type redisLog struct {
	up             bool
	reported       []redis.Problem
	evictionPolicy string // the last policy with a warning
}

// report logs when Redis fails, once for each problem, and when it works again.
func (c *leaseClient) report() {
	n := &c.redisLog
	if c.node.RedisUp() {
		if !n.up {
			c.options.Logger.Info("redis answers", "epoch", c.node.TermID())
		}
		n.up, n.reported = true, n.reported[:0]
		if eviction := c.redis.Evicts(); eviction != n.evictionPolicy {
			n.evictionPolicy = eviction
			if eviction != "" {
				c.options.Logger.Warn("redis may throw away quotas, which then begin anew: set maxmemory-policy noeviction",
					"policy", eviction)
			}
		}
		return
	}
	n.up = false
	t := c.redis.Trouble()
	if t == nil || slices.Contains(n.reported, t.Problem) {
		return
	}
	n.reported = append(n.reported, t.Problem)
	c.options.Logger.Warn("redis does not answer as it must: local tokens are spent, none are added by it",
		"problem", t.Problem, "error", t.String())
}
