package limiter

// PayBurst charges only the burst of ch, for a request that must wait before it is decided. If it returns true, the
// later charge has BurstPaid. It takes nothing and returns false if ch does not fit, has no burst or is that of an
// address, and during a handover. It may wait like [Limiter.Decide].
func (l *Limiter) PayBurst(now Instant, ch Charge) bool {
	if ch.Rule.intervalNS == 0 || ch.Cost <= 0 || ch.Key.ofAddress() || l.handover.Load() != nil {
		return false
	}
	charges := []Charge{{Rule: ch.Rule, Key: ch.Key, Cost: ch.Cost}}
	steps := make([]step, 1)
	count := &l.keys.shard(ch.Key).count
	var d Decision
	if !l.precheck(now, charges, steps, &d, count) || !l.acquire(now, charges, steps, &d, count) {
		return false
	}
	steps[0].bucket.putBack(now, steps[0].cost) // the tokens of the quota
	return true
}
