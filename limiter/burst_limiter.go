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
	lessee
	waitQueue

	share int64 // size of this node's part
	full  int64 // when the part will be full again, MonoNS
	debt  int64 // size that was given up while it was spent
}

// burstKey is the key under which nodes lease the burst of k.
func burstKey(k Key) Key { return Key{k[0] ^ 0x9fb21c651e98df25, k[1]} }

// burstShare is the interval and the tolerance of a part of size c of r's burst.
func (r *Rule) burstShare(c int64) (interval, tolerance int64) {
	interval = (r.toleranceNS + c - 1) / c
	return interval, c * interval
}

// usable is the size that this node may use now; 0 when it is fenced. mu is held.
func (l *burstLimiter) usable(r *Rule, now Instant) int64 {
	if l.client.fenced(now) {
		return 0
	}
	return min(l.share, r.burst)
}

// remaining is how many requests could come at once now. mu is held.
func (l *burstLimiter) remaining(r *Rule, now Instant) int64 {
	c := l.usable(r, now)
	if c == 0 || r.intervalNS == 0 {
		return 0
	}
	interval, tolerance := r.burstShare(c)
	return core.BurstLeft(l.full, now.MonoNS, interval, tolerance)
}

// spend takes n requests, and returns how long to wait when they do not fit; 0: they were taken. mu is held.
func (l *burstLimiter) spend(r *Rule, now Instant, n int64) (wait int64) {
	if n == 0 {
		return 0 // nothing always fits
	}
	c := l.usable(r, now)
	if c < n {
		return max(int64(time.Millisecond), l.retryNS-now.MonoNS)
	}
	interval, tolerance := r.burstShare(c)
	l.full, wait = core.Burst(l.full, now.MonoNS, interval, tolerance, n)
	return wait
}

// resize makes c the size of the part. What it lacks stays the same, less paid. mu is held.
func (l *burstLimiter) resize(r *Rule, now Instant, c, paid int64) {
	lacks := max(0, l.full-now.MonoNS)
	if l.share > 0 && r.intervalNS > 0 {
		interval, _ := r.burstShare(l.share)
		lacks = max(0, lacks-paid*interval)
	}
	was := l.share
	l.share = c
	if c == 0 {
		l.full = 0
		return
	}
	if was > 0 && was != c {
		// The same number of requests, at the new interval, rounded up.
		hi, lo := bits.Mul64(uint64(lacks), uint64(was))
		q, rest := bits.Div64(hi%uint64(c), lo, uint64(c))
		lacks = int64(q + min(rest, 1))
	}
	l.full = now.MonoNS + lacks
}

// ensureBurst returns the node's part of the burst. It makes it if there is none, and asks for a size if it
// has none. mu is held.
func (s *remoteSource) ensureBurst(now Instant) *burstLimiter {
	if s.burst == nil {
		s.burst = &burstLimiter{lessee: lessee{b: s.b, client: s.client}}
	}
	s.burst.lastUsedNS = now.MonoNS
	if s.burst.share == 0 {
		s.burst.ask()
	}
	return s.burst
}

func (l *burstLimiter) ask() { l.askFor(burstKey(l.b.key), l) }

// idle reports whether the part can be forgotten; a nil one can. mu is held.
func (l *burstLimiter) idle() bool {
	if l == nil {
		return true
	}
	return !l.registered && !l.asked && l.waiting == 0 && l.share == 0 && l.debt == 0
}

// mayAsk reports whether asking for a larger part makes sense. mu is held.
func (l *burstLimiter) mayAsk(r *Rule, now Instant, n int64) bool {
	maySpend := l.client.options.Available || !l.client.fenced(now) // the own share needs no authority
	return maySpend && n <= r.burst && l.usable(r, now) < r.burst && now.MonoNS >= l.retryNS && l.waiting < maxWaiters
}

// takeRemoteBurst charges the burst of a key in a cluster. When this node's part is too small, it waits for a
// larger one.
func (b *bucket) takeRemoteBurst(r *Rule, now Instant, n int64, d *Decision) (left int64, ok, asked bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if d.waited.total > 0 {
		now = b.remote().client.clock() // as of the request's arrival, a part that has come since would look spent
	}
	p := b.remote().ensureBurst(now)
	if p.spend(r, now, n) == 0 {
		return p.remaining(r, now), true, false
	}
	if !p.mayAsk(r, now, n) {
		return 0, false, false
	}
	if !d.waited.brief {
		// The request may have used up its time while it waited for its quota, which an authority has now granted.
		d.waited.total = min(d.waited.total, p.client.budget/2)
	}
	x := p.push(p.client, n)
	p.ask()
	ok, d.waited = p.await(&p.waitQueue, x, d.waited)
	return 0, ok, true
}

// wait is burstWait for a burst in a cluster. mu is held.
func (l *burstLimiter) wait(r *Rule, now Instant, c int64, q *Quota) time.Duration {
	q.BurstLimit, q.BurstRemaining = r.burst, l.remaining(r, now)
	if c > r.burst {
		return time.Duration(r.toleranceNS) // it never fits
	}
	full := l.full
	wait := l.spend(r, now, c)
	l.full = full
	q.Unanswered = wait > 0 && l.unanswered
	return time.Duration(wait)
}

// The methods of lease.LocalBucket, whose tokens are the burst's size. The lease client's goroutine calls
// them.

// rule returns the bucket's rule. mu is held.
func (l *burstLimiter) rule() *Rule {
	if r := l.b.rule.Load(); r != nil && r.intervalNS > 0 {
		return r
	}
	return l.client.noRule // the rule has no burst any more
}

// evenShare is the size of a node's part when all nodes need more.
func (l *burstLimiter) evenShare(r *Rule) int64 {
	n := int64(max(1, l.client.members))
	return (r.burst + n - 1) / n
}

// Limit implements lease.LocalBucket. Size that was given up while it was spent comes back after the window:
// by then a burst has filled.
func (l *burstLimiter) Limit() lease.Limit {
	r := l.rule()
	fills := time.Duration(r.toleranceNS+int64(time.Millisecond)-1) / time.Millisecond * time.Millisecond
	return lease.Limit{Tokens: max(1, r.burst), Window: max(fills, MinWindow), Version: r.revision}
}

// TakeUses implements lease.LocalBucket.
func (l *burstLimiter) TakeUses(now lease.Instant, use func(at core.Stamp, n int64)) lease.Instant {
	l.b.mu.Lock()
	defer l.b.mu.Unlock()
	if l.debt == 0 {
		return now
	}
	now = l.client.now()
	use(l.Limit().Stamp(now)+1, l.debt)
	l.debt = 0
	return now
}

// Wanted implements lease.LocalBucket.
func (l *burstLimiter) Wanted() int64 {
	l.b.mu.Lock()
	defer l.b.mu.Unlock()
	now, r := l.client.clock(), l.rule()
	firstPart := l.share == 0 && l.asked // see ensureBurst
	if r.intervalNS == 0 || (l.wanted == 0 && !firstPart) {
		return core.ReportOnly
	}
	if lack := l.wanted - l.remaining(r, now); lack > 0 || l.wanted == 0 {
		even := r.burst / int64(max(1, l.client.members)) // rounded down, so that every node can have it
		return max(1, min(max(lack, even-l.share), r.burst-l.share))
	}
	return 0
}

// Tokens implements lease.LocalBucket. It is the unused size, if that is most of the part, or what is above
// the even part.
func (l *burstLimiter) Tokens() int64 {
	l.b.mu.Lock()
	defer l.b.mu.Unlock()
	r := l.rule()
	unspent := l.unspent(r)
	if 2*unspent <= l.share {
		unspent = 0
	}
	return max(unspent, l.share-l.evenShare(r))
}

// unspent is the full portion of the part. mu is held.
func (l *burstLimiter) unspent(r *Rule) int64 {
	if l.share == 0 || r.intervalNS == 0 {
		return l.share
	}
	interval, tolerance := r.burstShare(l.share)
	return core.BurstLeft(l.full, l.client.clock().MonoNS, interval, tolerance)
}

// Withdraw implements lease.LocalBucket.
func (l *burstLimiter) Withdraw(n int64) int64 {
	l.b.mu.Lock()
	defer l.b.mu.Unlock()
	r := l.rule()
	n = min(n, l.share)
	free := min(n, l.unspent(r))
	l.debt += n - free
	l.resize(r, l.client.clock(), l.share-n, n-free)
	if n > 0 {
		l.retryNS = 0 // the refusal was about a part larger than the one that the node had
	}
	return free
}

// Reusable implements lease.LocalBucket.
func (l *burstLimiter) Reusable() bool { return true }

// Rechecks implements lease.LocalBucket.
func (l *burstLimiter) Rechecks() bool { return false }

// SetFree implements lease.LocalBucket. Clients see only this node's part of a burst.
func (l *burstLimiter) SetFree(int64, time.Duration) {}

// Release implements lease.LocalBucket.
func (l *burstLimiter) Release() bool {
	l.b.mu.Lock()
	defer l.b.mu.Unlock()
	if l.asked || l.waiting > 0 || l.share != 0 || l.debt != 0 {
		return false
	}
	l.registered = false
	return true
}

// Deliver implements lease.LocalBucket.
func (l *burstLimiter) Deliver(_ lease.Instant, a lease.Response) {
	l.b.mu.Lock()
	defer l.b.mu.Unlock()
	l.asked = a.Outcome == lease.Recalling
	if a.Outcome == lease.Enough {
		return
	}
	l.unanswered = a.Outcome > lease.Recalling
	now, r := l.client.clock(), l.rule()
	if a.Granted > 0 {
		l.resize(r, now, l.share+a.Granted, 0)
	}
	refuses := a.Outcome != lease.Served && a.Outcome != lease.Recalling
	l.serve(refuses, func(n int64) bool { return l.spend(r, now, n) == 0 })
	if refuses {
		wait := retryDelay(a)
		if a.Outcome == lease.Exhausted {
			wait = min(max(a.Recall, 250*time.Millisecond), 2*time.Second) // other nodes may need less at any time
		}
		l.retryNS = now.MonoNS + int64(wait)
	}
	if l.waiting > 0 {
		l.ask() // they came while this response was on its way
	}
}
