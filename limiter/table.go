package limiter

import (
	"math/bits"
	"sync"
	"sync/atomic"

	"sluice/limiter/core"
)

const (
	shardBits = 6
	numShards = 1 << shardBits

	// groupSlots pointers to buckets and their tags fill one cache line of 64 bytes.
	groupSlots = 7
	// An index grows when more than 3/4 of its slots are taken.
	loadNum, loadDen = 3, 4

	tagEmpty   = 0 // a search ends here
	tagDeleted = 1 // a search goes on
	tagFirst   = 2

	ones  = 0x0001010101010101 // one bit for each of the seven tags
	highs = 0x0080808080808080
)

// table finds buckets by key. A lookup takes no lock; adding and dropping take the shard's. It has at most
// limit buckets, not counting overflow buckets.
type table struct {
	limit   int64
	leases  *leaseClient  // nil: the authority of every key is in this process
	durable *durableStore // nil: nothing is kept on disk
	live    atomic.Int64
	shards  [numShards]shard

	// wasFull is set once the table has been full. From then on, the key of a new bucket may have used an
	// overflow bucket.
	wasFull atomic.Bool

	// closed is set while the buckets are in another process. None is added then.
	closed atomic.Bool
}

// shard is one part of the table, chosen by the top bits of the key.
type shard struct {
	index atomic.Pointer[index]

	mu    sync.Mutex // guards changes of the index, and the fields up to hand
	taken int        // slots that are not empty, including deleted ones
	alive int
	hand  int // group at which the next search for room starts

	_     [64]byte // every decision writes to count, while lookups only read the fields above
	count counters
	holds holds
	_     [64]byte
}

// counters are kept for each shard, by the key of the first charge. So processors that decide about different
// keys seldom write to the same cache line.
type counters struct {
	decisions  [3][2]atomic.Uint64 // by zone, then refused or admitted
	overflowed atomic.Uint64
	expired    atomic.Uint64
}

// index is an open-addressing hash table of buckets with linear probing.
type index struct {
	groups []slotGroup // their number is a power of two
}

// slotGroup has seven slots; byte i of tags describes slot i. A slot is written before its tag, so a reader
// that sees the tag sees the bucket, or a later one in its place. Comparing the key tells them apart.
type slotGroup struct {
	tags  atomic.Uint64
	slots [groupSlots]atomic.Pointer[bucket]
}

func newIndex(groups int) *index { return &index{groups: make([]slotGroup, groups)} }

func (x *index) room() int { return len(x.groups) * groupSlots * loadNum / loadDen }

func (x *index) start(k Key) int { return int(k[0]) & (len(x.groups) - 1) }

func tagOf(k Key) uint64 { return max(tagFirst, k[1]>>56) }

// matches sets the high bit of byte i when tag i equals tag. Above a true match there may be a false one,
// which the comparison of keys rejects.
func matches(tags, tag uint64) uint64 {
	x := tags&(1<<56-1) ^ ones*tag
	return (x - ones) &^ x & highs
}

// find returns the bucket of k, or nil.
func (x *index) find(k Key) *bucket {
	tag := tagOf(k)
	for i := x.start(k); ; i = (i + 1) & (len(x.groups) - 1) {
		b := &x.groups[i]
		tags := b.tags.Load()
		for m := matches(tags, tag); m != 0; m &= m - 1 {
			if e := b.slots[bits.TrailingZeros64(m)/8].Load(); e != nil && e.key == k {
				return e
			}
		}
		if matches(tags, tagEmpty) != 0 {
			return nil
		}
	}
}

// buckets yields every bucket. It needs no lock.
func (x *index) buckets(yield func(*bucket) bool) {
	for i := range x.groups {
		for j := range groupSlots {
			if b := x.groups[i].slots[j].Load(); b != nil && !yield(b) {
				return
			}
		}
	}
}

// insert adds e, whose key must be absent. There must be room. It reports whether it used an empty slot, and
// not a deleted one.
func (x *index) insert(e *bucket) bool {
	for i := x.start(e.key); ; i = (i + 1) & (len(x.groups) - 1) {
		b := &x.groups[i]
		tags := b.tags.Load()
		for s := range groupSlots {
			if was := tags >> (8 * s) & 0xff; was < tagFirst {
				b.slots[s].Store(e)
				b.tags.Store(tags&^(0xff<<(8*s)) | tagOf(e.key)<<(8*s))
				return was == tagEmpty
			}
		}
	}
}

// drop deletes slot i of g, which is a group of the shard. mu is held.
func (s *shard) drop(t *table, g *slotGroup, i int) {
	g.tags.Store(g.tags.Load()&^(0xff<<(8*i)) | tagDeleted<<(8*i))
	g.slots[i].Store(nil)
	s.alive--
	t.live.Add(-1)
}

func newTable(limit int) *table {
	t := &table{limit: int64(limit)}
	for i := range t.shards {
		t.shards[i].index.Store(newIndex(1))
	}
	return t
}

func (t *table) shard(k Key) *shard { return &t.shards[k[0]>>(64-shardBits)] }

// find returns the bucket of k, or nil.
func (t *table) find(k Key) *bucket { return t.shard(k).index.Load().find(k) }

// getOrAdd returns the bucket of k, and adds it if there is none; nil when the table is closed. When the
// table is full, it returns r's overflow bucket: all keys of a rule that find no room share one bucket with
// the rule's own limit. Each of them stays within its limit; together they may get less.
func (t *table) getOrAdd(k Key, r *Rule, now Instant) (e *bucket, own bool) {
	if e := t.add(k, r, now, false); e != nil {
		return e, true
	}
	if t.closed.Load() {
		return nil, false
	}
	t.wasFull.Store(true)
	return t.add(overflowKey(r), r, now, true), false
}

// overflowKey is the key of r's overflow bucket.
func overflowKey(r *Rule) Key {
	// No other key has this value, except with a probability of 2⁻¹²⁷.
	return Key{r.digest, ^r.digest}.asText()
}

// add returns the bucket of k, and adds it if there is none. It returns nil when the table is closed, and
// when it is full and force is false.
func (t *table) add(k Key, r *Rule, now Instant, force bool) *bucket {
	var spent int64
	if !force && t.wasFull.Load() && t.leases == nil { // in a cluster the authority knows the uses
		if overflow := t.find(overflowKey(r)); overflow != nil {
			spent = overflow.usage(r, now).Used
		}
	}
	s := t.shard(k)
	s.mu.Lock()
	defer s.mu.Unlock()
	if t.closed.Load() {
		return nil
	}
	if e := s.index.Load().find(k); e != nil {
		return e
	}
	if t.live.Add(1) > t.limit && !force && !s.makeRoom(t, now) {
		t.live.Add(-1)
		return nil
	}
	e := t.newBucket(k, r, now)
	if spent > 0 {
		// This key may have used the overflow bucket.
		tick, _ := r.at(now)
		e.account.Log.Add(tick+1, uint32(spent), core.MaxRuns)
		e.publishStatus(r, now)
	}
	s.insert(e)
	return e
}

// insert adds e, whose key is absent. mu is held.
func (s *shard) insert(e *bucket) {
	x := s.index.Load()
	if s.taken >= x.room() {
		x = s.rebuild(x)
	}
	if x.insert(e) {
		s.taken++
	}
	s.alive++
}

// newBucket returns the empty bucket of k, with the source of this table's tokens.
func (t *table) newBucket(k Key, r *Rule, now Instant) *bucket {
	b := &bucket{key: k, source: localSource{}}
	switch {
	case t.leases != nil:
		b.source = &remoteSource{lessee: lessee{b: b, client: t.leases}, waitQueue: &emptyQueue}
	case t.durable != nil:
		b.source = &durableSource{store: t.durable}
	}
	tick, _ := r.at(now)
	b.account.Log = core.NewLog(b.inlineRuns[:])
	b.word.Store(wordOf(0, 0, tick))
	b.rule.Store(r)
	b.publish(r.limit.Tokens, 0)
	return b
}

// rebuild replaces the index by one that is at most half full and has no deleted slots. Readers of the old
// one still see what it had. mu is held.
func (s *shard) rebuild(old *index) *index {
	n := 1
	for n*groupSlots*loadNum < 2*loadDen*(s.alive+1) {
		n *= 2
	}
	next := newIndex(n)
	for e := range old.buckets {
		next.insert(e)
	}
	s.taken = s.alive
	s.index.Store(next)
	return next
}

// roomSearch is the number of groups that makeRoom looks at. It bounds the delay of a request that finds the
// table full.
const roomSearch = 4

// makeRoom drops idle buckets from the next few groups, and reports whether there is room. mu is held, and
// t.live already counts the new bucket.
func (s *shard) makeRoom(t *table, now Instant) bool {
	x := s.index.Load()
	for range min(roomSearch, len(x.groups)) {
		s.hand = (s.hand + 1) & (len(x.groups) - 1)
		s.sweepGroup(t, &x.groups[s.hand], now)
	}
	return t.live.Load() <= t.limit
}

// sweepGroup drops the idle buckets of b. mu is held.
func (s *shard) sweepGroup(t *table, b *slotGroup, now Instant) {
	for i := range groupSlots {
		if e := b.slots[i].Load(); e != nil && e.dropIfIdle(now) {
			s.drop(t, b, i)
			s.count.expired.Add(1)
		}
	}
}

// dropIfIdle drops the bucket when nothing in it is used, reserved or marked, so that a new bucket would be
// the same. It reports whether it did. The caller then removes it from the table.
func (b *bucket) dropIfIdle(now Instant) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	r := b.rule.Load()
	if r == nil {
		return false
	}
	b.source.refresh(b, r, now, 0)
	defer b.publishStatus(r, now)
	if !b.source.idle(b, r, now) {
		return false
	}
	if b.account.Log.Used() == 0 && cap(b.account.Log.Runs()) > len(b.inlineRuns) {
		b.account.Log = core.NewLog(b.inlineRuns[:])
	}
	w := b.word.Load()
	if b.account.Log.Used() != 0 || pendingIn(w) != 0 || b.account.Held != tokensIn(w) ||
		b.burstFullNS.Load() > now.MonoNS {
		return false
	}
	if !b.word.CompareAndSwap(w, 0) {
		return false // a request has just spent
	}
	b.account.Return(tokensIn(w))
	b.rule.Store(nil)
	return true
}

// sweep drops the idle buckets of the shard, and shrinks an index that is mostly empty. It holds the lock for
// one group at a time.
func (s *shard) sweep(t *table, now Instant) {
	for i := 0; ; i++ {
		s.mu.Lock()
		if t.closed.Load() {
			s.mu.Unlock()
			return
		}
		x := s.index.Load()
		if i >= len(x.groups) {
			if len(x.groups) > 1 && s.alive < x.room()/8 {
				s.rebuild(x)
			}
			s.mu.Unlock()
			return
		}
		s.sweepGroup(t, &x.groups[i], now)
		s.mu.Unlock()
	}
}
