package lease

import "time"

// How long a local bucket waits for an authority. One that works answers within a millisecond, but processors may
// be busy, the owner may be in an upgrade, or a term may have just begun. The strict mode waits longer, because
// it has no own share to answer from.
const (
	patienceAvailable = 250 * time.Millisecond
	patienceStrict    = 750 * time.Millisecond
)

// overdueMost is how often requests run out of patience before the own share is used although nothing seems to have
// failed.
const overdueMost = 8

// PostponeFor is how long a request may wait after a response with the outcome Postponed. By then, other nodes have
// taken the place of an owner that has died.
const PostponeFor = silentFor + HoldDown + 2*time.Second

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
			w.askedMS = 0
			w.overdue = min(w.overdue+1, overdueMost)
			if h.unanswered(now, w.lease, Response{Outcome: Unavailable}) {
				h.push(w.lease, true)
			}
		}
	}
}

// askWaiting asks again for local buckets that wait for the authority of a new term to begin.
func (h *holder) askWaiting(now Instant) {
	if now.since(h.termNS) > 2*h.patience() {
		return
	}
	for _, w := range h.waiting {
		if w.askedMS == w.atMS && !w.inFlight && w.retakeNS() == 0 {
			h.push(w.lease, true)
		}
	}
}
