package series

import (
	"encoding/binary"
	"errors"
	"fmt"
	"maps"
	"slices"

	"sluice/internal/fields"
)

// version is the first byte of an encoded store.
const version = 1

var errStore = errors.New("series: malformed store")

// HandOver returns the whole content of the store, for the process that replaces this one. What is added from now on
// is for [Store.Later].
func (s *Store) HandOver() []byte {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.later = New(s.o)
	return s.encodeLocked()
}

// Later returns what was added since HandOver or the last call, or nil if that is nothing.
func (s *Store) Later() []byte {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.later == nil || len(s.later.series) == 0 {
		return nil
	}
	later := s.later
	s.later = New(s.o)
	return later.encodeLocked() // the lock of s guards it
}

// Resume ends a handover that failed.
func (s *Store) Resume() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.later = nil
}

func (s *Store) encodeLocked() []byte {
	b := binary.AppendVarint([]byte{version}, s.since)
	keys := slices.SortedFunc(maps.Keys(s.series), func(a, b Key) int {
		return slices.Index(kinds[:], a.Kind) - slices.Index(kinds[:], b.Kind)
	})
	for _, k := range keys {
		b = append(b, byte(k.Kind))
		b = appendBytes(b, []byte(k.Name))
		for _, steps := range s.series[k] {
			b = binary.AppendUvarint(b, uint64(len(steps)))
			for _, step := range steps {
				b = appendBytes(binary.AppendVarint(b, step.Start), step.Point)
			}
		}
	}
	return b
}

func appendBytes(b, text []byte) []byte {
	return append(binary.AppendUvarint(b, uint64(len(text))), text...)
}

// Restore adds the encoded store of the previous process to this one. After an error, a part may have been
// added.
func (s *Store) Restore(encoded []byte) error {
	r := fields.Of(encoded)
	if v := r.Byte(); v != version {
		return fmt.Errorf("series: version %d of a store, want %d", v, version)
	}
	since := r.Varint()
	s.mu.Lock()
	defer s.mu.Unlock()
	for len(r.Rest()) > 0 && !r.Bad() {
		k := Key{Kind: Kind(r.Byte()), Name: string(r.Bytes(int(r.Uvarint())))}
		if !slices.Contains(kinds[:], k.Kind) || r.Bad() {
			return errStore
		}
		l := s.ringsLocked(k)
		for i := range l {
			for n := r.Uvarint(); n > 0 && !r.Bad(); n-- {
				start, short := r.Varint(), r.Bytes(int(r.Uvarint()))
				if r.Bad() || start <= 0 {
					return errStore
				}
				var p Point
				if err := p.Add(short); err != nil {
					return err
				}
				l[i].add(i, start, p)
			}
		}
	}
	if r.Bad() {
		return errStore
	}
	if since > 0 {
		s.beginLocked(since)
	}
	return nil
}
