package limiter

import (
	"sync"
	"sync/atomic"
	"time"

	"sluice/limiter/core"
)

// bucket is what this node has of one key: its local tokens, and the account of them. On a node that is alone,
// the account has all tokens of the limit. In a cluster it has those that the authority has granted and whose
// uses the lease has not taken over yet; its pool has no meaning then.
//
// Invariant: account.Held is the word's tokens and pending, what requests have reserved and neither committed
// nor put back, and what the source keeps outside the word. Since U + H + P = L, here or at the authority, no
// request can be admitted above the limit.
//
// A green or red decision touches only the first 64 bytes. The fields above mu are atomic or constant, and mu
// guards those below. A bucket whose rule is nil has been dropped from the table and is never used again.
type bucket struct {
	word         atomic.Uint64
	key          Key
	rule         atomic.Pointer[Rule] // under which the other fields are valid
	published    atomic.Uint64        // free tokens (int32) and oldest stamp (0: log empty) when mu was last held
	burstFullNS  atomic.Int64         // when the burst will be full again, MonoNS
	refusedUntil atomic.Uint64        // stamp until which, and least cost for which, nothing fits; 0: no mark
	mu           sync.Mutex

	account    core.Account
	source     source
	inlineRuns [3]core.Run // first storage of the log
}

// The token word of a bucket, changed only by compare-and-swap:
//
//	tokens (22 bits) | pending (18 bits) | tick (24 bits)
//
// tokens are local tokens. pending are tokens that were spent during tick and are not in the log yet. A
// request spends by one swap of the word. If its tick is later than the word's, it first moves pending into
// the log, under the mutex.
const (
	tickBits     = 24
	pendingBits  = 18
	pendingShift = tickBits
	tokenShift   = tickBits + pendingBits

	tickMask   = 1<<tickBits - 1
	maxPending = 1<<pendingBits - 1
	maxTokens  = 1<<(64-tokenShift) - 1

	// maxWordCost is the largest cost that is charged through the token word. A larger one is charged to the
	// account, under the mutex.
	maxWordCost = maxPending / 2
)

func tokensIn(w uint64) int64 { return int64(w >> tokenShift) }

func pendingIn(w uint64) int64 { return int64(w >> pendingShift & maxPending) }

// tickIn extends the word's tick to the stamp that is nearest to the present.
func tickIn(w uint64, present core.Stamp) core.Stamp {
	return present + core.Stamp(int32(uint32(w)<<(32-tickBits)-uint32(present)<<(32-tickBits))>>(32-tickBits))
}

func wordOf(tokens, pending int64, tick core.Stamp) uint64 {
	return uint64(tokens)<<tokenShift | uint64(pending)<<pendingShift | uint64(tick)&tickMask
}

// spend takes c local tokens without the mutex: a green decision. When commit is false they are reserved, and
// the caller must commit them or put them back. It returns the new word, or false when the mutex is needed.
func (b *bucket) spend(r *Rule, tick core.Stamp, c int64, commit bool) (uint64, bool) {
	delta := uint64(c) << tokenShift
	if commit {
		delta -= uint64(c) << pendingShift
	}
	for {
		w := b.word.Load()
		if tokensIn(w) < c || b.rule.Load() != r || uint32(w)&tickMask != uint32(tick)&tickMask ||
			pendingIn(w)+c > maxPending {
			return 0, false
		}
		if b.word.CompareAndSwap(w, w-delta) {
			return w - delta, true
		}
	}
}

// verdict is the result of take.
type verdict uint8

const (
	taken   verdict = iota
	refused         // not enough tokens
	dropped         // the bucket has been dropped: find or add the key again
)

// take is spend with the mutex: it moves the bucket to the present, and asks its source when the local tokens are
// too few. asked reports whether it did. It adds the time that the request has waited for an authority to d.
func (b *bucket) take(r *Rule, now Instant, c int64, commit bool, d *Decision) (w uint64, asked bool, v verdict) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for b.rule.Load() != nil {
		tick := b.source.refresh(b, r, now, c)
		if c <= maxWordCost {
			if w, ok := b.spend(r, tick, c, commit); ok {
				b.publishStatus(r, now)
				return w, asked, taken
			}
			if tokensIn(b.word.Load()) >= c {
				continue // too much was pending, which refresh moves into the log
			}
		}
		asked = true
		var got answer
		got, d.waited = b.source.get(b, r, now, c, d.waited)
		if got == gotMore {
			continue
		}
		v = refused
		if got == gotReserved {
			v = taken
			if commit {
				b.use(now, c)
			}
		}
		if b.rule.Load() == r { // while this request waited, another one may have brought a new rule
			b.publishStatus(r, now)
		}
		return b.word.Load(), true, v
	}
	return 0, asked, dropped
}

// use notes that c reserved tokens were spent. mu is held.
func (b *bucket) use(now Instant, c int64) {
	// Reserved tokens keep a bucket in the table, so its rule is not nil.
	tick := b.source.refresh(b, b.rule.Load(), now, 0)
	b.source.use(b, tick+1, c)
}

// commit spends c reserved tokens.
func (b *bucket) commit(r *Rule, now Instant, c int64) {
	tick, _ := r.at(now)
	for c <= maxWordCost {
		w := b.word.Load()
		if b.rule.Load() != r || uint32(w)&tickMask != uint32(tick)&tickMask || pendingIn(w)+c > maxPending {
			break
		}
		if b.word.CompareAndSwap(w, w+uint64(c)<<pendingShift) {
			return
		}
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	b.use(now, c)
	b.publishStatus(b.rule.Load(), now)
}

// takeBurst charges c to the burst of a node that is alone. It returns when the burst was and will be full
// again, and how much of it is left.
func (b *bucket) takeBurst(r *Rule, now Instant, c int64) (before, after, left int64, ok bool) {
	for {
		full := b.burstFullNS.Load()
		next, wait := core.Burst(full, now.MonoNS, r.intervalNS, r.toleranceNS, c)
		if wait > 0 {
			return 0, 0, 0, false
		}
		if b.burstFullNS.CompareAndSwap(full, next) {
			return full, next, core.BurstLeft(next, now.MonoNS, r.intervalNS, r.toleranceNS), true
		}
	}
}

// putBack returns c reserved tokens.
func (b *bucket) putBack(now Instant, c int64) {
	if c <= maxWordCost {
		c = b.deposit(c)
	}
	if c > 0 {
		b.mu.Lock()
		defer b.mu.Unlock()
		b.source.giveBack(b, c)
		b.publishStatus(b.rule.Load(), now)
	}
}

// burstExhaustedFor returns how long c is known not to fit the burst; 0: it may fit, or a larger part may be
// had.
func (b *bucket) burstExhaustedFor(r *Rule, now Instant, c int64, q *Quota) time.Duration {
	if r.intervalNS > 0 {
		if s := b.remote(); s != nil {
			b.mu.Lock()
			defer b.mu.Unlock()
			if s.burst == nil || s.burst.mayAsk(r, now, c) {
				return 0
			}
			return s.burst.wait(r, now, c, q)
		}
	}
	return r.burstWait(b.burstFullNS.Load(), now, c, q)
}

// exhaustedFor returns how long c is known not to fit under r; 0: not known.
func (b *bucket) exhaustedFor(r *Rule, tick core.Stamp, offsetNS, c int64) time.Duration {
	d := b.refusedUntil.Load()
	if d == 0 || uint64(c) < d&(1<<32-1) || b.rule.Load() != r {
		return 0
	}
	until := core.Stamp(d >> 32)
	if until-tick-1 > r.limit.Span+r.slack() {
		return 0 // the mark has ended, or is from before the wall clock was set back
	}
	return r.until(until-r.limit.Span, tick, offsetNS)
}

// fillQuota fills q from the word and the last published numbers, without the mutex.
func (b *bucket) fillQuota(r *Rule, w uint64, tick core.Stamp, offsetNS int64, q *Quota) {
	seen := b.published.Load()
	oldest := core.Stamp(uint32(seen))
	q.Limit = r.limit.Tokens
	q.Remaining = min(max(0, tokensIn(w)+int64(int32(seen>>32))), q.Limit)
	if oldest == 0 {
		oldest = tick + 1 // only uses of this tick
	}
	q.ResetAfter = r.until(oldest, tick, offsetNS)
}

// withdraw takes up to n local tokens out of the word, and returns their number.
func (b *bucket) withdraw(n int64) int64 {
	for {
		w := b.word.Load()
		k := min(n, tokensIn(w))
		if k == 0 || b.word.CompareAndSwap(w, w-uint64(k)<<tokenShift) {
			return k
		}
	}
}

// deposit makes n tokens local ones, and returns the number of those for which the word has no room.
func (b *bucket) deposit(n int64) (rest int64) {
	for {
		w := b.word.Load()
		k := min(n, maxTokens-tokensIn(w))
		if k == 0 || b.word.CompareAndSwap(w, w+uint64(k)<<tokenShift) {
			return n - k
		}
	}
}

// The methods below need the bucket's mutex. reports says that uses stay in the log until an authority
// elsewhere has been told of them.

// tick is the bucket's tick, after it was refreshed.
func (b *bucket) tick(r *Rule, now Instant) core.Stamp {
	present, _ := r.at(now)
	return tickIn(b.word.Load(), present)
}

// advance moves the bucket to the present under r, which is its rule from then on, and what was spent into the
// log. It returns the bucket's tick, the number of uses that went into the log, and whether the stamps that
// were there have changed. The tick is never earlier than before, except when a wall clock was set back by more
// than a fixed window.
func (b *bucket) advance(r *Rule, now Instant, reports bool) (tick core.Stamp, used int64, restamped bool) {
	if old := b.rule.Load(); old != r {
		// From here on, requests with the old rule need the mutex. One that has read the rule before either
		// swaps the word in time, and its use is moved into the log below, or finds the word changed.
		b.rule.Store(r)
		b.refusedUntil.Store(0)
		restamped = !old.sameTicks(r)
		if restamped {
			used = b.convert(old, r, now, reports)
		}
	}
	present, _ := r.at(now)
	tick, n, setBack := b.roll(r, present, reports)
	return tick, used + n, restamped || setBack
}

// convert turns stamps of old into stamps of r. What is used stays used. It returns the number of uses that
// went into the log.
func (b *bucket) convert(old, r *Rule, now Instant, reports bool) (used int64) {
	before, _ := old.at(now)
	after, _ := r.at(now)
	before, used, _ = b.roll(old, before, reports)
	if !reports {
		b.account.Expire(before, old.limit)
	}
	if old.fixed || r.fixed || reports {
		b.account.Log.Restamp(after + 1)
	} else {
		b.account.Log.Rescale(before, after, old.unitNS, r.unitNS)
	}
	for {
		w := b.word.Load()
		if b.word.CompareAndSwap(w, wordOf(tokensIn(w), pendingIn(w), after)) {
			return used
		}
	}
}

// roll is advance for a bucket whose rule is r already.
func (b *bucket) roll(r *Rule, present core.Stamp, reports bool) (tick core.Stamp, used int64, restamped bool) {
	for {
		w := b.word.Load()
		tick := present
		spent := tickIn(w, present)
		setBack := false
		if present.Before(spent) {
			ahead := spent - present
			setBack = ahead > r.slack()
			if setBack {
				spent = present
			} else {
				tick = spent
			}
		}
		if !b.word.CompareAndSwap(w, wordOf(tokensIn(w), 0, tick)) {
			continue
		}
		restamped = setBack && r.fixed
		if restamped {
			// The wall clock was set back by more than a window. What is used counts in the window that the
			// clock shows now.
			b.account.Log.Restamp(present + 1)
		}
		used = pendingIn(w)
		if used > 0 {
			// A use during a tick happened before the tick ended.
			b.account.Use(spent+1, used, b.maxRuns(reports))
		}
		return tick, used, restamped
	}
}

// idleRuns is the number of runs in the log of a key with little use. It does not matter there that tokens
// come back a little late, and there may be millions of such keys.
const idleRuns = 6

// maxRuns is the greatest number of runs that the log may have now.
func (b *bucket) maxRuns(reports bool) int {
	if r := b.rule.Load(); r != nil && !reports && b.account.Log.Used() < r.limit.Tokens/16 {
		return idleRuns
	}
	return core.MaxRuns
}

// expire drops uses that have left the window, a mark that has ended, and local tokens that a lowered limit
// does not allow.
func (b *bucket) expire(r *Rule, tick core.Stamp) {
	b.account.Expire(tick, r.limit)
	if p := b.account.Pool(r.limit); p < 0 {
		b.account.Return(b.withdraw(-p))
	}
	b.clearMark(tick)
}

// clearMark drops a mark that has ended. Otherwise it would be valid again once stamps have wrapped.
func (b *bucket) clearMark(tick core.Stamp) {
	if d := b.refusedUntil.Load(); d != 0 && !tick.Before(core.Stamp(d>>32)) {
		b.refusedUntil.Store(0)
	}
}

// publish stores how many tokens are free beside the local ones, and the oldest stamp, for readers without the
// mutex.
func (b *bucket) publish(free int64, oldest core.Stamp) {
	b.published.Store(uint64(uint32(int32(max(-MaxRequests, min(free, MaxRequests)))))<<32 | uint64(oldest))
}

// publishStatus publishes the status for readers without the mutex. mu is held.
func (b *bucket) publishStatus(r *Rule, now Instant) {
	st := b.source.status(b, r, now, noCost, false)
	b.publish(st.free, st.oldest)
}
