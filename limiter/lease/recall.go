package lease

import (
	"slices"
	"time"

	"sluice/internal/backoff"
	"sluice/limiter/core"
)

// When the pool is empty and other nodes hold tokens, a node that lacks some asks them to give tokens back
// (MsgRecall), and a moment later asks the authority again. Requests wait for that within their usual time.
// What other nodes hold may be unreported uses, so a recall may yield nothing. The next one is then delayed.

const (
	recallWait  = 1500 * time.Microsecond // for a datagram, and the holder's take to the authority; doubled each time
	recallTries = 7                       // takes after one recall: enough for a holder that must ask again itself
)

// recallBackoff is the gap between recalls of a key that yield nothing.
var recallBackoff = backoff.Exponential{Min: 50 * time.Millisecond, Max: 5 * time.Second}

// recall is the state of a lease whose tokens other nodes hold.
type recall struct {
	sentNS  int64 // when the last recall was sent
	misses  int   // recalls in a row that have yielded nothing
	missed  int64 // how many tokens the last of them was for
	tries   int   // takes sent since, or to be sent
	againNS int64 // when the next take is due; 0: none is
}

// retakeNS is when the next take after a recall is due; 0: none is.
func (l *lease) retakeNS() int64 {
	if l.recall == nil {
		return 0
	}
	return l.recall.againNS
}

// gap is the least time from the last recall to the next.
func (r *recall) gap() time.Duration {
	if r.misses == 0 {
		return 0
	}
	return recallBackoff.After(r.misses)
}

// over reports whether the state is no longer needed.
func (r *recall) over(now Instant) bool {
	return r.tries == 0 && r.againNS == 0 && now.since(r.sentNS) > 2*recallBackoff.Max
}

// untilNext is the time until the next recall may be sent. r may be nil.
func (r *recall) untilNext(now Instant) time.Duration {
	if r == nil {
		return time.Millisecond
	}
	return max(time.Millisecond, r.gap()-now.since(r.sentNS))
}

// recall looks at the authority's reply to a lease that lacks tokens. It asks other nodes that hold some, and
// reports whether another take to the authority will follow.
func (h *holder) recall(now Instant, l *lease, r core.Reply, wanted int64) (again bool) {
	if l.recall == nil && len(r.Holders) == 0 {
		return false
	}
	if l.recall == nil {
		l.recall = &recall{}
	}
	c := l.recall
	granted := r.Granted - l.account.Row().Granted
	if wanted > 0 && wanted+l.bucket.Tokens() < c.missed && !l.bucket.Reusable() {
		c.misses, c.missed = 0, 0 // what was too little for a costly request may be enough for this one
	}
	repeatDue := c.tries >= 4 || (c.tries == 2 && wanted > 1) // a recall may get lost
	needsMore := !l.bucket.Reusable() && (granted > 0 || repeatDue)
	switch {
	case h.o.Alone || wanted <= 0 || r.Verdict != core.Served:
	case granted > 0 && granted >= wanted:
		if c.tries > 0 {
			c.misses = 0 // the recall has helped
		}
	case len(r.Holders) == 0 || c.tries >= recallTries:
		if c.tries > 0 {
			c.misses++
			c.missed = l.bucket.Wanted() + l.bucket.Tokens()
		}
	case c.tries > 0 || (now.since(c.sentNS) >= c.gap() && h.askHolders(now, l, r.Holders, false)):
		if c.tries > 0 && needsMore {
			h.askHolders(now, l, r.Holders, true) // a costly request may need every token that is left
		}
		c.againNS = now.MonoNS + int64(recallWait<<c.tries+h.cluster.RoundTrip()/2)
		h.recalling = append(h.recalling, l)
		c.tries++
		return true
	}
	c.tries = 0
	return false
}

// askHolders sends the recall, and reports whether any holder could be asked.
func (h *holder) askHolders(now Instant, l *lease, holders []core.Incarnation, all bool) (asked bool) {
	ended := func(r core.Incarnation) bool { return !h.cluster.spends(r) }
	crowdedOut := len(holders) == core.MaxHolders && slices.ContainsFunc(holders, ended) // as after a power cut
	mayHold := func(r core.Incarnation) bool { return crowdedOut || slices.Contains(holders, r) }
	asked = h.cluster.sendToSpenders(mayHold, Message{Kind: MsgRecall, All: all, Items: []Item{{Key: l.key}}})
	if asked {
		l.recall.sentNS = now.MonoNS
		h.counts.Recalls++
	}
	return asked
}

// nextRetakeNS is when the next take after a recall is due; 0: never.
func (h *holder) nextRetakeNS() int64 {
	for ; len(h.recalling) > 0; h.recalling.pop() {
		if at := h.recalling[0].retakeNS(); at != 0 {
			return at
		}
	}
	return 0
}

// askAgain repeats the takes that are due.
func (h *holder) askAgain(now Instant) {
	for at := h.nextRetakeNS(); at != 0 && at <= now.MonoNS; at = h.nextRetakeNS() {
		h.retake(now, h.recalling.pop())
	}
}

// retake asks the authority again after a recall, unless no request waits any more.
func (h *holder) retake(now Instant, l *lease) {
	l.recall.againNS = 0
	if l.bucket.Wanted() != core.ReportOnly {
		h.push(l, true)
		return
	}
	l.recall.tries = 0
	l.respond(now, Response{Outcome: Enough})
}

// recalled processes the recall of another node.
func (h *holder) recalled(now Instant, items []Item, all bool) {
	for i := range items {
		switch l := h.leases.get(items[i].Key); {
		case l == nil:
		case l.inFlight:
			l.recallPending = true
			l.recallAll = l.recallAll || all
		default:
			h.serveRecall(now, l, all)
		}
	}
}

// serveRecall gives back half of the tokens of a busy key, unless all are needed. In any case it reports the uses,
// because unreported uses look like held tokens.
func (h *holder) serveRecall(now Instant, l *lease, all bool) {
	l.recallPending, l.recallAll = false, false
	l.refill = false
	l.sync(now)
	tokens := l.bucket.Tokens()
	if !all && l.bucket.IdleFor(now) < time.Second {
		tokens = (tokens + 1) / 2
	}
	if h.giveBack(l, tokens) > 0 || l.account.Unreported() > 0 {
		h.push(l, false)
	}
}
