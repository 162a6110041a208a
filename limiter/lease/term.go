package lease

import (
	"slices"
	"time"

	"sluice/limiter/core"
)

// A term needs no election. Any node may propose one, with an epoch above all that it knows of. Nodes follow
// the newest term that they hear of, and say so in their pongs. An authority acts only while a majority of
// the voters has said within the last QuorumFor that it follows the term, counted from the moment at which
// the ping was sent. It begins HoldDown after that was so for the first time. Two majorities have a voter in
// common, and a voter follows one term at a time. So when the newer authority begins, the older one has
// ended. It need not wait when every node has said that it follows: then none is left to act for the older one.

// peer is what is known of another member.
type peer struct {
	incarnation core.Incarnation // the one that spends at the member
	epoch       uint64
	echoNS      int64 // when the last ping was sent that the member answered in our epoch
	anyNS       int64 // the same in any epoch
	heardNS     int64
	presented   uint64 // the epoch in which it has presented its own rows
	transferred uint64 // the epoch in which it has sent all that it knows
	witnessed   uint64 // the epoch in which it uses witnesses
	plain       bool   // its version knows neither relays nor witnesses
	route
	redisUp bool
	mayVote bool
}

const (
	pingEvery  = 500 * time.Millisecond
	silentFor  = 3 * time.Second // an owner that is silent for so long is replaced
	settleTime = 3 * time.Second // a member counts after so long
	redisGone  = time.Second     // a majority without Redis for so long makes owners the authority
	redisBack  = 5 * time.Second // all with Redis again for so long make Redis the authority
)

// SetMembers says who is in the cluster now. This node always is: the successor of an upgrade decides before
// the gossip has found any members.
func (n *Node) SetMembers(now Instant, members []Member) {
	was := n.members
	n.members = n.withExpected(now, slices.Clone(members))
	if !slices.Contains(n.members, n.o.Self) {
		n.members = append(n.members, n.o.Self)
	}
	slices.Sort(n.members)
	for _, m := range n.members {
		if m != n.o.Self && !slices.Contains(was, m) {
			n.peers[m] = &peer{heardNS: now.MonoNS, incarnation: m, route: route{directNS: now.MonoNS}}
			n.joinedNS[m], n.pingNS = now.MonoNS, 0 // owners may wait until they have heard from it
		}
	}
	for m := range n.peers {
		if !slices.Contains(n.members, m) {
			delete(n.peers, m)
			delete(n.joinedNS, m)
		}
	}
}

func (n *Node) send(to Member, m Message) {
	m.Epoch = n.epoch
	n.post(Envelope{To: to, Message: m})
}

// Outbox returns the messages to be sent, and clears the outbox.
func (n *Node) Outbox() []Envelope {
	out := n.out
	n.out = nil
	return out
}

// ping sends a sign of life to every other node, twice a second.
func (n *Node) ping(now Instant) {
	told := [2]bool{n.presenting == 0, n.transferred()}
	if now.MonoNS-n.pingNS < int64(pingEvery) && told == n.lastPing {
		return
	}
	n.pingNS, n.lastPing = now.MonoNS, told // owners wait for it, so a change is sent at once
	for m, p := range n.sortedPeers() {
		n.chooseRoute(now, m, p)
		n.send(m, n.pingMessage(MsgPing, now.MonoNS))
	}
}

func (n *Node) pingMessage(kind MessageKind, sentNS int64) Message {
	return Message{
		Kind: kind, Epoch: n.epoch, SentNS: sentNS, Incarnation: n.self, RedisUp: n.o.Redis && n.RedisUp(),
		MayVote: n.mayVote, Presented: n.presenting == 0, Transferred: n.transferred(),
		Extended: true, Witnessed: n.ownersRule() && n.term.Witnessed,
	}
}

// receivePing processes a ping or a pong. via is the member that has relayed it, or 0.
func (n *Node) receivePing(now Instant, from, via Member, m *Message) {
	p := n.peers[from]
	if p == nil {
		return
	}
	p.heardNS, p.incarnation, p.epoch, p.redisUp, p.mayVote = now.MonoNS, m.Incarnation, m.Epoch, m.RedisUp, m.MayVote
	n.heard[m.Incarnation] = now.MonoNS
	if p.plain = !m.Extended; m.Witnessed {
		p.witnessed = max(p.witnessed, m.Epoch)
	}
	if m.Presented {
		p.presented = max(p.presented, m.Epoch)
	}
	if m.Transferred {
		p.transferred = max(p.transferred, m.Epoch)
	}
	if m.Kind == MsgPing {
		n.postVia(via, Envelope{To: from, Message: n.pingMessage(MsgPong, m.SentNS)})
	} else {
		p.answered(via, m.SentNS)
		p.anyNS = max(p.anyNS, m.SentNS)
		if m.Epoch == n.epoch && m.MayVote {
			p.echoNS = max(p.echoNS, m.SentNS)
		}
	}
	if m.Epoch < n.epoch && n.term.Epoch == n.epoch {
		d := n.term
		n.send(from, Message{Kind: MsgTerm, Term: &d})
	}
}

// follow adopts the term d if it is newer.
func (n *Node) follow(now Instant, d Term) {
	if d.Epoch <= n.epoch && !(d.Epoch == n.epoch && n.term.Epoch != d.Epoch) {
		return
	}
	newer := d.Epoch > n.epoch
	n.term = d
	n.quorateNS, n.pingNS = 0, 0 // a majority must say again that it follows
	for _, p := range n.peers {
		p.echoNS = -1 << 62
		if p.epoch == d.Epoch {
			p.echoNS = 0
		}
	}
	if newer {
		n.enter(now, d.Epoch)
	} else {
		n.restartTransfer() // the owners may be others than before
	}
	for _, m := range n.members {
		if m != n.o.Self {
			n.send(m, Message{Kind: MsgTerm, Term: &d})
		}
	}
}

// reconfigure proposes a term when one is needed. Only the first voter in touch does so, to avoid competing
// proposals.
func (n *Node) reconfigure(now Instant) {
	if n.startNS == 0 {
		n.startNS = now.MonoNS
	}
	up := now.MonoNS - n.startNS
	// A node that has just started may have followed a term in its earlier incarnation. It has no vote before
	// it has heard from the others.
	if !n.mayVote && up > int64(settleTime) {
		n.mayVote = n.seesMajority(now)
	}
	hasLeft := func(m Member) bool { return slices.Contains(n.left, nodeOf(m)) && !slices.Contains(n.members, m) }
	if !n.mayVote || now.MonoNS-n.reconfiguredNS < int64(time.Second) && !slices.ContainsFunc(n.term.Owners, hasLeft) {
		return
	}
	any := func(p *peer) int64 { return p.anyNS }
	voters := n.term.Voters
	if len(voters) == 0 {
		voters = n.memberNodes()
	}
	if now.MonoNS-n.majorityNS(now, voters, any) > int64(QuorumFor) || n.leader(now, voters) != nodeOf(n.o.Self) {
		n.redisLostNS, n.redisBackNS = 0, 0
		return
	}
	next := Term{By: n.term.By, PreviousVoters: n.term.Voters, Voters: n.nextVoters(now, voters), Owners: n.term.Owners}
	highest := n.epoch
	for _, p := range n.peers {
		if now.MonoNS-p.heardNS < int64(silentFor) {
			highest = max(highest, p.epoch)
		}
	}
	if highest == n.epoch {
		n.aheadNS = 0
	} else if n.aheadNS == 0 {
		n.aheadNS = now.MonoNS
	}
	if highest > n.epoch && now.MonoNS-n.aheadNS < int64(time.Second) {
		return // another proposal is on its way; a second one would delay all nodes again
	}
	redis := n.redisWanted(now, n.electorate(now, voters))
	if redis {
		next.By, next.Owners = ByRedis, nil
	} else {
		next.By, next.Owners, next.CompleteOwners = ByOwners, n.nextOwners(now), n.term.CompleteOwners
		next.Witnessed, next.CompleteWitnessed = n.wantsWitnesses(&next), n.term.CompleteWitnessed && n.term.Witnessed
		if n.ownersRule() && n.completeEpoch == n.epoch {
			next.CompleteOwners, next.CompleteWitnessed = n.term.Owners, n.witnessedEpoch == n.epoch
		}
	}
	first := n.term.Epoch == 0 || n.term.Epoch != n.epoch
	if next.By == ByRedis && n.epoch == 0 && n.redis.epoch == 0 {
		return // wait for the epoch in Redis's register
	}
	changed := next.By != n.term.By || next.Witnessed != n.term.Witnessed ||
		!slices.Equal(next.Owners, n.term.Owners) || !slices.Equal(next.Voters, n.term.Voters) || highest > n.epoch
	if !first && !changed {
		return
	}
	n.reconfiguredNS = now.MonoNS
	if next.By == ByRedis && (first || n.term.By == ByRedis) && highest == n.epoch {
		// Redis keeps the allocation tables and its epoch. Only the voters change.
		next.Epoch = n.epoch
		n.term = next
		for _, m := range n.members {
			if m != n.o.Self {
				n.send(m, Message{Kind: MsgTerm, Term: &next})
			}
		}
		return
	}
	next.Epoch = (max(highest, n.redis.epoch)>>16+1)<<16 | uint64(nodeOf(n.o.Self))&0xffff
	n.follow(now, next)
	if next.By == ByRedis {
		n.redis.claim = true
	}
}

// nextOwners returns the members that will keep allocation tables: those that have answered recently.
func (n *Node) nextOwners(now Instant) []Member {
	owners := []Member{n.o.Self}
	for m, p := range n.peers {
		was := slices.Contains(n.term.Owners, m)
		if was && p.mayVote && now.MonoNS-p.anyNS < int64(silentFor) || n.established(now, m, p) {
			owners = append(owners, m)
		}
	}
	slices.Sort(owners)
	return owners
}

// redisWanted reports whether Redis should keep the allocation tables. That changes only after a majority has
// seen Redis differently for a while.
func (n *Node) redisWanted(now Instant, voters []uint32) bool {
	if !n.o.Redis {
		return false
	}
	with := func(up bool) int64 {
		me := !n.redis.down && n.redis.beat > 0
		if len(n.members) <= 1 {
			if me == up {
				return now.MonoNS
			}
			return -1 << 62
		}
		seen := 0
		for _, v := range voters {
			is := v == nodeOf(n.o.Self) && me == up
			for m, p := range n.peers {
				is = is || nodeOf(m) == v && now.MonoNS-p.anyNS < int64(QuorumFor) && p.redisUp == up
			}
			if is {
				seen++
			}
		}
		if 2*seen > len(voters) {
			return now.MonoNS
		}
		return -1 << 62
	}
	if n.term.Epoch == 0 && n.epoch == 0 {
		return with(false) != now.MonoNS || now.MonoNS-n.startNS < int64(settleTime+redisGone)
	}
	if n.term.By == ByRedis {
		n.redisBackNS = 0
		if with(false) != now.MonoNS {
			n.redisLostNS = 0
			return true
		}
		if n.redisLostNS == 0 {
			n.redisLostNS = now.MonoNS
		}
		return now.MonoNS-n.redisLostNS < int64(redisGone)
	}
	all := !n.redis.down && n.redis.beat > 0 // a node without contact to Redis could not present its tokens there
	for _, p := range n.peers {
		all = all && p.redisUp
	}
	if !all {
		n.redisBackNS = 0
		return false
	}
	if n.redisBackNS == 0 {
		n.redisBackNS = now.MonoNS
	}
	return now.MonoNS-n.redisBackNS > int64(redisBack)
}
