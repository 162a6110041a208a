package lease

import (
	"math"
	"time"
)

// The stock of a lease is how many tokens the node holds in advance, so that requests do not wait for the authority.
//
// It is a standing lease of about 1 % of the limit, which stays while the key is idle. It shrinks to nothing towards the
// end of the quota. Then, and where other nodes cannot recall it, the stock is what the node has used in the last one
// or two seconds. For the last tokens, and for a small quota, each request asks the authority.

const (
	// A standing lease is a 100th of the limit, and room for the requests of one page load.
	standingPart = 100
	pageLoad     = 24
	pageLoadPart = 50 // the room is at most a 50th of the limit

	// A standing lease ends when the key has had no requests at this node for a window, within these bounds.
	standsMin = 3 * time.Minute
	standsMax = 24 * time.Hour
	// How long reusable tokens stay without requests, with standing leases and without them.
	reusableStands = time.Hour
	reusableStays  = 10 * time.Second

	// Without a standing lease, a busy key has at most a 200th of the limit. It may always have what the limit allows
	// in refillTakes and a round trip. With less, the tokens of a short window would run out before the next ones arrive.
	pacedPart   = 200
	refillTakes = 50 * time.Millisecond

	// The end of a quota is its last 20th. Of that, a busy key may lease all but lastTokens. A quota below smallQuota is
	// all end: 1 % of it is too little for a lease.
	endPart    = 20
	lastTokens = 500
	smallQuota = 400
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

// recent is the number of uses in the last one or two seconds.
func (p *pace) recent() int64 { return int64(p.present) + int64(p.before) }

// end is the number of free tokens from which on no lease stands.
func (l Limit) end() int64 {
	if l.Tokens < smallQuota {
		return l.Tokens
	}
	return l.Tokens / endPart
}

// stock is how many tokens the node should have in advance, as of the last sync.
func (h *holder) stock(now Instant, l *lease) int64 {
	limit := l.limit()
	if l.bucket.Reusable() {
		return limit.Tokens
	}
	paced := min(limit.Tokens/pacedPart, h.partOf(l, l.free()-min(limit.end(), lastTokens)))
	stock := min(l.pace.recent(), max(paced, h.usesPerRefill(limit)))
	if h.cluster.leasesStand() && now.since(l.usedNS) < min(max(limit.Window, standsMin), standsMax) {
		standing := limit.Tokens/standingPart + min(pageLoad, limit.Tokens/pageLoadPart)
		stock = max(stock, min(standing, h.partOf(l, l.spare())))
	}
	return stock
}

// spare is the number of tokens that are free before the end of the quota.
func (l *lease) spare() int64 { return max(0, l.free()-l.limit().end()) }

// partOf is this node's part of so many tokens of a key. A single one is no stock.
func (h *holder) partOf(l *lease, tokens int64) int64 {
	sharers := int64(2) // this node, and one that it has not heard of
	if l.tally != nil {
		sharers = int64(max(1, min(2+len(l.tally.others), h.cluster.size())))
	}
	if tokens < 2*sharers {
		return 0
	}
	return tokens / sharers
}

// usesPerRefill is how many uses a limit allows, on average, while a node waits for more tokens.
func (h *holder) usesPerRefill(limit Limit) int64 {
	takes := min(refillTakes+h.cluster.RoundTrip(), limit.Window)
	return limit.Tokens * int64(takes) / int64(limit.Window)
}

// step is the number of unreported uses at which a lease with this stock is refilled at once. It is below 1 % of the
// limit, because a node that dies takes these uses with it. Half of the stock is left then, or room for a page load.
func (h *holder) step(l *lease, stock int64) int64 {
	limit := l.limit()
	most := max(limit.Tokens/standingPart*9/10, h.usesPerRefill(limit)/2)
	return max(1, min(max(stock/2, stock-pageLoad), most))
}

// surplus is how many local tokens should go back. The stock varies, so only a large excess counts. An owner that
// ignores core.Take.Most grants one with every reply.
func (h *holder) surplus(now Instant, l *lease) int64 {
	if l.askedMS != 0 {
		return 0
	}
	tokens := l.bucket.Tokens()
	if l.bucket.Reusable() {
		stays := reusableStays
		if h.cluster.leasesStand() {
			stays = reusableStands
		}
		if l.bucket.IdleFor(now) > stays {
			return tokens
		}
		return 0
	}
	stock := h.stock(now, l)
	nearEnd := stock == h.partOf(l, l.spare()) // other nodes will soon need these tokens
	if tokens > 4*stock || (nearEnd && tokens > 2*stock) {
		return tokens - stock
	}
	return 0
}
