package sim

import (
	"maps"
	"slices"
	"time"

	"sluice/conf"
	"sluice/internal/must"
	"sluice/limiter"
	"sluice/limiter/lease"
)

// bucket names a key at one process. Its tokens are in the limiter.
type bucket struct {
	p       *process
	key     int
	limit   lease.Limit   // that requests carry
	rule    *limiter.Rule // the same, compiled
	waiting []*request
}

// bucket returns a key of the node's process, whose requests carry limit from now on.
func (n *node) bucket(k int, limit lease.Limit) *bucket {
	b := n.buckets[k]
	if b == nil {
		b = &bucket{p: n.process, key: k}
		n.buckets[k] = b
	}
	if limit != b.limit {
		b.limit, b.rule = limit, compile(limit, nil)
	}
	return b
}

// compile returns the rule of a limit. burst may be nil.
func compile(limit lease.Limit, burst *conf.Burst) *limiter.Rule {
	l := conf.Limit{Requests: limit.Tokens, Per: conf.Period(limit.Window), Burst: burst}
	if limit.Fixed {
		l.Window = "fixed"
	}
	return must.Get(limiter.CompileRevision("quota", l, limit.Version)).WithSpent(limit.Spent)
}

func (b *bucket) state() limiter.BucketState { return b.p.driven.Inspect(limiterKey(b.key)) }

// shown is the number of remaining tokens that a client would be shown.
func (b *bucket) shown() int64 {
	state := b.state()
	return state.Tokens + state.Free
}

// request is one call of Limiter.Decide.
type request struct {
	cost int64
	// hold reserves tokens until settle is called. Its ID is set when the request is sent.
	hold *limiter.Hold
	done func(admitted bool) // may be nil

	b        *bucket
	charge   [1]limiter.Charge
	admitted bool
	quota    limiter.Quota // as the decision has it
	routine  *coroutine    // nil: the request has ended
	waits    int           // how often it has been suspended
	answered func() bool   // nil: it is not suspended
}

// request sends one request for the key to this process. The node's flush must follow.
func (b *bucket) request(q *request) {
	p := b.p
	q.b = b
	q.charge[0] = limiter.Charge{Rule: b.rule, Key: limiterKey(b.key), Cost: q.cost}
	if q.hold != nil {
		q.charge[0].Hold = *q.hold
	}
	if q.hold != nil || p.n.w.Overdraw > 0 {
		p.holds++
		q.charge[0].Hold.ID = p.holds
	}
	q.routine = newCoroutine(q)
	q.resume()
}

func (q *request) run() {
	p := q.b.p
	var d limiter.Decision
	p.driven.Limiter.Decide(p.Now(), q.charge[:], &d)
	q.admitted, q.quota = d.Admitted, d.Quotas[0]
}

// resume lets the request go on until it waits or ends.
func (q *request) resume() {
	p := q.b.p
	p.running = q
	finished := q.routine.resume()
	p.running = nil
	if finished {
		q.routine = nil
		q.end()
	}
}

// suspend yields to the event loop until the request has a response, or for most. It returns the time that has passed.
func (q *request) suspend(most time.Duration, answered func() bool) time.Duration {
	b, w := q.b, q.b.p.n.w
	if b.p.ended() {
		return most
	}
	if q.waits == 0 {
		b.waiting = append(b.waiting, q)
		if w.counts() {
			w.Waited++
		}
	}
	q.waits++
	wait, sinceNS := q.waits, w.now
	w.after(most, func() { q.timeOut(wait) })
	q.answered = answered
	q.routine.yield()
	q.answered = nil
	return time.Duration(w.now - sinceNS)
}

// timeOut is the timer of one of the request's waits. It does not go off while the node is paused.
func (q *request) timeOut(wait int) {
	p := q.b.p
	switch {
	case q.routine == nil || q.waits != wait:
	case p.ended():
		q.resume()
	case p.n.paused:
		p.n.w.after(50*time.Millisecond, func() { q.timeOut(wait) })
	default:
		q.resume()
		p.n.flush()
	}
}

// end tells the judge and the client of the decision. The client of a process that has ended gets no response.
func (q *request) end() {
	b, w := q.b, q.b.p.n.w
	if q.waits > 0 {
		i := slices.Index(b.waiting, q)
		b.waiting = slices.Delete(b.waiting, i, i+1)
	}
	switch {
	case b.p.ended():
		q.admitted, q.quota.Unanswered = false, true
	case !q.admitted:
		w.refused(1)
	case q.hold != nil: // its cost is not known yet
	default:
		if w.Overdraw > 0 {
			q.settle(q.cost + w.Overdraw)
		}
		if b.key < len(w.admits) { // other keys have judges of their own
			w.admitted(b.key)
			w.shown(b.key, q.quota.Remaining)
		}
	}
	if q.done != nil && !w.ended {
		q.done(q.admitted)
	}
}

// settle ends the hold of an admitted request. The node's flush must follow.
func (q *request) settle(cost int64) {
	p := q.b.p
	p.driven.Limiter.Settle(p.Now(), &q.charge[0], cost)
}

// abandonRequests ends the waiting requests of a process that has ended.
func (p *process) abandonRequests() {
	for _, k := range slices.Sorted(maps.Keys(p.buckets)) {
		for b := p.buckets[k]; len(b.waiting) > 0; {
			b.waiting[0].resume()
		}
	}
}

// close ends the run. Otherwise, the coroutines of waiting requests would keep all of it in memory.
func (s *Simulation) close() {
	s.ended = true
	for _, n := range s.nodes {
		n.process.abandonRequests()
	}
}
