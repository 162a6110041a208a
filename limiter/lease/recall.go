package lease

import (
	"slices"
	"time"

	"sluice/limiter/core"
)

// When the pool is empty and other nodes hold tokens, a node that lacks some asks them to give tokens back
// (MsgRecall), and a moment later asks the authority again. Requests wait for that within their usual time.
// What other nodes hold may be unreported uses, so a recall may yield nothing. The next one is then delayed.

const (
	recallWait   = 1500 * time.Microsecond // for a datagram, and the holder's take to the authority; doubled each time
	recallTries  = 7                       // takes after one recall: enough for a holder that must ask again itself
	resendWait   = 10 * time.Millisecond   // an owner that has not replied by then gets the same take again
	resendFor    = 25 * time.Millisecond   // until so long after the first time
	recallGapMin = 50 * time.Millisecond   // between recalls of a key that yield nothing; doubled each time
	recallGapMax = 5 * time.Second         // up to this
)

// recall is the state of a lease whose tokens other nodes hold.
type recall struct {
	sentNS  int64 // when the last recall was sent
	gap     time.Duration
	tries   int   // takes sent since, or to be sent
	againNS int64 // when the next take is due; 0: none is
}

// dueNS is when the next take is due; 0: none is.
func (r *recall) dueNS() int64 {
	if r == nil {
		return 0
	}
	return r.againNS
}

// over reports whether the state is no longer needed.
func (r *recall) over(now Instant) bool {
	return r.tries == 0 && r.againNS == 0 && time.Duration(now.MonoNS-r.sentNS) > 2*recallGapMax
}

// untilNext is the time until the next recall may be sent.
func (r *recall) untilNext(now Instant) time.Duration {
	if r == nil {
		return time.Millisecond
	}
	return max(time.Millisecond, r.gap-time.Duration(now.MonoNS-r.sentNS))
}

// recall looks at the authority's reply to a lease that lacks tokens. It asks other nodes that hold some, and
// reports whether another take to the authority will follow.
func (n *Node) recall(now Instant, h *lease, r core.Reply, wanted int64) (again bool) {
	c := h.recall
	if c == nil {
		if c = (&recall{}); len(r.Holders) > 0 {
			h.recall = c
		}
	}
	granted := r.Granted - h.holder.Row().Granted
	if n.o.Alone || wanted == core.ReportOnly || r.Verdict != core.Served {
		c.tries = 0
		return false
	}
	if granted > 0 && granted >= wanted {
		if c.tries > 0 {
			c.gap = 0 // the recall has helped
		}
		c.tries = 0
		return false
	}
	switch {
	case len(r.Holders) == 0 || c.tries >= recallTries:
		if c.tries > 0 {
			c.gap = min(max(2*c.gap, recallGapMin), recallGapMax)
		}
		c.tries = 0
		return false
	case c.tries == 0 && (time.Duration(now.MonoNS-c.sentNS) < c.gap || !n.askHolders(h, r.Holders)):
		return false
	case c.tries == 0:
		c.sentNS = now.MonoNS
		n.counts.Recalls++
	}
	c.tries++
	c.againNS = now.MonoNS + int64(recallWait)<<(c.tries-1)
	n.again.push(h)
	return true
}

// askHolders sends the recall, and reports whether any holder could be asked.
func (n *Node) askHolders(h *lease, holders []core.Incarnation) (any bool) {
	for m, p := range n.sortedPeers() {
		if slices.Contains(holders, p.incarnation) {
			n.send(m, Message{Kind: MsgRecall, Items: []Item{{Key: h.key}}})
			any = true
		}
	}
	return any
}

// AgainNS is when Dispatch has a take to repeat, on the clock of Instant.MonoNS; 0: never.
func (n *Node) AgainNS() int64 {
	at := first(&n.again, func(h *lease) int64 { return h.recall.dueNS() })
	if other := first(&n.resends, (*lease).resendNS); at == 0 || other != 0 && other < at {
		at = other
	}
	return at
}

// first removes leases without a moment from the head of a queue, and returns the moment of the first one
// that has one, or 0.
func first(q *queue, at func(*lease) int64) int64 {
	for ; !q.empty(); q.pop() {
		if t := at(q.items[q.head]); t != 0 {
			return t
		}
	}
	return 0
}

// askAgain repeats the takes that are due.
func (n *Node) askAgain(now Instant) {
	due := func(q *queue, at func(*lease) int64) bool {
		t := first(q, at)
		return t != 0 && t <= now.MonoNS
	}
	for due(&n.resends, (*lease).resendNS) {
		h := n.resends.pop()
		if h.request.againNS = 0; !h.inFlight || !n.ownersRule() {
			continue
		}
		// The same take: the owner serves it only once, however often it arrives.
		owner, _ := place(n.term.Owners, h.key)
		n.send(owner, Message{Kind: MsgTake, Items: []Item{{Key: h.key, Limit: h.limit(), Take: h.request.Take}}})
		if now.MonoNS-h.request.sentNS < int64(resendFor) {
			h.request.againNS = now.MonoNS + int64(resendWait)
			n.resends.push(h)
		}
	}
	for due(&n.again, func(h *lease) int64 { return h.recall.dueNS() }) {
		h := n.again.pop()
		h.recall.againNS = 0
		if h.bucket.Wanted() == core.ReportOnly {
			h.recall.tries = 0
			h.answer(now, Answer{Outcome: Enough}) // no request waits any more
			continue
		}
		n.push(h, true)
	}
}

// recalled processes the recall of another node.
func (n *Node) recalled(now Instant, m *Message) {
	for i := range m.Items {
		h := n.leases.get(m.Items[i].Key)
		switch {
		case h == nil:
		case h.inFlight:
			h.recallPending = true
		default:
			n.answerRecall(now, h)
		}
	}
}

// answerRecall gives back all tokens of an idle key, otherwise half of them. In any case it reports the uses,
// because unreported uses look like held tokens.
func (n *Node) answerRecall(now Instant, h *lease) {
	h.recallPending = false
	h.sync(now)
	share := h.bucket.Tokens()
	if h.bucket.IdleFor(now) < time.Second {
		share = (share + 1) / 2
	}
	if n.giveBack(h, share) > 0 || h.holder.Unreported() > 0 {
		n.push(h, false)
	}
}
