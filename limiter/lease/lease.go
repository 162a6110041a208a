package lease

import (
	"time"

	"sluice/limiter/core"
)

// lease is what the node has of one key: the local bucket, and how many tokens were granted, used and given
// back.
type lease struct {
	key    Key
	bucket LocalBucket
	limitHandle
	holder core.Holder

	queued        bool
	urgent        bool   // in the queue of leases that requests wait for
	inFlight      bool   // a take is under way
	unanswered    bool   // the owner did not answer the last take
	sendComplete  bool   // the next take carries the whole log
	presenting    bool   // counted in Node.presenting
	lowered       bool   // the limit is lower now: tokens of the former limit go back with the next take
	recallPending bool   // other nodes have asked for tokens while a take was in flight
	served        bool   // an authority that grants has answered once
	exhausted     bool   // it had less than was wanted, when it was last asked for tokens
	askedMS       uint32 // since when the local bucket waits for an answer, MonoNS in ms; 0: it does not wait
	pace          pace

	pool    int64 // of the authority, as last heard
	heardNS int64 // when an authority that grants last answered

	// There may be millions of leases, and few need any of these.
	former   *formerHolders
	request  *openTake   // the take in flight to an owner
	recall   *recall     // nil: none, or long ago
	uncopied *copyUpdate // what the copies of the allocation table may lack; nil: nothing
	share    *share      // nil: an authority has answered for a window or longer
}

// formerHolders is what remains of a node's earlier incarnations.
type formerHolders struct {
	// debt is the number of tokens that requests had reserved when an incarnation ended. The authority counts
	// them as used.
	debt int64
	// holders are those whose uses are still inside the window, oldest first. The present authority may not
	// know of the last due ones.
	holders []*core.Holder
	due     int
}

// ensureFormer returns h.former, and makes it if there is none.
func (h *lease) ensureFormer() *formerHolders {
	if h.former == nil {
		h.former = &formerHolders{}
	}
	return h.former
}

// next is the first holder that has yet to present itself, or nil.
func (h *formerHolders) next() *core.Holder {
	if h == nil || h.due == 0 {
		return nil
	}
	return h.holders[len(h.holders)-h.due]
}

// payDebt subtracts n tokens from the debt, and returns those that are left.
func (h *formerHolders) payDebt(n int64) int64 {
	if h == nil {
		return n
	}
	paid := min(h.debt, n)
	h.debt -= paid
	return n - paid
}

// openTake is a take that is in flight to an owner.
type openTake struct {
	core.Take
	sentNS  int64
	againNS int64 // when it is sent again, if requests wait for the reply; 0: not soon
}

// resendNS is when the take in flight is sent again; 0: there is none, or not soon.
func (h *lease) resendNS() int64 {
	if h.request == nil {
		return 0
	}
	return h.request.againNS
}

func (h *lease) name() Key { return h.key }

// sync moves uses from the local bucket into the holder. It returns the moment at which it did: now, or
// later.
func (h *lease) sync(now Instant) Instant {
	if limit := h.bucket.Limit(); limit != h.limit() {
		if was := h.limit(); was.Window != 0 && was.Tick() != limit.Tick() {
			h.holder.Rescale(was.Stamp(now), limit.Stamp(now), int64(was.Tick()), int64(limit.Tick()))
			if h.former != nil {
				for _, p := range h.former.holders {
					p.Rescale(was.Stamp(now), limit.Stamp(now), int64(was.Tick()), int64(limit.Tick()))
				}
			}
			if h.share != nil {
				h.share.Log.Rescale(was.Stamp(now), limit.Stamp(now), int64(was.Tick()), int64(limit.Tick()))
			}
		}
		if was := h.limit(); was.Window != 0 && (limit.Tokens < was.Tokens || limit.Window > was.Window) {
			h.lowered = true
		}
		h.setLimit(limit)
	}
	now = h.bucket.TakeUses(now, func(at core.Stamp, n int64) {
		n = h.former.payDebt(n)
		h.holder.Use(at, n, core.MaxRuns)
		h.share.spend(at, n)
		h.pace.add(now, n)
	})
	h.pace.add(now, 0)
	tick, l := h.limit().Stamp(now), h.limit().core(now)
	if s := h.share; s != nil {
		if s.Expire(tick, l); s.Held == 0 && s.Log.Used() == 0 {
			h.share = nil
		}
	}
	h.holder.Expire(tick, l)
	if p := h.former; p != nil {
		for len(p.holders) > p.due {
			if p.holders[0].Expire(tick, l); p.holders[0].Used() > 0 {
				break
			}
			p.holders = p.holders[1:]
		}
		if len(p.holders) == 0 && p.debt == 0 {
			h.former = nil
		}
	}
	return now
}

// nextTake makes the next take, and returns the moment that it describes: see sync.
func (n *Node) nextTake(now Instant, h *lease) (core.Take, Instant) {
	now = h.sync(now)
	tick := h.limit().Stamp(now)
	if h.lowered {
		h.lowered = false
		n.giveBack(h, 1<<62)
	}
	if p := h.former.next(); p != nil {
		p.Expire(tick, h.limit().core(now))
		n.counts.Reports++
		return p.FullTake(tick, core.ReportOnly), now
	}
	h.takeOverdraft(now)
	take := h.holder.Take
	if h.sendComplete {
		take = h.holder.FullTake
	}
	t := take(tick, h.bucket.Wanted())
	if t.Want == core.ReportOnly {
		n.counts.Reports++
	} else {
		n.counts.Takes++
		t.Most = max(1, h.stock())
	}
	return t, now
}

// giveBack returns up to most unspent tokens to the authority, with the next take, and returns their number.
func (n *Node) giveBack(h *lease, most int64) int64 {
	back := h.former.payDebt(h.bucket.Withdraw(most))
	h.holder.Return(back)
	granted := back
	if h.share != nil {
		granted -= min(back, h.share.Held) // no authority has granted those of the share
	}
	n.counts.GivenBack += granted
	return back
}

// apply processes a reply and passes on what it grants, unless the node is fenced. The reply may then have
// been on its way for long.
func (n *Node) apply(now Instant, h *lease, r core.Reply, wanted int64) {
	recalling := n.recall(now, h, r, wanted) // if so, the take is repeated without another Ask
	before := h.holder.Tokens()
	h.holder.Apply(r)
	granted := h.holder.Tokens() - before
	n.counts.Granted += granted
	// An authority that has tokens left has granted all that was wanted. It may look like less, because what the node
	// has taken of its own share in the meantime counts as a part of the grant.
	short := granted < wanted && r.Pool == 0
	if r.Verdict == core.Served {
		h.pool, h.heardNS, h.served = r.Pool, now.MonoNS, true
		h.exhausted = short || h.exhausted && wanted == core.ReportOnly
	}
	fenced := n.onOwnShare || now.MonoNS >= n.FenceNS()
	if fenced {
		h.holder.Return(granted) // nobody may spend them
		n.counts.GivenBack += granted
		granted = 0
	}
	a := Answer{
		Granted: granted, Pool: r.Pool, Reset: h.limit().duration(r.Reset),
		HeldElsewhere: len(r.Holders) > 0, Report: wanted == core.ReportOnly,
	}
	switch {
	case fenced:
		a.Outcome = Unavailable
	case r.Verdict == core.Closed && h.askedMS != 0 && n.ownersRule() && n.answersSoon(now):
		return // see askWaiting
	case r.Verdict == core.Closed:
		a.Outcome, a.Wait = Closed, h.limit().duration(r.Wait)
	case recalling:
		a.Outcome = Recalling
	case short:
		a.Outcome, a.Wait, a.Recall = Exhausted, h.limit().duration(r.Wait), h.recall.untilNext(now)
	}
	if a.Outcome >= Closed {
		n.unanswered(now, h, a)
		return
	}
	h.answer(now, a)
	if h.share != nil {
		h.share.lent = 0
	}
	if h.share != nil && h.share.Held > 0 {
		h.repay(now, n.giveBack(h, h.share.Held))
		n.push(h, false)
	}
}

// resetAfter is the time until a use of this node leaves the window; 0: there is none.
func (h *lease) resetAfter(now Instant) time.Duration {
	at, ok := h.holder.Oldest()
	if !ok {
		return 0
	}
	return h.limit().duration(h.limit().core(now).Wait(h.limit().Stamp(now), at))
}
