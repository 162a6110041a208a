package lease

import (
	"time"
)

// Leases are refilled in the background. A take reports the uses and asks for as many new tokens. Most takes can wait,
// and go out together in a batch: one message for each owner, or one call of Redis. So the number of messages depends
// on time and nodes, not on requests.

const (
	batchEvery = 2 * gossipEvery
	// Uses stay unreported for at most a 16th of the window, within these bounds.
	reportMin = time.Second
	reportMax = 5 * time.Minute

	restockAfter = 5 * time.Second  // how long a lease without requests goes without its stock
	renewAfter   = 30 * time.Minute // how long a node that holds tokens stays silent; Redis forgets it much later
	forgetAfter  = 3 * time.Minute  // beyond the window: when a lease without tokens and uses is dropped
)

// Used says that requests have spent local tokens of a key. Call it before the Tick that follows the first use after
// LocalBucket.TakeUses, and at once when Response.RefillAfter tokens are spent.
func (h *holder) Used(now Instant, k Key) {
	l := h.leases.get(k)
	if l == nil {
		return
	}
	l.sync(now)
	l.refill = true
	h.journal.leaseUsed(l)
	h.tallies.changed(l.tally)
	if h.leaving {
		h.returnAll(now, l) // the process may be killed at any moment
	}
	if h.reportMayWait(now, l) {
		h.collectReport(now, l)
		return
	}
	h.schedule(now, l)
}

// schedule queues the take that a lease needs because of its uses: at once, in the next batch, or not yet.
func (h *holder) schedule(now Instant, l *lease) {
	unreported := l.account.Unreported()
	if unreported == 0 || l.queued || l.inFlight || l.bucket.Reusable() {
		return
	}
	stock := h.stock(now, l)
	if stock < 2 {
		// Each request asks. One costly request may be more than 1 % of a quota, and so are the single tokens of a few
		// nodes that die together if the quota is small.
		limit := l.limit()
		matters := limit.Tokens < smallQuota || unreported >= limit.Tokens/standingPart
		if matters && limit.Window >= time.Minute {
			h.push(l, false)
		} else {
			h.addToBatch(l)
		}
		return
	}
	step := h.step(l, stock)
	missing := stock - l.bucket.Tokens()
	switch {
	case unreported >= step || missing > max(step, stock/2):
		l.refill = true // Used may not have been called yet for these uses
		h.push(l, false)
	case 4*max(unreported, missing) >= 3*step:
		h.addToBatch(l)
	}
}

// addToBatch queues a take for the next batch, unless the lease sends one before.
func (h *holder) addToBatch(l *lease) {
	if !l.batched {
		l.batched = true
		h.batch = append(h.batch, l)
	}
}

// sendBatch queues the takes of the batch, if that is due.
func (h *holder) sendBatch(now Instant) {
	if h.batchNS == 0 { // nodes that start together should not ask together
		h.batchNS = now.MonoNS - int64(uint32(h.o.Self)*0x9e3779b9)%int64(batchEvery)
	}
	if now.since(h.batchNS) < batchEvery || !h.Ready(now) {
		return
	}
	h.batchNS = now.MonoNS
	h.tallies.gossipAfterReplies(now)
	for _, l := range h.batch {
		if l.batched {
			l.batched = false
			h.push(l, false)
		}
	}
	clear(h.batch)
	h.batch = h.batch[:0]
}

// returnSurplus gives back what the node holds beyond its stock.
func (h *holder) returnSurplus(now Instant, l *lease) {
	if h.giveBack(l, h.surplus(now, l)) > 0 {
		l.refill = false
		l.showFree(now)
		h.push(l, false)
	}
}

// sweepPerTick is how many of so many entries a tick looks at: all of them within 512 ticks.
func sweepPerTick(entries int) int { return min(entries, 8+entries/512) }

// sweep looks at a few leases. It drops those that are finished, frees the local buckets of idle ones, and does what is
// due for the others.
func (h *holder) sweep(now Instant) {
	ready := h.Ready(now)
	if h.recheckDue && ready && !h.authority().answersSoon(now) { // until then, a bucket hears of no refusal
		h.recheckDue = false
		h.Recheck()
	}
	for range sweepPerTick(len(h.leases.list)) {
		h.sweptTo = (h.sweptTo + 1) % len(h.leases.list)
		l := h.leases.list[h.sweptTo]
		if l.queued || l.inFlight || l.batched {
			continue
		}
		l.sync(now)
		if l.recall != nil && l.recall.over(now) {
			l.recall = nil
		}
		switch {
		case l.finished(now) && l.bucket.Release():
			h.firstSeq = max(h.firstSeq, l.account.SeqAfter())
			h.tallies.detach(l)
			h.leases.drop(h.sweptTo)
		case l.mayIdle(now) && l.bucket.Release():
			l.bucket = (*idleBucket)(l)
		case ready:
			h.maintain(now, l)
		}
	}
}

// maintain does what a lease needs although no request has come.
func (h *holder) maintain(now Instant, l *lease) {
	if l.share.held() > 0 || l.overdrawn() {
		h.push(l, false) // tokens of the share go back when the authority has answered
		return
	}
	h.returnSurplus(now, l)
	h.schedule(now, l)
	if l.account.Unreported() > 0 {
		h.tallies.repeat(l.tally)
	}
	silent := now.since(l.heardNS)
	reportDue := l.account.Unreported() > 0 && silent > min(max(l.limit().Window/16, reportMin), reportMax)
	renewalDue := l.account.Tokens() > 0 && (silent > renewAfter || h.tallies.outdated(now, l))
	if silent > restockAfter && h.lacksStock(now, l) {
		l.refill, renewalDue = true, true
	}
	if !l.queued && (reportDue || renewalDue) {
		h.addToBatch(l)
	}
}

// lacksStock reports whether a lease has less than half of its stock, as after a recall or the end of an incarnation.
func (h *holder) lacksStock(now Instant, l *lease) bool {
	if h.leaving || l.idle() || l.bucket.Reusable() {
		return false
	}
	stock := h.stock(now, l)
	return stock >= 2 && 2*l.account.Tokens() < stock
}

// finished reports whether neither the node nor the authority needs the lease any more.
func (l *lease) finished(now Instant) bool {
	window := l.limit().Window
	if l.limit().Fixed {
		window *= 2
	}
	return l.share == nil && len(l.former.all()) == 0 &&
		l.account.Tokens() == 0 && l.account.Unreported() == 0 && l.account.Used() == 0 &&
		now.since(l.heardNS) > window+forgetAfter
}
