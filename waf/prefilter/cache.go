package prefilter

import (
	"crypto/rand"
	"encoding/binary"
	"math/bits"
	"slices"
	"sync/atomic"
	"unsafe"

	"github.com/dchest/siphash"
)

// Cache knows the few links, mostly none, that values have matched. Its callers also keep in it larger things that no
// rule matches, such as the head of a request. It may forget an entry, but has none that was not put in.
//
// It is a table of fixed size under SipHash-128 with a secret key, so that a client cannot find a value that collides
// with another. It has no locks: each word of a slot is written atomically, and a slot with words of two different
// entries matches none.
type Cache struct {
	k0, k1 uint64
	slots  *[cacheSlots]slot
}

type slot struct {
	mixed, second atomic.Uint64
	links         [2]atomic.Uint64
}

const (
	cacheSlots = 1 << 14 // 512 KiB a program
	cacheWays  = 4       // slots that one entry may use
	// rememberBytes is the longest value that is cached. For longer ones, hashing costs as much as it saves.
	rememberBytes = 4 << 10
)

func newCache() Cache {
	var key [16]byte
	_, _ = rand.Read(key[:]) // never fails, by its contract
	return Cache{binary.LittleEndian.Uint64(key[:8]), binary.LittleEndian.Uint64(key[8:]), new([cacheSlots]slot)}
}

// Fingerprint is the keyed hash of a value, or of a list of named values.
type Fingerprint struct{ a, b uint64 }

// hash returns the fingerprint of a value in one class.
func (c *Cache) hash(class uint64, value []byte) Fingerprint {
	a, b := siphash.Hash128(c.k0^class*0x9e3779b97f4a7c15, c.k1, value)
	return Fingerprint{a, b}
}

// bytesOf returns s as bytes without a copy. They must not be written to.
func bytesOf(s string) []byte { return unsafe.Slice(unsafe.StringData(s), len(s)) }

// Add returns the fingerprint of a list with one more value. The order of calls does not matter; n tells values of the
// same name apart, and lists for different purposes.
func (c *Cache) Add(f Fingerprint, n int, name, value string) Fingerprint {
	v := c.hash(c.hash(1<<63^uint64(n), bytesOf(name)).a, bytesOf(value))
	return Fingerprint{f.a + v.a, f.b + v.b}
}

// Has reports whether the cache has an entry.
func (c *Cache) Has(f Fingerprint) bool { _, known := c.get(f); return known }

// Put adds an entry.
func (c *Cache) Put(f Fingerprint) { c.put(f, linkList{}) }

func (c *Cache) get(f Fingerprint) (links linkList, known bool) {
	for way := range uint64(cacheWays) {
		if s := &c.slots[(f.a+way)%cacheSlots]; s.second.Load() == f.b {
			links = linkList{s.links[0].Load(), s.links[1].Load()}
			return links, s.mixed.Load() == links.mix(f)
		}
	}
	return links, false
}

// put takes a free slot. Without one, the hash chooses, so that a frequent value is only replaced by chance.
func (c *Cache) put(f Fingerprint, links linkList) {
	s := &c.slots[(f.a+f.b>>62)%cacheSlots]
	for way := range uint64(cacheWays) {
		if other := &c.slots[(f.a+way)%cacheSlots]; other.second.Load() == 0 || other.second.Load() == f.b {
			s = other
			break
		}
	}
	s.links[0].Store(links[0])
	s.links[1].Store(links[1])
	s.mixed.Store(links.mix(f))
	s.second.Store(f.b)
}

// linkList has up to eight links, numbered from 1. Methods and hosts are values that match some.
type linkList [2]uint64

// listOf returns the list of the links, if they are few.
func listOf(links []uint16) (l linkList, few bool) {
	slices.Sort(links)
	if links = slices.Compact(links); len(links) > 8 {
		return l, false
	}
	for i, n := range links {
		l[i/4] = l[i/4]<<16 | uint64(n+1)
	}
	return l, true
}

func (l linkList) addTo(set bitSet) {
	for _, links := range l {
		for ; links != 0; links >>= 16 {
			set.add(uint16(links) - 1)
		}
	}
}

func (l linkList) mix(f Fingerprint) uint64 { return f.a ^ f.b ^ l[0] ^ bits.RotateLeft64(l[1], 17) }
