package limiter

import (
	"sync/atomic"
	"time"

	"sluice/limiter/core"
	"sluice/limiter/lease"
)

// lessee is what each lease.LocalBucket has, that of a quota and that of a burst. The bucket's mutex guards it.
type lessee struct {
	b      *bucket
	client *leaseClient

	lastUsedNS int64 // when tokens were last spent or wanted
	retryNS    int64 // before then, asking makes no sense
	registered bool  // the lease client has a lease of the key
	asked      bool  // the lease client was asked and will answer
	unanswered bool  // no authority that grants has answered the last time
	postponed  bool  // but one is expected: see lease.Postponed
}

// remoteSource is an authority that other nodes ask, too. The tokens that it has granted are in the bucket:
// account.Held is what this node holds, and account.Log has the uses that lease.Node has not taken over yet.
//
// Requests call the methods of source, and the lease client's goroutine those of lease.LocalBucket. The bucket's mutex
// guards it.
type remoteSource struct {
	drillRemote
	lessee

	returning   int64  // tokens that may not be spent, and go back
	extra       int64  // local tokens that are not in the word
	free        int64  // tokens that are left beside the local ones, as last heard
	resetNS     int64  // when the next used token comes back, MonoNS; 0: none is used
	incarnation uint32 // to which the tokens in the word belong
	retryCost   int32  // retryNS does not hold for costs below this one
	writtenOff  int32  // see lease.Response.WrittenOff
	othersHold  int32  // see lease.Response.OthersHold

	// Requests use these two without the mutex: see noteUse.
	noted       atomic.Bool  // the lease client knows that there are new uses
	refillBelow atomic.Int32 // with fewer tokens in the word, it must hear of them at once

	recheckNS atomic.Int64 // from then on, the rejection is stale; requests read it without the mutex

	overdraft *overdraft // nil: none

	*waitQueue               // emptyQueue while no request waits
	burst      *burstLimiter // this node's part of the burst limit; nil: not needed yet
}

// remote is b's source if that is an authority elsewhere, else nil.
func (b *bucket) remote() *remoteSource {
	s, _ := b.source.(*remoteSource)
	return s
}

func (s *remoteSource) refresh(b *bucket, r *Rule, now Instant, _ int64) core.Stamp {
	// This comes before the word is moved to the present tick, because from then on requests spend from the word
	// without further checks.
	s.voidExpired(now)
	old := b.rule.Load()
	lowered := r.limit.Tokens < old.limit.Tokens || r.window > old.window
	if lowered {
		// The local tokens were granted under the former limit. They may be more than the new one has.
		s.voidTokens()
	}
	if r.fixed && s.resetNS != 0 && now.MonoNS >= s.resetNS { // another window has begun
		s.setFree(now, old.limit.Tokens-tokensIn(b.word.Load())-s.extra, 0)
	}
	tick, used, _ := b.advance(r, now, true)
	if old != r {
		s.retryNS = 0 // the authority may have free tokens under the new limit
		s.free += r.limit.Tokens - old.limit.Tokens
	}
	if lowered {
		s.ask()
	}
	b.clearMark(tick)
	if used > 0 {
		s.lastUsedNS = now.MonoNS
	}
	if tokensIn(b.word.Load()) <= maxTokens/2 {
		s.extra = b.deposit(s.extra)
	}
	return tick
}

// noteUse tells the lease client that a request has spent tokens. It looks at the key with its next tick, or at once
// when the tokens run low.
func (s *remoteSource) noteUse() {
	c := s.client
	if !s.noted.Load() && s.noted.CompareAndSwap(false, true) {
		c.mu.Lock()
		c.used = append(c.used, s.b.key)
		c.mu.Unlock()
	}
	mark := s.refillBelow.Load()
	if tokensIn(s.b.word.Load()) < int64(mark) && s.refillBelow.CompareAndSwap(mark, 0) {
		c.wake.Send()
	}
}

// voidExpired takes the local tokens out of the word if they may not be spent any more.
func (s *remoteSource) voidExpired(now Instant) {
	fenced := s.client.fenced(now) // this must come first: see leaseClient.publish
	if incarnation := s.client.incarnation.Load(); fenced || s.incarnation != incarnation {
		s.voidTokens()
		s.incarnation = incarnation
	}
}

func (s *remoteSource) get(b *bucket, r *Rule, now Instant, c int64, waited waitTime) (answer, waitTime) {
	if c > r.limit.Tokens || s.waiting >= maxWaiters {
		return gotNone, waited
	}
	if s.waiting == 0 && s.extra+tokensIn(b.word.Load()) >= c && s.reserve(&s.extra, c) {
		return gotReserved, waited // the cost is too large for the word
	}
	recheck := s.refuses(now, c)
	if recheck && !s.isStale(now) {
		return gotNone, waited
	}
	if s.waitQueue == &emptyQueue {
		s.waitQueue = &waitQueue{}
	}
	queue := s.waitQueue // once it has been served, s may have another one
	x := queue.push(s.client, c)
	x.recheck = recheck
	if recheck {
		s.recheckNS.Store(now.MonoNS + int64(recheckAfter)) // other requests are rejected meanwhile
	}
	s.lastUsedNS = now.MonoNS
	s.ask()
	if r.intervalNS > 0 {
		s.ensureBurst(now) // the request will need it next
	}
	served, waited := s.await(queue, x, waited)
	if !served {
		return gotNone, waited
	}
	return gotReserved, waited
}

// ask tells the lease client that the bucket lacks tokens, or soon will.
func (s *remoteSource) ask() { s.askFor(s.b.key, s) }

// askFor queues a request for the lease client, unless that has yet to answer one.
func (l *lessee) askFor(k Key, b lease.LocalBucket) {
	if l.asked {
		return
	}
	l.asked, l.registered = true, true
	l.client.mu.Lock()
	l.client.requests = append(l.client.requests, tokenRequest{k, b})
	l.client.mu.Unlock()
	l.client.wake.Send()
}

// Limit implements lease.LocalBucket.
func (s *remoteSource) Limit() lease.Limit {
	r := s.b.rule.Load()
	if r == nil {
		r = s.client.noRule
	}
	return lease.Limit{Tokens: r.limit.Tokens, Window: r.window, Fixed: r.fixed, Version: r.revision, Spent: r.spent}
}

// TakeUses implements lease.LocalBucket.
func (s *remoteSource) TakeUses(now lease.Instant, use func(at core.Stamp, n int64)) lease.Instant {
	b := s.b
	b.mu.Lock()
	defer b.mu.Unlock()
	s.noted.Store(false) // first, so that no use is missed
	r := b.rule.Load()
	if r == nil || (b.account.Log.Used() == 0 && pendingIn(b.word.Load()) == 0) {
		return now
	}
	// The lease client's goroutine may have waited for a processor since it read now, while requests went on.
	here := s.client.clock()
	now = s.client.now()
	s.refresh(b, r, here, 0)
	present, offsetNS := r.at(here)
	limit := s.Limit()
	tick := int64(limit.Tick())
	for _, run := range b.account.Log.Runs() {
		// The run's tick ended so long ago. For the present tick it has not ended yet.
		ago := max(0, int64(int32(present-run.At))*r.unitNS+offsetNS)
		at, n := core.Stamp((now.MonoNS-ago)/tick+1), int64(run.N)
		if drill {
			at, n = s.drillUses(at, n)
		}
		use(at, n)
	}
	if few := len(b.account.Log.Runs()) <= len(b.inlineRuns); few && cap(b.account.Log.Runs()) > len(b.inlineRuns) {
		b.account.Log = core.NewLog(b.inlineRuns[:])
	}
	b.account.Log.Clear()
	return now
}

// Wanted implements lease.LocalBucket.
func (s *remoteSource) Wanted() int64 {
	b := s.b
	b.mu.Lock()
	defer b.mu.Unlock()
	if s.wanted == 0 {
		return core.ReportOnly
	}
	return max(0, s.wanted-tokensIn(b.word.Load())-s.extra)
}

// Deliver implements lease.LocalBucket.
func (s *remoteSource) Deliver(then lease.Instant, a lease.Response) {
	b := s.b
	b.mu.Lock()
	defer b.mu.Unlock()
	r := b.rule.Load()
	if r == nil {
		return // nothing was granted: a bucket with a lease is not dropped
	}
	rechecks := s.onlyRechecks()
	rejectionStands := rechecks && a.Outcome > lease.Recalling
	s.asked = !a.Outcome.Final()
	s.postponed = a.Outcome == lease.Postponed
	if a.Outcome == lease.Enough {
		return
	}
	now := s.client.clock()
	s.client.incarnation.Store(s.client.node.Incarnations()) // to which the granted tokens belong
	s.voidExpired(now)
	// Waiting requests spend their tokens now, and not when they arrived.
	present, _ := r.at(now)
	b.roll(r, present, true)
	b.account.Held += a.Granted
	if s.client.now().MonoNS-then.MonoNS >= int64(lease.FenceAfter) {
		// The machine stood still since the lease client's goroutine looked at the clock.
		s.returning, a.Granted = s.returning+a.Granted, 0
	}
	if rechecks && a.Outcome == lease.Served {
		s.endRejection()
	}
	answersAgain := s.unanswered && a.Outcome <= lease.Recalling
	s.unanswered = a.Outcome > lease.Recalling && !rejectionStands
	if a.Outcome == lease.Served && (now.MonoNS < s.retryNS || a.Pool == 0) {
		a.WrittenOff = max(a.WrittenOff, int64(s.writtenOff)) // it is still used up, and this reply names no dead holders
	}
	if a.Outcome <= lease.Recalling {
		s.setFree(now, a.Free, a.Reset)
		s.writtenOff = int32(min(a.WrittenOff, MaxRequests))
		s.othersHold = int32(min(a.OthersHold, MaxRequests))
	}
	if answersAgain && s.retryCost == 0 {
		s.retryNS = 0 // a rejection for lack of an authority would now say that the quota is used up
	}
	tokens := a.Granted + s.extra
	s.extra = 0
	refuses := a.Outcome != lease.Served && a.Outcome.Final() && a.Limit == s.Limit()
	if a.RefillAfter > 0 {
		local := min(tokensIn(b.word.Load())+tokens, maxTokens)
		s.refillBelow.Store(int32(max(0, local-a.RefillAfter+1)))
	}
	least := s.serve(refuses, func(cost int64) bool { return s.reserve(&tokens, cost) })
	s.extra = b.deposit(tokens)
	switch {
	case rejectionStands:
	case refuses:
		s.markExhausted(r, now, a, least)
	case s.retryCost > 0 && a.Pool >= int64(s.retryCost):
		s.endRejection() // there is enough for the rejected requests again
	}
	b.publishStatus(r, now)
	if s.waiting > 0 {
		s.ask() // they came while this response was on its way
	} else {
		s.waitQueue = &emptyQueue
	}
}

// SetFree implements lease.LocalBucket.
func (s *remoteSource) SetFree(free int64, reset time.Duration) {
	b := s.b
	b.mu.Lock()
	defer b.mu.Unlock()
	r, now := b.rule.Load(), s.client.clock()
	if r == nil || now.MonoNS < s.retryNS {
		return // a refusal stands
	}
	s.setFree(now, free, reset)
	b.publishStatus(r, now)
}

func (s *remoteSource) setFree(now Instant, free int64, reset time.Duration) {
	s.free, s.resetNS = free, 0
	if reset > 0 {
		s.resetNS = now.MonoNS + int64(reset)
	}
}

// reserve takes a cost from tokens, and from the word if these are too few. mu is held.
func (s *remoteSource) reserve(tokens *int64, cost int64) bool {
	if lack := cost - *tokens; lack > 0 {
		*tokens += s.b.withdraw(lack)
	}
	if *tokens < cost {
		return false
	}
	*tokens -= cost
	return true
}

func (s *remoteSource) use(b *bucket, at core.Stamp, n int64) {
	b.account.Use(at, n, core.MaxRuns)
}

func (s *remoteSource) status(b *bucket, r *Rule, now Instant, c int64, tried bool) (st status) {
	tokens := tokensIn(b.word.Load())
	st.free = r.limit.Tokens - tokens
	if s.registered {
		st.free = s.free + s.extra
	}
	if s.resetNS != 0 {
		st.reset = time.Duration(max(0, s.resetNS-now.MonoNS))
		if r.fixed {
			st.oldest = max(1, b.tick(r, now)+1)
		} else {
			tick, _ := r.at(Instant{MonoNS: s.resetNS})
			st.oldest = max(1, tick-r.limit.Span)
		}
	}
	switch {
	case tokens >= c:
	case c > r.limit.Tokens:
		st.wait = r.window // it never fits
	case s.refuses(now, c):
		st.wait = time.Duration(s.retryNS - now.MonoNS)
		st.unanswered = s.unanswered
	case tried:
		st.wait, st.unanswered = retryAfter, s.unanswered // the authority did not answer in time
	}
	return st
}

// refuses reports whether it makes no sense now to ask for a request of cost c.
func (s *remoteSource) refuses(now Instant, c int64) bool {
	return now.MonoNS < s.retryNS && c >= int64(s.retryCost)
}

// await waits until x has been served, or the request may not wait any longer. Then it sets unanswered. waited is
// how long the request has waited before, and is returned with what this call adds. b.mu is held, but not during
// the wait.
func (l *lessee) await(q *waitQueue, x *waiter, waited waitTime) (served bool, _ waitTime) {
	c := l.client
	left := func() time.Duration { return c.budget + 4*c.clocks.Load().roundTrip - waited.total - x.waited }
	served, late := l.wait(x, left())
	for late && x.queued && left() > 0 { // the round trip has grown, so the lease client responds later, too
		served, late = l.wait(x, left())
	}
	// In the available mode, the lease client would have answered from the own share by now, if it had a processor.
	starved := c.options.Available && !c.paused.Load()
	expected := l.postponed || starved
	if late && x.queued && expected && !waited.brief && !x.recheck {
		served, late = l.wait(x, lease.PostponeFor-waited.total-x.waited)
	}
	c.options.Waited(x.waited)
	switch {
	case late && x.queued:
		q.remove(x)
		l.unanswered = l.unanswered || !x.recheck
	case late:
		served = <-x.served // it was served just now
	}
	waited.total += x.waited
	c.waiters.Put(x)
	return served, waited
}

// wait waits for the response to x, at most for a time. b.mu is held, but not during the wait.
func (l *lessee) wait(x *waiter, most time.Duration) (served, late bool) {
	l.b.mu.Unlock()
	defer l.b.mu.Lock()
	if driver := l.client.driver; driver != nil {
		x.waited += driver.Suspend(most, x.answered)
		return false, true // await finds a response like one that came at the last moment
	}
	began := time.Now()
	x.timer.Reset(most)
	select {
	case served = <-x.served:
		x.timer.Stop()
	case <-x.timer.C:
		late = true
	}
	x.waited += time.Since(began)
	return served, late
}

// waitQueue has the requests that wait for tokens, in the order of their arrival. The bucket's mu guards it.
type waitQueue struct {
	first, last *waiter
	waiting     int
	wanted      int64 // the sum of their costs
}

// emptyQueue is the queue of the many keys for which no request waits.
var emptyQueue waitQueue

// waiter is a request that waits for tokens.
type waiter struct {
	cost    int64
	next    *waiter
	queued  bool
	recheck bool      // it has found a stale rejection
	served  chan bool // true: the tokens are reserved for the request
	timer   *time.Timer
	waited  time.Duration // so far; only the request uses it
}

func (x *waiter) answered() bool { return len(x.served) > 0 }

const (
	maxWaiters = 1024
	// waitBudget is the time that a request may wait, for all its limits together, beyond four round trips. The
	// lease client answers sooner, also when no authority does, unless it gets no processor.
	waitBudget = time.Second
)

func newWaiter() any {
	t := time.NewTimer(time.Hour)
	t.Stop()
	return &waiter{served: make(chan bool, 1), timer: t}
}

// push adds a request at the end. The caller must then call await.
func (q *waitQueue) push(c *leaseClient, cost int64) *waiter {
	x := c.waiters.Get().(*waiter)
	x.cost = cost
	x.next = nil
	x.queued = true
	x.recheck = false
	x.waited = 0
	if q.last == nil {
		q.first = x
	} else {
		q.last.next = x
	}
	q.last = x
	q.waiting++
	q.wanted += cost
	return x
}

// remove removes a request from any position.
func (q *waitQueue) remove(x *waiter) {
	var before *waiter
	for y := q.first; y != x; y = y.next {
		before = y
	}
	if before == nil {
		q.first = x.next
	} else {
		before.next = x.next
	}
	if q.last == x {
		q.last = before
	}
	x.queued = false
	q.waiting--
	q.wanted -= x.cost
}

// serve calls take for each request in turn, to reserve its tokens. At the first one that does not fit it
// stops, or, when refuse is true, refuses it and goes on. It returns the least cost that was refused; 0:
// none.
func (q *waitQueue) serve(refuse bool, take func(cost int64) bool) (least int64) {
	for x := q.first; x != nil; {
		next, fits := x.next, take(x.cost)
		if !fits {
			if !refuse {
				return least // the requests behind it wait, too
			}
			if least == 0 || x.cost < least {
				least = x.cost
			}
		}
		q.remove(x)
		x.served <- fits
		x = next
	}
	return least
}
