package limiter

import (
	"time"

	"sluice/limiter/core"
	"sluice/limiter/lease"
)

// This file has the methods of lease.LocalBucket. The lease client's goroutine calls them.

const (
	retryAfter       = 50 * time.Millisecond  // how long a refusal holds while no authority grants
	heldElsewhereFor = 500 * time.Millisecond // how long a refusal holds while other nodes have tokens
)

// Limit implements lease.LocalBucket.
func (s *remoteSource) Limit() lease.Limit {
	r := s.b.rule.Load()
	if r == nil {
		r = s.client.noRule
	}
	return lease.Limit{Tokens: r.limit.Tokens, Window: r.window, Fixed: r.fixed, Version: r.revision}
}

// TakeUses implements lease.LocalBucket.
func (s *remoteSource) TakeUses(now lease.Instant, use func(at core.Stamp, n int64)) lease.Instant {
	b := s.b
	b.mu.Lock()
	defer b.mu.Unlock()
	r := b.rule.Load()
	if r == nil || b.account.Log.Used() == 0 && pendingIn(b.word.Load()) == 0 {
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
	tokens := tokensIn(b.word.Load()) + s.extra
	switch {
	case s.wanted > tokens:
		return s.wanted - tokens
	case s.wanted > 0 || s.refillAt > 0 && tokens <= s.refillAt:
		return 0
	}
	return core.ReportOnly
}

// Tokens implements lease.LocalBucket.
func (s *remoteSource) Tokens() int64 {
	b := s.b
	b.mu.Lock()
	defer b.mu.Unlock()
	return min(b.account.Held, tokensIn(b.word.Load())+s.returning+s.extra)
}

// Withdraw implements lease.LocalBucket.
func (s *remoteSource) Withdraw(n int64) int64 {
	b := s.b
	b.mu.Lock()
	defer b.mu.Unlock()
	if drill {
		n = s.drillWithdraw(n)
	}
	n = min(n, b.account.Held) // only tokens that the authority has granted
	k := min(n, s.returning)
	s.returning -= k
	extra := min(n-k, s.extra)
	s.extra -= extra
	k += extra
	k += b.withdraw(n - k)
	if drill {
		s.drillWithdrawn(k)
	}
	s.refillAt = 0 // do not ask again for what was given back
	b.account.Return(k)
	return k
}

// Overdrawn implements lease.Overdrawer.
func (s *remoteSource) Overdrawn() bool {
	s.b.mu.Lock()
	defer s.b.mu.Unlock()
	return s.overdraft != nil
}

// TakeOverdraft implements lease.Overdrawer.
func (s *remoteSource) TakeOverdraft() (reserved, spent int64) {
	s.b.mu.Lock()
	defer s.b.mu.Unlock()
	if o := s.overdraft; o != nil {
		reserved, spent, s.overdraft = o.reserved, o.spent, nil
	}
	return reserved, spent
}

// Reusable implements lease.LocalBucket.
func (s *remoteSource) Reusable() bool { return false }

// IdleFor implements lease.LocalBucket.
func (s *remoteSource) IdleFor(lease.Instant) time.Duration {
	s.b.mu.Lock()
	defer s.b.mu.Unlock()
	return time.Duration(s.client.clock().MonoNS - s.lastUsedNS)
}

// Release implements lease.LocalBucket.
func (s *remoteSource) Release() bool {
	b := s.b
	b.mu.Lock()
	defer b.mu.Unlock()
	if s.asked || s.waiting > 0 || s.returning > 0 || b.account.Log.Used() != 0 || s.overdraft != nil ||
		s.incarnation != s.client.incarnation.Load() {
		return false
	}
	s.extra += b.withdraw(maxTokens)
	if s.extra != b.account.Held {
		s.extra = b.deposit(s.extra) // requests have reserved the others
		return false
	}
	s.registered, s.extra, b.account.Held, s.refillAt = false, 0, 0, 0
	return true
}

// Answer implements lease.LocalBucket.
func (s *remoteSource) Answer(then lease.Instant, a lease.Answer) {
	b := s.b
	b.mu.Lock()
	defer b.mu.Unlock()
	r := b.rule.Load()
	if r == nil {
		return // nothing was granted: a bucket with a lease is not dropped
	}
	if s.asked = a.Outcome == lease.Recalling; a.Outcome == lease.Enough {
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
	s.unanswered = a.Outcome > lease.Recalling
	if a.Outcome <= lease.Recalling {
		s.pool, s.resetNS = a.Pool, 0
		if a.Reset > 0 {
			s.resetNS = now.MonoNS + int64(a.Reset)
		}
		if a.Granted > 0 || a.Outcome != lease.Recalling && !a.Report {
			s.refillAt = min(a.Granted, maxTokens) / 4
		}
		if a.Outcome == lease.Exhausted {
			s.refillAt = 0
		}
	}
	tokens := a.Granted + s.extra
	s.extra = 0
	refuses := a.Outcome != lease.Served && a.Outcome != lease.Recalling
	least := s.serve(refuses, func(cost int64) bool { return s.reserve(&tokens, cost) })
	s.extra = b.deposit(tokens)
	if refuses {
		s.markExhausted(r, now, a, least)
	} else if s.retryCost > 1 && a.Pool >= int64(s.retryCost) {
		s.retryNS = 0 // a smaller request has asked, and there is enough for the larger ones again
		b.refusedUntil.Store(0)
	}
	st := s.status(b, r, now, noCost, false)
	b.publish(st.free, st.oldest)
	if s.waiting > 0 {
		s.ask() // they came while this answer was on its way
	} else {
		s.waitQueue = &emptyQueue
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

// retryDelay is how long asking makes no sense while the authority grants nothing to any node: until it said
// that it will, or a moment, because it may be back sooner.
func retryDelay(a lease.Answer) time.Duration {
	if a.Outcome == lease.Closed {
		return min(a.Wait, retryAfter)
	}
	return retryAfter
}

// markExhausted marks how long asking makes no sense. mu is held.
func (s *remoteSource) markExhausted(r *Rule, now Instant, a lease.Answer, least int64) {
	wait := a.Wait
	if a.Outcome == lease.Exhausted {
		if a.Reset > 0 && (wait == 0 || a.Reset < wait) && least <= 1 {
			wait = a.Reset
		}
		if wait == 0 || a.HeldElsewhere && a.Recall < wait {
			wait = min(max(a.Recall, 10*time.Millisecond), heldElsewhereFor)
		}
	}
	if a.Outcome > lease.Exhausted {
		wait = retryDelay(a)
	}
	s.retryNS, s.retryCost = now.MonoNS+int64(wait), 0
	if a.Outcome == lease.Exhausted {
		s.retryCost = int32(least) // a refusal for a cost says nothing about smaller costs
		if least == 0 {
			s.retryNS = now.MonoNS + int64(min(wait, retryAfter))
		}
	}
	if r.fixed || least == 0 || a.Outcome > lease.Exhausted {
		return // nothing was refused, a fixed window is too coarse for a mark, or nothing is known
	}
	tick, _ := r.at(now)
	until := tick + core.Stamp((int64(wait)+r.unitNS-1)/r.unitNS)
	s.b.refusedUntil.Store(uint64(until)<<32 | uint64(min(max(1, least), 1<<32-1)))
}
