package replicated

import (
	"encoding/binary"
	"errors"

	"sluice/internal/must"
)

const (
	rangeBits = 10

	// Ranges is how many hashes a digest has.
	Ranges = 1 << rangeBits
)

// Digest has one hash for each range of entries: the exclusive or of the hashes of its versions. Equal
// entries have equal digests.
type Digest [Ranges]uint64

// DigestSize is the encoded length of a digest, in bytes.
const DigestSize = Ranges * 8

// Root returns a hash of the whole digest.
func (s *Store) Root() uint64 {
	s.mu.RLock()
	defer s.mu.RUnlock()
	return s.root
}

// Digest returns a copy of the store's digest.
func (s *Store) Digest() *Digest {
	s.mu.RLock()
	defer s.mu.RUnlock()
	d := s.digest
	return &d
}

// Append appends the hashes, eight bytes each, little-endian.
func (d *Digest) Append(b []byte) []byte {
	return must.Get(binary.Append(b, binary.LittleEndian, d[:]))
}

var errDigest = errors.New("replicated: malformed digest")

// ParseDigest reads what Append wrote. b must have exactly that length.
func ParseDigest(b []byte) (*Digest, error) {
	if len(b) != DigestSize {
		return nil, errDigest
	}
	d := new(Digest)
	_, err := binary.Decode(b, binary.LittleEndian, d[:])
	return d, err
}

// RangeSet is a set of ranges, with one bit for each.
type RangeSet [Ranges / 8]byte

// Differ returns the ranges in which two digests differ, and their number.
func (d *Digest) Differ(other *Digest) (set RangeSet, n int) {
	for i := range d {
		if d[i] != other[i] {
			set[i/8] |= 1 << (i % 8)
			n++
		}
	}
	return set, n
}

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
