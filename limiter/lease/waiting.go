package lease

import (
	"math"
	"time"
)

// How long a local bucket waits for an authority. One that works answers within a millisecond, but processors may
// be busy, the owner may be in an upgrade, or a term may have just begun. The strict mode waits longer, because
// it has no own share to answer from.
const (
	patienceAvailable = 250 * time.Millisecond
	patienceStrict    = 750 * time.Millisecond
)

// overdueMost is how often requests run out of patience before they get a response although nothing seems to have
// failed. They wait on while nodes send their rows to a new authority.
const overdueMost = 8

// PostponeFor is how long a request may wait after a response with the outcome Postponed. By then, other nodes have
// taken the place of an owner that has died.
const PostponeFor = silentFor + HoldDown + 2*time.Second

// patience is how long a local bucket waits for an authority. A reply may come through two copies of the allocation
// table, and a take may have to be repeated.
func (h *holder) patience() time.Duration { return h.Patience + 4*h.cluster.RoundTrip() }

// waitingLease is a lease whose local bucket waits for a reply, and since when.
type waitingLease struct {
	*lease
	atMS uint32
}

// respondOverdue answers local buckets that have waited for too long.
func (h *holder) respondOverdue(now Instant) {
	if h.presenting > 0 || h.cluster.awaitsRows(now) {
		h.collectedNS = now.MonoNS
	}
	for ; len(h.waiting) > 0; h.waiting = h.waiting[1:] {
		if w := h.waiting[0]; w.askedMS == w.atMS {
			waitedMS := uint32(now.MonoNS/1e6) - w.atMS
			if time.Duration(waitedMS)*time.Millisecond < h.patience() {
				return
			}
			w.unanswered = w.inFlight || w.queued // only the reply to that take ends this state
			w.askedMS = 0
			w.overdueMS = uint16(min(uint32(w.overdueMS)+waitedMS, math.MaxUint16))
			if h.unanswered(now, w.lease, Response{Outcome: Unavailable}) {
				h.push(w.lease, true)
			}
		}
	}
}

// askWaiting asks again for local buckets that wait for an authority, when it has begun or is about to. While it
// grants only single keys (inquiry.go), a refill has to wait.
func (h *holder) askWaiting(now Instant) {
	if len(h.waiting) == 0 {
		return
	}
	grantsAll := h.cluster.termAge(now) <= 2*h.patience() || h.Ready(now)
	if !grantsAll && !h.authority().answersSoon(now) {
		return
	}
	for _, w := range h.waiting {
		due := w.askedMS == w.atMS && !w.inFlight && w.retakeNS() == 0
		if due && (grantsAll || w.bucket.Wanted() > 0) {
			h.push(w.lease, true)
		}
	}
}

// unanswered responds to a local bucket in place of an authority: with a, unless the own share has enough or an
// authority is worth waiting for. It reports whether requests go on waiting.
func (h *holder) unanswered(now Instant, l *lease, a Response) (postponed bool) {
	lack := l.bucket.Wanted()
	expected := lack > a.Granted && h.expectsAuthority(now, l)
	switch {
	case l.bucket.Rechecks():
	case expected && h.onlyDelayed(now, l):
		a.Outcome = Postponed
	case !h.o.Available || h.answerFromShare(now, l, &a, lack):
	case expected:
		// A late response is better than a wrong 429: a small share is soon spent, and credits need a definite answer.
		a.Outcome = Postponed
	}
	if a.Outcome == Postponed {
		h.await(now, l)
	}
	l.respond(now, a)
	return a.Outcome == Postponed
}

// expectsAuthority reports whether requests of a key could wait for an authority, because one is to be expected soon.
// In a window of seconds, they would wait for longer than a rejection lasts.
func (h *holder) expectsAuthority(now Instant, l *lease) bool {
	if h.o.Alone || l.bucket.Reusable() || l.limit().Window < time.Minute {
		return false
	}
	majority := isQuorum(len(h.cluster.nodesInTouch(now)), len(h.cluster.knownNodes()), true) ||
		h.cluster.allVotersInTouch(now) // however many nodes are joining
	return h.cluster.restoring(now) || (majority && now.since(max(h.contactNS, h.cluster.startedNS())) < FenceAfter)
}

// onlyDelayed reports whether nothing seems to have failed, as during a planned change. Requests wait then: the strict
// mode would reject them without need, and the own share may exceed the limit.
func (h *holder) onlyDelayed(now Instant, l *lease) bool {
	failed := h.authority().seemsFailed(now, l.key)
	waited := time.Duration(l.overdueMS) * time.Millisecond
	// After the last rows, the owner has to hear of them, and the take has to be repeated.
	patient := waited < overdueMost*h.patience() || now.since(h.collectedNS) < 2*h.patience()
	// Requests give up after PostponeFor, and the own share must answer before.
	lastChance := h.o.Available && waited+h.patience()+TickEvery > PostponeFor-time.Second
	return h.cluster.restoring(now) || (!failed && patient && !lastChance)
}
