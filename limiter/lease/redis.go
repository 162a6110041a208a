package lease

import (
	"slices"
	"time"

	"sluice/internal/backoff"
	"sluice/limiter/core"
)

// redisState is what this node knows of Redis, as far as the choice of a term depends on it.
type redisState struct {
	asked   bool   // it has been sent a beat or a probe
	down    bool   // the last pipeline failed, or Redis has not passed its probation since
	termID  uint64 // Redis's term
	alive   []Heartbeat
	aliveNS int64
	quorate bool // a majority reached it at the last beat

	identity     uint64 // see redis_identity.go; 0: it has not told one
	identifiedNS int64  // when it first did
	identify     bool   // the next pipeline asks for it

	roundTrip distance
}

// RedisUp reports whether Redis may keep the allocation tables: it has answered the last pipeline, and has
// passed its probation.
func (v *view) RedisUp() bool { return v.redis.asked && !v.redis.down }

// redisClient makes the pipelines for Redis, one at a time, and processes their results.
type redisClient struct {
	o         *Options
	view      *view
	holder    *holder
	copier    *copier
	transfer  *transfer
	losses    *losses
	departure *departure

	redis *redisState

	inFlight    bool
	failures    int    // of pipelines, in a row
	downNS      int64  // since when Redis is down
	failedNS    int64  // when the last pipeline failed
	retryNS     int64  // when the backoff after that ends
	maxTermID   uint64 // the greatest term that Redis had; if Redis loses it, it is not used again
	mustClaim   bool   // Redis has no term or an old one
	lastBeat    uint64
	beatNS      int64  // when the last beat was sent
	answered    Call   // the last beat that Redis has answered
	claimed     bool   // this process has asked Redis for a term
	presentedIn uint64 // the term in which Redis was told that this node has presented everything
	probation   probation
	// succeeded says that a successor has taken over, and the node only returns its last tokens. It sends no pings,
	// so with beats it would look cut off: see losses.
	succeeded bool
}

var redisBackoff = backoff.Exponential{Min: 100 * time.Millisecond, Max: 2 * time.Second}

const (
	beatEvery = 500 * time.Millisecond

	// A pipeline has up to nearPipeline calls, and one more for each roundTripPerTake of the distance to Redis.
	nearPipeline     = 128
	roundTripPerTake = 300 * time.Microsecond
)

// calls is Node.Calls.
func (r *redisClient) calls(now Instant, most int) (calls []Call) {
	if !r.o.Redis || r.inFlight || now.MonoNS < r.nextTryNS() {
		return nil
	}
	r.probation.moved(now, r.view.ownersRule())
	probe := Call{Kind: CallProbe, Self: r.view.incarnation}
	beatDue := now.since(r.beatNS) >= beatEvery || (r.awaitsOpening(now) && now.since(r.beatNS) >= TickEvery)
	joining := !r.o.Alone && !r.view.mayVote && r.view.termID == 0 && len(r.view.peers) > 0
	if r.view.ownersRule() || joining {
		if !beatDue && !r.redis.identify {
			return nil
		}
		r.redis.identify = false
		r.countBeat(now)
		r.inFlight = true
		return []Call{probe}
	}
	if r.succeeded {
		calls = r.appendTakes(now, nil, most)
		r.inFlight = len(calls) > 0
		return calls
	}
	// Without a term, a beat writes nothing and so would not test writes.
	if !r.view.RedisUp() || r.redis.identify || (beatDue && r.view.RedisDiffers(now)) {
		r.redis.identify = false
		calls = append(calls, probe)
	}
	if r.mustClaim && r.view.mayClaim(now) {
		calls = append(calls, r.claim(now))
	}
	justPresented := r.presentedIn != r.view.termID && r.transfer.done()
	if beatDue || len(calls) > 0 || justPresented {
		calls = append(calls, r.beat(now))
	}
	calls = r.appendTakes(now, calls, most)
	r.inFlight = len(calls) > 0
	return calls
}

// nextTryNS is the earliest moment for a pipeline. A node that stops has no time for a long backoff.
func (r *redisClient) nextTryNS() int64 {
	if r.view.departing {
		return min(r.retryNS, r.failedNS+int64(redisBackoff.Min))
	}
	return r.retryNS
}

// appendTakes appends the takes that requests wait for, then those of other incarnations, then the rest.
func (r *redisClient) appendTakes(now Instant, calls []Call, most int) []Call {
	if r.redis.down || r.mustClaim || r.view.termID == 0 || r.redis.termID != r.view.termID {
		return calls
	}
	// Requests wait for the pipeline before theirs, so it is only as long as a distant server makes necessary.
	most = min(most, nearPipeline+int(time.Duration(r.redis.roundTrip)/roundTripPerTake))
	calls = r.appendQueued(now, calls, most, &r.holder.urgent)
	// There may be many orphans after a start, and refills must not wait for all of them.
	mostOrphans := most - min(len(r.holder.later), most/2)
	for t := r.transfer; len(calls) < mostOrphans && len(t.orphans) > 0; t.orphans = t.orphans[1:] {
		it := t.orphans[0]
		calls = append(calls, Call{Kind: CallTake, Key: it.Key, Limit: it.Limit, Take: it.Take, Lenient: r.o.Available})
		t.orphansInFlight++
	}
	return r.appendQueued(now, calls, most, &r.holder.later)
}

func (r *redisClient) appendQueued(now Instant, calls []Call, most int, q *queue) []Call {
	for len(calls) < most {
		l := q.next()
		if l == nil {
			break
		}
		t, _ := r.holder.nextTake(now, l)
		calls = append(calls, Call{
			Kind: CallTake, Key: l.key, Limit: l.limit(), Take: t, Lenient: r.o.Available, lease: l,
		})
	}
	return calls
}

// beat is the next sign of life.
func (r *redisClient) beat(now Instant) Call {
	if r.transfer.done() {
		r.presentedIn = r.view.termID
	}
	r.countBeat(now)
	beat := Call{
		Kind: CallBeat, Self: r.view.incarnation, Beat: r.lastBeat, Presented: r.presentedIn, VotersOf: r.view.termID,
		Votes: r.o.Alone || r.view.mayVote, Alone: r.o.Alone,
		Presenting: r.transfer.advancing && r.presentedIn != r.view.termID,
	}
	if beat.Self == r.answered.Self {
		beat.Answered = r.answered.Beat
	}
	// Redis must have the saved counts of all nodes in touch before it grants. Those of a majority are too few if one of
	// its nodes has lost its disk. A node whose calls time out gets about as much time as one that stays away.
	// A Redis that is still in the term in which this node last ran has them already, unless it has loaded a snapshot.
	patient := !r.view.sameRedisAsBefore() && (!r.o.Available || r.view.termAge(now) < silentFor)
	transfers := func(p *peer) bool { return p.inTouch(now) && (p.redisUp || patient) && p.transferred < r.view.termID }
	if r.view.restoring(now) && (!r.transfer.done() || slices.ContainsFunc(r.view.peers, transfers)) {
		beat.Votes = false
	}
	if r.view.knowsTerm() && r.view.mayVote { // a node that has just started may not have met the voters yet
		beat.Voters = r.view.electorate(now, r.view.term.Voters)
	}
	return beat
}

func (r *redisClient) countBeat(now Instant) {
	r.lastBeat++
	r.beatNS = now.MonoNS
	r.redis.asked = true
}

// claim asks Redis to begin a term: the one that made Redis the authority, or one above all known ones.
func (r *redisClient) claim(now Instant) Call {
	r.holder.counts.Claims++
	claim := Call{
		Kind: CallClaim, New: r.view.termIDAfter(r.view.termID), Expect: []core.Incarnation{r.view.incarnation},
	}
	if r.view.term.By == ByRedis && r.view.knowsTerm() && r.view.termID > r.maxTermID {
		claim.New = r.view.termID
	}
	if !r.view.allVotersInTouch(now) {
		claim.HoldDown = HoldDown // otherwise no node is left to act for the former authority: see view
	}
	for _, p := range r.view.peers {
		if p.incarnation != r.view.incarnation && !p.released {
			claim.Expect = append(claim.Expect, p.incarnation)
		}
	}
	for _, s := range r.redis.alive {
		ageMS := s.AgeMS + now.since(r.redis.aliveNS).Milliseconds()
		node := nodeOf(s.Incarnation)
		// Members are expected as they are now.
		ended := r.view.hasLeft(node) || (r.o.Available && !r.o.Alone && r.view.isMember(node))
		if !ended && !slices.Contains(claim.Expect, s.Incarnation) && ageMS < FenceDown.Milliseconds() {
			claim.Expect = append(claim.Expect, s.Incarnation)
		}
	}
	return claim
}

// done is Node.Done.
func (r *redisClient) done(now Instant, sentNS int64, calls []Call, results []Result, err error) {
	r.inFlight = false
	if err != nil {
		r.failed(now, calls)
		return
	}
	r.holder.counts.RedisOKs++
	r.failures, r.retryNS = 0, 0
	r.redis.roundTrip.observe(now.since(sentNS))
	if r.redis.down && r.probation.over(now) {
		r.redis.down = false
		r.view.pingSoon()
	}
	for i := range calls {
		switch call, got := &calls[i], &results[i]; call.Kind {
		case CallClaim:
			r.mustClaim, r.redis.termID = false, got.TermID
			r.claimed = true
		case CallProbe:
			r.redis.termID = got.TermID
			r.view.identified(now, got.Identity)
		case CallBeat:
			r.beatDone(now, sentNS, call, got)
		case CallTake:
			r.takeDone(now, call, got)
		}
	}
	r.copier.flush()
}

func (r *redisClient) takeDone(now Instant, call *Call, got *Result) {
	switch l := call.lease; {
	case l == nil:
		r.transfer.orphansInFlight-- // a new term collects its orphans anew
	case r.view.ownersRule(): // the lease has asked the owner in the meantime
	case got.Old:
		l.inFlight = false
		r.holder.push(l, true) // the next take is newer
	default:
		if got.Reply.Verdict == core.OtherTerm {
			r.redis.termID = got.Reply.TermID
			r.mustClaim = r.mustClaim || got.Reply.TermID < r.view.termID
		}
		if got.Reply.TermID == r.view.termID && got.Reply.Verdict <= core.Closed && !r.o.Alone {
			r.copier.update(now, l, call.Take, got.Reply)
		}
		r.holder.answered(now, l, got.Reply, call.Take.Want)
		if got.Reply.TermID > r.view.termID {
			r.transfer.begin(now, got.Reply.TermID)
		}
	}
}

// beatDone processes the register.
func (r *redisClient) beatDone(now Instant, sentNS int64, call *Call, got *Result) {
	r.redis.termID = got.TermID
	r.maxTermID = max(r.maxTermID, got.TermID)
	if r.view.ownersRule() {
		return // the beat was sent before owners kept the allocation tables
	}
	if got.TermID < r.view.termID || got.TermID == 0 {
		r.redis.identify = r.redis.identify || !r.mustClaim
		r.mustClaim = true // Redis has lost its memory
		return
	}
	// A Redis that is back from a snapshot, or a replica that was behind, needs a new term like an empty one. Only that
	// makes all nodes present the rows of ended incarnations before it grants.
	lacksBeat := got.Before < call.Answered
	if lacksBeat {
		call.Beat, r.answered.Beat = got.Before, got.Before // Redis has kept that number
	}
	current := call.Self == r.view.incarnation
	lostChanges := current && lacksBeat && got.TermID == r.answered.VotersOf
	if lostChanges || (!r.claimed && r.view.foundOtherRedis(got.Alive)) {
		r.mustClaim = true
		return
	}
	// Without a majority that reaches Redis, this node must fence itself: the others may have another
	// authority by now.
	if got.Quorate || r.o.Alone {
		r.holder.contact(now, sentNS)
	}
	r.redis.quorate = got.Quorate
	r.redis.alive, r.redis.aliveNS = got.Alive, now.MonoNS
	r.losses.notePartitioned(now)
	renewed := r.answered.Self != 0 && call.Self != r.answered.Self
	if got.TermID > r.view.termID || (current && (lacksBeat || renewed)) {
		r.transfer.begin(now, got.TermID)
		r.redis.identify = true
	}
	r.answered = *call
	r.holder.closedNS = now.MonoNS + got.OpensMS*1e6
}

// failed processes a pipeline without a reply. Redis may have executed it or not. That does not matter,
// because every take reports numbers since the beginning of the incarnation.
func (r *redisClient) failed(now Instant, calls []Call) {
	r.holder.counts.RedisFails++
	if !r.redis.down {
		r.downNS = now.MonoNS
		r.view.pingSoon()
	}
	r.failures++
	r.redis.down = true
	r.failedNS = now.MonoNS
	r.retryNS = now.MonoNS + int64(redisBackoff.After(r.failures))
	r.probation.works = 0
	for _, call := range calls {
		if l := call.lease; l != nil && !r.view.ownersRule() {
			l.inFlight = false
			l.refill = l.refill || call.Take.Want != core.ReportOnly
			r.holder.push(l, l.askedMS != 0)
		} else if l == nil && call.Kind == CallTake {
			r.transfer.orphansInFlight--
			if call.Take.TermID == r.view.termID {
				r.transfer.orphans = append(r.transfer.orphans, Item{Key: call.Key, Limit: call.Limit, Take: call.Take})
			}
		}
	}
	if !r.view.ownersRule() && !r.answersSoon(now) {
		for _, l := range r.holder.urgent {
			r.holder.unanswered(now, l, Response{Outcome: Unavailable})
		}
	}
}

func (r *redisClient) rejection(now Instant) (_ Response, rejects bool) {
	if now.MonoNS < r.holder.closedNS {
		return Response{Outcome: Closed, Wait: -now.since(r.holder.closedNS)}, true
	}
	if r.view.termID == 0 && r.o.Redis && !r.redis.down && (r.o.Alone || r.holder.counts.RedisOKs == 0) {
		return Response{}, false // Redis has not answered yet; a process that has just started waits for it
	}
	wait := max(time.Second, -now.since(r.retryNS))
	return Response{Outcome: Unavailable, Wait: wait}, r.view.termID == 0 || (r.o.Redis && r.redis.down)
}

// answersSoon is true at the start of a term, and for a moment after a failure: Redis may have been late only once.
func (r *redisClient) answersSoon(now Instant) bool {
	if r.redis.down {
		return now.since(r.downNS) < r.holder.patience()
	}
	return r.view.termID != 0 && r.view.termAge(now) < r.holder.patience()
}

// awaitsOpening reports whether Redis may begin to grant in a new term at any moment.
func (r *redisClient) awaitsOpening(now Instant) bool {
	young := r.view.termID != 0 && r.view.termAge(now) < 2*r.holder.patience()
	return young && !r.view.ownersRule() && now.MonoNS < r.holder.closedNS
}

func (r *redisClient) seemsFailed(now Instant, _ Key) bool {
	return r.redis.down || r.view.missesPeer(now, nil)
}

func (r *redisClient) sharesOneCall() bool { return true }

func (r *redisClient) tick(Instant) { r.departure.handOnCopies() }

func (r *redisClient) flushed(now Instant) bool {
	if slices.ContainsFunc(r.copier.queue, (*lease).copiesLack) {
		return false
	}
	failed := r.redis.down && !r.answersSoon(now) // one late reply is no reason to give up
	return failed || r.view.termID == 0 || (!r.inFlight && r.holder.quiet())
}

func (r *redisClient) awaitsHeirs(now Instant) bool {
	// A new term would wait for this node's rows until FenceDown.
	expected := r.view.RedisUp() && r.answered.Presented != r.view.termID && r.view.hasHeirs(now)
	return expected || r.retriesLastTakes(now) || r.departure.awaitsCopies(now) || r.copier.awaitsHeirs(now)
}

// retriesLastTakes reports whether a node that stops should wait for a Redis that fails. Heirs get copies only
// of takes that Redis has answered. Without heirs, Redis may be all that remains. Within this time, Redis has answered
// one of several tries, or owners have taken over, unless only this node is cut off from it.
func (r *redisClient) retriesLastTakes(now Instant) bool {
	const lasts = 3 * time.Second
	sinceNS := r.downNS
	if r.redis.down && r.view.termID != 0 {
		sinceNS = max(sinceNS, r.departure.beganNS) // it may have failed a few times in a row before the stop
	}
	return sinceNS != 0 && now.since(sinceNS) < lasts && (r.inFlight || !r.holder.quiet())
}

// probation is how long Redis must work before it may keep the allocation tables again. A Redis whose memory
// is full works until it gets the allocation tables, fails, and works again. Each time that it fails within
// relapse after getting them, it must work for longer.
type probation struct {
	byOwners bool  // owners keep the allocation tables
	hadNS    int64 // when Redis last got the allocation tables back from the owners
	works    streak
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
	p.byOwners, p.works = byOwners, 0
}

// over reports whether Redis, which has just worked, may get the allocation tables.
func (p *probation) over(now Instant) bool {
	return p.works.observe(now, true) >= p.lasts || !p.byOwners
}
