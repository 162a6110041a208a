package limiter

// After a crash, nobody knows whether the tokens that were out have been used, so they may be written off. A limit is
// then used up early, and what its tenant pays for beyond it would begin early, too. Waive makes up for that.

// writtenOffKey is the key under which a node that is alone counts the tokens of k that it has written off.
func writtenOffKey(k Key) Key { return Key{k[0] ^ 0xd6e8feb86659fd93, k[1]} }

// waivedKey is the key under which Waive counts for k.
func waivedKey(k Key) Key { return Key{k[0] ^ 0xca5a826395121157, k[1]} }

// Waive is for a request of cost n that was served although it did not fit k under r. It returns how much of the cost
// must not be billed. On all nodes together, that is as much as is written off of k in a window. It may wait for the
// authority like Decide.
func (l *Limiter) Waive(now Instant, r *Rule, k Key, n int64) int64 {
	writtenOff := l.writtenOff(now, r, k)
	if writtenOff == 0 || n <= 0 {
		return 0
	}
	key := waivedKey(k)
	charges := []Charge{{Rule: l.waiverRule(r, key, writtenOff), Key: key, Cost: 1, Hold: NewHold(n, false)}}
	var d Decision
	l.Decide(now, charges, &d)
	q := &d.Quotas[0]
	if d.Admitted {
		l.Settle(now, &charges[0], q.Held)
		return q.Held
	}
	if q.Unanswered {
		return n // in doubt, nobody pays
	}
	return 0
}

// writtenOff returns how many tokens of k are neither free nor known to be used.
func (l *Limiter) writtenOff(now Instant, r *Rule, k Key) int64 {
	if l.leases == nil {
		if b := l.keys.find(writtenOffKey(k)); b != nil {
			return b.usage(r, now).Used
		}
		return 0
	}
	b := l.keys.find(k)
	if b == nil {
		return 0
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	return int64(b.remote().writtenOff)
}

// waiverRule returns a rule with the window of r and so many tokens. It prefers the one that the key has, because a
// new rule ends a cached rejection.
func (l *Limiter) waiverRule(r *Rule, k Key, tokens int64) *Rule {
	if b := l.keys.find(k); b != nil {
		own := b.rule.Load()
		if own != nil && own.limit.Tokens == tokens && own.window == r.window && own.fixed == r.fixed {
			return own
		}
	}
	own := &Rule{id: r.id, digest: r.digest, window: r.window, fixed: r.fixed, beginsNS: r.beginsNS, endsNS: r.endsNS}
	own.limit.Tokens = min(tokens, MaxRequests)
	own.finish()
	return own
}
