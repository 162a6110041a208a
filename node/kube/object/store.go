package object

import (
	"iter"
	"slices"
)

// Store has objects by their keys. It belongs to one goroutine.
type Store struct {
	byKind map[*Kind]map[string]map[string]Object // by namespace and name
	slices map[Key][]*EndpointSlice               // by Service
}

// NewStore returns an empty store.
func NewStore() *Store {
	s := &Store{byKind: make(map[*Kind]map[string]map[string]Object), slices: make(map[Key][]*EndpointSlice)}
	for _, k := range Kinds {
		s.byKind[k] = make(map[string]map[string]Object)
	}
	return s
}

// Get returns an object, or nil.
func (s *Store) Get(key Key) Object { return s.byKind[key.Kind][key.Namespace][key.Name] }

// Put stores an object; nil deletes it.
func (s *Store) Put(key Key, o Object) {
	if was, ok := s.Get(key).(*EndpointSlice); ok {
		service := was.Service()
		isOld := func(other *EndpointSlice) bool { return other == was }
		s.slices[service] = slices.DeleteFunc(s.slices[service], isOld)
		if len(s.slices[service]) == 0 {
			delete(s.slices, service)
		}
	}
	namespaces := s.byKind[key.Kind]
	if o == nil {
		delete(namespaces[key.Namespace], key.Name)
		if len(namespaces[key.Namespace]) == 0 {
			delete(namespaces, key.Namespace)
		}
		return
	}
	if namespaces[key.Namespace] == nil {
		namespaces[key.Namespace] = make(map[string]Object)
	}
	namespaces[key.Namespace][key.Name] = o
	if slice, ok := o.(*EndpointSlice); ok {
		s.slices[slice.Service()] = append(s.slices[slice.Service()], slice)
	}
}

// All yields the objects of a kind, in any order. They may be deleted meanwhile.
func (s *Store) All(k *Kind) iter.Seq2[Key, Object] { return s.In(k, "") }

// In is [Store.All] for one namespace; "" stands for all.
func (s *Store) In(k *Kind, namespace string) iter.Seq2[Key, Object] {
	namespaces := s.byKind[k]
	if namespace != "" {
		namespaces = map[string]map[string]Object{namespace: namespaces[namespace]}
	}
	return func(yield func(Key, Object) bool) {
		for namespace, objects := range namespaces {
			for name, o := range objects {
				if !yield(Key{k, namespace, name}, o) {
					return
				}
			}
		}
	}
}

// SlicesOf yields the EndpointSlices of a Service, in any order.
func (s *Store) SlicesOf(service Key) iter.Seq[*EndpointSlice] {
	return slices.Values(s.slices[service])
}

// Sorted returns the objects of a kind by [ByAge]. T is their type.
func Sorted[T Object](s *Store, k *Kind) (list []T) {
	for _, o := range s.All(k) {
		list = append(list, o.(T))
	}
	slices.SortFunc(list, ByAge)
	return list
}
