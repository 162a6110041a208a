package lease

import (
	"slices"
	"time"

	"sluice/limiter/core"
)

// In the available mode, a tenant below its quota is served whatever fails. While no authority answers for a
// key, a node spends its own share of the limit in addition to the tokens that it holds: the limit divided by
// the number of nodes that it knows. No window has more of these uses than the share, so all nodes together
// spend at most the limit once more.
//
// Of that share, the node spends only its part of what can be free: what the authority last called free, what
// has come back since if the uses were spread evenly, and a margin, because requests are not spread evenly over
// the nodes. A key that was used up has no margin.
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

// OnOwnShare reports whether the node has had no authority for so long that it may spend only its own share.
func (n *Node) OnOwnShare() bool { return n.onOwnShare }

// fallBack switches to the own share at the fence, in the available mode.
func (n *Node) fallBack(now Instant) {
	if n.o.Available && now.MonoNS >= n.FenceNS() {
		n.newIncarnation(now) // from now on, others may get what it held
		n.onOwnShare = true
	}
}

// unanswered answers a local bucket in place of an authority: from the node's own share, or with a when that
// has nothing left.
func (n *Node) unanswered(now Instant, h *lease, a Answer) {
	if lack := h.bucket.Wanted(); n.o.Available {
		if lack > 0 {
			a.Granted += n.lend(now, h, max(lack, h.stock()))
		}
		if a.Granted >= lack {
			a.Outcome, a.Pool, a.Reset = Served, h.pool, h.resetAfter(now)
		}
	}
	h.answer(now, a)
}

// lend takes up to want tokens of the node's own share.
func (n *Node) lend(now Instant, h *lease, want int64) int64 {
	if h.share == nil {
		h.share = &share{spent: &n.counts.Lent}
	}
	s, limit := h.share, h.limit()
	l := limit.core(now)
	l.Tokens = n.ownShare(limit.Tokens)
	s.Expire(limit.Stamp(now), l)
	spent := h.takeOverdraft(now)
	s.Log.Add(limit.Stamp(now)+1, uint32(spent), core.MaxRuns)
	s.lent += spent
	want = max(0, min(want, s.Pool(l), n.partOfFree(now, h)-s.lent))
	s.Held, s.lent = s.Held+want, s.lent+want
	h.holder.AddUngranted(want)
	return want
}

// partOfFree is this node's part of the tokens of a key that can have been free since an authority last answered.
func (n *Node) partOfFree(now Instant, h *lease) int64 {
	limit, since := h.limit(), time.Duration(now.MonoNS-h.heardNS)
	if since >= limit.duration(limit.core(now).Span) || !h.served && now.MonoNS-max(n.contactNS, n.startNS) > int64(FenceAfter) {
		return limit.Tokens // nothing is known of this window, and no authority is about to say it
	}
	free := h.pool + int64(float64(limit.Tokens)*float64(since)/float64(limit.Window))
	if !h.exhausted {
		free += limit.Tokens / marginPart
	}
	nodes := int64(max(len(n.knownNodes()), n.o.Nodes))
	if !n.o.Alone {
		nodes = max(nodes/2+1, int64(len(n.nodesInTouch(now)))) // these get the requests of those that have died
	}
	return (free + nodes - 1) / nodes
}

// ownShare is this node's share of a limit. When a limit has fewer tokens than the cluster has nodes, the
// first nodes have one token each.
func (n *Node) ownShare(tokens int64) int64 {
	names := n.knownNodes()
	if size := int64(max(len(names), n.o.Nodes)); tokens >= size {
		return tokens / size
	}
	if int64(slices.Index(names, nodeOf(n.o.Self))) < tokens {
		return 1
	}
	return 0
}

// knownNodes returns the nodes that exist, or existed recently.
func (n *Node) knownNodes() []uint32 {
	names := append(n.memberNodes(), n.remainingVoters(n.term.Voters)...)
	for _, s := range n.redis.alive {
		if n.o.Alone && s.AgeMS < time.Minute.Milliseconds() {
			names = append(names, nodeOf(s.Incarnation))
		}
	}
	names = append(names, nodeOf(n.o.Self))
	slices.Sort(names)
	return slices.Compact(names)
}

// spend records uses of the key, first as uses of the share's tokens. s may be nil.
func (s *share) spend(at core.Stamp, n int64) {
	if s == nil || s.Held == 0 || n == 0 {
		return
	}
	own := min(n, s.Held)
	s.Settle(at, own, core.MaxRuns)
	*s.spent += own
}

// repay records that tokens of a key go back to its authority, which answers again: first those of the share.
// The share's tokens that are not among them are reserved by requests, and count as used.
func (h *lease) repay(now Instant, back int64) {
	if s := h.share; s != nil {
		s.Return(min(back, s.Held))
		s.spend(h.limit().Stamp(now)+1, s.Held)
	}
}
