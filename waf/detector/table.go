package detector

import (
	"hash/maphash"
	"maps"
	"net/netip"
	"sync"
	"sync/atomic"

	"sluice/waf/bans"
)

// shards is the number of parts of the table; each has its own lock.
const shards = 64

// table has the windows of all clients that had a fault recently.
type table struct {
	seed   maphash.Seed
	limit  int // entries in one shard
	shards [shards]shard
	size   atomic.Int64
}

type shard struct {
	mu      sync.Mutex
	entries map[uint64]*client // guarded by mu; by hash of kind and value
	_       [40]byte           // keeps shards on separate cache lines
}

// client is one address, subject or key.
type client struct {
	lastNS  int64
	target  bans.Target         // without a value until the client has had several faults
	windows [numWindows]*window // nil: no count
}

// with calls f with the client of that hash. It makes one if necessary.
func (t *table) with(hash uint64, nowNS int64, f func(*client)) {
	s := &t.shards[hash%shards]
	s.mu.Lock()
	defer s.mu.Unlock()
	c := s.entries[hash]
	if c == nil {
		if s.entries == nil {
			s.entries = make(map[uint64]*client)
		}
		if len(s.entries) >= t.limit {
			t.evictLocked(s)
		}
		c = new(client)
		s.entries[hash] = c
		t.size.Add(1)
	}
	c.lastNS = nowNS
	f(c)
}

// evictLocked removes the oldest of eight entries. Go iterates over a map from a random start.
func (t *table) evictLocked(s *shard) {
	var oldest uint64
	var at int64
	n := 0
	for hash, c := range s.entries {
		if n == 0 || c.lastNS < at {
			oldest, at = hash, c.lastNS
		}
		n++
		if n == 8 {
			break
		}
	}
	delete(s.entries, oldest)
	t.size.Add(-1)
}

// sweep removes clients that were last seen before beforeNS.
func (t *table) sweep(beforeNS int64) {
	for i := range t.shards {
		s := &t.shards[i]
		s.mu.Lock()
		had := len(s.entries)
		maps.DeleteFunc(s.entries, func(_ uint64, c *client) bool { return c.lastNS < beforeNS })
		t.size.Add(int64(len(s.entries) - had))
		s.mu.Unlock()
	}
}

// hash identifies a client. It is keyed, so that clients cannot choose values that collide.
func (t *table) hash(kind bans.Kind, value string) uint64 {
	return maphash.String(t.seed, value) + uint64(kind)*0x9e3779b97f4a7c15
}

func (t *table) hashAddr(a netip.Addr) uint64 {
	b := a.As16()
	if a.Is4() {
		return maphash.Bytes(t.seed, b[:])
	}
	return maphash.Bytes(t.seed, b[:8]) // the /64
}

// targetOf returns the target of a ban for an address.
func targetOf(a netip.Addr) bans.Target {
	if a.Is4() {
		return bans.Target{Kind: bans.Address, Value: a.String()}
	}
	return bans.Target{Kind: bans.Address, Value: netip.PrefixFrom(a, 64).Masked().String()}
}

// sketch counts requests by hash in memory of fixed size. A count is never too low, except for requests that end
// while the sketch is replaced.
type sketch struct {
	rows [2][1 << 15]atomic.Uint32
}

// add counts one request and returns the count.
func (s *sketch) add(hash uint64) uint32 {
	return min(s.rows[0][hash%(1<<15)].Add(1), s.rows[1][hash>>32%(1<<15)].Add(1))
}

func (s *sketch) count(hash uint64) uint32 {
	return min(s.rows[0][hash%(1<<15)].Load(), s.rows[1][hash>>32%(1<<15)].Load())
}

func (s *sketch) clear() {
	for r := range s.rows {
		for i := range s.rows[r] {
			if n := &s.rows[r][i]; n.Load() != 0 { // few are, and a store costs much more than a load
				n.Store(0)
			}
		}
	}
}
