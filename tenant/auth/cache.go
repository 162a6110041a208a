package auth

import (
	"crypto/sha256"
	"encoding/binary"
	"hash"
	"math/bits"
	"sync"
	"sync/atomic"
)

// tokenCache has the verified tokens, so that a token is verified once and not with every request. A lookup
// replaces 40 µs of RSA.
//
// # How a token is identified
//
// The key is the SHA-256 of the whole token. Two tokens must never be confused, because that would give a caller the
// identity of another tenant. A shorter hash would be safe only together with the whole token, and the cache would then
// hold credentials that are still valid.
//
// # Layout
//
// 64 bits of the hash select a set of seven slots. A set fills one cache line, with the tags of its slots
// packed into one word (after SwissTable). A reader accesses that line and the one of the entry, and takes no
// lock. A hit writes only the CLOCK bit, and only when it is clear, so a frequent token is never written.
// Writers lock one of 64 stripes of sets. They are rare, because each insert follows a signature check.
//
// The table begins with one set, and doubles whenever a set is full, up to maxSets. So few tokens take little memory.
//
// Only verified tokens are inserted, so a flood of invalid ones evicts nothing.
type tokenCache struct {
	capacity int64
	maxSets  int
	scratch  sync.Pool // of *scratch
	stripes  atomic.Uint32

	count atomic.Int64  // filled slots
	hand  atomic.Uint64 // the set where the next sweep continues
	locks [64]sync.Mutex

	growing sync.RWMutex // held by writers for reading, so that sets is not replaced meanwhile
	sets    atomic.Pointer[[]cacheSet]
}

const (
	ways       = 7
	maxEntries = 10_000_000
)

// tokenHash identifies a token in the cache.
type tokenHash [sha256.Size]byte

// cacheSet fills one cache line of 64 bytes.
type cacheSet struct {
	tags    atomic.Uint64 // byte i belongs to entries[i]; written under the stripe's lock
	entries [ways]atomic.Pointer[cacheEntry]
}

const (
	lowBits  = 0x0001_0101_0101_0101 // the lowest bit of each byte that holds a tag
	highBits = 0x0080_8080_8080_8080
)

// matchTag returns a word whose high bits mark the slots with this tag. A slot above a match may be marked
// wrongly, so the caller must compare the entry.
func (set *cacheSet) matchTag(tag uint64) uint64 {
	differ := set.tags.Load() ^ tag*lowBits
	return (differ - lowBits) &^ differ & highBits
}

// put sets slot i; a nil entry clears it. The caller holds the stripe's lock.
func (set *cacheSet) put(i int, tag uint64, e *cacheEntry) {
	set.entries[i].Store(e)
	set.tags.Store(set.tags.Load()&^(0xff<<(8*i)) | tag<<(8*i))
}

type cacheEntry struct {
	sum      tokenHash
	until    int64      // Unix seconds: exp plus leeway, rounded down
	key      *publicKey // the key that verified the token
	identity *Identity
	counter  *hitCounter
	recent   atomic.Bool // looked up since the CLOCK hand last passed
}

// live reports whether the entry is still valid.
func (e *cacheEntry) live(now int64) bool {
	return now < e.until && !e.key.retired.Load()
}

// scratch is the memory in which a token is hashed without an allocation. It includes the digest and the sum, because
// those of sha256.Sum256 escape to the heap in a build with the recorded profile.
//
// stripe is different for each processor, because a sync.Pool returns an item to the processor that stored it.
type scratch struct {
	token  []byte
	digest hash.Hash
	sum    tokenHash
	stripe uint32
}

func newTokenCache(capacity int) *tokenCache {
	// With at least twice as many slots as entries, at most 1 set in 37 overflows (Poisson, mean 3.5).
	c := &tokenCache{capacity: int64(capacity), maxSets: 1 << bits.Len(uint(max(2*capacity-1, 0)/ways))}
	c.sets.Store(&[]cacheSet{{}})
	c.scratch.New = func() any {
		return &scratch{token: make([]byte, 0, 2<<10), digest: sha256.New(), stripe: c.stripes.Add(1)}
	}
	return c
}

// hash returns the token's hash, and this processor's stripe of a hitCounter.
func (c *tokenCache) hash(token string) (sum tokenHash, stripe uint32) {
	s := c.scratch.Get().(*scratch)
	defer c.scratch.Put(s)
	s.token = append(s.token[:0], token...)
	s.digest.Reset()
	s.digest.Write(s.token)
	return tokenHash(s.digest.Sum(s.sum[:0])), s.stripe
}

// lookup returns the entry of a hashed token, or nil. now is in Unix seconds.
func (c *tokenCache) lookup(sum *tokenHash, now int64) *cacheEntry {
	sets := *c.sets.Load()
	index, tag := cachePosition(sets, sum)
	set := &sets[index]
	for found := set.matchTag(tag); found != 0; found &= found - 1 {
		e := set.entries[bits.TrailingZeros64(found)/8].Load()
		if e == nil || e.sum != *sum {
			continue
		}
		if !e.live(now) {
			return nil
		}
		if !e.recent.Load() {
			e.recent.Store(true)
		}
		return e
	}
	return nil
}

// cachePosition returns the index of the set for a hash, and the tag in that set.
func cachePosition(sets []cacheSet, sum *tokenHash) (index, tag uint64) {
	word := binary.LittleEndian.Uint64(sum[:])
	return word & uint64(len(sets)-1), word >> 56
}

// insert adds e to the cache. now is in Unix seconds. It may evict another entry or replace an older one of the
// same token.
func (c *tokenCache) insert(e *cacheEntry, now int64) {
	if c.capacity == 0 || !e.live(now) {
		return
	}
	for {
		sets := c.sets.Load()
		if c.place(e, now) {
			return
		}
		c.grow(sets)
	}
}

// place puts e into its set, unless that is full and the table may still grow.
func (c *tokenCache) place(e *cacheEntry, now int64) bool {
	c.growing.RLock()
	defer c.growing.RUnlock()
	sets := *c.sets.Load()
	if c.count.Load() >= c.capacity {
		c.sweep(sets, now)
	}
	index, tag := cachePosition(sets, &e.sum)
	set := &sets[index]
	lock := &c.locks[index%uint64(len(c.locks))]
	lock.Lock()
	defer lock.Unlock()
	i := c.slotLocked(set, e, now)
	if held := set.entries[i].Load(); held == nil {
		c.count.Add(1)
	} else if len(sets) < c.maxSets && held.sum != e.sum && held.live(now) {
		return false
	}
	set.put(i, tag, e)
	return true
}

// slotLocked chooses the slot for e: that of its own previous entry, one with an invalid entry, a free one, or
// one that was not looked up recently. If free ones came first, expired tokens would fill the table.
func (c *tokenCache) slotLocked(set *cacheSet, e *cacheEntry, now int64) int {
	const none = -1
	free := none
	dead := none
	idle := none
	for i := range ways {
		switch held := set.entries[i].Load(); {
		case held == nil:
			free = i
		case held.sum == e.sum:
			return i
		case !held.live(now):
			dead = i
		case !held.recent.Load():
			idle = i
		}
	}
	for _, i := range [...]int{dead, free, idle} {
		if i != none {
			return i
		}
	}
	// All were looked up recently. To stay, they must now be looked up again.
	for i := range ways {
		set.entries[i].Load().recent.Store(false)
	}
	return int(c.hand.Add(1) % ways)
}

// sweep moves the CLOCK hand until a slot is free. It removes invalid entries, and those that were not looked
// up since the hand last passed. It stops after a limited number of sets.
func (c *tokenCache) sweep(sets []cacheSet, now int64) {
	for range 2*len(sets) + 1 {
		if c.count.Load() < c.capacity {
			return
		}
		index := c.hand.Add(1) & uint64(len(sets)-1)
		set := &sets[index]
		lock := &c.locks[index%uint64(len(c.locks))]
		lock.Lock()
		for i := range ways {
			e := set.entries[i].Load()
			if e == nil {
				continue
			}
			if e.live(now) && e.recent.Load() {
				e.recent.Store(false)
				continue
			}
			set.put(i, 0, nil)
			c.count.Add(-1)
		}
		lock.Unlock()
	}
}

// grow replaces the table by one of twice the size, unless another writer has replaced it. The entries of a set are
// divided between two, so each finds its slot there free.
func (c *tokenCache) grow(old *[]cacheSet) {
	c.growing.Lock()
	defer c.growing.Unlock()
	if c.sets.Load() != old {
		return
	}
	sets := make([]cacheSet, 2*len(*old))
	for n := range *old {
		for i := range ways {
			if e := (*old)[n].entries[i].Load(); e != nil {
				index, tag := cachePosition(sets, &e.sum)
				sets[index].put(i, tag, e)
			}
		}
	}
	c.sets.Store(&sets)
}

// hitCounter counts the hits and misses of one issuer. It is striped, so that cores do not contend for a cache
// line.
type hitCounter struct {
	stripes [counterStripes]struct {
		hits, misses atomic.Uint64
		_            [128 - 16]byte
	}
}

const counterStripes = 16

func (c *hitCounter) hit(stripe uint32)  { c.stripes[stripe%counterStripes].hits.Add(1) }
func (c *hitCounter) miss(stripe uint32) { c.stripes[stripe%counterStripes].misses.Add(1) }

func (c *hitCounter) sums() (hits, misses uint64) {
	for i := range c.stripes {
		hits += c.stripes[i].hits.Load()
		misses += c.stripes[i].misses.Load()
	}
	return hits, misses
}
