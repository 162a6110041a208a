package limiter

import (
	"cmp"

	"sluice/internal/fields"
	"sluice/limiter/core"
)

// Import loads a part of what another process's limiter has exported, and its secret. No decisions may be
// taken in the meantime. After an error, a part of the state is lost, and the limiter must not be used.
func (l *Limiter) Import(chunk []byte) error {
	// Read the machine's clock first, so that the present is never too early.
	clock := monotonicNS()
	now := l.clock()
	if len(chunk) < chunkHead || chunk[0] != chunkVersion {
		return errFormat
	}
	r := reader{fields.Of(chunk[1:])}
	l.secret = r.key()
	then, thenClock := r.int64(), r.int64()
	if r.Byte() != 0 {
		l.keys.wasFull.Store(true)
	}
	// shift converts times of the sender. It may be too great by the time between two readings of clocks, so
	// a use never becomes older.
	shift := now.MonoNS - max(0, clock-thenClock) - then
	var rules []*Rule
	for !r.Bad() && len(r.Rest()) > 0 {
		switch r.Byte() {
		case recordRule:
			rules = append(rules, l.readRule(&r))
		case recordBucket:
			n := r.Uvarint()
			if n >= uint64(len(rules)) {
				return errFormat
			}
			rule := rules[n]
			key := r.key()
			full := r.Varint() + shift
			if log := r.log(core.MaxRuns, rule.stampShift(shift)); !r.Bad() {
				l.keys.importBucket(key.asText(), rule, now, full, log)
			}
		case recordAddress:
			unit := cmp.Or(r.Varint(), 1) // 0: an address that was added and never charged
			key, full := r.key(), r.Varint()+shift
			ticks := core.Stamp(0)
			if unit > 0 {
				ticks = core.Stamp(core.CeilDiv(shift, unit))
			}
			if log := r.log(addressRuns, ticks); !r.Bad() {
				l.addresses.importAddress(key.asAddress(), unit, full, log)
			}
		case recordHold:
			l.importHold(&r, now, shift)
		default:
			return errFormat
		}
	}
	if r.Bad() {
		return errFormat
	}
	return nil
}

// importBucket adds a bucket of another process, even if the table is full. If the key has a bucket already,
// the uses are added to it as of now.
func (t *table) importBucket(k Key, r *Rule, now Instant, full int64, runs []core.Run) {
	s := t.shard(k)
	s.mu.Lock()
	defer s.mu.Unlock()
	if t.leases != nil {
		return // the predecessor was alone; the cluster's authority has its own counts
	}
	log := core.LoadLog(runs)
	if e := s.index.Load().find(k); e != nil {
		e.mu.Lock()
		defer e.mu.Unlock()
		if own := e.rule.Load(); own != nil {
			tick := e.source.refresh(e, own, now, 0)
			e.account.Log.Add(tick+1, uint32(log.Used()), core.MaxRuns)
			e.burstFullNS.Store(max(e.burstFullNS.Load(), full))
			e.publishStatus(own, now)
			return
		}
	}
	e := t.newBucket(k, r, now)
	if len(runs) <= len(e.inlineRuns) {
		log = core.LoadLog(append(e.inlineRuns[:0], runs...))
	}
	e.account.Log = log
	e.burstFullNS.Store(full)
	e.publishStatus(r, now)
	t.live.Add(1)
	s.insert(e)
}

// ensure returns the bucket of k, and adds it even if the table is full or closed.
func (t *table) ensure(k Key, r *Rule, now Instant) *bucket {
	s := t.shard(k)
	s.mu.Lock()
	defer s.mu.Unlock()
	e := s.index.Load().find(k)
	if e == nil {
		e = t.newBucket(k, r, now)
		t.live.Add(1)
		s.insert(e)
	}
	return e
}

// importAddress adds an address of another process.
func (t *addresses) importAddress(k Key, unitNS, full int64, runs []core.Run) {
	s := t.set(k, true)
	s.mu.Lock()
	defer s.mu.Unlock()
	a := s.find(k)
	if a == nil {
		a = t.place(s, k)
	}
	a.burstFullNS, a.unitNS = full, unitNS
	a.n = uint8(copy(a.runs[:], runs))
}

// importHold reads a hold of another process, whose moments are shift earlier, and reserves its tokens.
func (l *Limiter) importHold(r *reader, now Instant, shift int64) {
	rule := l.readRule(r)
	key := r.key()
	id := r.Uvarint()
	tokens := r.Uvarint()
	o := openHold{
		rule: rule, key: key, tokens: int64(tokens), at: Instant{MonoNS: r.Varint() + shift, UnixNS: r.Varint()},
		inherited: l.handover.Load() == nil, // else it has come back to its own process
	}
	h := &l.keys.shard(key).holds
	h.mu.Lock()
	defer h.mu.Unlock()
	if _, twice := h.open[id]; r.Bad() || twice || tokens == 0 || tokens > MaxRequests {
		r.Fail()
		return
	}
	if !key.ofAddress() {
		b := l.keys.ensure(key, rule, now)
		b.mu.Lock()
		own := b.rule.Load()
		before := b.account.Held
		b.source.overdraw(b, 0, o.tokens, false)
		o.bucket = b
		o.tokens = b.account.Held - before
		b.publishStatus(own, now)
		b.mu.Unlock()
	}
	h.add(id, o)
}
