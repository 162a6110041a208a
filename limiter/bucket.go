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

// init makes a new bucket the empty bucket of k.
func (b *bucket) init(k Key, r *Rule, tick core.Stamp) {
	b.key = k
	b.account.Log = core.NewLog(b.inlineRuns[:])
	b.word.Store(wordOf(0, 0, tick))
	b.rule.Store(r)
	b.publish(r.limit.Tokens, 0)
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
			if v = taken; commit {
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

// fetchStatus asks the authority about a key if this node has never asked about it, since other nodes may have
// used it. Granted tokens stay here, as after a request. b may be nil.
func (b *bucket) fetchStatus(r *Rule, now Instant, d *Decision) {
	if b == nil || b.remote() == nil {
		return
	}
	b.mu.Lock()
	known := b.remote().registered
	b.mu.Unlock()
	if known {
		return
	}
	if _, _, v := b.take(r, now, 1, false, d); v == taken {
		b.putBack(now, 1)
	}
}

// fillStatus fills q with the present state of a key, and with the wait of a request of cost c. tried says that
// the request has just been refused for lack of tokens. It takes the mutex. b may be nil.
func (b *bucket) fillStatus(ch *Charge, now Instant, c int64, tried bool, q *Quota) {
	r := ch.Rule
	if b == nil {
		r.fillUnused(q)
		return
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.rule.Load() == nil {
		r.fillUnused(q)
		return
	}
	b.source.refresh(b, r, now, 0)
	st := b.source.status(b, r, now, c, tried)
	b.publish(st.free, st.oldest)
	*q = Quota{Limit: r.limit.Tokens, ResetAfter: st.reset}
	q.Remaining = min(max(0, tokensIn(b.word.Load())+st.free), q.Limit)
	burst := b.burstWait(r, now, max(0, ch.Cost), q)
	q.Wait, q.BurstRefused = max(burst, st.wait), burst > 0 && st.wait == 0
	if st.wait > 0 { // otherwise Unanswered is what the burst has said
		if q.Unanswered = st.unanswered; !q.Unanswered {
			q.Remaining = min(q.Remaining, max(0, c-1))
		}
	}
}

// burstWait is the time until c fits the burst, as far as is known; 0: now. It also sets the burst's numbers
// in q. mu is held.
func (b *bucket) burstWait(r *Rule, now Instant, c int64, q *Quota) time.Duration {
	if s := b.remote(); s != nil && s.burst != nil && r.intervalNS > 0 {
		return s.burst.wait(r, now, c, q)
	}
	return r.burstWait(b.burstFullNS.Load(), now, c, q)
}

// usage is the state of b as r counts it. It does not make r the bucket's rule.
func (b *bucket) usage(r *Rule, now Instant) Usage {
	b.mu.Lock()
	defer b.mu.Unlock()
	own := b.rule.Load()
	if own == nil {
		return Usage{Limit: r.limit.Tokens, Remaining: r.limit.Tokens}
	}
	b.source.refresh(b, own, now, 0)
	st := b.source.status(b, own, now, noCost, false)
	b.publish(st.free, st.oldest)
	// Reserved tokens count as used, because most of them will be.
	free := tokensIn(b.word.Load()) + b.source.status(b, r, now, noCost, false).free
	return Usage{
		Limit: r.limit.Tokens, Used: max(0, r.limit.Tokens-free), Remaining: min(max(0, free), r.limit.Tokens),
		ResetAfter: st.reset, Known: true,
	}
}

// publishStatus publishes the status for readers without the mutex. mu is held.
func (b *bucket) publishStatus(r *Rule, now Instant) {
	st := b.source.status(b, r, now, noCost, false)
	b.publish(st.free, st.oldest)
}

// dropIfIdle drops the bucket when nothing in it is used, reserved or marked, so that a new bucket would be
// the same. It reports whether it did. The caller then removes it from the table.
func (b *bucket) dropIfIdle(now Instant) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	r := b.rule.Load()
	if r == nil {
		return false
	}
	b.source.refresh(b, r, now, 0)
	defer b.publishStatus(r, now)
	if !b.source.idle(b, r, now) {
		return false
	}
	if b.account.Log.Used() == 0 && cap(b.account.Log.Runs()) > len(b.inlineRuns) {
		b.account.Log = core.NewLog(b.inlineRuns[:])
	}
	w := b.word.Load()
	if b.account.Log.Used() != 0 || pendingIn(w) != 0 || b.account.Held != tokensIn(w) ||
		b.burstFullNS.Load() > now.MonoNS {
		return false
	}
	if !b.word.CompareAndSwap(w, 0) {
		return false // a request has just spent
	}
	b.account.Return(tokensIn(w))
	b.rule.Store(nil)
	return true
}
