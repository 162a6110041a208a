package detector

import (
	"strings"
	"sync"
	"sync/atomic"

	"sluice/internal/shardmap"
)

// byName has a value for each tenant or route. Lookups take no lock.
type byName[V any] struct {
	mu      sync.Mutex // held while the map is replaced
	current atomic.Pointer[shardmap.Map[*V]]
}

func (b *byName[V]) load() shardmap.Map[*V] {
	if m := b.current.Load(); m != nil {
		return *m
	}
	return shardmap.Map[*V]{}
}

// get returns the value of a name. It makes one if necessary, or returns nil when there are most already.
func (b *byName[V]) get(name string, most int) *V {
	m := b.load()
	if v, found := m.Get(name); found || m.Len() >= most {
		return v
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	m = b.load()
	v, found := m.Get(name)
	if !found {
		v = new(V)
		b.current.Store(new(m.With(map[string]*V{strings.Clone(name): v})))
	}
	return v
}

// keep calls f with each value and removes those for which f returns false.
func (b *byName[V]) keep(f func(string, *V) bool) {
	var gone []string
	m := b.load()
	for name, v := range m.All() {
		if !f(name, v) {
			gone = append(gone, name)
		}
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	m = b.load()
	b.current.Store(new(m.With(nil, gone...)))
}
