package lease

import (
	"slices"
	"time"

	"sluice/limiter/core"
)

// holder gets tokens for the local buckets of this node. A take of a lease goes through these states:
//
//	  ┌──Used──▶ in the batch
//	  │             ▼
//	idle ──Ask──▶ queued ──nextTake──▶ in flight ──answered──▶ idle, and the bucket has its Response
//	                ▲                      │
//	                └──────────────────────┘ the take was lost, or its reply asks for another one
type holder struct {
	o          *Options
	cluster    cluster
	authority  func() authority // of the present term
	freeInCopy func(Instant, *lease) (free int64, known bool)
	journal    *journal
	tallies    tallies

	// Patience is how long a local bucket waits for an authority that is near. It may be changed before the node is
	// used.
	Patience time.Duration

	fence
	leases      keyMap[*lease]
	firstSeq    uint64 // of a new lease, whose key may have had one before
	sweptTo     int    // position in leases
	closedNS    int64  // until when Redis is known to grant nothing
	batchNS     int64  // when the last batch was sent
	collectedNS int64  // when the authority last lacked rows of this term
	leaving     bool   // see Leave
	recheckDue  bool   // the authority of this term may have tokens that the last one had written off
	presenting  int    // leases that have yet to be presented in this term
	counts      Counts

	urgent    queue          // with a take to send that requests wait for
	later     queue          // with another take to send
	batch     queue          // with a take that can wait: see refill.go
	reports   queue          // with uses to report by the next tick: see reports.go
	recalling queue          // that have recalled tokens, and will send another take
	waiting   []waitingLease // whose local buckets wait for a reply, oldest first
}

// Ask says that a local bucket lacks tokens, or soon will. b stays the key's local bucket until its Release
// has returned true.
func (h *holder) Ask(now Instant, k Key, b LocalBucket) {
	h.fallBack(now) // after a pause, requests come before the next tick
	l := h.leases.get(k)
	if l == nil {
		l = &lease{key: k, account: h.newAccount(), heardNS: now.MonoNS}
		h.leases.add(l)
	}
	l.bucket = b // the lease may have been idle
	l.usedNS = now.MonoNS
	l.sync(now)
	wanted := b.Wanted()
	if wanted == core.ReportOnly && !l.lowered && !l.overdrawn() {
		l.respond(now, Response{Outcome: Enough}) // tokens have come in the meantime
		return
	}
	// In the strict mode, a bucket that does not lack tokens yet gets no refusal, because it would then
	// refuse requests.
	a, refuses := h.authority().rejection(now)
	answerable := wanted > 0 || (h.o.Available && wanted == 0)
	if refuses && answerable && !h.authority().answersSoon(now) {
		if h.unanswered(now, l, a) {
			h.push(l, true)
		}
		return
	}
	if l.retakeNS() == 0 {
		h.push(l, true)
	}
	h.await(now, l)
	if l.unanswered {
		h.unanswered(now, l, Response{Outcome: Unavailable}) // earlier requests have waited without a reply
	}
}

// newAccount returns an empty account of the present incarnation.
func (h *holder) newAccount() core.Holder {
	return core.NewHolder(h.cluster.spender(), h.cluster.TermID(), h.firstSeq)
}

// sync moves uses from the local bucket into the account. It returns the moment at which it did: now, or
// later.
func (l *lease) sync(now Instant) Instant {
	if limit := l.bucket.Limit(); limit != l.limit() {
		l.changeLimit(now, limit)
	}
	if l.limit().Fixed {
		l.account.Expire(l.at(now)) // or a full log could merge uses of the last window with those of this one
	}
	now = l.bucket.TakeUses(now, func(at core.Stamp, n int64) {
		n = l.former.payDebt(n)
		l.account.Use(at, n, core.MaxRuns)
		l.share.spend(at, n)
		l.pace.add(now, n)
		l.usedNS = now.MonoNS
	})
	l.pace.add(now, 0)
	tick, limit := l.at(now)
	if s := l.share; s != nil {
		s.Expire(tick, limit)
		if s.Held == 0 && s.Log.Used() == 0 {
			l.share = nil
		}
	}
	l.account.Expire(tick, limit)
	if l.former != nil && l.former.expire(tick, limit) {
		l.former = nil
	}
	return now
}

// await notes that a local bucket waits for a reply.
func (h *holder) await(now Instant, l *lease) {
	if l.askedMS == 0 {
		l.askedMS = max(1, uint32(now.MonoNS/1e6))
		h.waiting = append(h.waiting, waitingLease{l, l.askedMS})
	}
}

// push queues a lease once. Urgent ones are taken first.
func (h *holder) push(l *lease, urgent bool) {
	queuedAlready := l.queued && (l.urgent || !urgent)
	if l.inFlight || queuedAlready {
		l.urgent = l.urgent || urgent
		return
	}
	l.queued, l.urgent = true, urgent
	if urgent {
		h.urgent = append(h.urgent, l)
	} else {
		h.later = append(h.later, l)
	}
}

// next returns the next lease of a queue that has a take to send, or nil. The take counts as in flight.
func (q *queue) next() *lease {
	for len(*q) > 0 {
		if l := q.pop(); l.queued && !l.inFlight { // it may have been in both queues
			l.queued, l.urgent = false, false
			l.batched, l.inFlight = false, true
			return l
		}
	}
	return nil
}

// nextTake makes the next take, and returns the moment that it describes: see sync.
func (h *holder) nextTake(now Instant, l *lease) (core.Take, Instant) {
	now = l.sync(now)
	tick, limit := l.at(now)
	l.newLimit = false
	h.journal.leaseChanged(l, false)
	if l.lowered {
		l.lowered = false
		h.giveBack(l, allTokens)
	}
	if former := l.former.next(); former != nil {
		former.Expire(tick, limit)
		h.counts.Reports++
		return former.FullTake(tick, core.ReportOnly), now
	}
	l.takeOverdraft(now)
	l.returned = false
	take := l.account.Take
	if l.sendComplete {
		take = l.account.FullTake
	}
	want, most := h.demand(now, l)
	t := take(tick, want)
	t.Most = most
	t.Spent = l.limit().Spent
	if want == core.ReportOnly {
		h.counts.Reports++
	} else {
		h.counts.Takes++
	}
	return t, now
}

// demand returns Want and Most of the next take: what requests wait for, and beyond that what the stock lacks.
func (h *holder) demand(now Instant, l *lease) (want, most int64) {
	want = l.bucket.Wanted()
	refill := l.refill
	l.refill = false
	stock := h.stock(now, l)
	if h.leaving || stock < 2 {
		stock = 0
	}
	switch missing := stock - l.bucket.Tokens(); {
	case want != core.ReportOnly && l.bucket.Reusable() && l.account.Tokens() == 0:
		return want, max(1, want) // the other nodes will want their parts, too
	case want != core.ReportOnly:
		return want, max(1, want+max(0, missing))
	case refill && missing > 0:
		return 0, missing
	}
	return core.ReportOnly, 0
}

// answered processes the reply to the take of a lease, and queues another take unless the reply is final.
func (h *holder) answered(now Instant, l *lease, r core.Reply, wanted int64) {
	l.inFlight, l.unanswered = false, false
	l.take = nil
	if r.Verdict == core.Closed && l.account.Unreported() > 0 {
		l.uncounted = true
	}
	switch former := l.former.next(); {
	case former != nil && r.TermID == h.cluster.TermID() && r.To == former.Self:
		if former.ApplyEnded(r) {
			l.former.due--
		}
	case r.To != l.account.Self, r.Verdict != core.OtherTerm && r.TermID != h.cluster.TermID():
		// The reply is to an earlier incarnation or term.
	case r.Verdict == core.OtherTerm: // the take is repeated in the newer term
	case r.Verdict == core.Unknown:
		l.sendComplete = true
	case r.Verdict == core.Reclaimed:
		h.counts.Reclaimed++
		h.newIncarnation(now)
		h.presented(l)
	case r.Verdict == core.Closed && r.Wait == 0, // see core.Closed; waiting requests go on waiting
		r.Verdict == core.Served && r.Granted < l.account.Row().Granted: // it did not know of the own share yet
		l.sendComplete = false
		h.presented(l)
		l.account.Apply(r)
	default:
		l.sendComplete = false
		h.presented(l)
		l.sync(now)
		h.apply(now, l, r, wanted)
		if l.recallPending {
			h.serveRecall(now, l, l.recallAll)
		}
		if r.Verdict != core.Served {
			if h.leaving {
				h.returnAll(now, l)
			} else if l.uncounted {
				h.addToBatch(l) // until an authority tells its count, no node shows these uses to clients
			}
			return
		}
		if l.bucket.Wanted() <= 0 || !l.urgent { // no further requests wait
			h.followUp(now, l)
			return
		}
	}
	h.push(l, true)
}

// followUp queues another take for what has happened while the last one was in flight.
func (h *holder) followUp(now Instant, l *lease) {
	if h.leaving {
		h.returnAll(now, l)
		return
	}
	if l.tally != nil && !l.exhausted { // a refused request may come back for the rest
		h.returnSurplus(now, l)
	}
	h.schedule(now, l)
}

// apply passes on what a reply grants, unless the node is fenced. The reply may then have been on its way for
// long.
func (h *holder) apply(now Instant, l *lease, r core.Reply, wanted int64) {
	recalling := h.recall(now, l, r, wanted) // if so, the take is repeated without another Ask
	before := l.account.Tokens()
	l.account.Apply(r)
	granted := l.account.Tokens() - before
	h.counts.Granted += granted
	h.journal.leaseChanged(l, granted > 0)
	// An authority that has tokens left has granted all that was wanted. It may look like less, because what the node
	// has taken of its own share in the meantime counts as a part of the grant.
	short := granted < wanted && r.Pool == 0
	if r.Verdict == core.Served {
		l.pool, l.heardNS = r.Pool, now.MonoNS
		l.served = true
		l.uncounted = false
		l.overdueMS = 0
		l.exhausted = short || (l.exhausted && wanted == core.ReportOnly)
		if l.share != nil {
			l.share.lent = 0 // the pool lacks it now
		}
		h.count(now, l, r)
	}
	a := Response{
		Granted: granted, Pool: r.Pool, Free: r.Pool, Reset: l.limit().duration(r.Reset),
		HeldElsewhere: len(r.Holders) > 0,
	}
	a.WrittenOff, a.OthersHold = h.elsewhere(now, l, r)
	if !short {
		a.Free = l.shownFree(r.Pool)
	}
	if stock := h.stock(now, l); stock >= 2 {
		a.RefillAfter = max(1, h.step(l, stock)-l.account.Unreported())
	}
	switch {
	case h.onOwnShare || now.MonoNS >= h.FenceNS():
		l.account.Return(granted) // nobody may spend them
		h.counts.GivenBack += granted
		a.Outcome, a.Granted = Unavailable, 0
	case l.lowered && granted > 0: // they were granted under the former limit; requests wait for the next take
		l.account.Return(granted)
		h.counts.GivenBack += granted
		h.push(l, true)
		return
	case r.Verdict == core.Closed && h.authority().answersSoon(now):
		return // requests wait, also those that come in the meantime: see askWaiting
	case r.Verdict == core.Closed:
		a.Outcome, a.Wait = Closed, l.limit().duration(r.Wait)
	case short && l.newLimit: // the reply is about the former limit
		a.Outcome = Recalling
		h.await(now, l)
		h.push(l, true)
	case recalling:
		a.Outcome = Recalling
		if h.cluster.RoundTrip() < regionRoundTrip {
			l.askedMS = 0 // the authority has just answered, so the own share must not, however long the recall takes
		}
		h.await(now, l) // the bucket expects another answer, even if it had stopped waiting
	case short:
		a.Outcome, a.Wait = Exhausted, l.limit().duration(r.Wait)
		a.Recall = l.recall.untilNext(now)
	}
	if a.Outcome >= Closed {
		h.unanswered(now, l, a)
		return
	}
	l.respond(now, a)
	h.endShare(now, l)
}

// elsewhere divides the tokens of a key that are neither free, nor known to be used, nor at this node. They count as
// written off also if one of their holders does not respond.
func (h *holder) elsewhere(now Instant, l *lease, r core.Reply) (writtenOff, othersHold int64) {
	if len(r.Holders) == 0 {
		return r.WrittenOff, 0
	}
	othersHold = max(0, r.Held-l.account.Tokens()-l.account.Unreported())
	silent := func(holder core.Incarnation) bool { return !h.cluster.heardLately(now, holder) }
	if slices.ContainsFunc(r.Holders, silent) {
		return r.WrittenOff + othersHold, 0
	}
	return r.WrittenOff, othersHold
}

// respond delivers a response to the local bucket.
func (l *lease) respond(now Instant, a Response) {
	if a.Outcome.Final() {
		l.askedMS = 0
	}
	a.Limit = l.limit()
	l.bucket.Deliver(now, a)
}

// allTokens is more than any bucket has.
const allTokens = 1 << 62

// giveBack returns up to most unspent tokens to the authority, with the next take, and returns their number.
func (h *holder) giveBack(l *lease, most int64) int64 {
	back := l.former.payDebt(l.bucket.Withdraw(most))
	l.account.Return(back)
	if back > 0 {
		l.returned = true
		h.journal.leaseChanged(l, false)
	}
	granted := back - l.share.repay(back) // no authority has granted those of the share
	h.counts.GivenBack += granted
	l.exhausted = l.exhausted && granted == 0 // they were too few only for a costly request
	return back
}

// Leave gives back everything that is not reserved, because the node is about to stop. Until Stay is called, the node
// asks only for tokens that requests wait for, and gives back those that were on their way.
func (h *holder) Leave(now Instant) {
	h.leaving = true
	for _, l := range h.leases.list {
		h.returnAll(now, l)
	}
	h.tallies.gossip(now)
}

// Stay says that the node goes on after Leave.
func (h *holder) Stay() { h.leaving = false }

// returnAll gives back the tokens of a lease, and reports its uses.
func (h *holder) returnAll(now Instant, l *lease) {
	h.giveBack(l, allTokens)
	l.sync(now) // afterwards, because reusable tokens that are spent become uses when they go back
	if l.returned || l.account.Unreported() > 0 || l.overdrawn() {
		h.push(l, false)
	}
}

// quiet reports whether no take is queued.
func (h *holder) quiet() bool { return len(h.urgent)+len(h.later) == 0 }

// queue is a first-in, first-out list of leases.
type queue []*lease

// pop removes the first lease. The queue must not be empty.
func (q *queue) pop() *lease {
	l := (*q)[0]
	(*q)[0], *q = nil, (*q)[1:]
	return l
}
