package lease

import (
	"math"

	"sluice/limiter/core"
)

// fence says until when the node may spend what authorities have granted.
//
//	no contact yet ──contact──▶ in contact ──FenceAfter without contact──▶ fenced; in the available mode,
//	                                ▲                                      on its own share
//	                                └───── contact, as a new incarnation ─────┘
type fence struct {
	contactNS  int64 // start of the last successful contact
	reached    bool
	onOwnShare bool // the local tokens are from the node's own share, without a fence: see own_share.go
}

// Incarnations rises when the node must no longer spend what it held. Tokens that were put into a local
// bucket before that are void, and go back by Withdraw.
func (h *holder) Incarnations() uint32 { return uint32(h.counts.Lives) }

// OnOwnShare reports whether the node has had no authority for so long that it may spend only its own share.
func (f *fence) OnOwnShare() bool { return f.onOwnShare }

// FenceNS is the moment, on the clock of Instant.MonoNS, from which the node may not spend.
func (f *fence) FenceNS() int64 {
	switch {
	case f.onOwnShare:
		return math.MaxInt64
	case !f.reached:
		return 0
	}
	return f.contactNS + int64(FenceAfter)
}

// Ready reports whether there is an authority that grants.
func (h *holder) Ready(now Instant) bool {
	_, refuses := h.authority().rejection(now)
	return h.reached && !h.onOwnShare && now.MonoNS < h.FenceNS() && !refuses
}

// fallBack switches to the own share at the fence, in the available mode.
func (h *holder) fallBack(now Instant) {
	if h.o.Available && now.MonoNS >= h.FenceNS() {
		h.newIncarnation(now) // from now on, others may get what it held
		h.onOwnShare = true
	}
}

// contact notes that the authority has answered something that was sent at sentNS.
func (h *holder) contact(now Instant, sentNS int64) {
	if h.reached && now.MonoNS >= h.FenceNS() {
		h.newIncarnation(now)
	}
	h.contactNS = max(h.contactNS, sentNS)
	h.reached = true
	h.onOwnShare = false
}

// newIncarnation makes the node another incarnation, because what it held may have been reclaimed. The last
// takes of the old incarnation give everything back, in case it was not. What requests have reserved counts as used.
func (h *holder) newIncarnation(now Instant) {
	h.counts.Lives++
	h.cluster.nextIncarnation()
	for _, l := range h.leases.list {
		unanswered := l.inFlight || l.queued // the table may have a first grant that has not arrived
		if unanswered || l.account.Row() != (core.Row{}) {
			now := l.sync(now)
			h.giveBack(l, allTokens)
			l.spendReservedShare(now)
			l.endAccount(now)
			h.push(l, false)
			h.journal.leaseChanged(l, false)
		}
		l.account = h.newAccount()
		l.sendComplete = false
	}
}

// present tells the authority of a new term of every lease that it may not know. With dropTakes, no replies to takes in
// flight will come. sameKeepers reports whether the nodes that had the table of a key in the last term still have it.
func (h *holder) present(dropTakes bool, sameKeepers func(Key) bool) {
	termID := h.cluster.TermID()
	h.closedNS = 0
	h.presenting = 0
	h.recheckDue = true
	h.counts.Terms++
	for _, l := range h.leases.list {
		if l.retakeNS() != 0 {
			h.push(l, true)
		}
		l.recall = nil
		l.recallPending = false
		l.unanswered = false
		unanswered := l.queued || l.inFlight || l.presenting || l.sendComplete || l.askedMS != 0
		if !unanswered && l.former == nil && l.share == nil && sameKeepers(l.key) {
			l.account.TermID = termID // what they have confirmed stays confirmed
			continue
		}
		l.account.EnterTerm(termID)
		h.disclaimOpenTake(l)
		if dropTakes {
			l.inFlight, l.take = false, nil
		}
		if unanswered { // the table may have a grant that has not arrived
			h.push(l, l.askedMS != 0)
		}
		for _, former := range l.former.all() {
			former.EnterTerm(termID)
			l.former.due = len(l.former.accounts)
		}
		l.presenting = l.account.Row() != (core.Row{}) || l.former.next() != nil
		if l.presenting {
			h.presenting++
			l.sendComplete = true
			h.push(l, false)
		}
	}
}

// disclaimOpenTake returns the tokens that an owner of the last term may have granted, because its reply no longer
// counts. The new authority may not know of that grant. It would get it from an old copy after this incarnation has
// ended, when nobody can return it.
func (h *holder) disclaimOpenTake(l *lease) {
	t := l.take
	if t == nil || t.most == 0 || t.from != l.account.Self {
		return
	}
	l.account.Disclaim(t.most)
	t.most = 0
	h.journal.leaseChanged(l, true)
}

// presented notes that the authority of this term knows the lease.
func (h *holder) presented(l *lease) {
	if l.presenting {
		l.presenting = false
		h.presenting--
	}
}
