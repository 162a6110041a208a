package auth

import (
	"crypto/aes"
	"crypto/cipher"
	"crypto/rand"
	"encoding/binary"
	"math/bits"
	"sync"
	"sync/atomic"
	"time"
)

// tokenCache has the verified tokens, so that a token is verified once and not with every request. A lookup
// replaces 40 µs of RSA.
//
// # How a token is identified
//
// The key is 128 bits: the GMAC (NIST SP 800-38D) of the whole token, with a random secret key of this cache.
// Two tokens must never be confused, because that would give a caller the identity of another tenant.
//
//   - For two tokens of at most L blocks of 16 bytes, the probability of the same GMAC under a random key is at
//     most (L+1)/2^128, for any choice of the tokens (GHASH is a polynomial hash; McGrew and Viega, INDOCRYPT
//     2004). With a full cache of 100,000 tokens of the greatest length, that is 3e-31 for one attempt. A
//     million attempts per second for a century add up to 1e-15. An attacker only learns whether a token is
//     accepted, which reveals nothing about the key before the first success.
//   - A 64-bit hash/maphash would be safe only together with the whole token: 1 KB of memory each, with
//     credentials that are still valid. Two maphashes are fast, but there is no proof that their collisions are
//     independent.
//   - SHA-256 is as safe but takes 440 ns for 600 bytes here, against 160 ns.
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
	mac      cipher.AEAD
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
	tagSize    = 16
	maxEntries = 10_000_000
)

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
	sum      [tagSize]byte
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

// scratch has the buffers for a hash. stripe is different for each processor, because a sync.Pool returns an
// item to the processor that stored it.
type scratch struct {
	token  []byte
	nonce  [12]byte // always zero: GCM serves as a hash function here, not for encryption
	sum    [tagSize]byte
	stripe uint32
}

func newTokenCache(capacity int) *tokenCache {
	var key [16]byte
	rand.Read(key[:]) // never fails: it ends the process instead
	block, err := aes.NewCipher(key[:])
	if err != nil {
		panic("BUG: AES refuses 16 bytes: " + err.Error())
	}
	// With at least twice as many slots as entries, at most 1 set in 37 overflows (Poisson, mean 3.5).
	c := &tokenCache{capacity: int64(capacity), maxSets: 1 << bits.Len(uint(max(2*capacity-1, 0)/ways))}
	c.sets.Store(&[]cacheSet{{}})
	if c.mac, err = cipher.NewGCM(block); err != nil {
		panic("BUG: GCM refuses AES: " + err.Error())
	}
	c.scratch.New = func() any {
		return &scratch{token: make([]byte, 0, 2<<10), stripe: c.stripes.Add(1)}
	}
	return c
}

// hash writes the token's GMAC to s.sum.
func (c *tokenCache) hash(s *scratch, token string) {
	s.token = append(s.token[:0], token...)
	c.mac.Seal(s.sum[:0], s.nonce[:], nil, s.token)
}

// lookup returns the entry of a hashed token, or nil. now is in Unix seconds.
func (c *tokenCache) lookup(sum *[tagSize]byte, now int64) *cacheEntry {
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
//
// GHASH is linear: if two tokens differ in few bits, the difference of their hashes follows from those bits.
// This does not make collisions more likely, but single bits of the hash would distribute such tokens unevenly.
// The product of its halves distributes them evenly.
func cachePosition(sets []cacheSet, sum *[tagSize]byte) (index, tag uint64) {
	const odd1, odd2 = 0x9e37_79b9_7f4a_7c15, 0xd1b5_4a32_d192_ed03
	high, low := bits.Mul64(binary.LittleEndian.Uint64(sum[:8])^odd1, binary.LittleEndian.Uint64(sum[8:])^odd2)
	mixed := high ^ low
	return mixed & uint64(len(sets)-1), mixed >> 56
}

// insert adds e to the cache. now is in Unix seconds. It may evict another entry or replace an older one of the
// same token.
func (c *tokenCache) insert(e *cacheEntry, now int64) {
	if c.capacity == 0 || !e.live(now) {
		return
	}
	for sets := c.sets.Load(); !c.place(e, now); sets = c.sets.Load() {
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
	set, lock := &sets[index], &c.locks[index%uint64(len(c.locks))]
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

// slotLocked chooses the slot for e: that of its own previous entry, a free one, one with an invalid entry, or
// one that was not looked up recently.
func (c *tokenCache) slotLocked(set *cacheSet, e *cacheEntry, now int64) int {
	free, dead, idle := -1, -1, -1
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
	for _, i := range [...]int{free, dead, idle} {
		if i >= 0 {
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
		set, lock := &sets[index], &c.locks[index%uint64(len(c.locks))]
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

// cacheUntil returns the Unix second at which a cached token becomes invalid.
func cacheUntil(expires time.Time, leeway time.Duration) int64 {
	return expires.Add(leeway).Unix()
}
