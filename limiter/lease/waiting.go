package lease

import (
	"time"

	"sluice/limiter/core"
)

// How long a local bucket waits for an authority. One that works answers within a millisecond, but processors may
// be busy, the owner may be in an upgrade, or a term may have just begun. The strict mode waits longer, because
// it has no own share to answer from.
const (
	patienceAvailable = 250 * time.Millisecond
	patienceStrict    = 750 * time.Millisecond
)

// lostAfter is how long, beyond the time that messages take, a take without a reply counts as in flight.
const lostAfter = 100 * time.Millisecond

// patience is how long a local bucket waits for an authority. A reply may come through two copies of the allocation
// table, and a take may have to be repeated.
func (h *holder) patience() time.Duration { return h.Patience + 4*h.roundTrip }

// waitingLease is a lease whose local bucket waits for a reply, and since when.
type waitingLease struct {
	*lease
	atMS uint32
}

// respondOverdue answers local buckets that have waited for too long.
func (h *holder) respondOverdue(now Instant) {
	for ; len(h.waiting) > 0; h.waiting = h.waiting[1:] {
		if w := h.waiting[0]; w.askedMS == w.atMS {
			if time.Duration(uint32(now.MonoNS/1e6)-w.atMS)*time.Millisecond < h.patience() {
				return
			}
			w.unanswered = w.inFlight || w.queued // only the reply to that take ends this state
			h.unanswered(now, w.lease, Response{Outcome: Unavailable})
		}
	}
}

// answersSoon reports whether it is worth waiting for an authority that grants nothing now. When no node is
// missing, owners begin a moment after their term. Redis may have been late only once.
func (h *holder) answersSoon(now Instant) bool {
	if h.ownersRule() {
		return now.since(h.termNS) < h.patience()
	}
	return h.redis.down && now.since(h.redis.downNS) < h.patience()
}

// askWaiting asks again for local buckets that wait for owners to begin.
func (h *holder) askWaiting(now Instant) {
	if !h.ownersRule() || now.since(h.termNS) > 2*h.patience() {
		return
	}
	for _, w := range h.waiting {
		if w.askedMS == w.atMS && !w.inFlight && w.retakeNS() == 0 {
			h.push(w.lease, true)
		}
	}
}

// replaceLostTakes queues new takes for those that got no reply.
func (h *holder) replaceLostTakes(now Instant) {
	for len(h.sent) > 0 {
		l := h.sent[0]
		if l.take != nil && now.since(l.take.sentNS) < lostAfter+2*h.roundTrip {
			return
		}
		h.sent.pop()
		if l.take != nil {
			l.refill = l.refill || l.take.want != core.ReportOnly
			l.inFlight, l.take = false, nil
			h.push(l, l.askedMS != 0)
		}
	}
}
