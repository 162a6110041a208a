package limiter

import (
	"math/bits"
	"time"

	"sluice/limiter/core"
	"sluice/limiter/lease"
)

// burstLimiter is this node's part of a key's burst limit, which all nodes share. Each node leases a part of
// the burst's size s, like tokens of a quota, under a key of its own. A part of size c fills at c/s of the
// rate.
//
// Why the limit holds: all parts together never have more than s, and fill at the rate. Only the full portion
// of a part moves to another node. What a node gives up and has spent counts as used for as long as a burst
// takes to fill. So in any stretch of time t, all nodes together admit at most s + rate·t, like a single
// node.
//
// Parts follow demand: a node that needs more asks for it, and others give back what they do not use. When
// all need more, each keeps an even part.
//
// The bucket's mu guards it.
type burstLimiter struct {
	waitQueue
	b      *bucket
	client *leaseClient

	share      int64 // size of this node's part
	full       int64 // when the part will be full again, MonoNS
	debt       int64 // size that was given up while it was spent
	lastUsedNS int64 // when it was last needed
	retryNS    int64 // before then, asking makes no sense
	registered bool  // the lease client has a lease of it
	asked      bool  // the lease client was asked and will answer
	unanswered bool  // no authority that grants has answered the last time
}

// burstKey is the key under which nodes lease the burst of k.
func burstKey(k Key) Key { return Key{k[0] ^ 0x9fb21c651e98df25, k[1]} }

// burstShare is the interval and the tolerance of a part of size c of r's burst.
func (r *Rule) burstShare(c int64) (interval, tolerance int64) {
	interval = (r.toleranceNS + c - 1) / c
	return interval, c * interval
}

// usable is the size that this node may use now; 0 when it is fenced. mu is held.
func (p *burstLimiter) usable(r *Rule, now Instant) int64 {
	if p.client.fenced(now) {
		return 0
	}
	return min(p.share, r.burst)
}

// remaining is how many requests could come at once now. mu is held.
func (p *burstLimiter) remaining(r *Rule, now Instant) int64 {
	c := p.usable(r, now)
	if c == 0 || r.intervalNS == 0 {
		return 0
	}
	interval, tolerance := r.burstShare(c)
	return core.BurstLeft(p.full, now.MonoNS, interval, tolerance)
}

// spend takes n requests, and returns how long to wait when they do not fit; 0: they were taken. mu is held.
func (p *burstLimiter) spend(r *Rule, now Instant, n int64) (wait int64) {
	if n == 0 {
		return 0 // nothing always fits
	}
	c := p.usable(r, now)
	if c < n {
		return max(int64(time.Millisecond), p.retryNS-now.MonoNS)
	}
	interval, tolerance := r.burstShare(c)
	p.full, wait = core.Burst(p.full, now.MonoNS, interval, tolerance, n)
	return wait
}

// resize makes c the size of the part. What it lacks stays the same, less paid. mu is held.
func (p *burstLimiter) resize(r *Rule, now Instant, c, paid int64) {
	lacks := max(0, p.full-now.MonoNS)
	if p.share > 0 && r.intervalNS > 0 {
		interval, _ := r.burstShare(p.share)
		lacks = max(0, lacks-paid*interval)
	}
	was := p.share
	if p.share = c; c == 0 {
		p.full = 0
		return
	}
	if was > 0 && was != c {
		// The same number of requests, at the new interval, rounded up.
		hi, lo := bits.Mul64(uint64(lacks), uint64(was))
		if q, rest := bits.Div64(hi%uint64(c), lo, uint64(c)); rest > 0 {
			lacks = int64(q) + 1
		} else {
			lacks = int64(q)
		}
	}
	p.full = now.MonoNS + lacks
}

// ensureBurst returns the node's part of the burst. It makes it if there is none, and asks for a size if it
// has none. mu is held.
func (s *remoteSource) ensureBurst(now Instant) *burstLimiter {
	if s.burst == nil {
		s.burst = &burstLimiter{b: s.b, client: s.client}
	}
	if s.burst.lastUsedNS = now.MonoNS; s.burst.share == 0 {
		s.burst.ask()
	}
	return s.burst
}

func (p *burstLimiter) ask() {
	if !p.asked {
		p.asked, p.registered = true, true
		p.client.ask(burstKey(p.b.key), p)
	}
}

// idle reports whether the part can be forgotten; a nil one can. mu is held.
func (p *burstLimiter) idle() bool {
	return p == nil || !p.registered && !p.asked && p.waiting == 0 && p.share == 0 && p.debt == 0
}

// mayAsk reports whether asking for a larger part makes sense. mu is held.
func (p *burstLimiter) mayAsk(r *Rule, now Instant, n int64) bool {
	return n <= r.burst && p.share < r.burst && now.MonoNS >= p.retryNS && p.waiting < maxWaiters && !p.client.fenced(now)
}

// takeRemoteBurst charges the burst of a key in a cluster. When this node's part is too small, it waits for a
// larger one.
func (b *bucket) takeRemoteBurst(r *Rule, now Instant, n int64, d *Decision) (left int64, ok, asked bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	p := b.remote().ensureBurst(now)
	if p.spend(r, now, n) == 0 {
		return p.remaining(r, now), true, false
	}
	if !p.mayAsk(r, now, n) {
		return 0, false, false
	}
	x := p.push(&p.client.authority, n)
	p.ask()
	ok, d.waited = p.client.await(b, &p.waitQueue, x, &p.unanswered, d.waited)
	return 0, ok, true
}

// wait is burstWait for a burst in a cluster. mu is held.
func (p *burstLimiter) wait(r *Rule, now Instant, c int64, q *Quota) time.Duration {
	q.BurstLimit, q.BurstRemaining = r.burst, p.remaining(r, now)
	if c > r.burst {
		return time.Duration(r.toleranceNS) // it never fits
	}
	full := p.full
	wait := p.spend(r, now, c)
	p.full = full
	q.Unanswered = wait > 0 && p.unanswered
	return time.Duration(wait)
}

// The methods of lease.LocalBucket, whose tokens are the burst's size. The lease client's goroutine calls
// them.

// rule returns the bucket's rule. mu is held.
func (p *burstLimiter) rule() *Rule {
	if r := p.b.rule.Load(); r != nil && r.intervalNS > 0 {
		return r
	}
	return p.client.noRule // the rule has no burst any more
}

// evenShare is the size of a node's part when all nodes need more.
func (p *burstLimiter) evenShare(r *Rule) int64 {
	n := int64(max(1, len(p.client.members)))
	return (r.burst + n - 1) / n
}

// Limit implements lease.LocalBucket. Size that was given up while it was spent comes back after the window:
// by then a burst has filled.
func (p *burstLimiter) Limit() lease.Limit {
	r := p.rule()
	fills := time.Duration(r.toleranceNS+int64(time.Millisecond)-1) / time.Millisecond * time.Millisecond
	return lease.Limit{Tokens: max(1, r.burst), Window: max(fills, MinWindow), Version: r.revision}
}

// TakeUses implements lease.LocalBucket.
func (p *burstLimiter) TakeUses(now lease.Instant, use func(at core.Stamp, n int64)) lease.Instant {
	p.b.mu.Lock()
	defer p.b.mu.Unlock()
	if p.debt == 0 {
		return now
	}
	now = p.client.now()
	use(p.Limit().Stamp(now)+1, p.debt)
	p.debt = 0
	return now
}

// Wanted implements lease.LocalBucket.
func (p *burstLimiter) Wanted() int64 {
	p.b.mu.Lock()
	defer p.b.mu.Unlock()
	now, r := p.client.clock(), p.rule()
	if r.intervalNS == 0 || p.wanted == 0 && (p.share > 0 || now.MonoNS-p.lastUsedNS > int64(time.Second)) {
		return core.ReportOnly
	}
	if lack := p.wanted - p.remaining(r, now); lack > 0 || p.wanted == 0 {
		return max(1, min(max(lack, p.evenShare(r)-p.share), r.burst-p.share))
	}
	return 0
}

// Tokens implements lease.LocalBucket. It is the unused size, if that is most of the part, or what is above
// the even part.
func (p *burstLimiter) Tokens() int64 {
	p.b.mu.Lock()
	defer p.b.mu.Unlock()
	r := p.rule()
	unspent := p.unspent(r)
	if 2*unspent <= p.share {
		unspent = 0
	}
	return max(unspent, p.share-p.evenShare(r))
}

// unspent is the full portion of the part. mu is held.
func (p *burstLimiter) unspent(r *Rule) int64 {
	if p.share == 0 || r.intervalNS == 0 {
		return p.share
	}
	interval, tolerance := r.burstShare(p.share)
	return core.BurstLeft(p.full, p.client.clock().MonoNS, interval, tolerance)
}

// Withdraw implements lease.LocalBucket.
func (p *burstLimiter) Withdraw(n int64) int64 {
	p.b.mu.Lock()
	defer p.b.mu.Unlock()
	r := p.rule()
	n = min(n, p.share)
	free := min(n, p.unspent(r))
	p.debt += n - free
	p.resize(r, p.client.clock(), p.share-n, n-free)
	return free
}

// Standing implements lease.LocalBucket.
func (p *burstLimiter) Standing() bool { return true }

// IdleFor implements lease.LocalBucket.
func (p *burstLimiter) IdleFor(lease.Instant) time.Duration {
	p.b.mu.Lock()
	defer p.b.mu.Unlock()
	return time.Duration(p.client.clock().MonoNS - p.lastUsedNS)
}

// Release implements lease.LocalBucket.
func (p *burstLimiter) Release() bool {
	p.b.mu.Lock()
	defer p.b.mu.Unlock()
	if p.asked || p.waiting > 0 || p.share != 0 || p.debt != 0 {
		return false
	}
	p.registered = false
	return true
}

// Answer implements lease.LocalBucket.
func (p *burstLimiter) Answer(_ lease.Instant, a lease.Answer) {
	p.b.mu.Lock()
	defer p.b.mu.Unlock()
	if p.asked = a.Outcome == lease.Recalling; a.Outcome == lease.Enough {
		return
	}
	p.unanswered = a.Outcome > lease.Recalling
	now, r := p.client.clock(), p.rule()
	if a.Granted > 0 {
		p.resize(r, now, p.share+a.Granted, 0)
	}
	refuses := a.Outcome != lease.Served && a.Outcome != lease.Recalling
	p.serve(refuses, func(n int64) bool { return p.spend(r, now, n) == 0 })
	if refuses {
		wait := retryDelay(a)
		if a.Outcome == lease.Exhausted {
			wait = min(max(a.Recall, 250*time.Millisecond), 2*time.Second) // other nodes may need less at any time
		}
		p.retryNS = now.MonoNS + int64(wait)
	}
	if p.waiting > 0 {
		p.ask() // they came while this answer was on its way
	}
}
