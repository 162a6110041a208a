package lease

import (
	"slices"
	"time"
)

// view is what this node knows of the cluster: its members, and the term that it follows. The machines of the
// authority read it, and leases see a part of it: see cluster.
//
// A term needs no election. Any node may propose one, with an ID above all that it knows of. Nodes follow
// the newest term that they hear of, and say so in their pongs. An authority acts only while a majority of
// the voters has said within the last QuorumFor that it follows the term, counted from the moment at which
// the ping was sent. It begins HoldDown after that was so for the first time. Two majorities have a voter in
// common, and a voter follows one term at a time. So when the newer authority begins, the older one has
// ended. It need not wait when every node has said that it follows: then none is left to act for the older one.
type view struct {
	membership
	redis *redisState // redisClient keeps it up to date

	term    Term
	termID  uint64 // that of the term, or a newer one that Redis has named
	termNS  int64  // when this node entered it
	startNS int64
	mayVote bool
	told    progress // in the last pings

	roundTrip time.Duration // see survey

	former formerLife // see saved.go

	roll   rollCall
	sparse bool // the last round of pings left peers to the roll call
	rounds int  // of pings; says whose turn it is in a sparse one
}

const pingEvery = 500 * time.Millisecond

// TermID is the ID of the present term; 0 while none is known.
func (v *view) TermID() uint64 { return v.termID }

// Authority names who keeps the allocation tables: redis, home (their owners), or none.
func (v *view) Authority() string {
	switch {
	case v.ownersRule():
		return "home"
	case v.termID != 0 && v.o.Redis:
		return "redis"
	}
	return "none"
}

// Joined reports whether the cluster counts on the node, so that another node may leave: it has a vote, and
// it is an owner if owners keep the allocation tables, or else a majority reaches Redis.
func (v *view) Joined() bool {
	if v.o.Alone {
		return true
	}
	if !v.mayVote || !slices.Contains(v.term.Voters, nodeOf(v.o.Self)) {
		return false
	}
	if v.ownersRule() {
		return slices.Contains(v.term.Owners, v.o.Self)
	}
	return v.redis.quorate
}

// knowsTerm reports whether v.term describes the present term, of which Redis may have named only the ID.
func (v *view) knowsTerm() bool { return v.term.ID == v.termID }

// ownersRule reports whether owners keep the allocation tables now.
func (v *view) ownersRule() bool { return v.term.By == ByOwners && v.knowsTerm() && v.termID != 0 }

// adopt makes t the term. No member follows it before it has answered another ping.
func (v *view) adopt(t Term) {
	v.term, v.pingNS = t, 0
	for _, p := range v.peers {
		p.echoNS = never
		if p.termID == t.ID {
			p.echoNS = 0
		}
	}
}

// changeVoters makes t the term. It has the same ID as before, and Redis still keeps the allocation tables.
func (v *view) changeVoters(t Term) { v.term = t }

// enter makes a newer ID that of the present term.
func (v *view) enter(now Instant, termID uint64) { v.termID, v.termNS = termID, now.MonoNS }

// termAge is the time since this node entered the present term.
func (v *view) termAge(now Instant) time.Duration { return now.since(v.termNS) }

func (v *view) sendTerm(to Member) {
	t := v.term
	v.send(to, Message{Kind: MsgTerm, Term: &t})
}

func (v *view) announceTerm() {
	for _, p := range v.peers {
		v.sendTerm(p.name)
	}
}

// ping sends a sign of life to every other node, twice a second, unless roll calls stand in for it (roll_call.go).
// Owners wait for progress, so it is sent at once.
func (v *view) ping(now Instant, own progress) {
	v.updateRoster(now, own)
	v.callRoll(now)
	hasNews := v.pingNS == 0 || own != v.told
	echoed := v.echoedByAll(now)
	echoLost := v.sparse && !echoed
	if now.since(v.pingNS) < pingEvery && !hasNews && !echoLost {
		return
	}
	v.pingNS, v.told = now.MonoNS, own
	v.sparse = echoed && !hasNews
	v.rounds++
	turn := v.rounds + slices.Index(v.members, v.o.Self) // so that not all nodes ping the same one
	for i, p := range v.peers {
		if v.sparse && i != turn%len(v.peers) && p.linkIsIdle() {
			p.directNS = now.MonoNS // it counts as working until a ping says otherwise
			continue
		}
		if echoLost {
			p.directNS = min(p.directNS, p.anyNS) // so a relay is found before the peer is out of touch
		}
		v.chooseRoute(now, p)
		v.send(p.name, v.pingMessage(MsgPing, now.MonoNS, own))
		p.pingedNS, p.used = now.MonoNS, false
	}
}

func (v *view) pingMessage(kind MessageKind, sentNS int64, own progress) Message {
	return Message{
		Kind: kind, TermID: v.termID, SentNS: sentNS, Incarnation: v.incarnation, RedisUp: v.RedisUp(),
		MayVote: v.mayVote, Presented: own.presented, Transferred: own.transferred,
		Witnessed: v.ownersRule() && v.term.Witnessed,
		Status: Status{
			Leaving: v.departing, Complete: own.complete, Presenting: own.presenting, Redis: v.redisIdentity(),
			Revision: v.revision(),
		},
	}
}

// receivePing processes a ping or a pong of p. via is the member that has relayed it, or 0.
func (v *view) receivePing(now Instant, p *peer, via Member, m *Message, own progress) {
	p.incarnation, p.termID = m.Incarnation, m.TermID
	p.redisUp, p.mayVote = m.RedisUp, m.MayVote
	p.startedToo = p.startedToo || (!m.MayVote && !v.mayVote)
	p.heardFrom, p.heardNS = true, now.MonoNS
	v.heard[m.Incarnation] = now.MonoNS
	raise(&p.witnessed, m.TermID, m.Witnessed)
	raise(&p.presented, m.TermID, m.Presented)
	raise(&p.transferred, m.TermID, m.Transferred)
	raise(&p.completed, m.TermID, m.Status.Complete)
	p.presenting = m.Status.Presenting
	p.revision = m.Status.Revision
	p.leaving = p.leaving || m.Status.Leaving
	v.noteRedisOf(p, m.Status.Redis)
	if m.Kind == MsgPing {
		v.postVia(via, Envelope{To: p.name, Message: v.pingMessage(MsgPong, m.SentNS, own)})
	} else {
		p.anyNS = max(p.anyNS, m.SentNS)
		raise(&p.echoNS, m.SentNS, m.TermID == v.termID && m.MayVote)
		raise(&p.directNS, m.SentNS, via == 0)
		raise(&p.viaNS, m.SentNS, via != 0 && via == p.via)
	}
	lacksVoters := m.TermID == v.termID && p.revision < v.revision()
	if lacksVoters || (m.TermID < v.termID && v.knowsTerm()) {
		v.sendTerm(p.name)
	}
}

// raise raises a number if so is true. Messages may be overtaken, so it is never lowered.
func raise[T int64 | uint64](n *T, to T, so bool) {
	if so {
		*n = max(*n, to)
	}
}
