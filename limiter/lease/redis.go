package lease

import (
	"slices"
	"time"

	"sluice/limiter/core"
)

// redisLink is the state of the connection to Redis.
type redisLink struct {
	inFlight     bool
	down         bool  // the last pipeline failed
	downNS       int64 // since when
	retryNS      int64 // no pipeline is sent before this moment
	backoff      time.Duration
	beatNS       int64 // when the last beat was sent
	beat         uint64
	answeredBeat uint64 // the last beat that Redis has answered
	epoch        uint64 // Redis's epoch
	maxEpoch     uint64 // the greatest epoch that Redis had; if Redis loses it, it is not used again
	claim        bool   // Redis has no epoch or an old one, so a new one must be claimed
	presented    uint64 // the epoch in which Redis was told that this node has presented everything
	quorate      bool
	alive        []Heartbeat
	aliveNS      int64
	probation
}

const (
	backoffMin = 100 * time.Millisecond
	backoffMax = 2 * time.Second
)

// probation is how long Redis must work before it may keep the allocation tables again. A Redis whose memory
// is full works until it gets the allocation tables, fails, and works again. Each time that it fails within
// relapse after getting them, it must work for longer.
type probation struct {
	byOwners bool  // owners keep the allocation tables
	hadNS    int64 // when Redis last got the allocation tables back from the owners
	sinceNS  int64 // since when it works; 0: it does not
	lasts    time.Duration
}

const (
	relapse      = time.Minute
	probationMin = 10 * time.Second
	probationMax = 5 * time.Minute
)

// moved notes who keeps the allocation tables now.
func (p *probation) moved(now Instant, byOwners bool) {
	switch {
	case byOwners == p.byOwners:
		return
	case !byOwners:
		p.hadNS = now.MonoNS
	case p.hadNS != 0 && now.MonoNS-p.hadNS < int64(relapse):
		p.lasts = min(max(probationMin, 2*p.lasts), probationMax)
	default:
		p.lasts = 0
	}
	p.byOwners, p.sinceNS = byOwners, 0
}

// over reports whether Redis, which has just worked, may get the allocation tables.
func (p *probation) over(now Instant) bool {
	if p.sinceNS == 0 {
		p.sinceNS = now.MonoNS
	}
	return !p.byOwners || now.MonoNS-p.sinceNS >= int64(p.lasts)
}

// Calls returns the next pipeline for Redis, with at most most calls. It returns nil while a pipeline is in
// flight, and when there is nothing to send. Done must follow.
func (n *Node) Calls(now Instant, most int) []Call {
	l := &n.redis
	if !n.o.Redis || l.inFlight || now.MonoNS < l.retryNS {
		return nil
	}
	l.moved(now, n.ownersRule())
	var calls []Call
	if n.ownersRule() || !n.o.Alone && !n.mayVote && n.epoch == 0 && len(n.members) > 1 {
		if now.MonoNS-l.beatNS < int64(beatEvery) {
			return nil
		}
		l.beatNS = now.MonoNS
		l.beat++
		l.inFlight = true
		return []Call{{Kind: CallProbe, Self: n.self}}
	}
	if l.down || l.beat == 0 { // without an epoch, a beat writes nothing and so would not test writes
		calls = append(calls, Call{Kind: CallProbe, Self: n.self})
	}
	if l.claim {
		calls = append(calls, n.claim(now))
	}
	if now.MonoNS-l.beatNS >= int64(beatEvery) || l.down || l.claim || l.beat == 0 || n.transferred() && l.presented != n.epoch {
		if n.transferred() {
			l.presented = n.epoch
		}
		l.beat++
		l.beatNS = now.MonoNS
		c := Call{Kind: CallBeat, Self: n.self, Beat: l.beat, Presented: l.presented, VotersOf: n.epoch, Votes: n.o.Alone || n.mayVote, Alone: n.o.Alone}
		if n.term.Epoch == n.epoch {
			c.Voters = n.electorate(now, n.term.Voters)
		}
		calls = append(calls, c)
	}
	if !l.down && !l.claim && n.epoch != 0 && l.epoch == n.epoch {
		for len(calls) < most && len(n.orphanRows) > 0 {
			e := n.orphanRows[0]
			n.orphanRows = n.orphanRows[1:]
			n.orphanRowsInFlight++
			calls = append(calls, Call{Kind: CallTake, Key: e.key, Limit: e.limit, Take: e.take, Lenient: n.o.Available})
		}
		for len(calls) < most {
			h := n.pop()
			if h == nil {
				break
			}
			t, _ := n.nextTake(now, h)
			h.inFlight = true
			calls = append(calls, Call{Kind: CallTake, Key: h.key, Limit: h.limit(), Take: t, Lenient: n.o.Available, lease: h})
		}
	}
	l.inFlight = len(calls) > 0
	return calls
}

// claim asks Redis to begin a new epoch, above all known ones.
func (n *Node) claim(now Instant) Call {
	n.counts.Claims++
	c := Call{
		Kind:   CallClaim,
		New:    n.epochToClaim(),
		Expect: []core.Incarnation{n.self},
	}
	for _, p := range n.sortedPeers() {
		if p.incarnation != n.self {
			c.Expect = append(c.Expect, p.incarnation)
		}
	}
	for _, s := range n.redis.alive {
		age := s.AgeMS + (now.MonoNS-n.redis.aliveNS)/1e6
		if !slices.Contains(c.Expect, s.Incarnation) && age < int64(FenceDown/time.Millisecond) {
			c.Expect = append(c.Expect, s.Incarnation)
		}
	}
	return c
}

// epochToClaim is the epoch of the term that made Redis the authority, or a new one.
func (n *Node) epochToClaim() uint64 {
	if n.term.By == ByRedis && n.term.Epoch == n.epoch && n.epoch > n.redis.maxEpoch {
		return n.epoch
	}
	return (max(n.epoch, n.redis.epoch)>>16+1)<<16 | uint64(n.self>>32)&0xffff
}

// Done processes the results of calls, which were sent at sentNS, or the error.
func (n *Node) Done(now Instant, sentNS int64, calls []Call, results []Result, err error) {
	l := &n.redis
	l.inFlight = false
	if err != nil {
		n.counts.RedisFails++
		n.failed(now, calls)
		return
	}
	n.counts.RedisOKs++
	l.backoff, l.retryNS = 0, 0
	if l.down && l.over(now) {
		l.down, n.pingNS = false, 0 // tell the other nodes at once
	}
	for i := range calls {
		c, r := &calls[i], &results[i]
		switch c.Kind {
		case CallClaim:
			l.claim, l.epoch = false, r.Epoch
		case CallProbe:
			l.epoch = r.Epoch
		case CallBeat:
			n.receiveBeat(now, sentNS, c, r)
		case CallTake:
			if c.lease == nil {
				n.orphanRowsInFlight--
				continue // a new epoch collects its orphan rows anew
			}
			if n.ownersRule() {
				continue // the lease has asked the owner in the meantime
			}
			if r.Old {
				c.lease.inFlight = false
				n.push(c.lease, true) // the next take is newer
				continue
			}
			if r.Reply.Verdict == core.OtherEpoch {
				l.epoch = r.Reply.Epoch
				l.claim = l.claim || r.Reply.Epoch < n.epoch
			}
			if r.Reply.Epoch == n.epoch && !n.o.Alone {
				n.updateCopies(now, c.lease, c.Take, r.Reply)
			}
			n.answered(now, c.lease, r.Reply, c.Take.Want)
		}
	}
}

// receiveBeat processes the register.
func (n *Node) receiveBeat(now Instant, sentNS int64, c *Call, r *Result) {
	l := &n.redis
	l.epoch, l.quorate = r.Epoch, r.Quorate
	l.maxEpoch = max(l.maxEpoch, r.Epoch)
	if n.ownersRule() {
		return // the beat was sent before owners kept the allocation tables
	}
	if r.Epoch < n.epoch || r.Epoch == 0 {
		l.claim = true // Redis has lost its memory
		return
	}
	// Without a majority that reaches Redis, this node must fence itself: the others may have another
	// authority by now.
	if r.Quorate || n.o.Alone {
		n.contact(now, sentNS)
	}
	l.alive, l.aliveNS = r.Alive, now.MonoNS
	n.notePartitioned(now)
	defer func() { n.closedNS = now.MonoNS + r.OpensMS*1e6 }()
	if r.Epoch > n.epoch {
		n.enter(now, r.Epoch)
		l.answeredBeat = c.Beat
		return
	}
	if r.Before < l.answeredBeat && c.Self == n.self {
		n.enter(now, r.Epoch) // Redis has lost its latest changes, so present everything again
	}
	l.answeredBeat = c.Beat
}

// failed processes a pipeline without an answer. Redis may have executed it or not. That does not matter,
// because every take reports numbers since the beginning of the incarnation.
func (n *Node) failed(now Instant, calls []Call) {
	l := &n.redis
	if !l.down {
		n.pingNS, l.downNS = 0, now.MonoNS
	}
	l.down, l.sinceNS = true, 0
	l.backoff = min(max(backoffMin, 2*l.backoff), backoffMax)
	l.retryNS = now.MonoNS + int64(l.backoff)
	for i := range calls {
		c := &calls[i]
		if c.Kind == CallTake && c.lease == nil {
			if n.orphanRowsInFlight--; c.Take.Epoch == n.epoch {
				n.orphanRows = append(n.orphanRows, orphanRow{c.Key, c.Limit, c.Take})
			}
		}
		if h := c.lease; h != nil && !n.ownersRule() {
			h.inFlight = false
			n.push(h, h.askedMS != 0)
		}
	}
	if n.ownersRule() || n.answersSoon(now) {
		return
	}
	for _, h := range n.urgent.items {
		if h != nil {
			n.unanswered(now, h, Answer{Outcome: Unavailable})
		}
	}
}

// RedisUp reports whether Redis may keep the allocation tables: it has answered the last pipeline, and has
// passed its probation.
func (n *Node) RedisUp() bool { return n.redis.beat > 0 && !n.redis.down }
