package lease

import (
	"slices"

	"sluice/limiter/core"
)

// In the available mode, a tenant below its quota is served whatever fails. While no authority answers for a
// key, a node spends its own share of the limit in addition to the tokens that it holds: the limit divided by
// the number of nodes that it knows. No window has more of these uses than the share, so all nodes together
// spend at most the limit once more.
//
// Of that share, the node spends only its part of what can be free: what the authority last called free, what
// has come back since if the uses were spread evenly, and a margin, because requests are not spread evenly over
// the nodes. A key that was used up has no margin. A process that no authority has told of a key starts from its copy
// of the allocation table. Without one, it knows nothing, and shows clients only what it may still spend itself.
//
// A window of seconds passes several times before another owner has taken over, and its requests do not wait for that.
// So a node that has a majority in touch may spend the whole of such a limit, until its fence.
//
// Tokens of the share are like others: the node's row says that they were granted. So the next authority
// treats them as tokens that it had forgotten, counts those that were used, and gets the others back. It
// grants nothing before the sum fits the limit again.

// share is the account of the node's own share of a key: Held is the local tokens, and Log the uses within a
// window.
type share struct {
	core.Account
	spent *int64 // Counts.Lent
	lent  int64  // since an authority last answered
}

// marginPart is the part of a limit that all nodes together may spend beyond what can be free.
const marginPart = 6

// answerFromShare completes a response with tokens of the node's own share, or says that the key is used up. It reports
// whether that decides the waiting requests.
func (h *holder) answerFromShare(now Instant, l *lease, a *Response, lack int64) bool {
	if lack > 0 {
		free, known := h.freeInCopy(now, l)
		if known && free == 0 {
			l.pool, l.exhausted = 0, true
			a.Outcome = Exhausted
			return true
		}
		if known && !l.served {
			l.pool, l.served = free, true
		}
		a.Granted += h.lend(now, l, max(lack, h.pacedStock(l)))
	}
	if a.Granted < lack {
		return false
	}
	a.Outcome, a.Reset = Served, l.resetAfter(now)
	a.Pool, a.Free = l.pool, l.shownFree(l.pool)
	if s := l.share; s != nil && l.served {
		lentInWindow := min(s.lent, s.Held+s.Log.Used())
		a.Free = l.shownFree(max(0, l.pool-lentInWindow))
	} else if s != nil {
		a.Free = h.lendable(now, l)
	}
	return true
}

// freeInCopy returns how many tokens of a key are unused by this node's table. A table that the node no longer keeps
// up to date can only tell that none are.
func (n *Node) freeInCopy(now Instant, l *lease) (free int64, known bool) {
	t := n.tables.get(l.key)
	if t == nil || t.limit().Window != l.limit().Window || l.bucket.Reusable() {
		return 0, false
	}
	t.Expire(t.at(now))
	free = max(0, l.limit().Tokens-max(l.limit().Spent, t.Log.Used()))
	var voters []Member // not the members: a node that is cut off is the only one, and would seem to keep all copies
	for _, node := range n.remainingVoters(n.term.Voters) {
		voters = append(voters, Member(node)<<32)
	}
	owner, replica := place(voters, l.key)
	self := nodeOf(n.o.Self)
	return free, free == 0 || nodeOf(owner) == self || nodeOf(replica) == self || n.currentTable(l.key) != nil
}

// pacedStock is the stock of a key while no authority answers: what its requests will use soon, and no more.
func (h *holder) pacedStock(l *lease) int64 {
	limit := l.limit()
	if l.bucket.Reusable() {
		return limit.Tokens
	}
	return min(l.pace.recent(), max(limit.Tokens/pacedPart, h.usesPerRefill(limit)))
}

// lend takes up to want tokens of the node's own share.
func (h *holder) lend(now Instant, l *lease, want int64) int64 {
	if l.share == nil {
		l.share = &share{spent: &h.counts.Lent}
	}
	s := l.share
	tick, limit := l.at(now)
	s.Expire(tick, limit)
	spent := l.takeOverdraft(now)
	s.Log.Add(tick+1, uint32(spent), core.MaxRuns)
	s.lent += spent
	want = min(want, h.lendable(now, l))
	s.Held, s.lent = s.Held+want, s.lent+want
	l.account.AddUngranted(want)
	return want
}

// lendable is how many more tokens the node may take of a share that it has begun.
func (h *holder) lendable(now Instant, l *lease) int64 {
	tokens := max(0, l.limit().Tokens-l.limit().Spent)
	if h.bridgesTakeover(now, l) {
		return max(0, l.share.Pool(core.Limit{Tokens: tokens}))
	}
	left := l.share.Pool(core.Limit{Tokens: h.ownShare(tokens)})
	if !l.bucket.Reusable() { // all of a burst is leased however little is used, so its free part says nothing
		left = min(left, h.partOfFree(now, l)-l.share.lent)
	}
	return max(0, left)
}

// bridgesTakeover reports whether the node's share of a key is the whole limit, because the window is short, and a
// majority is about to replace the authority.
func (h *holder) bridgesTakeover(now Instant, l *lease) bool {
	if h.o.Alone || h.onOwnShare || l.bucket.Reusable() || l.limit().Window >= FenceAfter {
		return false
	}
	return isQuorum(len(h.cluster.nodesInTouch(now)), max(len(h.cluster.knownNodes()), h.o.Nodes), false)
}

// partOfFree is this node's part of the tokens of a key that can have been free since an authority last answered.
func (h *holder) partOfFree(now Instant, l *lease) int64 {
	limit := l.limit()
	since := now.since(l.heardNS)
	windowPassed := since >= limit.duration(limit.core(now).Span)
	neverServed := !l.served && now.since(max(h.contactNS, h.cluster.startedNS())) > FenceAfter
	// A node that has only Redis learns of the others from there. Until then, its own share would be the whole limit.
	knowsOthers := !h.o.Alone || h.reached
	if windowPassed || (neverServed && knowsOthers) {
		return limit.Tokens // nothing is known of this window, and no authority is about to say it
	}
	free := l.pool + int64(float64(limit.Tokens)*float64(since)/float64(limit.Window))
	if !l.exhausted {
		free += limit.Tokens / marginPart
	}
	nodes := int64(max(len(h.cluster.knownNodes()), h.o.Nodes))
	if !h.o.Alone {
		// These get the requests of those that have died.
		nodes = max(nodes/2+1, int64(len(h.cluster.nodesInTouch(now))))
	}
	return (free + nodes - 1) / nodes
}

// ownShare is this node's share of a limit. When a limit has fewer tokens than the cluster has nodes, the
// first nodes have one token each.
func (h *holder) ownShare(tokens int64) int64 {
	names := h.cluster.knownNodes()
	if size := int64(max(len(names), h.o.Nodes)); tokens >= size {
		return tokens / size
	}
	if int64(slices.Index(names, nodeOf(h.o.Self))) < tokens {
		return 1
	}
	return 0
}

// endShare gives back the tokens of the share, because an authority has answered.
func (h *holder) endShare(now Instant, l *lease) {
	if l.share.held() > 0 {
		h.giveBack(l, l.share.Held)
		l.spendReservedShare(now)
		h.push(l, false)
	}
}

// held is the number of local tokens that are from the share. s may be nil.
func (s *share) held() int64 {
	if s == nil {
		return 0
	}
	return s.Held
}

// spend records uses of the key, first as uses of the share's tokens. s may be nil.
func (s *share) spend(at core.Stamp, n int64) {
	if own := min(n, s.held()); own > 0 {
		s.Use(at, own, core.MaxRuns)
		*s.spent += own
	}
}

// repay records that tokens of the key go back, first those of the share, and returns their number. s may be nil.
func (s *share) repay(back int64) int64 {
	own := min(back, s.held())
	if own > 0 {
		s.Return(own)
	}
	return own
}

// spendReservedShare counts the share's tokens as used that could not go back, because requests have reserved them.
func (l *lease) spendReservedShare(now Instant) {
	l.share.spend(l.limit().Stamp(now)+1, l.share.held())
}
