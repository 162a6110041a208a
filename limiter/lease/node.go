package lease

import (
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
	// HoldDown is how long a new authority waits before it grants, while a node is missing.
	HoldDown = 3 * time.Second
	// FenceDown is how long it waits for incarnations that have not presented their tokens.
	FenceDown = FenceAfter + 2*time.Second
	// QuorumFor is how long a sign of life of a voter counts.
	QuorumFor = 2 * time.Second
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
	// Saves says that the caller writes what Node.AppendUnsaved returns to a journal.
	Saves bool
	// Nonce returns the low 32 bits of the node's next incarnation.
	Nonce func() uint32
}

// Node passes each input to the state machine that it is for, and collects their messages.
// See the package documentation.
type Node struct {
	o *Options
	*view
	*holder
	redisClient *redisClient
	ownerClient *ownerClient
	departure   *departure
	journal     *journal
	owner       *owner
	proposer    proposer
	copier      *copier
	takeover    *takeover
	transfer    *transfer
	tables      *tables
	losses      *losses

	restoredNS int64 // when the node last began to read its copies from Redis; 0: it has not: see restore.go
	inherited  bool  // the predecessor of an upgrade had sent all that it knew: see state.go
}

// NewNode returns a Node that holds nothing and has no contact yet.
func NewNode(options Options) *Node {
	o, redis := &options, &redisState{}
	v := &view{redis: redis, membership: membership{o: o, incarnation: o.Self, heard: map[core.Incarnation]int64{}}}
	n := &Node{o: o, view: v, journal: &journal{o: o, cluster: v}}
	n.holder = &holder{
		o: o, cluster: v, authority: n.authority, freeInCopy: n.freeInCopy, journal: n.journal,
		tallies: tallies{cluster: v}, Patience: patienceStrict,
	}
	if o.Available {
		n.holder.Patience, n.holder.onOwnShare = patienceAvailable, true
	}

	n.tables = &tables{o: o, view: v, journal: n.journal}
	n.losses = &losses{o: o, view: v, partitionedNS: map[core.Incarnation]int64{}}
	n.transfer = &transfer{o: o, view: v, holder: n.holder, tables: n.tables, losses: n.losses}
	n.takeover = &takeover{o: o, view: v, transfer: n.transfer, losses: n.losses}
	n.proposer = proposer{o: o, view: v, takeover: n.takeover}
	n.departure = &departure{o: o, view: v, tables: n.tables, transfer: n.transfer}

	n.owner = &owner{o: o, view: v, tables: n.tables, takeover: n.takeover, losses: n.losses, transfer: n.transfer}
	n.owner.inquiries = inquiries{o: o, view: v, tables: n.tables, takeover: n.takeover, leases: &n.holder.leases}
	n.ownerClient = &ownerClient{
		o: o, view: v, holder: n.holder, owner: n.owner, takeover: n.takeover, departure: n.departure,
	}
	n.owner.replyHere = n.ownerClient.receiveReplies
	n.copier = &copier{o: o, view: v, tables: n.tables, leases: &n.holder.leases}
	n.redisClient = &redisClient{
		o: o, view: v, redis: redis,
		holder: n.holder, copier: n.copier, transfer: n.transfer, losses: n.losses, departure: n.departure,
	}
	return n
}

// Receive processes a message from another member. It checks whether the member may send it: only the owner
// of a key in this term grants its tokens.
func (n *Node) Receive(now Instant, from Member, m *Message) { n.receive(now, from, 0, m) }

// receive is Receive for a message that came through via, or directly when via is 0.
func (n *Node) receive(now Instant, from, via Member, m *Message) {
	p := n.peer(from)
	if p == nil {
		return
	}
	current, byOwners := m.TermID == n.termID, n.ownersRule()
	switch kind := m.Kind; {
	case kind == MsgTake && current && byOwners:
		n.owner.serve(now, from, m.Items)
	case kind == MsgCopy && current && byOwners:
		n.owner.storeCopies(now, from, m.Items)
	case kind == MsgGrant && current && byOwners:
		n.ownerClient.receiveReplies(now, from, m.Items)
	case kind == MsgInquiry && current && byOwners:
		n.owner.inquiries.answer(now, from, m.Items)
	case kind == MsgKnown && current && byOwners:
		n.owner.inquiries.receive(now, from, m.Items)
	case kind == MsgRecall:
		n.holder.recalled(now, m.Items, m.All)
	case kind == MsgTallies:
		n.holder.receiveTallies(now, p.incarnation, m.Tallies)

	case kind == MsgCopy && current:
		n.copier.store(now, from, m.Items)
		n.departure.passOnCopies(m.Items)
	case kind == MsgCopied && current:
		n.copier.confirmed(from, m.Items)

	case kind == MsgRows && current && byOwners:
		n.transfer.merge(now, from, m.Items)
	case kind == MsgRows && current:
		n.transfer.merge(now, from, m.Items)
		n.departure.passOnCopies(m.Items)
	case kind == MsgMerged && current:
		n.transfer.confirmed(from, m.Items)

	case kind == MsgPing || kind == MsgPong:
		n.receivePing(now, p, via, m, n.takeover.progress())
		if kind == MsgPong {
			p.roundTrip.observe(now.since(m.SentNS))
		}
		n.survey()
	case kind == MsgRollCall || kind == MsgRollReply:
		n.receiveRollCall(now, p, m, n.takeover.progress())
	case kind == MsgTake && m.TermID < n.termID && byOwners:
		n.sendTerm(from)
	case kind == MsgTerm && m.Term != nil && m.Term.By == ByRedis && m.Term.ID == n.termID && n.knowsTerm():
		n.receiveVoters(*m.Term)
	case kind == MsgTerm && m.Term != nil:
		n.receiveTerm(now, *m.Term)
	case kind == MsgRelay && m.Relay.To == n.o.Self:
		n.receive(now, m.Relay.From, from, &m.Relay.Message)
	case kind == MsgRelay:
		n.passOn(from, m)
	}
}

// send sends a message of this term. Rows need a stream, because there may be many.
func (v *view) send(to Member, m Message) {
	m.TermID = v.termID
	v.post(Envelope{To: to, Reliable: m.Kind == MsgRows, Message: m})
}

// post puts a message into the outbox, for each way to its receiver.
func (m *membership) post(e Envelope) {
	m.postVia(0, e)
	p := m.peer(e.To)
	if p == nil {
		return
	}
	p.used = true
	if p.via != 0 {
		m.postVia(p.via, e)
	}
}

// postVia puts a message into the outbox, for the way through via, or the direct way when via is 0.
func (m *membership) postVia(via Member, e Envelope) {
	if via != 0 {
		relay := &Relay{From: m.o.Self, To: e.To, Message: e.Message}
		e.Message = Message{Kind: MsgRelay, Relay: relay}
		e.To = via
	}
	m.out = append(m.out, e)
}

// Outbox returns the messages to be sent, and clears the outbox.
func (m *membership) Outbox() (out []Envelope) {
	out, m.out = m.out, nil
	return out
}

// receiveTerm follows a term unless the node knows a newer one.
func (n *Node) receiveTerm(now Instant, t Term) {
	newer := t.ID > n.termID
	awaited := t.ID == n.termID && !n.knowsTerm()
	if !newer && !awaited {
		return
	}
	if n.term.Witnessed && n.takeover.witnessedTermID != n.termID {
		n.transfer.presentedTo = Term{} // its witnesses may lack something
	}
	n.adopt(t)
	n.takeover.quorateNS = 0 // a majority must say again that it follows
	if newer {
		n.transfer.begin(now, t.ID)
	} else {
		n.transfer.restart() // the owners may be others than before
	}
	n.announceTerm()
}

// TickEvery is how often Tick must be called. Each call wakes an idle process, which costs more than its work.
const TickEvery = 40 * time.Millisecond

// Tick does what is due without input.
func (n *Node) Tick(now Instant) {
	n.holder.sendReports(now)
	n.survey()
	n.holder.fallBack(now)
	n.holder.respondOverdue(now)
	n.holder.askWaiting(now)
	if !n.o.Alone {
		n.ping(now, n.takeover.progress())
		n.gainVote(now)
		n.noteColdStart(now)
		if next, ok := n.proposer.propose(now); ok {
			n.receiveTerm(now, next)
			n.redisClient.mustClaim = n.redisClient.mustClaim || next.By == ByRedis
		}
		n.authority().tick(now)
		n.ownerClient.replaceLostTakes(now)
		n.owner.inquiries.tick()
		n.copier.resend(now)
		n.holder.tallies.tick(now)
	}
	n.transfer.advance(now)
	n.tables.collectGarbage(now)
	n.former.restored = n.former.restored || n.Ready(now)
	n.holder.sweep(now)
	n.holder.sendBatch(now)
}

// Calls returns the next pipeline for Redis, with at most most calls. It returns nil while a pipeline is in
// flight, and when there is nothing to send. Done must follow.
func (n *Node) Calls(now Instant, most int) []Call { return n.redisClient.calls(now, most) }

// Done processes the results of calls, which were sent at sentNS, or the error.
func (n *Node) Done(now Instant, sentNS int64, calls []Call, results []Result, err error) {
	n.redisClient.done(now, sentNS, calls, results, err)
}

// Dispatch sends queued takes to the owners of their keys. Call it after each other input.
func (n *Node) Dispatch(now Instant) {
	n.holder.askAgain(now)
	if n.ownersRule() {
		n.ownerClient.dispatch(now)
	}
}

// AgainNS is when Dispatch has more to do without another input, on the clock of Instant.MonoNS; 0: never.
func (n *Node) AgainNS() int64 {
	if n.ownersRule() && n.ownerClient.maySendLater() {
		return n.ownerClient.dispatchedNS + 1
	}
	return n.holder.nextRetakeNS()
}

// Backlog is the number of takes that are queued or in flight to owners, and of tables that others have yet to get.
func (n *Node) Backlog() int {
	return len(n.urgent) + len(n.later) + len(n.ownerClient.sent) + n.transfer.backlog() + n.departure.unsent
}

// Succeeded is Leave for a node whose successor has taken over. Until then, its beats were the node's vote in Redis.
func (n *Node) Succeeded(now Instant) {
	n.Leave(now)
	n.redisClient.succeeded = !n.o.Alone
}

// Flushed reports whether the authority and the copies know all that Leave had to say, or the authority does
// not answer.
func (n *Node) Flushed(now Instant) bool { return n.authority().flushed(now) }
