package lease

import (
	"slices"
	"time"
)

// leader proposes a term when one is needed. Only the first voter in touch does so, to avoid competing proposals.
type leader struct {
	*view
	takeover *takeover

	proposedNS           int64
	behind               streak // a member is in a newer epoch
	redisLost, redisBack streak // a majority lacks Redis; all nodes have it
}

const (
	silentFor = 3 * time.Second // an owner that is silent for so long is replaced
	redisGone = time.Second     // a majority without Redis for so long makes owners the authority
	redisBack = 5 * time.Second // all with Redis again for so long make Redis the authority

	// witnessVoters is the least number of voters of a term with witnesses. Five voters keep their majority when two
	// of them die, and these may be the owner and the replica of a key.
	witnessVoters = 5
)

// streak is the moment since which a condition holds; 0: it does not.
type streak int64

// observe notes whether the condition holds, and returns for how long it has.
func (s *streak) observe(now Instant, holds bool) time.Duration {
	if !holds {
		*s = 0
		return 0
	}
	if *s == 0 {
		*s = streak(now.MonoNS)
	}
	return now.since(int64(*s))
}

// propose returns a term with a new epoch, if this node leads and one is needed.
func (l *leader) propose(now Instant) (_ Term, ok bool) {
	left := func(m Member) bool { return slices.Contains(l.left, nodeOf(m)) && !slices.Contains(l.members, m) }
	if !l.mayVote || now.since(l.proposedNS) < time.Second && !slices.ContainsFunc(l.term.Owners, left) {
		return Term{}, false
	}
	voters := l.term.Voters
	if len(voters) == 0 {
		voters = l.memberNodes()
	}
	if !l.leads(now, voters) {
		l.redisLost, l.redisBack = 0, 0
		return Term{}, false
	}
	highest := l.epoch
	for _, p := range l.peers {
		raise(&highest, p.epoch, now.since(p.heardNS) < silentFor)
	}
	behind := highest > l.epoch
	if l.behind.observe(now, behind) < time.Second && behind {
		return Term{}, false // another proposal is on its way; a second one would delay all nodes again
	}
	first := l.term.Epoch == 0 || !l.knowsTerm()
	next := l.nextTerm(now, voters, first)
	changed := behind || next.By != l.term.By || next.Witnessed != l.term.Witnessed ||
		!slices.Equal(next.Owners, l.term.Owners) || !slices.Equal(next.Voters, l.term.Voters)
	if !first && !changed || next.By == ByRedis && l.epoch == 0 && l.redis.epoch == 0 { // Redis has yet to name one
		return Term{}, false
	}
	l.proposedNS = now.MonoNS
	if next.By == ByRedis && (first || l.term.By == ByRedis) && !behind {
		// Redis keeps the allocation tables and its epoch. Only the voters change.
		next.Epoch = l.epoch
		l.term = next
		l.announceTerm()
		return Term{}, false
	}
	next.Epoch = l.epochAfter(highest)
	return next, true
}

// epochAfter returns an epoch above this one and that of Redis, which no other node would choose.
func (v *view) epochAfter(epoch uint64) uint64 {
	return (max(epoch, v.redis.epoch)>>16+1)<<16 | uint64(nodeOf(v.o.Self))&0xffff
}

// leads reports whether a majority is in touch, and this node is the first of them.
func (l *leader) leads(now Instant, voters []uint32) bool {
	if now.since(l.majorityNS(now, voters, func(p *peer) int64 { return p.anyNS })) > QuorumFor {
		return false
	}
	voters, here := l.electorate(now, voters), l.nodesInTouch(now)
	i := slices.IndexFunc(here, func(node uint32) bool { return slices.Contains(voters, node) })
	return i >= 0 && here[i] == nodeOf(l.o.Self)
}

// nextTerm returns the term that the cluster should have, without an epoch.
func (l *leader) nextTerm(now Instant, voters []uint32, first bool) Term {
	next := Term{By: ByRedis, PreviousVoters: l.term.Voters, Voters: voters}
	if !first && (l.term.By == ByRedis || l.quorate(now)) {
		next.Voters = l.nextVoters(now, voters)
	}
	if l.redisWanted(now, l.electorate(now, voters)) {
		return next
	}
	next.By, next.Owners = ByOwners, []Member{l.o.Self}
	for _, p := range l.peers {
		if slices.Contains(l.term.Owners, p.name) && p.mayVote && now.since(p.anyNS) < silentFor || p.established(now) {
			next.Owners = append(next.Owners, p.name)
		}
	}
	slices.Sort(next.Owners)
	// Earlier versions know no witnesses, and drop Term.Witnessed when they pass a term on.
	next.Witnessed = len(next.Voters) >= witnessVoters && len(next.Owners) >= 3 &&
		!slices.ContainsFunc(l.peers, func(p *peer) bool { return p.plain })
	next.CompleteOwners, next.CompleteWitnessed = l.term.CompleteOwners, l.term.CompleteWitnessed && l.term.Witnessed
	if l.ownersRule() && l.takeover.completeEpoch == l.epoch {
		next.CompleteOwners, next.CompleteWitnessed = l.term.Owners, l.takeover.witnessedEpoch == l.epoch
	}
	return next
}

// nextVoters removes nodes that have lost their vote, and adds an established member: one at a time.
func (l *leader) nextVoters(now Instant, voters []uint32) []uint32 {
	next := slices.DeleteFunc(l.remainingVoters(voters), func(node uint32) bool {
		return !l.isMember(node) && l.silence(now, node) > goneAfter
	})
	for _, p := range l.peers {
		if !slices.Contains(next, nodeOf(p.name)) && p.established(now) {
			next = append(next, nodeOf(p.name))
			break
		}
	}
	slices.Sort(next)
	return next
}

// established reports whether the member has been in touch for long enough to count on it.
func (p *peer) established(now Instant) bool {
	return p.mayVote && p.inTouch(now) && now.since(p.joinedNS) > countsAfter
}

// redisWanted reports whether Redis should keep the allocation tables. That changes only after a majority has
// seen Redis differently for a while.
func (l *leader) redisWanted(now Instant, voters []uint32) bool {
	switch {
	case !l.o.Redis:
		return false
	case l.term.Epoch == 0 && l.epoch == 0:
		return !l.lackRedis(now, voters) || now.since(l.startNS) < countsAfter+redisGone
	case l.term.By == ByRedis:
		l.redisBack = 0
		return l.redisLost.observe(now, l.lackRedis(now, voters)) < redisGone
	}
	// A node without contact to Redis could not present its tokens there.
	all := l.RedisUp() && !slices.ContainsFunc(l.peers, func(p *peer) bool { return !p.redisUp })
	return l.redisBack.observe(now, all) > redisBack
}

// lackRedis reports whether a majority of the voters cannot use Redis.
func (l *leader) lackRedis(now Instant, voters []uint32) bool {
	if len(l.peers) == 0 {
		return !l.RedisUp()
	}
	lacking := 0
	for _, node := range voters {
		lacks := func(p *peer) bool { return nodeOf(p.name) == node && p.inTouch(now) && !p.redisUp }
		if node == nodeOf(l.o.Self) && !l.RedisUp() || slices.ContainsFunc(l.peers, lacks) {
			lacking++
		}
	}
	return 2*lacking > len(voters)
}
