package limiter

import "time"

// This file reads the state of charges and takes nothing: for requests that are refused, and for operators.

// Refuses is Decide for a request that has to wait before it can be admitted, and need not if it is refused anyway.
// It refuses what is known not to fit, without asking an authority, and takes nothing. When it returns false, d means
// nothing.
func (l *Limiter) Refuses(now Instant, charges []Charge, d *Decision) bool {
	return len(charges) > 0 && l.handover.Load() == nil && l.decide(now, charges, d, true)
}

// addressRefuses reports whether a charge of a client address does not fit now.
func (l *Limiter) addressRefuses(now Instant, charges []Charge) bool {
	for i := range charges {
		if ch := &charges[i]; ch.Key.ofAddress() && ch.Cost > 0 && !ch.Shadow {
			var q Quota
			if _, fits := l.addresses.charge(ch.Rule, ch.Key, now, ch.least(), ch.Cost, false, &q); !fits {
				return true
			}
		}
	}
	return false
}

// Peek fills d with the state of the charges and takes nothing; it sets their costs to 0. It is for requests
// that were refused for another reason. In a cluster it waits for the authority like Decide, but only when
// this node has never asked about the key.
func (l *Limiter) Peek(now Instant, charges []Charge, d *Decision) {
	d.waited.total = 0
	for i := range charges {
		ch := &charges[i]
		ch.Cost = 0
		if l.leases == nil || ch.Key.ofAddress() || l.handover.Load() != nil {
			continue
		}
		e := l.keys.find(ch.Key)
		if e == nil {
			e, _ = l.keys.getOrAdd(ch.Key, ch.Rule, now)
		}
		e.fetchStatus(ch.Rule, now, d)
	}
	l.Decide(now, charges, d)
}

// fillRefused fills in the quotas of a refused request. Each charge that would not fit now gets its wait, so
// the longest one is the time after which to try again.
func (l *Limiter) fillRefused(now Instant, charges []Charge, steps []step, d *Decision) {
	for i := range charges {
		ch := &charges[i]
		s := &steps[i]
		q := &d.Quotas[i]
		switch {
		case s.state == answered:
		case ch.Key.ofAddress():
			l.addresses.charge(ch.Rule, ch.Key, now, ch.least(), max(0, ch.Cost), false, q)
		default:
			s.bucket.fetchStatus(ch.Rule, now, d)
			s.bucket.fillStatus(ch, now, ch.least(), s.didNotFit, q)
		}
	}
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
	if ch.BurstPaid {
		burst, q.Unanswered = 0, false
	}
	q.Wait = max(burst, st.wait)
	q.BurstRefused = burst > 0 && st.wait == 0
	if st.wait > 0 { // otherwise Unanswered is what the burst has said
		q.Unanswered = st.unanswered
		if !q.Unanswered {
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
