package lease

import (
	"time"
)

// How long a local bucket waits for an authority. One that works answers within a millisecond, but processors may
// be busy, the owner may be in an upgrade, or an epoch may have just begun. The strict mode waits longer, because
// it has no own share to answer from.
const (
	patienceAvailable = 250 * time.Millisecond
	patienceStrict    = 750 * time.Millisecond
)

const (
	resendWait = 10 * time.Millisecond  // an owner that has not replied by then gets the same take again
	resendFor  = 25 * time.Millisecond  // until so long after the first time
	lostAfter  = 100 * time.Millisecond // a take without a reply is replaced by a new one
)

// waitingLease is a lease whose local bucket waits for an answer, and since when.
type waitingLease struct {
	*lease
	atMS uint32
}

// answerOverdue answers local buckets that have waited for too long.
func (h *holder) answerOverdue(now Instant) {
	for ; len(h.waiting) > 0; h.waiting = h.waiting[1:] {
		if w := h.waiting[0]; w.askedMS == w.atMS {
			if time.Duration(uint32(now.MonoNS/1e6)-w.atMS)*time.Millisecond < h.Patience {
				return
			}
			w.unanswered = w.inFlight || w.queued // only the reply to that take ends this state
			h.unanswered(now, w.lease, Answer{Outcome: Unavailable})
		}
	}
}

// answersSoon reports whether it is worth waiting for an authority that grants nothing now. When no node is
// missing, owners begin a moment after their epoch. Redis may have been late only once.
func (h *holder) answersSoon(now Instant) bool {
	if h.ownersRule() {
		return now.since(h.epochNS) < h.Patience
	}
	return h.redis.down && now.since(h.redis.downNS) < h.Patience
}

// askWaiting asks again for local buckets that wait for owners to begin.
func (h *holder) askWaiting(now Instant) {
	if !h.ownersRule() || now.since(h.epochNS) > 2*h.Patience {
		return
	}
	for _, w := range h.waiting {
		if w.askedMS == w.atMS && !w.inFlight && w.retakeNS() == 0 {
			h.push(w.lease, true)
		}
	}
}

// resendNS is when the take in flight is sent again; 0: there is none, or not soon.
func (l *lease) resendNS() int64 {
	if l.take == nil {
		return 0
	}
	return l.take.againNS
}

// AgainNS is when Dispatch has a take to repeat, on the clock of Instant.MonoNS; 0: never.
func (h *holder) AgainNS() int64 {
	retake, resend := h.recalling.first((*lease).retakeNS), h.resends.first((*lease).resendNS)
	if retake == 0 || resend == 0 {
		return retake + resend
	}
	return min(retake, resend)
}

// first removes leases without a moment from the head of the queue, and returns the moment of the first one
// that has one, or 0.
func (q *queue) first(at func(*lease) int64) int64 {
	for ; len(*q) > 0; q.pop() {
		if t := at((*q)[0]); t != 0 {
			return t
		}
	}
	return 0
}

// askAgain repeats the takes that are due.
func (h *holder) askAgain(now Instant) {
	due := func(atNS int64) bool { return atNS != 0 && atNS <= now.MonoNS }
	for due(h.resends.first((*lease).resendNS)) {
		l := h.resends.pop()
		if l.take.againNS = 0; !l.inFlight || !h.ownersRule() {
			continue
		}
		// The same take: the owner serves it only once, however often it arrives.
		owner, _ := place(h.term.Owners, l.key)
		h.send(owner, Message{Kind: MsgTake, Items: []Item{{Key: l.key, Limit: l.limit(), Take: l.take.Take}}})
		if now.since(l.take.sentNS) < resendFor {
			h.resendSoon(now, l)
		}
	}
	for due(h.recalling.first((*lease).retakeNS)) {
		h.retake(now, h.recalling.pop())
	}
}

// replaceLostTakes queues new takes for those that got no reply.
func (h *holder) replaceLostTakes(now Instant) {
	for len(h.sent) > 0 && (h.sent[0].take == nil || now.since(h.sent[0].take.sentNS) >= lostAfter) {
		if l := h.sent.pop(); l.take != nil {
			l.inFlight, l.take = false, nil
			h.push(l, l.askedMS != 0)
		}
	}
}
