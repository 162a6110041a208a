package mcp

import (
	"hash/maphash"
	"sync"
)

// recent has a value for each of the keys that were changed last: at least recentShards × recentPerShard, and at most
// twice as many. It is safe for concurrent use.
type recent[V any] [recentShards]struct {
	mu          sync.Mutex // guards the maps
	now, before map[uint64]V
}

const recentShards, recentPerShard = 64, 512

var shardSeed = maphash.MakeSeed() // so that no client can aim at a shard

// get returns the value of a key, or the zero value.
func (r *recent[V]) get(key uint64) V {
	s := &r[maphash.Comparable(shardSeed, key)%recentShards]
	s.mu.Lock()
	defer s.mu.Unlock()
	if v, found := s.now[key]; found {
		return v
	}
	return s.before[key]
}

// change lets f change the value of a key, which begins as the zero value.
func (r *recent[V]) change(key uint64, f func(V) V) {
	s := &r[maphash.Comparable(shardSeed, key)%recentShards]
	s.mu.Lock()
	defer s.mu.Unlock()
	v, found := s.now[key]
	if !found {
		v = s.before[key]
	}
	if s.now == nil || len(s.now) >= recentPerShard {
		s.before, s.now = s.now, map[uint64]V{}
	}
	s.now[key] = f(v)
}
