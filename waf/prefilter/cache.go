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

// valueCache knows values that no rule matches. It is a table of fixed size under SipHash-128 with a secret key, so
// that a client cannot find a value that collides with another. It has no locks: an entry is two words, each
// written atomically, and an entry with words of two different values matches none.
type valueCache struct {
	k0, k1 uint64
	slots  []slot
}

// slot has h0 ^ h1 and h1 of a value, so that words of two values never match either value.
type slot struct{ mixed, second atomic.Uint64 }

const (
	cacheSlots = 1 << 15 // 512 KiB a program
	cacheWays  = 4       // slots that one value may use
	// rememberBytes is the longest value that is cached. For longer ones, hashing costs as much as it saves.
	rememberBytes = 4 << 10
)

func newValueCache() *valueCache {
	var key [16]byte
	_, _ = rand.Read(key[:]) // never fails, by its contract
	return &valueCache{
		k0: binary.LittleEndian.Uint64(key[:8]), k1: binary.LittleEndian.Uint64(key[8:]),
		slots: make([]slot, cacheSlots),
	}
}

// fingerprint is a value's 128-bit hash in one class.
type fingerprint struct{ a, b uint64 }

func (c *valueCache) fingerprint(class uint64, value string) fingerprint {
	a, b := siphash.Hash128(c.k0^class*0x9e3779b97f4a7c15, c.k1, unsafe.Slice(unsafe.StringData(value), len(value)))
	return fingerprint{a, b}
}

func (c *valueCache) has(f fingerprint) bool {
	for way := range uint64(cacheWays) {
		s := &c.slots[(f.a+way)%cacheSlots]
		second := s.second.Load()
		if second == f.b && s.mixed.Load() == f.a^f.b {
			return true
		}
	}
	return false
}

// add stores f. The hash chooses the slot, so that a frequent value is only replaced by chance.
func (c *valueCache) add(f fingerprint) {
	for way := range uint64(cacheWays) {
		s := &c.slots[(f.a+way)%cacheSlots]
		if s.second.Load() == 0 && s.mixed.Load() == 0 {
			s.mixed.Store(f.a ^ f.b)
			s.second.Store(f.b)
			return
		}
	}
	s := &c.slots[(f.a+f.b>>62)%cacheSlots]
	s.mixed.Store(f.a ^ f.b)
	s.second.Store(f.b)
}

// matchCache has the links that a value matches, for values with few matches. Examples are the methods and hosts of
// requests. Its concurrency is that of [valueCache].
type matchCache [matchSlots]struct {
	mixed, second atomic.Uint64
	links         [2]atomic.Uint64 // four each, numbered from 1
}

const matchSlots = 1 << 12 // 128 KiB a program

// recall adds the links of a value to hit, if they are known.
func (m *matchCache) recall(f fingerprint, hit []uint64) bool {
	s := &m[f.a%matchSlots]
	packed := [2]uint64{s.links[0].Load(), s.links[1].Load()}
	if s.second.Load() != f.b || s.mixed.Load() != mix(f, packed) {
		return false
	}
	for _, links := range packed {
		for ; links != 0; links >>= 16 {
			n := uint16(links) - 1
			hit[n>>6] |= 1 << (n & 63)
		}
	}
	return true
}

func mix(f fingerprint, packed [2]uint64) uint64 {
	return f.a ^ f.b ^ packed[0] ^ bits.RotateLeft64(packed[1], 17)
}

// add stores the links of a value, if they are few.
func (m *matchCache) add(f fingerprint, links []uint16) {
	slices.Sort(links)
	if links = slices.Compact(links); len(links) > 8 {
		return
	}
	var packed [2]uint64
	for i, n := range links {
		packed[i/4] = packed[i/4]<<16 | uint64(n+1)
	}
	s := &m[f.a%matchSlots]
	s.links[0].Store(packed[0])
	s.links[1].Store(packed[1])
	s.mixed.Store(mix(f, packed))
	s.second.Store(f.b)
}
