package lease

import "time"

// How long a local bucket waits for an authority. One that works answers within a millisecond, but processors may
// be busy, the owner may be in an upgrade, or an epoch may have just begun. The strict mode waits longer, because
// it has no own share to answer from.
const (
	patienceAvailable = 250 * time.Millisecond
	patienceStrict    = 750 * time.Millisecond
)

// waitingLease is a lease whose local bucket waits for an answer, and since when.
type waitingLease struct {
	lease *lease
	atMS  uint32
}

// await notes that a local bucket waits for an answer.
func (n *Node) await(now Instant, h *lease) {
	if h.askedMS == 0 {
		h.askedMS = max(1, uint32(now.MonoNS/1e6))
		n.waiting = append(n.waiting, waitingLease{h, h.askedMS})
	}
}

// answer answers a local bucket.
func (h *lease) answer(now Instant, a Answer) {
	if a.Outcome != Recalling {
		h.askedMS = 0
	}
	h.bucket.Answer(now, a)
}

// answerOverdue answers local buckets that have waited for too long.
func (n *Node) answerOverdue(now Instant) {
	for len(n.waiting) > 0 {
		p := n.waiting[0]
		if p.lease.askedMS == p.atMS {
			if time.Duration(uint32(now.MonoNS/1e6)-p.atMS)*time.Millisecond < n.Patience {
				return
			}
			p.lease.unanswered = true
			n.unanswered(now, p.lease, Answer{Outcome: Unavailable})
		}
		n.waiting = n.waiting[1:]
	}
}

// answersSoon reports whether it is worth waiting for an authority that grants nothing now. When no node is
// missing, owners begin a moment after their epoch. Redis may have been late only once.
func (n *Node) answersSoon(now Instant) bool {
	if n.ownersRule() {
		return now.MonoNS-n.epochNS < int64(n.Patience)
	}
	return n.redis.down && now.MonoNS-n.redis.downNS < int64(n.Patience)
}

// askWaiting asks again for local buckets that wait for owners to begin.
func (n *Node) askWaiting(now Instant) {
	if !n.ownersRule() || now.MonoNS-n.epochNS > int64(2*n.Patience) {
		return
	}
	for _, p := range n.waiting {
		if h := p.lease; h.askedMS == p.atMS && !h.inFlight && h.recall.dueNS() == 0 {
			n.push(h, true)
		}
	}
}
