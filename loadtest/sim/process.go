package sim

import (
	"math"
	"slices"
	"time"

	"sluice/limiter"
	"sluice/limiter/core"
	"sluice/limiter/lease"
)

// process is the limiter of one of a node's processes, and the limiter.Driver of that.
type process struct {
	n       *node
	node    *lease.Node
	driven  *limiter.Driven
	buckets map[int]*bucket

	originNS int64 // the zero of the requests' clock, on the node's
	members  int   // that the gossip has last found
	holds    uint64

	running   *request  // nil: the event loop runs
	delivered []*bucket // whose waiting requests may have a response
}

// startLimiter gives the node's new lease.Node a limiter with no buckets. The requests of the last process end.
func (n *node) startLimiter() {
	former := n.process
	p := &process{n: n, node: n.node, buckets: map[int]*bucket{}, originNS: n.clock().MonoNS}
	p.driven = limiter.NewDriven(p, n.node, n.w.Available)
	n.process, n.buckets = p, p.buckets
	p.publish()
	if former != nil {
		former.abandonRequests()
	}
}

// ended reports whether the process serves no requests any more.
func (p *process) ended() bool { return !p.n.alive || p.n.process != p || p.n.w.ended }

// beginTick does what the limiter does before each tick of its lease.Node.
func (p *process) beginTick() {
	p.driven.Sweep()
	p.driven.ReadBuckets()
}

// dispatch does what the limiter does after each input of its lease.Node, and resumes the requests that have a
// response. They may cause further inputs.
func (p *process) dispatch() {
	woken := p.driven.Woken()
	for {
		if woken {
			p.driven.ReadBuckets()
		}
		p.node.Dispatch(p.n.clock())
		p.publish()
		p.resumeAnswered()
		woken = p.driven.Woken()
		if !woken {
			return
		}
	}
}

func (p *process) publish() {
	fenceNS := p.node.FenceNS()
	if p.n.w.Bugs.NoFence {
		fenceNS = math.MaxInt64
	}
	p.driven.Publish(fenceNS, p.members)
}

func (p *process) resumeAnswered() {
	for len(p.delivered) > 0 {
		b := p.delivered[0]
		p.delivered = p.delivered[1:]
		for _, q := range slices.Clone(b.waiting) {
			if q.answered != nil && q.answered() {
				q.resume()
			}
		}
	}
}

// Now implements limiter.Driver.
func (p *process) Now() limiter.Instant {
	now := p.n.clock()
	return limiter.Instant{MonoNS: now.MonoNS - p.originNS, UnixNS: now.UnixNS}
}

// NodeNow implements limiter.Driver.
func (p *process) NodeNow() lease.Instant { return p.n.clock() }

// Suspend implements limiter.Driver.
func (p *process) Suspend(most time.Duration, answered func() bool) time.Duration {
	return p.running.suspend(max(0, most), answered)
}

// Ask implements limiter.Driver.
func (p *process) Ask(now lease.Instant, k lease.Key, b lease.LocalBucket) {
	k = leaseKey(k)
	overdrawer, _ := b.(lease.Overdrawer)
	p.node.Ask(now, k, &observed{LocalBucket: b, overdrawer: overdrawer, b: p.buckets[int(k[1])]})
}

// Used implements limiter.Driver.
func (p *process) Used(now lease.Instant, k lease.Key) { p.node.Used(now, leaseKey(k)) }

// limiterKey is key(i) without its lowest bit in use, which the limiter sets for addresses. leaseKey is the inverse.
func limiterKey(i int) limiter.Key {
	k := key(i)
	return limiter.Key{k[0], k[1] << 1}
}

func leaseKey(k lease.Key) lease.Key { return lease.Key{k[0], k[1] >> 1} }

// observed is a bucket of the limiter as its lease sees it. It notes responses, and has the seeded bugs.
type observed struct {
	lease.LocalBucket
	overdrawer lease.Overdrawer // nil for a burst
	b          *bucket
}

func (o *observed) Deliver(now lease.Instant, a lease.Response) {
	o.LocalBucket.Deliver(now, a)
	if p := o.b.p; len(o.b.waiting) > 0 {
		p.delivered = append(p.delivered, o.b)
	}
}

func (o *observed) TakeUses(now lease.Instant, use func(core.Stamp, int64)) lease.Instant {
	if !o.b.p.n.w.Bugs.EarlyStamp {
		return o.LocalBucket.TakeUses(now, use)
	}
	limit := o.Limit()
	early := core.Stamp(limit.Window / 5 / limit.Tick())
	return o.LocalBucket.TakeUses(now, func(at core.Stamp, n int64) { use(at-early, n) })
}

func (o *observed) Withdraw(n int64) int64 {
	if o.b.p.n.w.Bugs.DoubleReturn {
		return o.LocalBucket.Withdraw(0) + min(n, o.Tokens())
	}
	return o.LocalBucket.Withdraw(n)
}

func (o *observed) Overdrawn() bool { return o.overdrawer != nil && o.overdrawer.Overdrawn() }

func (o *observed) TakeOverdraft() (reserved, spent int64) {
	if o.overdrawer == nil {
		return 0, 0
	}
	return o.overdrawer.TakeOverdraft()
}
