package limiter

import (
	"math"
	"time"

	"sluice/limiter/core"
)

// source is where the tokens of a bucket come from when the local ones are too few: this process (localSource),
// this process and its disk (durableSource), or an authority that other nodes ask, too (remoteSource).
//
// The bucket calls it with its mutex held: in the first request of a tick, and when local tokens run out. While
// local tokens decide, it is not called. Only get may wait, and the mutex is free meanwhile.
//
// The compiler allocates whatever a method of an interface gets a pointer to. So no method takes a step, a
// charge, a Quota or a Decision, which are on the stack of Decide.
type source interface {
	// refresh moves the bucket to the present under r, which is its rule from then on, and returns its tick. c is
	// the cost that a request is about to take; 0: none.
	refresh(b *bucket, r *Rule, now Instant, c int64) core.Stamp
	// get gets tokens for a request of cost c. waited is how long the request has waited for authorities, and is
	// returned with what this call adds. The bucket has just been refreshed.
	get(b *bucket, r *Rule, now Instant, c int64, waited waitTime) (answer, waitTime)
	// use notes that n reserved tokens were spent at or before at.
	use(b *bucket, at core.Stamp, n int64)
	// giveBack notes that n reserved tokens, for which the word has no room, were not spent.
	giveBack(b *bucket, n int64)
	// release notes that n reserved tokens of a hold were not needed.
	release(b *bucket, n int64)
	// overdraw reserves n tokens, whether there are so many or not. With spent, they are used at once.
	overdraw(b *bucket, tick core.Stamp, n int64, spent bool)
	// status returns what there is beside the local tokens, and how long a request of cost c has to wait; noCost:
	// nobody asks for that. tried says that the request has just been refused for lack of tokens.
	status(b *bucket, r *Rule, now Instant, c int64, tried bool) status
	// idle reports whether nothing is lost if the bucket is dropped now. The bucket has just been refreshed.
	idle(b *bucket, r *Rule, now Instant) bool
}

// answer is the result of source.get.
type answer uint8

const (
	gotNone     answer = iota // there are too few tokens, or no authority has answered
	gotMore                   // there may be more local tokens; anything else may have changed, too
	gotReserved               // c tokens are reserved for the request, and are not among the local ones
)

// status is the state of a bucket, except for its local tokens.
type status struct {
	free       int64         // tokens that this node could get
	oldest     core.Stamp    // of the uses that leave the window first; 0: nothing is used
	reset      time.Duration // until they do
	wait       time.Duration // until the cost fits; 0: it may fit now
	unanswered bool          // no authority has said whether it fits
}

// noCost is a cost that always fits.
const noCost = math.MinInt64

// localSource is the account of the bucket itself: the node is alone, and forgets what was used when it ends. It
// has no fields, so a bucket with it needs no memory but its own.
type localSource struct{}

func (localSource) refresh(b *bucket, r *Rule, now Instant, _ int64) core.Stamp {
	tick, _, _ := b.advance(r, now, false)
	b.expire(r, tick)
	return tick
}

func (s localSource) get(b *bucket, r *Rule, now Instant, c int64, waited waitTime) (answer, waitTime) {
	if c > maxWordCost {
		if s.reserveLarge(b, r, b.tick(r, now), c) {
			return gotReserved, waited
		}
		return gotNone, waited
	}
	lack := c - tokensIn(b.word.Load())
	switch {
	case lack <= 0: // another request has just put some back
	case b.account.Pool(r.limit) < lack:
		s.markExhausted(b, r, b.tick(r, now), c)
		return gotNone, waited
	default:
		b.account.Return(b.deposit(b.account.Grant(r.limit, lack, 0, 1)))
	}
	return gotMore, waited
}

// reserveLarge reserves a cost that does not fit into the word. All local tokens go back, and the account pays.
func (s localSource) reserveLarge(b *bucket, r *Rule, tick core.Stamp, c int64) bool {
	b.account.Return(b.withdraw(maxTokens))
	if b.account.Pool(r.limit) < c {
		s.markExhausted(b, r, tick, c)
		return false
	}
	b.account.Held += c
	return true
}

func (localSource) use(b *bucket, at core.Stamp, n int64) {
	b.account.Use(at, n, b.maxRuns(false))
}

func (localSource) giveBack(b *bucket, n int64) { b.account.Return(n) }

func (localSource) release(b *bucket, n int64) { b.account.Return(n) }

func (localSource) overdraw(b *bucket, tick core.Stamp, n int64, spent bool) {
	n = max(0, min(n, MaxRequests-b.account.Log.Used())) // sums stay within 32 bits
	b.account.Held += n
	if spent {
		b.source.use(b, tick+1, n)
	}
}

func (s localSource) status(b *bucket, r *Rule, now Instant, c int64, _ bool) status {
	return s.statusWith(b, r, now, c, 0)
}

// statusWith is status when coming tokens are on their way into the word.
func (s localSource) statusWith(b *bucket, r *Rule, now Instant, c, coming int64) (st status) {
	present, offsetNS := r.at(now)
	tokens := tokensIn(b.word.Load()) + coming
	pool := b.account.Pool(r.limit)
	st.free = coming + pool
	if oldest, ok := b.account.Log.Oldest(); ok {
		st.oldest = max(1, oldest)
		st.reset = r.until(oldest, present, offsetNS)
	}
	if tokens+pool < c {
		rest := b.account
		rest.Held -= tokens
		st.wait = r.quotaWait(&rest, c, present, offsetNS)
		s.markExhausted(b, r, b.tick(r, now), c)
	}
	return st
}

func (localSource) idle(b *bucket, r *Rule, now Instant) bool {
	if r.periodOver(now) {
		b.account.Log.Clear()
	}
	return true
}

// markExhausted marks the time until which c does not fit. That is not known while requests have reserved tokens
// that they may put back. The bucket has just been refreshed, so what was spent is in the log.
func (localSource) markExhausted(b *bucket, r *Rule, tick core.Stamp, c int64) {
	w := b.word.Load()
	if b.account.Held != tokensIn(w)+pendingIn(w) {
		return
	}
	at, ok := b.account.Fits(r.limit, c-tokensIn(w))
	switch {
	case c > r.limit.Tokens:
		at = tick + 1 // it never fits; the mark is renewed after a window
	case !ok:
		return
	}
	b.refusedUntil.Store(uint64(at+r.limit.Span)<<32 | uint64(min(c, 1<<32-1)))
}
