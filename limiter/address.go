package limiter

import (
	"math/bits"
	"slices"
	"sync"
	"sync/atomic"

	"sluice/limiter/core"
)

const (
	// addressWays is the number of addresses in a set. 7 and the header fill a size class of the allocator.
	addressWays = 7
	// addressRuns is the number of runs in an address's log. A burst needs one. An address that spends its
	// quota evenly gets about 1 − 0.8/addressRuns of it.
	addressRuns = 8
	// maxHits is how many turns of the clock hand a busy address survives at most.
	maxHits = 3
)

// addresses is the table of client addresses: a fixed number of sets with a fixed number of ways. A set is
// allocated when it is first needed. The table never grows beyond that, because anybody can make up
// addresses. When a set is full, a clock hand (GCLOCK: Smith, "Sequentiality and prefetching in database
// systems", 1978) evicts the address that was seen least. An evicted address that comes back starts anew.
//
// Each set has a mutex, so two processors wait for each other only when they serve addresses of the same set.
type addresses struct {
	sets  int // for addresses; as many follow for the keys of KeyValue
	pages []atomic.Pointer[addressPage]
	held  atomic.Int64

	// closed is set while the addresses are in another process. None is charged then.
	closed atomic.Bool

	// received has the other nodes' counts of addresses that are not in this table. It is nil while sharing is off.
	received atomic.Pointer[addresses]
	dropped  dropCounts
}

// addressPage has the places of some sets. Like a set, it is allocated when it is first needed.
type addressPage [setsPerChunk]atomic.Pointer[addressSet]

type addressSet struct {
	mu   sync.Mutex
	hand uint8
	used uint8 // ways in use, the first ones
	ways [addressWays]address
}

// address is one bucket. It has no pointers, so the garbage collector skips it.
type address struct {
	key         Key
	burstFullNS int64      // when the burst will be full again, as in bucket
	unitNS      int64      // length of the stamps' ticks; negative for fixed windows
	span        core.Stamp // ticks of a sliding window; 0 from a handover until the next charge
	n           uint8      // runs in use
	hits        uint8
	runs        [addressRuns]core.Run
}

func newAddresses(limit int) *addresses {
	sets := (limit + addressWays - 1) / addressWays
	return &addresses{sets: sets, pages: make([]atomic.Pointer[addressPage], 2*sets/setsPerChunk+1)}
}

// set returns the set of k; nil when it was not needed before and make is false.
func (t *addresses) set(k Key, make bool) *addressSet {
	i, _ := bits.Mul64(k[0], uint64(t.sets))
	if k.ofValue() {
		i += uint64(t.sets)
	}
	if page := loadOrMake(&t.pages[i/setsPerChunk], make); page != nil {
		return loadOrMake(&page[i%setsPerChunk], make)
	}
	return nil
}

func loadOrMake[T any](p *atomic.Pointer[T], make bool) *T {
	if make && p.Load() == nil {
		p.CompareAndSwap(nil, new(T))
	}
	return p.Load()
}

// find returns the way of k, or nil. mu is held.
func (s *addressSet) find(k Key) *address {
	for i := range s.ways[:s.used] {
		if s.ways[i].key == k {
			return &s.ways[i]
		}
	}
	return nil
}

// place returns a way for k, and evicts another address when the set is full. Its mu is held.
func (t *addresses) place(s *addressSet, k Key) *address {
	a := t.vacate(s)
	*a = address{key: k}
	return a
}

// vacate returns a free way, or that of the address to evict. The caller holds s.mu, and overwrites the way.
func (t *addresses) vacate(s *addressSet) (a *address) {
	if s.used < addressWays {
		a = &s.ways[s.used]
		s.used++
		t.held.Add(1)
	} else {
		for {
			a = &s.ways[s.hand]
			s.hand = (s.hand + 1) % addressWays
			if a.hits == 0 {
				break
			}
			a.hits--
		}
	}
	return a
}

// forgetWrapped drops uses that are so old that their stamps seem to lie ahead, which takes 25 days in a short window.
// Nothing sweeps this table, so a quiet node keeps an address for that long.
func (a *address) forgetWrapped(tick core.Stamp) {
	if a.unitNS > 0 && a.n > 0 && int32(a.runs[0].At-tick) > slidingSlack {
		a.n = 0
	}
}

// expire drops the uses that have left the address's own window, if it knows that. It returns how many remain.
func (a *address) expire(now Instant) int64 {
	w := addressWindow{a.unitNS, a.span}
	if a.n > 0 {
		a.forgetWrapped(w.tick(now))
	}
	log := core.LoadLog(a.runs[:a.n:addressRuns])
	if w.valid() {
		log.Expire(w.tick(now), w.span)
	}
	a.storeLog(&log)
	return log.Used()
}

// log returns the address's log under r at now, which is tick. The caller stores it with storeLog.
func (a *address) log(r *Rule, now Instant, tick core.Stamp) core.Log {
	w := r.addressWindow()
	changed := a.unitNS != w.unitNS
	if changed {
		a.expire(now)
	} else {
		a.forgetWrapped(tick)
	}
	log := core.LoadLog(a.runs[:a.n:addressRuns])
	if changed {
		log.Restamp(tick + 1) // the uses that are still in the former window count as used now
	}
	a.unitNS, a.span = w.unitNS, w.span
	if runs := log.Runs(); r.fixed && len(runs) > 0 && int32(runs[len(runs)-1].At-(tick+1)) > int32(r.slack()) {
		log.Restamp(tick + 1) // the wall clock was set back by more than a window
	}
	log.Expire(tick, r.limit.Span)
	return log
}

func (a *address) storeLog(log *core.Log) { a.n = uint8(len(log.Runs())) }

// receipt is what refund needs to undo a charge.
type receipt struct {
	at         core.Stamp
	fullBefore int64
	fullAfter  int64
}

// charge takes c from the quota of k under r and burst from its burst, or nothing, and fills in q. When take is false,
// it only checks whether they would fit.
// When the table is closed, it takes nothing and returns a zero Quota.
func (t *addresses) charge(r *Rule, k Key, now Instant, c, burst int64, take bool, q *Quota) (rc receipt, ok bool) {
	s := t.set(k, take)
	if s == nil {
		return t.peekReceived(r, k, now, c, burst, q)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if take && t.closed.Load() { // checked under mu: see Handover.Export
		*q = Quota{}
		return rc, false
	}
	a := s.find(k)
	if a == nil {
		if !take {
			return t.peekReceived(r, k, now, c, burst, q)
		}
		a = t.place(s, k)
		t.adopt(a, r, now)
	} else if a.hits < maxHits {
		a.hits++
	}
	return a.charge(r, now, c, burst, take, q)
}

// charge is addresses.charge for one bucket, whose set is locked.
func (a *address) charge(r *Rule, now Instant, c, burst int64, take bool, q *Quota) (rc receipt, ok bool) {
	tick, offsetNS := r.at(now)
	log := a.log(r, now, tick)
	account := core.Account{Log: log}
	wait := r.burstWait(a.burstFullNS, now, burst, q)
	if lack := c - account.Pool(r.limit); lack > 0 {
		q.Wait = max(wait, r.quotaWait(&account, c, tick, offsetNS))
		q.BurstRefused = false
	} else {
		q.Wait, q.BurstRefused = wait, wait > 0
	}
	if ok = q.Wait == 0; ok && take {
		rc.at, _ = account.Spend(r.limit, tick+1, c, addressRuns)
		rc.fullBefore = a.burstFullNS
		if r.intervalNS > 0 {
			a.burstFullNS, _ = core.Burst(a.burstFullNS, now.MonoNS, r.intervalNS, r.toleranceNS, burst)
			q.BurstRemaining = core.BurstLeft(a.burstFullNS, now.MonoNS, r.intervalNS, r.toleranceNS)
		}
		rc.fullAfter = a.burstFullNS
	}
	a.storeLog(&account.Log)
	q.Limit = r.limit.Tokens
	q.Remaining = max(0, account.Pool(r.limit))
	q.ResetAfter = 0
	if oldest, some := account.Log.Oldest(); some {
		q.ResetAfter = r.until(oldest, tick, offsetNS)
	}
	return rc, ok
}

// refund undoes the charge that returned rc.
func (t *addresses) refund(k Key, c int64, rc receipt) {
	s := t.set(k, false)
	s.mu.Lock()
	defer s.mu.Unlock()
	a := s.find(k)
	if a == nil {
		return // it was evicted in the meantime
	}
	log := core.LoadLog(a.runs[:a.n:addressRuns])
	log.Remove(rc.at, uint32(c))
	a.storeLog(&log)
	if a.burstFullNS == rc.fullAfter {
		a.burstFullNS = rc.fullBefore
	}
}

// settle replaces the tokens that were charged to k at the moment heldAt by cost, even beyond the limit.
func (t *addresses) settle(r *Rule, k Key, now, heldAt Instant, held, cost int64) {
	s := t.set(k, true)
	s.mu.Lock()
	defer s.mu.Unlock()
	a := s.find(k)
	if a == nil {
		return // it was evicted in the meantime, and starts anew
	}
	tick, _ := r.at(now)
	log := a.log(r, now, tick)
	if at, _ := r.at(heldAt); tick.Before(at + 1 + r.limit.Span) {
		removeHold(&log, at+1, uint32(held))
	}
	log.Add(tick+1, uint32(max(0, min(cost, MaxRequests-log.Used()))), addressRuns)
	a.storeLog(&log)
}

// removeHold takes back n tokens that were charged under the stamp at.
func removeHold(log *core.Log, at core.Stamp, n uint32) {
	if log.Remove(at, n) {
		return
	}
	// A handover moves the log and the hold to this process's clock separately, so the hold may seem later.
	for _, run := range slices.Backward(log.Runs()) {
		if run.At.Before(at) {
			if log.Remove(run.At, n) {
				return
			}
			break
		}
	}
	// The hold may have been merged into a later run, before which another node's report was inserted.
	for _, run := range log.Runs() {
		if at.Before(run.At) && log.Remove(run.At, n) {
			return
		}
	}
}

// has reports whether k is in the table.
func (t *addresses) has(k Key) bool {
	s := t.set(k, false)
	if s == nil {
		return false
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.find(k) != nil
}
