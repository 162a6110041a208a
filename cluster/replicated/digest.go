package replicated

import (
	"encoding/binary"
	"errors"

	"sluice/internal/must"
)

const (
	rangeBits = 10

	// Ranges is how many buckets the digest has. Each is a range of the hashes of kind and key.
	Ranges = 1 << rangeBits

	// DigestSize is the encoded length of a digest, in bytes.
	DigestSize = Ranges * 8
)

// Root returns a hash of the whole digest.
func (s *Store) Root() uint64 {
	s.mu.RLock()
	defer s.mu.RUnlock()
	return s.digest.Root()
}

// AppendDigest appends the hashes of all ranges, eight bytes each, little-endian.
func (s *Store) AppendDigest(b []byte) []byte {
	s.mu.RLock()
	hashes := s.digest.Buckets()
	s.mu.RUnlock()
	return must.Get(binary.Append(b, binary.LittleEndian, hashes))
}

var errDigest = errors.New("replicated: malformed digest")

// Diff reads what another store's AppendDigest wrote, and returns the ranges in which the stores differ, and their
// number.
func (s *Store) Diff(encoded []byte) (set RangeSet, n int, err error) {
	if len(encoded) != DigestSize {
		return set, 0, errDigest
	}
	var theirs [Ranges]uint64
	must.Get(binary.Decode(encoded, binary.LittleEndian, theirs[:])) // its length is right
	s.mu.RLock()
	differing := s.digest.Diff(theirs[:])
	s.mu.RUnlock()
	for _, i := range differing {
		set[i/8] |= 1 << (i % 8)
	}
	return set, len(differing), nil
}

// RangeSet is a set of ranges, with one bit for each.
type RangeSet [Ranges / 8]byte

// Has reports whether the range is in the set.
func (r *RangeSet) Has(i uint16) bool { return r[i/8]&(1<<(i%8)) != 0 }

// VersionsOf returns the versions of a kind, tombstones included.
func (s *Store) VersionsOf(kind string) []*Version {
	s.mu.RLock()
	defer s.mu.RUnlock()
	all := make([]*Version, 0, len(s.kinds[kind]))
	for _, r := range s.kinds[kind] {
		all = append(all, r.Version)
	}
	return all
}

// VersionsIn returns the versions of the given ranges, tombstones included.
func (s *Store) VersionsIn(set *RangeSet) []*Version {
	s.mu.RLock()
	defer s.mu.RUnlock()
	var all []*Version
	for _, k := range s.kinds {
		for _, r := range k {
			if set.Has(r.rangeIndex) {
				all = append(all, r.Version)
			}
		}
	}
	return all
}
