package lease

import (
	"math"
	"slices"
	"time"

	"sluice/limiter/core"
)

// The safety of the limits depends on these times. They are measured on clocks that nobody steps.
const (
	// FenceAfter is how long an incarnation may spend without contact to its authority, or to a majority.
	FenceAfter = 10 * time.Second
	// ReclaimAfter is how long an incarnation must have been silent before its tokens are reclaimed:
	// FenceAfter, and 15 s for clocks that drift and for a machine that notices late.
	ReclaimAfter = FenceAfter + 15*time.Second
	// HoldDown is the least time that a new authority waits before it grants.
	HoldDown = 3 * time.Second
	// FenceDown is how long it waits for incarnations that have not presented their tokens.
	FenceDown = FenceAfter + 2*time.Second
	// QuorumFor is how long a sign of life of a voter counts.
	QuorumFor = 2 * time.Second

	beatEvery = 500 * time.Millisecond
)

// Options describe a Node.
type Options struct {
	// Self is the node's incarnation. The high 32 bits stay the same over restarts; no earlier incarnation of
	// the node had the low ones.
	Self core.Incarnation
	// Redis says that Redis may be the authority.
	Redis bool
	// Alone says that the node knows other nodes only through Redis.
	Alone bool
	// Nodes is the number of nodes in the cluster. A node that has just started does not know what the others
	// agreed on. So it keeps no allocation tables, and does not count for a majority, before it is in touch
	// with more than half of them. 0: the nodes that it sees.
	Nodes int
	// Available prefers admitting to refusing. The unreported tokens of a dead incarnation count as unused,
	// any half of the cluster goes on, and a node spends its own share of each limit when no authority
	// answers: see own_share.go.
	Available bool
	// Nonce returns the low 32 bits of the node's next incarnation.
	Nonce func() uint32
}

// Node is the state machine. See the package documentation.
type Node struct {
	// Patience is how long a local bucket waits for an authority. It may be changed before the node is used.
	Patience time.Duration

	o            Options
	self         core.Incarnation
	incarnations uint32
	epoch        uint64

	leases     keyMap[*lease]
	cursor     int
	urgent     queue // leases that requests wait for
	later      queue // other leases with a take to send
	again      queue // leases that have recalled tokens, and will send another take
	resends    queue // leases whose take may have to be sent to its owner again
	presenting int   // leases that have yet to be presented in this epoch

	contactNS int64 // start of the last successful contact, from which the fence counts
	reached   bool
	closedNS  int64 // until when the authority is known to grant nothing

	redis  redisLink
	counts Counts

	// Of the available mode: see own_share.go.
	onOwnShare bool           // the local tokens are from the node's own share, without a fence
	waiting    []waitingLease // local buckets that wait for an answer, oldest first

	// Of the cluster: see term.go and voters.go.
	members       []Member
	left          []uint32 // nodes that have left
	peers         map[Member]*peer
	joinedNS      map[Member]int64
	heard         map[core.Incarnation]int64 // when an incarnation last gave a sign of life
	partitionedNS map[core.Incarnation]int64 // when an incarnation last gave one to Redis only: see partitioned.go
	term          Term
	mayVote       bool
	startNS, pingNS, reconfiguredNS, epochNS,
	grantsFrom, grantsFromAsOf, quorateNS, redisLostNS, redisBackNS, aheadNS int64
	grantsFromEpoch uint64
	out             []Envelope
	lastPing        [2]bool // Presented and Transferred of the last ping

	// Of the successor of an upgrade: see state.go.
	importedState bool     // the predecessor had sent all that it knew
	expected      []Member // members that the predecessor knew and this process has not met yet
	expectNS      int64    // they count as members until then

	// Of an owner: see owner.go.
	tables        keyMap[*keyTable]
	collectAt     int
	overadmission [2]float64 // of this round of collectGarbage and of the last one: see Overadmission
	takesInFlight queue      // leases with a take in flight to an owner, oldest first

	// Of state transfer: see transfer.go and copies.go.
	transferAt         int // index of the next allocation table to look at
	transfers          map[Member]*transfer
	orphanRows         []orphanRow
	orphanRowsInFlight int    // those in flight to Redis
	copyQueue          queue  // leases whose copies may be behind
	uncopiedNS         int64  // when Redis was last told something that no copy has
	completeEpoch      uint64 // the epoch in which all nodes have sent all that they know
	witnessedEpoch     uint64 // the same, if all of them used witnesses in it
	losses             []loss // within the longest window
	lossesSent         uint64 // the epoch whose owners get them, or have them
	copiesLeft         int    // allocation tables that a leaving node has yet to copy to others: see Depart
}

// Counts are events since the Node was made.
type Counts struct {
	Takes, Reports       uint64 // takes that wanted tokens, and others
	Lives                uint64 // how often the node fenced itself
	Epochs, Claims       uint64
	Reclaimed, Recalls   uint64
	RedisFails, RedisOKs uint64
	Granted, GivenBack   int64 // tokens that authorities granted, and those of them that went back unused
	Lent                 int64 // tokens spent of the node's own share
}

// NewNode returns a Node that holds nothing and has no contact yet.
func NewNode(o Options) *Node {
	patience := patienceStrict
	if o.Available {
		patience = patienceAvailable
	}
	return &Node{
		o: o, self: o.Self, peers: map[Member]*peer{}, joinedNS: map[Member]int64{}, Patience: patience,
		heard: map[core.Incarnation]int64{}, partitionedNS: map[core.Incarnation]int64{}, onOwnShare: o.Available,
	}
}

// Self is the node's present incarnation.
func (n *Node) Self() core.Incarnation { return n.self }

// Incarnations rises when the node must no longer spend what it held. Tokens that were put into a local
// bucket before that are void, and go back by Withdraw.
func (n *Node) Incarnations() uint32 { return n.incarnations }

// FenceNS is the moment, on the clock of Instant.MonoNS, from which the node may not spend.
func (n *Node) FenceNS() int64 {
	if n.onOwnShare {
		return math.MaxInt64
	}
	if !n.reached {
		return 0
	}
	return n.contactNS + int64(FenceAfter)
}

// Epoch is the epoch of the authority; 0 while none is known.
func (n *Node) Epoch() uint64 { return n.epoch }

// Authority names who keeps the allocation tables: redis, home (their owners), or none.
func (n *Node) Authority() string {
	switch {
	case n.ownersRule():
		return "home"
	case n.epoch != 0 && n.o.Redis:
		return "redis"
	}
	return "none"
}

// Tables is the number of keys whose allocation table, or a copy of it, is at this node.
func (n *Node) Tables() int { return len(n.tables.list) }

// Counts returns the counters.
func (n *Node) Counts() Counts { return n.counts }

// Leases is the number of keys that the node has a lease of.
func (n *Node) Leases() int { return len(n.leases.list) }

// Ready reports whether there is an authority that grants.
func (n *Node) Ready(now Instant) bool {
	refuses, _ := n.refuses(now)
	return n.reached && !n.onOwnShare && now.MonoNS < n.FenceNS() && !refuses
}

// Joined reports whether the cluster counts on the node, so that another node may leave: it has a vote, and
// it is an owner if owners keep the allocation tables.
func (n *Node) Joined() bool {
	if n.o.Alone {
		return true
	}
	return n.mayVote && slices.Contains(n.term.Voters, nodeOf(n.o.Self)) &&
		(!n.ownersRule() || slices.Contains(n.term.Owners, n.o.Self))
}

// Ask says that a local bucket lacks tokens, or soon will. p stays the key's local bucket until its Release
// has returned true.
func (n *Node) Ask(now Instant, k Key, p LocalBucket) {
	n.fallBack(now) // after a pause, requests come before the next tick
	h := n.leases.get(k)
	if h == nil {
		h = &lease{key: k, bucket: p, holder: core.Holder{Self: n.self, Epoch: n.epoch}, heardNS: now.MonoNS}
		n.leases.add(h)
	}
	h.bucket = p // the lease may have been idle
	if h.sync(now); h.bucket.Wanted() == core.ReportOnly && !h.lowered && !h.overdrawn() {
		h.answer(now, Answer{Outcome: Enough}) // tokens have come in the meantime
		return
	}
	// In the strict mode, a bucket that does not lack tokens yet gets no refusal, because it would then
	// refuse requests.
	refuse, a := n.refuses(now)
	if refuse && !n.answersSoon(now) && (h.bucket.Wanted() > 0 || n.o.Available && h.bucket.Wanted() == 0) {
		n.unanswered(now, h, a)
		return
	}
	if h.recall.dueNS() == 0 {
		n.push(h, true)
	}
	if n.await(now, h); h.unanswered {
		n.unanswered(now, h, Answer{Outcome: Unavailable}) // earlier requests have waited without an answer
	}
}

// refuses reports whether asking makes no sense now, and the answer that says why.
func (n *Node) refuses(now Instant) (bool, Answer) {
	if now.MonoNS < n.closedNS {
		return true, Answer{Outcome: Closed, Wait: time.Duration(n.closedNS - now.MonoNS)}
	}
	if n.ownersRule() {
		if wait := n.grantsFromNS(now) - now.MonoNS; wait > 0 {
			return true, Answer{Outcome: Closed, Wait: time.Duration(wait)}
		}
		return false, Answer{}
	}
	if n.epoch == 0 && n.o.Redis && !n.redis.down && (n.o.Alone || n.counts.RedisOKs == 0) {
		return false, Answer{} // Redis has not answered yet; a process that has just started waits for it
	}
	if n.epoch == 0 || n.o.Redis && n.redis.down {
		return true, Answer{Outcome: Unavailable, Wait: max(time.Second, time.Duration(n.redis.retryNS-now.MonoNS))}
	}
	return false, Answer{}
}

// push queues a lease once. Urgent ones are taken first.
func (n *Node) push(h *lease, urgent bool) {
	if h.inFlight || h.queued && (h.urgent || !urgent) {
		h.urgent = h.urgent || urgent
		return
	}
	h.queued, h.urgent = true, urgent
	if urgent {
		n.urgent.push(h)
	} else {
		n.later.push(h)
	}
}

// pop returns the next lease that has a take to send, or nil.
func (n *Node) pop() *lease {
	for {
		h := n.urgent.pop()
		if h == nil {
			h = n.later.pop()
		}
		if h == nil {
			return nil
		}
		if !h.queued || h.inFlight {
			continue // it was in both queues
		}
		h.queued, h.urgent = false, false
		return h
	}
}

// Tick does what is due without input. Call it every 20 to 50 ms.
func (n *Node) Tick(now Instant) {
	n.fallBack(now)
	n.answerOverdue(now)
	n.askWaiting(now)
	if !n.o.Alone {
		n.ping(now)
		n.reconfigure(now)
		n.touch(now)
		if n.ownersRule() {
			n.grantsFromNS(now) // the hold-down begins with the epoch, not with the first take
		}
		n.resendTakes(now)
		n.sendTransfers(now)
		n.resendCopies(now)
		if n.copiesLeft > 0 {
			n.handOnCopies(now)
		}
		n.collectGarbage(now)
	}
	ready := n.Ready(now)
	for range min(len(n.leases.list), 64+len(n.leases.list)/128) {
		if n.cursor++; n.cursor >= len(n.leases.list) {
			n.cursor = 0
		}
		if len(n.leases.list) == 0 {
			break
		}
		h := n.leases.list[n.cursor]
		if h.queued || h.inFlight {
			continue
		}
		h.sync(now)
		if c := h.recall; c != nil && c.over(now) {
			h.recall = nil
		}
		switch {
		case h.finished(now) && h.bucket.Release():
			n.leases.drop(n.cursor)
		case h.mayIdle(now) && h.bucket.Release():
			h.bucket = (*idleBucket)(h)
		case ready && n.due(now, h):
			n.push(h, false)
		}
	}
}

// touch notes when the owners, and a majority, were last in touch. What an owner has granted may be spent
// only while the owner hears of this node.
func (n *Node) touch(now Instant) {
	if !n.ownersRule() {
		return
	}
	at := n.followedNS(now)
	for _, m := range n.term.Owners {
		if m == n.o.Self {
			continue
		}
		p := n.peers[m]
		if p == nil {
			return
		}
		at = min(at, p.echoNS)
	}
	if at > n.contactNS && at > 0 {
		n.contact(now, at)
	}
}

// contact notes that the authority has answered something that was sent at sentNS.
func (n *Node) contact(now Instant, sentNS int64) {
	if n.reached && now.MonoNS >= n.FenceNS() {
		n.newIncarnation(now)
	}
	n.contactNS, n.reached, n.onOwnShare = max(n.contactNS, sentNS), true, false
}

// newIncarnation makes the node another incarnation, because what it held may have been reclaimed. The last
// takes of the old incarnation give everything back, in case it was not.
func (n *Node) newIncarnation(now Instant) {
	n.incarnations++
	n.counts.Lives++
	n.self = n.self&^0xffffffff | core.Incarnation(n.o.Nonce())
	for _, h := range n.leases.list {
		n.endHolder(now, h)
	}
}

// endHolder gives a lease the holder of the present incarnation. The former holder gives back the local
// tokens. What requests have reserved counts as used.
func (n *Node) endHolder(now Instant, h *lease) {
	if h.holder.Row() != (core.Row{}) {
		now = h.sync(now)
		h.repay(now, n.giveBack(h, 1<<62))
		old := h.holder
		if held := old.Row().Held(); held > 0 {
			old.Use(h.limit().Stamp(now)+1, held, core.MaxRuns)
			h.ensureFormer().debt += held
		}
		old.End()
		p := h.ensureFormer()
		p.holders, p.due = append(p.holders, &old), p.due+1
		n.push(h, false)
	}
	h.holder, h.sendComplete = core.Holder{Self: n.self, Epoch: n.epoch}, false
}

// enter begins a new epoch.
func (n *Node) enter(now Instant, epoch uint64) {
	n.epoch = epoch
	n.counts.Epochs++
	n.closedNS = 0
	n.presenting = 0
	n.epochNS = now.MonoNS
	n.restartTransfer()
	for _, h := range n.leases.list {
		if h.recall.dueNS() != 0 {
			n.push(h, true)
		}
		h.recall, h.recallPending, h.unanswered = nil, false, false
		h.holder.EnterEpoch(epoch)
		if n.term.By == ByOwners {
			h.inFlight, h.request = false, nil // a reply would be of an older epoch
		}
		if h.askedMS != 0 {
			n.push(h, true)
		}
		if h.former != nil {
			for _, p := range h.former.holders {
				p.EnterEpoch(epoch)
			}
			h.former.due = len(h.former.holders)
		}
		if h.presenting = h.holder.Row() != (core.Row{}) || h.former.next() != nil; h.presenting {
			n.presenting++
			h.sendComplete = true
			n.push(h, false)
		}
	}
}

// answered processes the reply to the take of a lease.
func (n *Node) answered(now Instant, h *lease, r core.Reply, wanted int64) {
	h.inFlight, h.unanswered, h.request = false, false, nil
	if p := h.former.next(); p != nil && r.Epoch == n.epoch && r.To == p.Self {
		if p.ApplyEnded(r) {
			h.former.due--
		}
		n.push(h, true)
		return
	}
	if r.To != h.holder.Self || r.Verdict != core.OtherEpoch && r.Epoch != n.epoch {
		n.push(h, true) // the reply is to an earlier incarnation or epoch
		return
	}
	switch r.Verdict {
	case core.OtherEpoch:
		if r.Epoch > n.epoch {
			n.enter(now, r.Epoch)
		}
		n.push(h, true)
		return
	case core.Unknown:
		h.sendComplete = true
		n.push(h, true)
		return
	case core.Reclaimed:
		n.counts.Reclaimed++
		n.newIncarnation(now)
		n.presented(h)
		n.push(h, true)
		return
	}
	h.sendComplete = false
	n.presented(h)
	if r.Verdict == core.Closed && r.Wait == 0 {
		h.holder.Apply(r)
		n.push(h, true) // waiting requests go on waiting
		return
	}
	if r.Verdict == core.Served && r.Granted < h.holder.Row().Granted {
		h.holder.Apply(r)
		n.push(h, true) // it did not know yet what the node took of its own share
		return
	}
	n.apply(now, h, r, wanted)
	if h.recallPending {
		n.answerRecall(now, h)
	}
	if r.Verdict == core.Served && h.bucket.Wanted() > 0 && h.urgent {
		n.push(h, true) // more requests wait now
	}
}

// presented notes that the authority of this epoch knows the lease.
func (n *Node) presented(h *lease) {
	if h.presenting {
		h.presenting = false
		n.presenting--
	}
}

// Leave gives back everything that is not reserved, because the node is about to stop.
func (n *Node) Leave(now Instant) {
	for _, h := range n.leases.list {
		h.sync(now)
		if n.giveBack(h, 1<<62) > 0 || h.holder.Unreported() > 0 || h.overdrawn() {
			n.push(h, false)
		}
	}
}

// Settled reports whether the authority and the copies know all that Leave had to say, or the authority does
// not answer.
func (n *Node) Settled() bool {
	if !n.ownersRule() && slices.ContainsFunc(n.copyQueue.items[n.copyQueue.head:], func(h *lease) bool { return h.uncopied.to != [2]Member{} }) {
		return false
	}
	if n.redis.down && !n.ownersRule() {
		return true
	}
	for _, h := range n.takesInFlight.items[n.takesInFlight.head:] {
		if h.inFlight {
			return false
		}
	}
	return !n.redis.inFlight && n.urgent.empty() && n.later.empty() && n.copiesLeft == 0
}
