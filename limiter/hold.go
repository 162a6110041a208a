package limiter

import (
	"math/rand/v2"
	"sync"
	"time"
)

// A hold is tokens that stay reserved from Decide to Settle. To the account, the disk and the authority they are held
// like any tokens of this node, so nobody else can spend them, and a crash does to them what it does to those.
//
//	free ──Decide──▶ reserved ──Settle──▶ used, as far as the cost goes
//	  ▲                 │
//	  └── the rest ─────┘        a cost beyond the hold: used, whether it is free or not
//
// Client addresses have no account. Their holds count as used, and Settle corrects the log.

// Hold asks for tokens for a request whose cost is not known yet.
type Hold struct {
	ID     uint64 // see NewHold; 0: there is no hold
	Tokens int64  // the estimate; 0: the charge holds its Cost, and will most likely use all of it
	// Whole says that the charge does not fit unless all of Tokens are free. Otherwise it holds those that are.
	Whole bool

	inherited bool // the request is in another process
}

// NewHold returns a hold for one charge of one request.
func NewHold(tokens int64, whole bool) Hold {
	return Hold{ID: rand.Uint64() | 1, Tokens: tokens, Whole: whole} // unique among processes, too
}

// holds are the open holds of the keys of one shard.
type holds struct {
	mu    sync.Mutex // guards the maps, and makes a settlement one step for a handover; taken before any other lock
	open  map[uint64]openHold
	byKey map[Key]int64 // the tokens of the open ones
}

// openHold is a hold that has not been settled.
type openHold struct {
	rule      *Rule
	key       Key
	bucket    *bucket // nil for an address
	tokens    int64
	at        Instant
	inherited bool
	fixed     bool // this process has reserved it without an estimate
}

func (h *holds) add(id uint64, o openHold) {
	if h.open == nil {
		h.open, h.byKey = make(map[uint64]openHold), make(map[Key]int64)
	}
	h.open[id] = o
	h.byKey[o.key] += o.tokens
}

func (h *holds) remove(id uint64) (o openHold, found bool) {
	o, found = h.open[id]
	if !found {
		return o, false
	}
	delete(h.open, id)
	h.byKey[o.key] -= o.tokens
	if h.byKey[o.key] == 0 {
		delete(h.byKey, o.key)
	}
	return o, true
}

// reserveMore reserves the estimate of a hold, or else what is left of the quota. It returns false when that is no
// more than the charge needs anyway.
func (l *Limiter) reserveMore(s *step, ch *Charge, now Instant, d *Decision, count *counters) bool {
	least := s.cost
	s.cost = min(ch.Hold.Tokens, ch.Rule.limit.Tokens)
	for tries := 0; tries < 3 && s.cost > least; tries++ { // others may take the rest meanwhile
		if l.reserve(s, ch, now, false, d, count) {
			return true
		}
		if d.moved {
			break
		}
		// In a cluster, a refused node has got the rest of the pool, so its own tokens are what is left.
		s.cost = min(s.cost-1, s.bucket.atHand())
	}
	s.cost = least
	return false
}

// atHand is how many tokens a request could reserve without asking an authority elsewhere.
func (b *bucket) atHand() int64 {
	b.mu.Lock()
	defer b.mu.Unlock()
	r, tokens := b.rule.Load(), tokensIn(b.word.Load())
	switch s := b.remote(); {
	case r == nil:
		return 0
	case s != nil:
		return tokens + s.extra
	}
	if s := b.durable(); s != nil {
		tokens += s.reserved
	}
	return tokens + b.account.Pool(r.limit)
}

// heldWait is how long a request is told to wait when others hold tokens, since they may need fewer.
const heldWait = time.Second

// noteHold ends the decision about a charge with a hold.
func (l *Limiter) noteHold(now Instant, ch *Charge, s *step, q *Quota) {
	h := &l.keys.shard(ch.Key).holds
	h.mu.Lock()
	defer h.mu.Unlock()
	switch {
	case s.state != reserved && s.state != burstTaken && s.state != charged:
		mayNeedFewer := h.byKey[ch.Key] > 0 && ch.Hold.Tokens > 0
		if mayNeedFewer && q.Wait > 0 && !q.BurstRefused && s.cost <= q.Limit {
			q.Wait = heldWait
		}
	case l.keys.closed.Load() && s.bucket != nil: // a handover has released the others
		s.bucket.settleHold(now, s.cost, 0)
	default:
		q.Held = s.cost
		h.add(ch.Hold.ID, openHold{ch.Rule, ch.Key, s.bucket, s.cost, now, ch.Hold.inherited, ch.Hold.Tokens == 0})
	}
}

// Settle ends the hold of an admitted charge: cost tokens are used now, whether more or fewer were held. Call it once
// for each charge with a hold that did fit. It waits for no authority and no disk, but for a handover in progress.
func (l *Limiter) Settle(now Instant, ch *Charge, cost int64) {
	cost = max(0, min(cost, MaxRequests))
	for {
		if h := l.handover.Load(); h != nil && h.settle(ch, cost) {
			return
		}
		if l.settle(now, ch, cost) {
			return
		}
	}
}

// Held returns how many tokens of k the requests in flight at this node hold.
func (l *Limiter) Held(k Key) int64 {
	h := &l.keys.shard(k).holds
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.byKey[k]
}

// Unspent returns how many tokens of k are free, and how many the requests on all nodes hold, as far as this node has
// heard. A process that has handed its buckets over cannot tell, and takes all for held.
func (l *Limiter) Unspent(r *Rule, k Key) (free, held int64) {
	if l.keys.closed.Load() {
		return 0, r.Limit()
	}
	held = l.Held(k) // first, so that a hold that ends meanwhile is not missed
	free = l.Usage(r, k).Remaining
	if b := l.keys.find(k); b != nil && l.leases != nil {
		b.mu.Lock()
		defer b.mu.Unlock()
		held += int64(b.remote().othersHold)
	}
	return free, held
}

// settle is Settle in this process. It returns false, and has done nothing, when the buckets have moved.
func (l *Limiter) settle(now Instant, ch *Charge, cost int64) bool {
	h := &l.keys.shard(ch.Key).holds
	h.mu.Lock()
	defer h.mu.Unlock()
	if l.keys.closed.Load() {
		return false
	}
	o, _ := h.remove(ch.Hold.ID) // a hold that was lost has no tokens
	if ch.Key.ofAddress() {
		l.addresses.settle(ch.Rule, ch.Key, now, o.at, o.tokens, cost)
		return true
	}
	if o.fixed && cost == o.tokens && cost > 0 { // as Decide spends a charge: without the bucket's lock or the disk
		o.bucket.commit(o.rule, now, cost)
		if s := o.bucket.remote(); s != nil {
			s.noteUse()
		}
		return true
	}
	for o.bucket == nil || !o.bucket.settleHold(now, o.tokens, cost) {
		o.bucket, _ = l.keys.getOrAdd(ch.Key, ch.Rule, now)
		if o.bucket == nil {
			return false
		}
	}
	return true
}

// settleHold spends cost tokens in place of so many reserved ones. It returns false when the bucket has been dropped,
// which does not happen while tokens are reserved.
func (b *bucket) settleHold(now Instant, held, cost int64) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	r := b.rule.Load()
	if r == nil {
		return false
	}
	tick := b.source.refresh(b, r, now, 0)
	held -= b.remote().forgive(held)
	b.source.use(b, tick+1, min(held, cost))
	if cost < held {
		b.source.release(b, held-cost)
		b.refusedUntil.Store(0)
	} else {
		b.source.overdraw(b, tick, cost-held, true)
	}
	if s := b.remote(); s != nil {
		s.lastUsedNS = now.MonoNS
		s.noteUse()
	}
	tick = b.source.refresh(b, r, now, 0) // takes away local tokens that may not be spent now
	if s := b.durable(); s != nil {
		s.record(b, r, tick)
	}
	b.publishStatus(r, now)
	return true
}

// abandonedAfter is how long a hold of another process is kept. That process may have been killed.
const abandonedAfter = time.Hour

// settleAbandoned counts as used what other processes have held for too long.
func (l *Limiter) settleAbandoned(h *holds, now Instant) {
	abandoned := map[uint64]openHold{}
	h.mu.Lock()
	for id, o := range h.open {
		if o.inherited && now.MonoNS-o.at.MonoNS > int64(abandonedAfter) {
			abandoned[id] = o
		}
	}
	h.mu.Unlock()
	for id, o := range abandoned {
		l.settle(now, &Charge{Rule: o.rule, Key: o.key, Hold: Hold{ID: id}}, o.tokens)
	}
}
