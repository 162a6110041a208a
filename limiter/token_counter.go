package limiter

import "sluice/limiter/core"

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
		if restamped = !old.sameTicks(r); restamped {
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
		tick, spent := present, tickIn(w, present)
		setBack := false
		if ahead := spent - present; present.Before(spent) {
			if setBack = ahead > r.slack(); setBack {
				spent = present
			} else {
				tick = spent
			}
		}
		if !b.word.CompareAndSwap(w, wordOf(tokensIn(w), 0, tick)) {
			continue
		}
		if restamped = setBack && r.fixed; restamped {
			// The wall clock was set back by more than a window. What is used counts in the window that the
			// clock shows now.
			b.account.Log.Restamp(present + 1)
		}
		if used = pendingIn(w); used > 0 {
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
