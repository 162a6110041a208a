package telemetry

import (
	"maps"
	"sync"
	"sync/atomic"
)

// bounded is a map that only grows, up to a limit. All keys beyond the limit share one value. Reading takes
// no lock: the map is never changed, but replaced by a copy. That costs O(n) for each of at most limit
// insertions.
type bounded[K comparable, V any] struct {
	limit       int
	make        func(K) *V
	overflowKey K
	overflow    *V             // the shared value, also that of overflowKey itself
	capped      *atomic.Uint64 // lookups that got the shared value because of the limit

	m  atomic.Pointer[map[K]*V]
	mu sync.Mutex // held while replacing m
}

func newBounded[K comparable, V any](limit int, overflowKey K, capped *atomic.Uint64, make func(K) *V) *bounded[K, V] {
	b := &bounded[K, V]{limit: limit, make: make, overflowKey: overflowKey, overflow: make(overflowKey), capped: capped}
	b.m.Store(&map[K]*V{})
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
		b.mu.Lock()
		defer b.mu.Unlock()
		if old := *b.m.Load(); old[k] == nil && len(old) < b.limit {
			next := maps.Clone(old)
			next[k] = b.make(k)
			b.m.Store(&next)
		}
	}
	if v, ok := (*b.m.Load())[k]; ok {
		return v
	}
	b.capped.Add(1)
	return b.overflow
}

// all yields every value, the shared one included.
func (b *bounded[K, V]) all(yield func(*V) bool) {
	for _, v := range *b.m.Load() {
		if !yield(v) {
			return
		}
	}
	yield(b.overflow)
}
