package limiter

import (
	"sync"
	"sync/atomic"
	"time"

	"sluice/limiter/core"
	"sluice/limiter/lease"
)

// remoteSource is an authority that other nodes ask, too. The tokens that it has granted are in the bucket:
// account.Held is what this node holds, and account.Log has the uses that lease.Node has not taken over yet.
//
// Requests call the methods in this file, and the lease client those in remote_lease.go. The bucket's mutex
// guards it.
type remoteSource struct {
	drillRemote
	b      *bucket
	client *leaseClient

	incarnation uint32 // to which the tokens in the word belong
	registered  bool   // the lease client has a lease of the key
	asked       bool   // the lease client was asked and will answer
	unanswered  bool   // no authority that grants has answered the last time

	returning  int64 // tokens that may not be spent, and go back
	extra      int64 // local tokens that are not in the word
	pool       int64 // of the authority, as last heard
	resetNS    int64 // when the next used token comes back, MonoNS; 0: none is used
	refillAt   int64 // with so few local tokens left, more are asked for
	lastUsedNS int64 // when tokens were last spent or wanted
	retryNS    int64 // before then, asking makes no sense
	retryCost  int32 // except for costs below this one

	overdraft *overdraft // nil: none

	*waitQueue               // emptyQueue while no request waits
	burst      *burstLimiter // this node's part of the burst limit; nil: not needed yet
}

func newRemoteSource(b *bucket, client *leaseClient) *remoteSource {
	return &remoteSource{b: b, client: client, waitQueue: &emptyQueue}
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
	tick, used, _ := b.advance(r, now, true)
	if old != r {
		s.retryNS = 0 // the authority may have free tokens under the new limit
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
	if !s.asked && s.refillAt > 0 && s.extra == 0 && tokensIn(b.word.Load()) <= s.refillAt && now.MonoNS >= s.retryNS {
		s.ask()
	}
	return tick
}

func (s *remoteSource) get(b *bucket, r *Rule, now Instant, c int64, waited time.Duration) (answer, time.Duration) {
	if c > r.limit.Tokens || s.waiting >= maxWaiters {
		return gotNone, waited
	}
	if s.waiting == 0 && s.extra+tokensIn(b.word.Load()) >= c && s.reserve(&s.extra, c) {
		return gotReserved, waited // the cost is too large for the word
	}
	if s.refuses(now, c) {
		return gotNone, waited
	}
	if s.waitQueue == &emptyQueue {
		s.waitQueue = &waitQueue{}
	}
	queue := s.waitQueue // once it has been served, s may have another one
	x := queue.push(&s.client.authority, c)
	s.lastUsedNS = now.MonoNS
	s.ask()
	if r.intervalNS > 0 {
		s.ensureBurst(now) // the request will need it next
	}
	served, waited := s.client.await(b, queue, x, &s.unanswered, waited)
	if !served {
		return gotNone, waited
	}
	return gotReserved, waited
}

func (s *remoteSource) use(b *bucket, at core.Stamp, n int64) {
	b.account.Use(at, n, core.MaxRuns)
}

func (s *remoteSource) giveBack(_ *bucket, n int64) { s.returning += n }

// refuses reports whether it makes no sense now to ask for a request of cost c.
func (s *remoteSource) refuses(now Instant, c int64) bool {
	return now.MonoNS < s.retryNS && c >= int64(s.retryCost)
}

// overdraft is tokens that a bucket has taken without a grant, and of which its lease does not know yet.
type overdraft struct {
	reserved int64 // part of account.Held
	spent    int64 // not in account.Log
}

func (s *remoteSource) release(b *bucket, n int64) {
	s.extra = b.deposit(s.extra + n)
	s.retryNS = 0
}

func (s *remoteSource) overdraw(b *bucket, tick core.Stamp, n int64, spent bool) {
	if spent {
		local := min(n, s.extra)
		s.extra -= local
		local += b.withdraw(n - local)
		s.use(b, tick+1, local)
		n -= local
	}
	if n == 0 {
		return
	}
	if s.overdraft == nil {
		s.overdraft = new(overdraft)
	}
	if spent {
		s.overdraft.spent += n
	} else {
		s.overdraft.reserved += n
		b.account.Held += n
	}
	s.pool = max(0, s.pool-n)
	s.ask()
}

// forgive takes up to n reserved tokens out of the overdraft, as if they had never been reserved, and returns their
// number. The lease must not hear of the use of tokens that it does not know.
func (s *remoteSource) forgive(n int64) int64 {
	if s == nil || s.overdraft == nil {
		return 0
	}
	n = min(n, s.overdraft.reserved)
	s.overdraft.reserved -= n
	s.b.account.Return(n)
	return n
}

func (s *remoteSource) status(b *bucket, r *Rule, now Instant, c int64, tried bool) (st status) {
	tokens := tokensIn(b.word.Load())
	if st.free = r.limit.Tokens - tokens; s.registered {
		st.free = s.pool + s.extra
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
		st.wait, st.unanswered = time.Duration(s.retryNS-now.MonoNS), s.unanswered
	case tried:
		st.wait, st.unanswered = retryAfter, s.unanswered // the authority did not answer in time
	}
	return st
}

func (s *remoteSource) idle(b *bucket, _ *Rule, _ Instant) bool {
	return !s.registered && !s.asked && s.waiting == 0 && b.account.Held == 0 && b.account.Log.Used() == 0 &&
		s.burst.idle() && s.overdraft == nil
}

// voidExpired takes the local tokens out of the word if they may not be spent any more.
func (s *remoteSource) voidExpired(now Instant) {
	fenced := s.client.fenced(now) // this must come first: see leaseClient.publish
	if incarnation := s.client.incarnation.Load(); fenced || s.incarnation != incarnation {
		s.voidTokens()
		s.incarnation = incarnation
	}
}

// voidTokens takes the local tokens out of the word, to return them to the authority.
func (s *remoteSource) voidTokens() {
	s.returning += s.b.withdraw(maxTokens) + s.extra
	s.refillAt, s.extra = 0, 0
}

// ask tells the lease client that the bucket lacks tokens, or soon will.
func (s *remoteSource) ask() {
	if !s.asked {
		s.asked, s.registered = true, true
		s.client.ask(s.b.key, s)
	}
}

// authority is what buckets see of the lease client (lease_client.go), which embeds it.
type authority struct {
	clock     func() Instant
	bootClock func() int64        // bootNS
	budget    time.Duration       // how long a request waits
	waited    func(time.Duration) // called with the time that a request has waited
	waiters   sync.Pool           // of *waiter: a timer belongs to the clock that made it

	incarnation atomic.Uint32
	clocks      atomic.Pointer[clocks]

	mu       sync.Mutex     // guards requests; taken after a bucket's
	requests []tokenRequest // for the lease client, which wake wakes
	wake     chan struct{}
}

// tokenRequest says that a local bucket lacks tokens of a key.
type tokenRequest struct {
	key    Key
	bucket lease.LocalBucket
}

// ask queues a tokenRequest. The bucket's mutex is held.
func (a *authority) ask(k Key, b lease.LocalBucket) {
	a.mu.Lock()
	a.requests = append(a.requests, tokenRequest{k, b})
	a.mu.Unlock()
	a.wakeUp()
}

func (a *authority) wakeUp() {
	select {
	case a.wake <- struct{}{}:
	default:
	}
}

// clocks is what the lease client last read from the clocks, and the fence. Moments are on the clock bootNS.
type clocks struct {
	bootMinusMono int64 // bootNS minus Instant.MonoNS
	unixMinusMono int64 // Instant.UnixNS minus Instant.MonoNS
	fenceNS       int64 // from when tokens of the authority may not be spent
}

// bootAt is bootNS at now. Reading that clock takes a system call, which is needed only after the machine was
// suspended: then the wall clock has gone on, and the monotonic clock has not.
func (a *authority) bootAt(now Instant, c *clocks) int64 {
	if now.UnixNS-now.MonoNS-c.unixMinusMono > int64(time.Second) {
		return a.bootClock()
	}
	return now.MonoNS + c.bootMinusMono
}

// fenced reports whether tokens of the authority may not be spent.
func (a *authority) fenced(now Instant) bool {
	c := a.clocks.Load()
	return a.bootAt(now, c) >= c.fenceNS
}

func (a *authority) now() lease.Instant {
	return lease.Instant{MonoNS: a.bootClock(), UnixNS: a.clock().UnixNS}
}

// await waits until x has been served, or the request may not wait any longer. Then it sets unanswered. waited is
// how long the request has waited before, and is returned with what this call adds. b.mu is held, but not during
// the wait.
func (a *authority) await(
	b *bucket, q *waitQueue, x *waiter, unanswered *bool, waited time.Duration,
) (served bool, _ time.Duration) {
	b.mu.Unlock()
	began, late := time.Now(), false
	x.timer.Reset(a.budget - waited)
	select {
	case served = <-x.served:
		x.timer.Stop()
	case <-x.timer.C:
		late = true
	}
	took := time.Since(began)
	a.waited(took)
	b.mu.Lock()
	switch {
	case late && x.queued:
		q.remove(x)
		*unanswered = true
	case late:
		served = <-x.served // it was served just now
	}
	a.waiters.Put(x)
	return served, waited + took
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
	cost   int64
	next   *waiter
	queued bool
	served chan bool // true: the tokens are reserved for the request
	timer  *time.Timer
}

const (
	maxWaiters = 1024
	// waitBudget is the time that a request may wait, for all its limits together. The lease client answers sooner,
	// also when no authority does, unless it gets no processor.
	waitBudget = time.Second
)

func newWaiter() any {
	t := time.NewTimer(time.Hour)
	t.Stop()
	return &waiter{served: make(chan bool, 1), timer: t}
}

// push adds a request of cost c at the end. The caller must then call await.
func (q *waitQueue) push(a *authority, c int64) *waiter {
	x := a.waiters.Get().(*waiter)
	x.cost, x.next, x.queued = c, nil, true
	if q.last == nil {
		q.first = x
	} else {
		q.last.next = x
	}
	q.last = x
	q.waiting++
	q.wanted += c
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
		next := x.next
		fits := take(x.cost)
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
