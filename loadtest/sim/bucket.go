package sim

import (
	"time"

	"sluice/limiter/core"
	"sluice/limiter/lease"
)

// bucket has a node's tokens of one key. It does what limiter's bucket does in production, without atomics.
type bucket struct {
	n            *node
	key          int
	limit        lease.Limit
	incarnations uint32
	tokens       int64
	runs         []core.Run
	overdraft    int64
	waiting      []request
	refillAt     int64
	lastUsedNS   int64
	retryNS      int64
	asked        bool
}

// request waits for a token until its deadline.
type request struct{ deadline int64 }

func (p *bucket) Limit() lease.Limit { return p.limit }

func (p *bucket) TakeUses(now lease.Instant, use func(core.Stamp, int64)) lease.Instant {
	for _, r := range p.runs {
		use(r.At, int64(r.N))
	}
	p.runs = p.runs[:0]
	return now
}

func (p *bucket) Wanted() int64 {
	p.expire()
	switch lack := int64(len(p.waiting)) - p.tokens; {
	case lack > 0:
		return lack
	case len(p.waiting) > 0 || p.refillAt > 0 && p.tokens <= p.refillAt:
		return 0
	}
	return core.ReportOnly
}

func (p *bucket) Tokens() int64 { return p.tokens }

func (p *bucket) Withdraw(n int64) int64 {
	k := min(n, p.tokens)
	if p.tokens -= k; p.n.w.Bugs.DoubleReturn {
		p.tokens += k
	}
	p.refillAt = 0
	return k
}

func (p *bucket) Overdrawn() bool { return p.overdraft > 0 }

func (p *bucket) TakeOverdraft() (reserved, spent int64) {
	spent, p.overdraft = p.overdraft, 0
	return 0, spent
}

func (p *bucket) Standing() bool { return false }

func (p *bucket) IdleFor(now lease.Instant) time.Duration {
	return time.Duration(now.MonoNS - p.lastUsedNS)
}

func (p *bucket) Release() bool {
	if len(p.waiting) > 0 || len(p.runs) > 0 || p.overdraft > 0 {
		return false
	}
	p.tokens, p.refillAt = 0, 0
	return true
}

func (p *bucket) Answer(now lease.Instant, a lease.Answer) {
	if p.asked = a.Outcome == lease.Recalling; a.Outcome == lease.Enough {
		return
	}
	p.tokens += a.Granted
	p.expire()
	for len(p.waiting) > 0 && p.spend(now) {
		p.waiting = p.waiting[1:]
	}
	if a.Outcome == lease.Served && !a.Report || a.Granted > 0 {
		p.refillAt = a.Granted / 4
	}
	if a.Outcome != lease.Served && a.Outcome != lease.Recalling {
		p.refillAt = 0
		p.n.w.refused(len(p.waiting))
		p.waiting = p.waiting[:0]
		wait := 50 * time.Millisecond
		if a.Outcome == lease.Exhausted {
			if wait = a.Reset; wait == 0 || a.HeldElsewhere && a.Recall < wait {
				wait = min(max(a.Recall, 10*time.Millisecond), 500*time.Millisecond)
			}
		}
		p.retryNS = now.MonoNS + int64(wait)
	}
	if len(p.waiting) > 0 && !p.asked {
		// They came while this answer was on its way.
		node := p.n.node
		p.asked = true
		p.n.w.after(0, func() {
			if n := p.n; n.node == node && n.alive && !n.paused {
				node.Ask(n.clock(), key(p.key), p)
				n.flush()
			}
		})
	}
}

// expire refuses requests that have waited too long.
func (p *bucket) expire() {
	for len(p.waiting) > 0 && p.waiting[0].deadline <= p.n.w.now {
		p.waiting = p.waiting[1:]
		p.n.w.refused(1)
	}
}

// spend admits one request if there is a token for it, and the node may spend.
func (p *bucket) spend(now lease.Instant) bool {
	n := p.n
	if p.incarnations != n.node.Incarnations() {
		p.incarnations = n.node.Incarnations()
	}
	if p.tokens == 0 || now.MonoNS >= n.node.FenceNS() && !n.w.Bugs.NoFence {
		return false
	}
	local := min(p.tokens, 1+n.w.Overdraw)
	p.tokens, p.overdraft = p.tokens-local, p.overdraft+1+n.w.Overdraw-local
	at := p.limit.Stamp(now) + 1
	if n.w.Bugs.EarlyStamp {
		at -= core.Stamp(int64(p.limit.Window/5) / int64(p.limit.Tick()))
	}
	if k := len(p.runs) - 1; k >= 0 && !p.runs[k].At.Before(at) {
		p.runs[k].N += uint32(local)
	} else {
		p.runs = append(p.runs, core.Run{At: at, N: uint32(local)})
	}
	p.lastUsedNS = now.MonoNS
	n.w.admitted(p.key)
	return true
}

// request sends one request for the key to this node.
func (p *bucket) request() {
	now := p.n.clock()
	if len(p.waiting) == 0 && p.spend(now) {
		if p.refillAt > 0 && p.tokens <= p.refillAt && !p.asked {
			p.asked = true
			p.n.node.Ask(now, key(p.key), p)
		}
		return
	}
	if now.MonoNS < p.retryNS {
		p.n.w.refused(1)
		return
	}
	p.lastUsedNS = now.MonoNS
	p.waiting = append(p.waiting, request{p.n.w.now + int64(time.Second)})
	p.asked = true
	p.n.node.Ask(now, key(p.key), p)
}
