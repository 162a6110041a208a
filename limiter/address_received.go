package limiter

import "sluice/limiter/core"

// A report goes into the bucket of its address if this node has served that address. Otherwise it waits in a second,
// smaller table, until the address comes here. So reports neither evict local counts nor make their table grow.
//
// A set of the local table is locked before one of the received counts.

// receive counts a report of another node. scratch has room for one run more than an address.
func (t *addresses) receive(r *addressReport, now Instant, scratch []core.Run) {
	at, counts := r.window.stamp(r.atUnixNS, now)
	var a *address
	if s := t.set(r.key, false); s != nil {
		s.mu.Lock()
		defer s.mu.Unlock()
		a = s.find(r.key)
	}
	received := t.received.Load()
	switch {
	case received == nil, t.closed.Load():
		t.dropped[dropOff].Add(r.tokens)
	case !counts:
		t.dropped[dropLate].Add(r.tokens)
	case a == nil:
		s := received.set(r.key, true)
		s.mu.Lock()
		defer s.mu.Unlock()
		a = received.placeReport(s, r, now, &t.dropped)
		a.insert(r, at, now, scratch)
	case a.accepts(r.window):
		a.insert(r, at, now, scratch)
	default:
		t.dropped[dropOtherWindow].Add(r.tokens)
	}
}

// placeReport returns the way for a report in the table of received counts. s.mu is held.
func (t *addresses) placeReport(s *addressSet, r *addressReport, now Instant, dropped *dropCounts) *address {
	a := s.find(r.key)
	switch {
	case a == nil:
		a = t.vacate(s)
		dropped[dropEvicted].Add(a.expire(now))
	case !a.accepts(r.window):
		dropped[dropOtherWindow].Add(a.expire(now))
	default:
		a.hits = min(a.hits+1, maxHits)
		return a
	}
	*a = address{key: r.key, unitNS: r.window.unitNS, span: r.window.span}
	return a
}

// accepts reports whether a counts in the window w, as far as it knows.
func (a *address) accepts(w addressWindow) bool {
	return a.unitNS == w.unitNS && (a.span == w.span || a.span == 0)
}

// insert adds the tokens of r under the stamp at, even beyond the limit.
func (a *address) insert(r *addressReport, at core.Stamp, now Instant, scratch []core.Run) {
	tick := r.window.tick(now)
	a.forgetWrapped(tick)
	log := core.LoadLog(append(scratch, a.runs[:a.n]...))
	log.Expire(tick, r.window.span)
	tokens := max(0, min(r.tokens, MaxRequests-log.Used()))
	log.Put(at, uint32(tokens), addressRuns)
	a.n = uint8(copy(a.runs[:], log.Runs()))
}

// lockReceived returns the received counts of k and their set, which the caller must unlock, or nil and nil.
func (t *addresses) lockReceived(k Key) (*address, *addressSet) {
	received := t.received.Load()
	if received == nil {
		return nil, nil
	}
	s := received.set(k, false)
	if s == nil {
		return nil, nil
	}
	s.mu.Lock()
	a := s.find(k)
	if a == nil {
		s.mu.Unlock()
		return nil, nil
	}
	return a, s
}

// adopt moves the received counts of an address into its new local bucket a, whose set is locked.
func (t *addresses) adopt(a *address, r *Rule, now Instant) {
	from, s := t.lockReceived(a.key)
	if from == nil {
		return
	}
	defer s.mu.Unlock()
	if from.accepts(r.addressWindow()) {
		*a = *from
	} else {
		t.dropped[dropOtherWindow].Add(from.expire(now))
	}
	from.n, from.hits = 0, 0
}

// peekReceived is charge without taking, for an address that has no local bucket.
func (t *addresses) peekReceived(r *Rule, k Key, now Instant, c, burst int64, q *Quota) (receipt, bool) {
	if a, s := t.lockReceived(k); a != nil {
		defer s.mu.Unlock()
		if a.accepts(r.addressWindow()) {
			return a.charge(r, now, c, burst, false, q)
		}
	}
	r.fillUnused(q)
	return receipt{}, true
}
