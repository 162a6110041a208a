package object

import (
	"iter"
	"maps"
	"slices"
)

// Store has objects by their keys. It belongs to one goroutine.
type Store struct {
	byKind map[*Kind]map[Key]Object
	slices map[Key]map[string]*EndpointSlice // by Service and name
}

// NewStore returns an empty store.
func NewStore() *Store {
	s := &Store{byKind: make(map[*Kind]map[Key]Object), slices: make(map[Key]map[string]*EndpointSlice)}
	for _, k := range Kinds {
		s.byKind[k] = make(map[Key]Object)
	}
	return s
}

// Get returns an object, or nil.
func (s *Store) Get(key Key) Object { return s.byKind[key.Kind][key] }

// Put stores an object; nil deletes it.
func (s *Store) Put(key Key, o Object) {
	if was, ok := s.Get(key).(*EndpointSlice); ok {
		service := was.Service()
		delete(s.slices[service], key.Name)
		if len(s.slices[service]) == 0 {
			delete(s.slices, service)
		}
	}
	if o == nil {
		delete(s.byKind[key.Kind], key)
		return
	}
	s.byKind[key.Kind][key] = o
	if slice, ok := o.(*EndpointSlice); ok {
		service := slice.Service()
		if s.slices[service] == nil {
			s.slices[service] = make(map[string]*EndpointSlice)
		}
		s.slices[service][key.Name] = slice
	}
}

// All yields the objects of a kind, in any order. They may be deleted meanwhile.
func (s *Store) All(k *Kind) iter.Seq2[Key, Object] { return maps.All(s.byKind[k]) }

// SlicesOf yields the EndpointSlices of a Service, in any order.
func (s *Store) SlicesOf(service Key) iter.Seq[*EndpointSlice] { return maps.Values(s.slices[service]) }

// Sorted returns the objects of a kind by [ByAge]. T is their type.
func Sorted[T Object](s *Store, k *Kind) []T {
	list := make([]T, 0, len(s.byKind[k]))
	for _, o := range s.byKind[k] {
		list = append(list, o.(T))
	}
	slices.SortFunc(list, ByAge)
	return list
}
