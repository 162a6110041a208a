package limiter

import (
	"time"

	"sluice/internal/fields"
)

// step is the progress of one charge.
type step struct {
	cost      int64
	bucket    *bucket // nil for addresses, and for a charge without cost whose key has no bucket
	word      uint64  // the bucket's word when it was last seen
	state     state
	zone      Zone
	didNotFit bool // it was tried and did not fit

	receipt               receipt // of a charged address
	fullBefore, fullAfter int64   // of a charged burst; 0 and 0 in a cluster
	burstLeft             int64   // what is left of the burst
}

type state uint8

const (
	idle       state = iota
	reserved         // tokens taken from the word, to be committed or put back
	burstTaken       // reserved, and the burst is charged too
	charged          // an address: charged, with a receipt
	done             // spent for good
	answered         // took nothing, and its Quota is complete
)

// Decide decides about all charges of one request together: all are taken, or none and d.Admitted is false.
// It does not allocate, except for the first charge to a key. In a cluster it waits for the authority when a
// key has no tokens left at this node, for a second at most, or for [lease.PostponeFor] while another authority takes
// over. A burst limit may add half a second. In the available mode, each of the two waits up to PostponeFor for a lease
// client that gets no processor. It never waits for anything else that is slow. It may be called from any goroutine; d
// and charges belong to the caller. More than MaxCharges charges panic.
//
// It first looks at every key, so that a key that is known to be used up refuses without a write. Then it
// reserves tokens under each rule in order. It spends them when all have been reserved, and otherwise puts
// them back. Until then, another request may be refused because of them.
func (l *Limiter) Decide(now Instant, charges []Charge, d *Decision) {
	if len(charges) > MaxCharges {
		panic("BUG: more charges than limiter.MaxCharges")
	}
	var began int64
	if drill {
		began = drillNow()
	}
	for {
		if h := l.handover.Load(); h != nil && len(charges) > 0 && h.decide(charges, d) {
			return
		}
		if !l.decide(now, charges, d, false) {
			continue
		}
		if !d.Admitted && l.HandedOver() {
			continue // the handover has begun meanwhile, and this process has given its tokens back
		}
		if drill {
			l.drillRecord(now, began, charges, d)
		}
		return
	}
}

// decide is Decide in this process. It returns false, and has taken nothing, when the buckets have moved to
// another process; and with onlyRefuse, when the request may fit.
func (l *Limiter) decide(now Instant, charges []Charge, d *Decision, onlyRefuse bool) bool {
	d.N = len(charges)
	d.WouldRefuse = 0
	d.Zone = Green
	d.Admitted = true
	d.moved = false
	d.waited.total = 0
	if len(charges) == 0 {
		d.Tightest = -1
		d.Limit = 0
		d.Remaining = 0
		d.ResetUnixSec = 0
		d.RetryAfter = 0
		return true
	}
	var steps []step
	if len(charges) <= fewCharges {
		var room [fewCharges]step
		steps = room[:len(charges)]
	} else {
		var room [MaxCharges]step
		steps = room[:len(charges)]
	}
	count := &l.keys.shard(charges[0].Key).count

	switch {
	case !l.precheck(now, charges, steps, d, count), onlyRefuse && l.addressRefuses(now, charges):
		d.Admitted, d.Zone = false, Red
	case onlyRefuse:
		return false
	case !l.acquire(now, charges, steps, d, count):
		d.Admitted = false
	}
	if d.moved {
		l.rollBack(now, charges, steps)
		return false
	}
	if d.Admitted {
		l.commitAll(now, charges, steps, d)
		if l.leases != nil {
			noteUses(steps)
		}
		if l.sharing != nil {
			l.reportAddresses(now, charges, steps, d)
		}
	} else {
		l.rollBack(now, charges, steps)
		l.fillRefused(now, charges, steps, d)
	}
	for i := range charges {
		d.Quotas[i].Zone = steps[i].zone
		d.Quotas[i].Held = 0
		if charges[i].Hold.ID != 0 {
			l.noteHold(now, &charges[i], &steps[i], &d.Quotas[i])
		}
	}
	d.summarize(now, charges)

	count.decisions[d.Zone][fields.Flag(d.Admitted)].Add(1)
	return true
}

// precheck finds the buckets, and reports whether every enforced charge may fit, as far as is known. It
// writes only to add buckets.
func (l *Limiter) precheck(now Instant, charges []Charge, steps []step, d *Decision, count *counters) bool {
	pass := true
	for i := range charges {
		ch := &charges[i]
		s := &steps[i]
		q := &d.Quotas[i]
		s.cost = ch.least()
		q.Unanswered = false
		if ch.Key.ofAddress() {
			continue
		}
		s.bucket = l.keys.find(ch.Key)
		if s.bucket == nil {
			if s.cost == 0 {
				continue
			}
			d.moved = !l.addBucket(s, ch, now, count)
			if d.moved {
				return false
			}
		}
		if s.cost == 0 {
			continue
		}
		tick, offsetNS := ch.Rule.at(now)
		burst := s.bucket.burstExhaustedFor(ch.Rule, now, ch.Cost, q)
		if ch.BurstPaid {
			burst, q.Unanswered = 0, false
		}
		quota := s.bucket.exhaustedFor(ch.Rule, tick, offsetNS, s.cost)
		if quota > 0 && s.bucket.remote().isStale(now) {
			quota = 0
		}
		if burst == 0 && quota == 0 {
			continue
		}
		s.state, s.zone = answered, Red
		s.word = s.bucket.word.Load()
		s.bucket.fillQuota(ch.Rule, s.word, tick, offsetNS, q)
		q.BurstRefused = quota == 0
		q.Wait = max(burst, quota)
		if quota > 0 {
			q.Remaining = min(q.Remaining, s.cost-1) // as in fillStatus: what other nodes hold is out of reach
		} else if q.Remaining < s.cost {
			s.bucket.fillStatus(ch, now, s.cost, s.didNotFit, q) // the quota may have the longer wait
		}
		if ch.Shadow {
			d.WouldRefuse |= 1 << i
			continue
		}
		pass = false
	}
	return pass
}

// addBucket sets the bucket of s, and adds it to the table if needed. It returns false when the table is closed.
func (l *Limiter) addBucket(s *step, ch *Charge, now Instant, count *counters) bool {
	b, own := l.keys.getOrAdd(ch.Key, ch.Rule, now)
	s.bucket = b
	if b == nil {
		return false
	}
	if !own {
		count.overflowed.Add(1)
	}
	return true
}

// acquire reserves the tokens of every charge: quotas first, because they can be put back exactly, then
// addresses, then bursts. It reports whether every enforced charge fits.
func (l *Limiter) acquire(now Instant, charges []Charge, steps []step, d *Decision, count *counters) bool {
	burst, address := false, false
	for i := range charges {
		ch, s := &charges[i], &steps[i]
		if ch.Key.ofAddress() {
			address = true
			continue
		}
		if s.cost == 0 || s.state == answered {
			continue
		}
		// A single quota is spent at once.
		alone := len(charges) == 1 && ch.Rule.intervalNS == 0 && ch.Hold.ID == 0
		held := ch.Hold.Tokens > s.cost && l.reserveMore(s, ch, now, d, count)
		if !held && (d.moved || !l.reserve(s, ch, now, alone, d, count)) {
			s.zone = Amber
			if d.moved || !fail(i, ch, s, d) {
				d.Zone = Amber
				return false
			}
			continue
		}
		burst = burst || ch.Rule.intervalNS > 0
	}
	if address && !l.chargeAddresses(now, charges, steps, d) {
		return false
	}
	return !burst || takeBursts(now, charges, steps, d)
}

// chargeAddresses is the part of acquire for the limits of addresses.
func (l *Limiter) chargeAddresses(now Instant, charges []Charge, steps []step, d *Decision) bool {
	for i := range charges {
		ch, s := &charges[i], &steps[i]
		if !ch.Key.ofAddress() {
			continue
		}
		q := &d.Quotas[i]
		if ch.Hold.Tokens > s.cost && s.cost > 0 {
			l.addresses.charge(ch.Rule, ch.Key, now, 0, 0, false, q)
			s.cost = max(s.cost, min(ch.Hold.Tokens, q.Remaining))
		}
		rc, ok := l.addresses.charge(ch.Rule, ch.Key, now, s.cost, max(0, ch.Cost), s.cost > 0, q)
		s.state = answered
		d.moved = !ok && q.Limit == 0
		if d.moved {
			return false
		}
		switch {
		case s.cost == 0:
		case ok:
			s.receipt, s.state = rc, charged
		case ch.Shadow:
			s.zone = Red
			d.WouldRefuse |= 1 << i
		default:
			s.zone, d.Zone = Red, Red
			return false
		}
	}
	return true
}

// takeBursts is the part of acquire for burst limits.
func takeBursts(now Instant, charges []Charge, steps []step, d *Decision) bool {
	for i := range charges {
		ch, s := &charges[i], &steps[i]
		if s.state != reserved || ch.Rule.intervalNS == 0 || ch.BurstPaid {
			continue
		}
		ok, asked := s.takeBurst(ch.Rule, now, ch.Cost, d)
		if asked {
			s.zone, d.Zone = Amber, Amber
		}
		if ok {
			continue
		}
		// Without a cluster, this happens only when another request came between precheck and here.
		s.bucket.putBack(now, s.cost)
		if !asked {
			s.zone = Red
		}
		if !fail(i, ch, s, d) {
			d.Zone = s.zone
			return false
		}
	}
	return true
}

// fail notes that charge i did not fit, and reports whether the request may go on, since the charge is in
// shadow mode.
func fail(i int, ch *Charge, s *step, d *Decision) bool {
	s.state, s.didNotFit = idle, true // commitAll or fillRefused will fill in its Quota
	if ch.Shadow {
		d.WouldRefuse |= 1 << i
	}
	return ch.Shadow
}

// reserve reserves the tokens of s, or spends them when commit is true.
func (l *Limiter) reserve(s *step, ch *Charge, now Instant, commit bool, d *Decision, count *counters) bool {
	tick, _ := ch.Rule.at(now)
	for {
		w, ok := s.bucket.spend(ch.Rule, tick, s.cost, commit)
		if !ok {
			granted, v := false, taken
			w, granted, v = s.bucket.take(ch.Rule, now, s.cost, commit, d)
			if v == dropped {
				d.moved = !l.addBucket(s, ch, now, count)
				if d.moved {
					s.state = idle
					return false
				}
				continue
			}
			if granted {
				s.zone, d.Zone = Amber, Amber
			}
			ok = v == taken
		}
		s.word = w
		if ok {
			s.state = reserved
			if commit {
				s.state = done
			}
		}
		return ok
	}
}

// takeBurst charges the burst of a reserved step. asked reports whether the authority was asked for more of
// it.
func (s *step) takeBurst(r *Rule, now Instant, c int64, d *Decision) (ok, asked bool) {
	if s.bucket.remote() != nil {
		s.burstLeft, ok, asked = s.bucket.takeRemoteBurst(r, now, c, d)
	} else {
		s.fullBefore, s.fullAfter, s.burstLeft, ok = s.bucket.takeBurst(r, now, c)
	}
	if ok {
		s.state = burstTaken
	}
	return ok, asked
}

// commitAll spends what was reserved, except for holds, and fills in the quotas of an admitted request.
func (l *Limiter) commitAll(now Instant, charges []Charge, steps []step, d *Decision) {
	admitted := now
	if d.waited.total > 0 {
		admitted = l.clock() // counted from the request's arrival, its tokens would come back too early
	}
	for i := range charges {
		ch := &charges[i]
		s := &steps[i]
		q := &d.Quotas[i]
		switch s.state {
		case reserved, burstTaken:
			if ch.Hold.ID == 0 {
				s.bucket.commit(ch.Rule, admitted, s.cost)
			}
		case done:
		case charged, answered:
			continue // its Quota is complete
		default:
			s.bucket.fillStatus(ch, now, s.cost, s.didNotFit, q)
			continue
		}
		tick, offsetNS := ch.Rule.at(now)
		s.bucket.fillQuota(ch.Rule, s.word, tick, offsetNS, q)
		q.Wait = 0
		q.BurstRefused = false
		q.Unanswered = false
		if s.state == burstTaken {
			q.BurstLimit = ch.Rule.burst
			q.BurstRemaining = s.burstLeft
		}
	}
}

// noteUses tells the leases of an admitted request that it has spent their tokens.
func noteUses(steps []step) {
	for i := range steps {
		if s := &steps[i]; s.state == reserved || s.state == burstTaken || s.state == done {
			s.bucket.remote().noteUse()
		}
	}
}

// rollBack puts back everything that was taken.
func (l *Limiter) rollBack(now Instant, charges []Charge, steps []step) {
	for i := range charges {
		s := &steps[i]
		switch s.state {
		case burstTaken:
			// Another request may have been charged since then, and a burst that was full in between no
			// longer contains our charge. Taking it out could then admit too much. If it stays, it is gone
			// after one interval for each request.
			s.bucket.burstFullNS.CompareAndSwap(s.fullAfter, s.fullBefore)
			fallthrough
		case reserved:
			s.bucket.putBack(now, s.cost)
			s.state = idle
		case charged:
			l.addresses.refund(charges[i].Key, s.cost, s.receipt)
			s.state = idle
		}
	}
}

// summarize chooses the charge whose numbers are shown.
func (d *Decision) summarize(now Instant, charges []Charge) {
	best := 0
	d.RetryAfter = 0
	for i := range charges {
		q, b := &d.Quotas[i], &d.Quotas[best]
		r := charges[i].Rule
		q.ResetAfter = r.ResetAfter(now, q.ResetAfter)
		if r.endsNS != 0 {
			q.Wait = min(q.Wait, q.ResetAfter)
		}
		if !d.Admitted && !charges[i].Shadow {
			d.RetryAfter = max(d.RetryAfter, q.Wait)
		}
		if i == 0 {
			continue
		}
		switch enforced, was := !charges[i].Shadow, !charges[best].Shadow; {
		case enforced != was:
			if enforced {
				best = i
			}
		case !d.Admitted && q.Wait != b.Wait:
			if q.Wait > b.Wait {
				best = i
			}
		case q.Remaining*b.Limit < b.Remaining*q.Limit:
			best = i
		}
	}
	if !d.Admitted && d.RetryAfter == 0 {
		d.RetryAfter = time.Millisecond // the missing tokens have come back since then
	}
	q := &d.Quotas[best]
	d.Tightest = best
	d.Limit, d.Remaining = q.Limit, q.Remaining
	reset := q.ResetAfter
	if !d.Admitted && q.BurstRefused {
		d.Limit = q.BurstLimit
		d.Remaining = q.BurstRemaining
		reset = q.Wait
	}
	d.ResetUnixSec = (now.UnixNS + int64(reset) + 1e9 - 1) / 1e9
}
