// Package shardmap has a map for many readers and rare changes. A change returns a new map, which shares
// all unchanged shards with the old one. So a change of one among 100,000 entries copies a few hundred of
// them.
package shardmap

import (
	"hash/maphash"
	"iter"
	"maps"
	"sync/atomic"
)

// Shards is the number of shards: with 100,000 entries, each has about 400.
const Shards = 256

var seed = maphash.MakeSeed()

// Map is an immutable map, safe for concurrent use. The zero Map is empty.
type Map[V any] struct {
	parts *[Shards]part[V] // nil: the map is empty
	size  int
}

type part[V any] struct {
	entries map[string]V
	version uint64 // of the editor that has made entries
}

func shard(key string) uint8 { return uint8(maphash.String(seed, key)) }

// Get returns the value of key.
func (m *Map[V]) Get(key string) (v V, ok bool) {
	if m.parts == nil {
		return v, false
	}
	v, ok = m.parts[shard(key)].entries[key]
	return v, ok
}

// Len returns the number of keys.
func (m *Map[V]) Len() int { return m.size }

// All yields every key and value, in random order.
func (m *Map[V]) All() iter.Seq2[string, V] {
	return func(yield func(string, V) bool) {
		if m.parts == nil {
			return
		}
		for _, part := range m.parts {
			for k, v := range part.entries {
				if !yield(k, v) {
					return
				}
			}
		}
	}
}

// Keys are the keys of a map, for a reader that keeps something of each and wants to read only what has changed.
type Keys interface {
	// Shard returns the keys of shard i. Shards with the same version have the same entries, also in different maps.
	Shard(i int) (keys iter.Seq[string], version uint64)
}

// Shard implements [Keys].
func (m *Map[V]) Shard(i int) (keys iter.Seq[string], version uint64) {
	var p part[V]
	if m.parts != nil {
		p = m.parts[i]
	}
	return maps.Keys(p.entries), p.version
}

// With returns a map in which the values of set are set and the keys in gone are removed.
func (m *Map[V]) With(set map[string]V, gone ...string) Map[V] {
	e := m.Edit()
	for key, v := range set {
		e.Set(key, v)
	}
	for _, key := range gone {
		e.Delete(key)
	}
	return e.Map
}

// Editor makes a changed copy of a map, which is its field Map. It must not be used once others read that. Without a
// change, the copy is equal to the original.
type Editor[V any] struct {
	Map[V]
	version uint64 // of the shards that it has copied; 0: there are none
}

var lastVersion atomic.Uint64

// Edit returns an editor for a copy of m.
func (m *Map[V]) Edit() *Editor[V] { return &Editor[V]{Map: *m} }

// Set sets the value of key.
func (e *Editor[V]) Set(key string, v V) {
	entries := e.ownShard(key)
	before := len(entries)
	entries[key] = v
	e.size += len(entries) - before
}

// Delete removes key, if the map has it.
func (e *Editor[V]) Delete(key string) {
	if _, had := e.Get(key); had {
		delete(e.ownShard(key), key)
		e.size--
	}
}

// ownShard returns the shard of key, which it copies at the first change.
func (e *Editor[V]) ownShard(key string) map[string]V {
	if e.version == 0 {
		e.version = lastVersion.Add(1)
		var parts [Shards]part[V]
		if e.parts != nil {
			parts = *e.parts
		}
		e.parts = &parts
	}
	p := &e.parts[shard(key)]
	if p.version != e.version {
		*p = part[V]{maps.Clone(p.entries), e.version}
	}
	if p.entries == nil {
		p.entries = map[string]V{}
	}
	return p.entries
}

// SetOrDelete sets the value of key, or removes key if the value is nil.
func SetOrDelete[V any](e *Editor[*V], key string, v *V) {
	if v == nil {
		e.Delete(key)
	} else {
		e.Set(key, v)
	}
}
