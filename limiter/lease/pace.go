package lease

import (
	"math"
	"time"

	"sluice/limiter/core"
)

// What a node holds follows what it spends. It leases as many tokens as it has used in the last one or two
// seconds, and never more than a small part of the limit. It reports its uses after a second, and gives back
// what it no longer needs. So the allocation table is never far behind, and a node that dies takes few tokens
// with it. A key with a small limit or few requests has no tokens at any node: each request asks the authority.

const (
	// A lease has at most this part of the limit, or what the limit allows in leaseLasts if that is more. With
	// less, the tokens of a short window would run out before the next ones arrive.
	leasePart  = 200
	leaseLasts = 50 * time.Millisecond

	reportAfter = time.Second            // how long uses stay unreported
	reportSoon  = 100 * time.Millisecond // the same for a small quota of a minute or more
	reportLate  = time.Minute            // the same while they are less than one in leasePart of all uses
	renewAfter  = 30 * time.Minute       // how long a node that holds tokens stays silent; Redis forgets it much later
	unusedAfter = 10 * time.Second       // how long a lease of reusable tokens is kept without requests
	forgetAfter = 3 * time.Minute        // beyond the window: when a lease without tokens and uses is dropped
)

// pace counts the uses of a key in the present second and in the one before.
type pace struct {
	second          uint32 // MonoNS in seconds
	present, before uint32
}

// add counts n uses. With 0, it only moves on to the present second.
func (p *pace) add(now Instant, n int64) {
	switch second := uint32(now.MonoNS / 1e9); {
	case second == p.second+1:
		*p = pace{second: second, before: p.present}
	case second > p.second:
		*p = pace{second: second}
	}
	p.present = uint32(min(int64(p.present)+n, math.MaxUint32))
}

// stock is how many tokens the node should have in advance, as of the last sync.
func (l *lease) stock() int64 {
	limit := l.limit()
	if l.bucket.Reusable() {
		return limit.Tokens
	}
	most := max(1, limit.Tokens/leasePart, limit.Tokens*int64(min(leaseLasts, limit.Window))/int64(limit.Window))
	return min(int64(l.pace.present)+int64(l.pace.before), most)
}

// surplus is how many local tokens should go back. The pace varies, so only a large excess counts. An owner that
// ignores core.Take.Most grants one with every reply.
func (l *lease) surplus(now Instant) int64 {
	tokens, keep := l.bucket.Tokens(), l.stock()
	if l.bucket.Reusable() && l.bucket.IdleFor(now) > unusedAfter {
		keep = 0
	}
	if tokens <= 4*keep || l.askedMS != 0 {
		return 0
	}
	return tokens - keep
}

// sweep looks at a few leases. It drops those that are finished, frees the local buckets of idle ones, and queues those
// that have something to tell.
func (h *holder) sweep(now Instant) {
	ready := h.Ready(now)
	for range min(len(h.leases.list), 64+len(h.leases.list)/128) {
		if h.sweptTo++; h.sweptTo >= len(h.leases.list) {
			h.sweptTo = 0
		}
		l := h.leases.list[h.sweptTo]
		if l.queued || l.inFlight {
			continue
		}
		if l.sync(now); l.recall != nil && l.recall.over(now) {
			l.recall = nil
		}
		switch {
		case l.finished(now) && l.bucket.Release():
			h.leases.drop(h.sweptTo)
		case l.mayIdle(now) && l.bucket.Release():
			l.bucket = (*idleBucket)(l)
		case ready && h.due(now, l):
			h.push(l, false)
		}
	}
}

// due gives back the surplus, and reports whether the lease has something to tell the authority unasked.
func (h *holder) due(now Instant, l *lease) bool {
	if l.share.held() > 0 || l.overdrawn() {
		return true // tokens of the share go back when the authority has answered
	}
	if surplus := l.surplus(now); surplus > 0 && h.giveBack(l, surplus) > 0 {
		return true
	}
	silent, unreported := now.since(l.heardNS), l.account.Unreported()
	switch {
	case unreported == 0:
		return silent > renewAfter && l.account.Tokens() > 0
	case l.limit().Tokens < 2*leasePart && l.limit().Window >= time.Minute:
		return silent > reportSoon // the single tokens of a few nodes that die together are more than 1 % of it
	case unreported*leasePart < l.limit().Tokens-l.pool:
		return silent > min(reportLate, max(reportAfter, l.limit().Window/leasePart))
	}
	return silent > reportAfter
}

// finished reports whether neither the node nor the authority needs the lease any more.
func (l *lease) finished(now Instant) bool {
	window := l.limit().Window
	if l.limit().Fixed {
		window *= 2
	}
	return l.share == nil && len(l.former.all()) == 0 &&
		l.account.Tokens() == 0 && l.account.Unreported() == 0 && l.account.Used() == 0 &&
		now.since(l.heardNS) > window+forgetAfter
}

// Of millions of keys, few are in use at any time. The lease of an idle key has no tokens, and keeps only the
// node's uses. Its local bucket can be freed.

// How long a key must have been unused: a quarter of the window, within these bounds.
const (
	idleMin = 5 * time.Second
	idleMax = time.Minute
)

// mayIdle reports whether the lease may become idle. Without a local bucket, this node cannot say how much of
// the quota is left until a request asks for tokens. So much of it must be left.
func (l *lease) mayIdle(now Instant) bool {
	_, already := l.bucket.(*idleBucket)
	if already || l.lowered || l.presenting || l.former != nil || l.account.Tokens() > 0 {
		return false
	}
	limit := l.limit()
	return l.bucket.IdleFor(now) > min(max(limit.Window/4, idleMin), idleMax) &&
		l.account.Used() <= limit.Tokens/16 && l.pool >= limit.Tokens/4
}

// idleBucket is the LocalBucket of an idle lease: it has no tokens and no requests.
type idleBucket lease

func (b *idleBucket) Limit() Limit                                            { return b.limit() }
func (b *idleBucket) Reusable() bool                                          { return false }
func (b *idleBucket) TakeUses(now Instant, _ func(core.Stamp, int64)) Instant { return now }
func (b *idleBucket) Wanted() int64                                           { return core.ReportOnly }
func (b *idleBucket) Tokens() int64                                           { return 0 }
func (b *idleBucket) Withdraw(int64) int64                                    { return 0 }
func (b *idleBucket) Answer(Instant, Answer)                                  {}
func (b *idleBucket) IdleFor(Instant) time.Duration                           { return idleMax }
func (b *idleBucket) Release() bool                                           { return true }
