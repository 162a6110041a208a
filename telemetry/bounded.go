package telemetry

import (
	"cmp"
	"maps"
	"sync"
	"sync/atomic"
)

// bounded is a map that grows up to a limit. All keys beyond the limit share one value. Reading takes no lock:
// the map is never changed, but replaced by a copy. New keys wait beside it until they have been looked up often
// enough to pay for that copy.
type bounded[K comparable, V any] struct {
	limit       int
	make        func(K) *V
	overflowKey K
	overflow    *V             // the shared value, also that of overflowKey itself
	capped      *atomic.Uint64 // lookups that got the shared value because of the limit

	m atomic.Pointer[map[K]*V]

	mu     sync.Mutex // held while replacing m; guards the following
	recent map[K]*V   // not in m yet
	misses int        // lookups that have taken the lock since the last copy
}

func newBounded[K comparable, V any](limit int, overflowKey K, capped *atomic.Uint64, make func(K) *V) *bounded[K, V] {
	b := &bounded[K, V]{limit: limit, make: make, overflowKey: overflowKey, overflow: make(overflowKey), capped: capped}
	b.m.Store(&map[K]*V{})
	b.recent = map[K]*V{}
	return b
}

func (b *bounded[K, V]) get(k K) *V {
	if v, ok := (*b.m.Load())[k]; ok {
		return v
	}
	return b.insert(k)
}

func (b *bounded[K, V]) insert(k K) *V {
	if k == b.overflowKey {
		return b.overflow // one series, not two of the same name
	}
	// A full map is read without the lock, so that requests of an attack with many keys do not queue here.
	if len(*b.m.Load()) < b.limit {
		if v := b.insertRecent(k); v != nil {
			return v
		}
	}
	if v, ok := (*b.m.Load())[k]; ok {
		return v
	}
	b.capped.Add(1)
	return b.overflow
}

// copiesPerMiss is how many entries may be copied for each lookup that takes the lock.
const copiesPerMiss = 16

// insertRecent returns the value of a key, which it makes if necessary, or nil if the map is full.
func (b *bounded[K, V]) insertRecent(k K) *V {
	b.mu.Lock()
	defer b.mu.Unlock()
	old := *b.m.Load()
	v := cmp.Or(old[k], b.recent[k])
	if v == nil && len(old) < b.limit {
		v = b.make(k)
		b.recent[k] = v
	}
	b.misses++
	if b.misses*copiesPerMiss > len(old) || len(old)+len(b.recent) >= b.limit {
		b.publishLocked()
	}
	return v
}

func (b *bounded[K, V]) publishLocked() {
	b.misses = 0
	if len(b.recent) == 0 {
		return
	}
	next := maps.Clone(*b.m.Load())
	maps.Copy(next, b.recent)
	b.m.Store(&next)
	clear(b.recent)
}

// has reports whether a key is among the published ones.
func (b *bounded[K, V]) has(k K) bool { return (*b.m.Load())[k] != nil }

// replace gives the place of a published key to a new one.
func (b *bounded[K, V]) replace(old, k K, v *V) {
	b.mu.Lock()
	defer b.mu.Unlock()
	next := maps.Clone(*b.m.Load())
	delete(next, old)
	next[k] = v
	b.m.Store(&next)
}

// remove frees the places of the published keys for which del returns true.
func (b *bounded[K, V]) remove(del func(K, *V) bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	next := maps.Clone(*b.m.Load())
	maps.DeleteFunc(next, del)
	b.m.Store(&next)
}

// all yields every value, the shared one included. It waits for insertions, so the caller must hold no lock that
// make takes.
func (b *bounded[K, V]) all(yield func(*V) bool) {
	b.mu.Lock()
	b.publishLocked()
	b.mu.Unlock()
	b.published(yield)
}

// published is all without a lock, and without the newest values.
func (b *bounded[K, V]) published(yield func(*V) bool) {
	for _, v := range *b.m.Load() {
		if !yield(v) {
			return
		}
	}
	yield(b.overflow)
}
