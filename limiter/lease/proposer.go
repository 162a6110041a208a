package lease

import (
	"slices"
	"time"
)

// proposer proposes a term when one is needed. Only the first voter in touch does so, to avoid competing proposals.
type proposer struct {
	o        *Options
	view     *view
	takeover *takeover

	proposedNS           int64
	behind               streak // a member is in a newer term
	redisLost, redisBack streak // a majority lacks Redis; all nodes have it
	redisDiffers         streak // see redis_identity.go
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

// propose returns a term with a new ID, if this node leads and one is needed.
func (p *proposer) propose(now Instant) (_ Term, ok bool) {
	if !p.view.mayVote || p.view.missesVoters(now) {
		return Term{}, false
	}
	p.view.numberVoters(now)
	left := func(m Member) bool {
		return slices.Contains(p.view.left, nodeOf(m)) && !slices.Contains(p.view.members, m)
	}
	justProposed := now.since(p.proposedNS) < time.Second
	if justProposed && !slices.ContainsFunc(p.view.term.Owners, left) {
		return Term{}, false
	}
	voters := p.view.term.Voters
	if len(voters) == 0 {
		voters = p.view.memberNodes()
	}
	if !p.leads(now, voters) {
		p.redisLost, p.redisBack = 0, 0
		return Term{}, false
	}
	highest := p.view.termID
	for _, other := range p.view.peers {
		raise(&highest, other.termID, now.since(other.heardNS) < silentFor)
	}
	behind := highest > p.view.termID
	behindFor := p.behind.observe(now, behind)
	if behind && behindFor < time.Second {
		return Term{}, false // another proposal is on its way; a second one would delay all nodes again
	}
	first := p.view.term.ID == 0 || !p.view.knowsTerm()
	next := p.nextTerm(now, voters, first)
	changed := behind || next.By != p.view.term.By || next.Witnessed != p.view.term.Witnessed ||
		!slices.Equal(next.Owners, p.view.term.Owners) || !slices.Equal(next.Voters, p.view.term.Voters)
	if !first && !changed {
		return Term{}, false
	}
	if next.By == ByRedis && p.view.termID == 0 && p.view.redis.termID == 0 {
		return Term{}, false // Redis has yet to name a term
	}
	p.proposedNS = now.MonoNS
	if next.By == ByRedis {
		next.Revision = p.view.nextRevision()
	}
	if next.By == ByRedis && (first || p.view.term.By == ByRedis) && !behind {
		// Redis keeps the allocation tables and its term. Only the voters change.
		next.ID = p.view.termID
		p.view.changeVoters(next)
		p.view.announceTerm()
		return Term{}, false
	}
	next.ID = p.view.termIDAfter(highest)
	return next, true
}

// termIDAfter returns an ID above this one and that of Redis, which no other node would choose.
func (v *view) termIDAfter(termID uint64) uint64 { return v.numberAfter(max(termID, v.redis.termID)) }

// numberAfter returns a number above n whose low bits are those of this node's name.
func (v *view) numberAfter(n uint64) uint64 { return (n>>16+1)<<16 | uint64(nodeOf(v.o.Self))&0xffff }

// leads reports whether a majority is in touch, and this node is the first of them.
func (p *proposer) leads(now Instant, voters []uint32) bool {
	if !p.view.majorityInTouch(now, voters) {
		return false
	}
	here := p.view.nodesInTouch(now)
	// While only Redis has named the term, the nodes may differ in the former voters, and each may wait for another.
	// So all get a turn.
	turn := time.Duration(1+slices.Index(here, nodeOf(p.o.Self))) * silentFor
	if !p.view.knowsTerm() && p.view.termAge(now) > turn {
		return true
	}
	// A node that gives up its vote leads as long as the term names it, because nodes that have not heard of
	// that wait for it.
	voters = slices.Concat(voters, p.view.electorate(now, voters))
	i := slices.IndexFunc(here, func(node uint32) bool { return slices.Contains(voters, node) })
	return i >= 0 && here[i] == nodeOf(p.o.Self)
}

// nextTerm returns the term that the cluster should have, without an ID.
func (p *proposer) nextTerm(now Instant, voters []uint32, first bool) Term {
	next := Term{By: ByRedis, PreviousVoters: p.view.term.Voters, Voters: voters}
	if !first && (p.view.term.By == ByRedis || p.view.quorate(now)) {
		next.Voters = p.nextVoters(now, voters)
	}
	if p.redisWanted(now, p.view.electorate(now, voters)) {
		return next
	}
	next.By, next.Owners = ByOwners, []Member{p.o.Self}
	for _, other := range p.view.peers {
		stays := slices.Contains(p.view.term.Owners, other.name) && other.mayVote && now.since(other.anyNS) < silentFor
		if stays || other.established(now) {
			next.Owners = append(next.Owners, other.name)
		}
	}
	next.Owners = p.view.withoutLeaving(next.Owners)
	slices.Sort(next.Owners)
	next.Witnessed = len(next.Voters) >= witnessVoters && len(next.Owners) >= 3
	next.CompleteOwners = p.view.term.CompleteOwners
	next.CompleteWitnessed = p.view.term.CompleteWitnessed && p.view.term.Witnessed
	if p.view.ownersRule() && p.takeover.completeTermID == p.view.termID {
		next.CompleteOwners = p.view.term.Owners
		next.CompleteWitnessed = p.takeover.witnessedTermID == p.view.termID
	}
	return next
}

// nextVoters removes nodes that have lost their vote, and adds an established member: one at a time. This node comes
// first. It can lead without being a voter while one is missing, and then nobody else would add it.
func (p *proposer) nextVoters(now Instant, voters []uint32) []uint32 {
	next := slices.DeleteFunc(p.view.remainingVoters(voters), func(node uint32) bool {
		return !p.view.isMember(node) && p.view.silence(now, node) > goneAfter
	})
	var candidates []uint32
	if self := nodeOf(p.o.Self); !p.view.departing && !p.view.givesUpVote(self) {
		candidates = append(candidates, self)
	}
	for _, other := range p.view.peers {
		if other.established(now) && !other.leaving {
			candidates = append(candidates, nodeOf(other.name))
		}
	}
	if i := slices.IndexFunc(candidates, func(node uint32) bool { return !slices.Contains(next, node) }); i >= 0 {
		next = append(next, candidates[i])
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
func (p *proposer) redisWanted(now Instant, voters []uint32) bool {
	differs := p.view.RedisDiffers(now)
	differsFor := p.redisDiffers.observe(now, differs)
	switch {
	case !p.o.Redis, differsFor > splitFor+2*p.view.roundTrip:
		p.redisBack = 0
		return false
	case p.view.term.ID == 0 && p.view.termID == 0:
		return !p.lackRedis(now, voters) || now.since(p.view.startNS) < countsAfter+redisGone
	case p.view.term.By == ByRedis:
		p.redisBack = 0
		return p.redisLost.observe(now, p.lackRedis(now, voters)) < redisGone
	}
	// A node without contact to Redis could not present its tokens there.
	lacks := func(other *peer) bool { return !other.redisUp }
	all := p.view.RedisUp() && !differs && !slices.ContainsFunc(p.view.peers, lacks)
	return p.redisBack.observe(now, all) > redisBack
}

// lackRedis reports whether a majority of the voters cannot use Redis.
func (p *proposer) lackRedis(now Instant, voters []uint32) bool {
	if len(p.view.peers) == 0 {
		return !p.view.RedisUp()
	}
	lacking := 0
	for _, node := range voters {
		lacks := func(other *peer) bool { return nodeOf(other.name) == node && other.inTouch(now) && !other.redisUp }
		selfLacks := node == nodeOf(p.o.Self) && !p.view.RedisUp()
		if selfLacks || slices.ContainsFunc(p.view.peers, lacks) {
			lacking++
		}
	}
	return 2*lacking > len(voters)
}
