package limiter

import (
	"time"

	"sluice/limiter/core"
	"sluice/limiter/lease"
)

// This file has what a remoteSource does beside getting tokens: it gives them back, and remembers refusals.

const (
	retryAfter       = 50 * time.Millisecond  // how long a refusal holds while no authority grants
	heldElsewhereFor = 500 * time.Millisecond // how long a refusal holds while other nodes have tokens

	// recheckAfter is the age at which a rejection is stale. It may last for a month, and another node's file may have
	// raised the limit since. The first request that finds it stale waits for the authority.
	recheckAfter = 10 * time.Second
)

func (s *remoteSource) giveBack(_ *bucket, n int64) { s.returning += n }

func (s *remoteSource) idle(b *bucket, _ *Rule, _ Instant) bool {
	return !s.registered && !s.asked && s.waiting == 0 && b.account.Held == 0 && b.account.Log.Used() == 0 &&
		s.burst.idle() && s.overdraft == nil
}

// voidTokens takes the local tokens out of the word, to return them to the authority.
func (s *remoteSource) voidTokens() {
	s.returning += s.b.withdraw(maxTokens) + s.extra
	s.extra = 0
}

// Tokens implements lease.LocalBucket.
func (s *remoteSource) Tokens() int64 {
	b := s.b
	b.mu.Lock()
	defer b.mu.Unlock()
	return min(b.account.Held, tokensIn(b.word.Load())+s.extra)
}

// Withdraw implements lease.LocalBucket.
func (s *remoteSource) Withdraw(n int64) int64 {
	b := s.b
	b.mu.Lock()
	defer b.mu.Unlock()
	if drill {
		n = s.drillWithdraw(n)
	}
	// Only tokens that the authority has granted can go back.
	void := min(s.returning, b.account.Held)
	s.returning -= void
	n = min(n, b.account.Held-void)
	extra := min(n, s.extra)
	s.extra -= extra
	k := void + extra + b.withdraw(n-extra)
	if drill {
		s.drillWithdrawn(k)
	}
	b.account.Return(k)
	return k
}

// Reusable implements lease.LocalBucket.
func (s *remoteSource) Reusable() bool { return false }

// IdleFor implements lease.LocalBucket.
func (l *lessee) IdleFor(lease.Instant) time.Duration {
	l.b.mu.Lock()
	defer l.b.mu.Unlock()
	return time.Duration(l.client.clock().MonoNS - l.lastUsedNS)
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
	s.registered = false
	s.extra, b.account.Held = 0, 0
	return true
}

// retryDelay is how long asking makes no sense while the authority grants nothing to any node: until it said
// that it will, or a moment, because it may be back sooner.
func retryDelay(a lease.Response) time.Duration {
	if a.Outcome == lease.Closed {
		return min(a.Wait, retryAfter)
	}
	return retryAfter
}

// markExhausted marks how long asking makes no sense. mu is held.
func (s *remoteSource) markExhausted(r *Rule, now Instant, a lease.Response, least int64) {
	wait := a.Wait
	if a.Outcome == lease.Exhausted {
		if a.Reset > 0 && (wait == 0 || a.Reset < wait) && least <= 1 {
			wait = a.Reset
		}
		recallIsSooner := a.HeldElsewhere && a.Recall < wait
		if wait == 0 || recallIsSooner {
			wait = min(max(a.Recall, 10*time.Millisecond), heldElsewhereFor)
		}
	}
	if a.Outcome > lease.Exhausted {
		wait = retryDelay(a)
	}
	s.retryNS = now.MonoNS + int64(wait)
	s.recheckNS.Store(now.MonoNS + int64(recheckAfter))
	s.retryCost = 0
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

// isStale reports whether the authority has to confirm the rejection. s may be nil.
func (s *remoteSource) isStale(now Instant) bool { return s != nil && now.MonoNS >= s.recheckNS.Load() }

// Rechecks implements lease.LocalBucket.
func (s *remoteSource) Rechecks() bool {
	s.b.mu.Lock()
	defer s.b.mu.Unlock()
	return s.onlyRechecks()
}

func (s *remoteSource) onlyRechecks() bool { return s.waiting == 1 && s.first.recheck }

// endRejection lets requests ask the authority again. mu is held.
func (s *remoteSource) endRejection() {
	s.retryNS = 0
	s.b.refusedUntil.Store(0)
}
